#!/bin/sh
# Usage: directory.sh check|apply USER private|public DIRECTORY
# Makes a directory writable for the service user, and prints each change. A directory that also has other people's
# files, such as /var/backups, keeps its owner.
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin
mode=$1 user=$2 kind=$3 directory=$4
group=$(id -g "$user" 2>/dev/null) || group=
changed=

change() {
  changed=yes
  echo "$*"
  [ "$mode" = check ] || "$@"
}

has_mode() {
  stat -c %a "$directory/." | grep -q "$1\$"
}

is_writable() {
  if [ -n "$group" ]; then runuser -u "$user" -- test -w "$directory/."; else has_mode 7; fi
}

# Reports, metrics, pages and locks; the directory of an account or of reports; an empty directory.
is_ours() {
  case ${1##*/} in
    *.json | *.md | *.html | *.prom | *.prom.* | .*natsops* | .reports) return 0 ;;
  esac
  [ -d "$1" ] && [ -n "$(find "$1" -maxdepth 3 \( -name '????????T??????*Z*' -o -path "$1" -empty \) -print -quit)" ]
}

is_dedicated() {
  ! has_mode 7 || return 1
  for entry in "$directory"/*; do
    [ ! -e "$entry" ] || is_ours "$entry" || return 1
  done
}

# Runs as root have left sets that the service user could not read.
adopt() {
  owner=$(stat -c %U "$directory/.")
  if [ "$owner" = root ] && is_dedicated; then
    change chown "$user:" "$directory/."
  elif [ "$owner" != "$user" ]; then
    return 0
  fi
  for entry in "$directory"/* "$directory"/.[!.]*; do
    if [ -e "$entry" ] && is_ours "$entry" && [ -n "$(find "$entry" -user root -print -quit)" ]; then
      change chown -RP --from=root "$user:" "$entry"
    fi
  done
}

# Only if the present group loses nothing, because it has the same rights as everybody.
share() {
  if ! is_writable && is_dedicated && has_mode 55; then
    change chgrp "$group" "$directory/."
    change chmod g+w "$directory/."
  fi
}

if [ ! -d "$directory" ]; then
  change install -d -o "$user" -g "$group" -m "$([ "$kind" = public ] && echo 755 || echo 700)" "$directory"
elif [ "$kind" = public ]; then
  share
elif [ "$user" != root ]; then
  adopt
fi

if [ "$mode$changed" != checkyes ] && ! is_writable; then
  echo "The user $user cannot write to $directory ($(stat -c '%U:%G, mode %a' "$directory/.")), or cannot enter a" \
    "parent directory. Change the owner with chown, choose another directory, or set backup_host_user or" \
    "backup_host_groups." >&2
  # Check mode has not added the user to its groups.
  [ "$mode" = check ] && has_mode 7.
fi
