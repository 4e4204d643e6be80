#!/bin/sh
# Prints the Python to build virtual environments with: $PYTHON if set, else the first of the usual names that works.
# Needed: the version in .python-version, with the module venv, and ensurepip or pip.
set -eu

version="$(cat "$(dirname "$0")/../../.python-version")"

usable() {
    [ "$("$1" -c 'import sys; print("%d.%d" % sys.version_info[:2])' 2>/dev/null)" = "$version" ]
}

whole() {
    "$1" -c 'import ensurepip, venv' 2>/dev/null || "$1" -c 'import pip, venv' 2>/dev/null
}

candidates="${PYTHON:-python$version python3}"
found=
for name in $candidates; do
    if usable "$name"; then
        found="${found:-$name}"
        if whole "$name"; then
            exec "$name" -c 'import sys; print(sys.executable)'
        fi
    fi
done

if [ -z "$found" ]; then
    echo "No Python $version on PATH (looked for: $candidates). Install it, or name it with PYTHON=…." >&2
    exit 1
fi

# Debian and its kin ship Python without ensurepip; the package python3.X-venv has it.
echo "$found cannot make virtual environments (no ensurepip, no pip). On Debian or Ubuntu: apt-get install python$version-venv" >&2
exit 1
