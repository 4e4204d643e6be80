# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run every static check: the sessions of antsibull-nox, and the checks that it does not have."""

from __future__ import annotations

import dataclasses
import sys
from pathlib import Path

from tools import checkout, steps

ENVIRONMENTS = checkout.CACHE / "nox"
# The step builds the program itself, so that other checks run without it.
ACTIONLINT = '"$(python -m servers.binaries actionlint)" "$@"'
#: Those of .ci/run.
FAST = ("formatters", "codeqa", "typing", "ansible-lint", "yamllint", "shellcheck")


def session(name: str, *words: str) -> steps.Step:
    """Return the step that runs a session of antsibull-nox in this environment, whose versions are locked."""
    # A link, because with nox's --no-venv most sessions skip their check and pass.
    link = ENVIRONMENTS / name
    link.parent.mkdir(parents=True, exist_ok=True)
    link.unlink(missing_ok=True)
    link.symlink_to(Path(sys.prefix))
    nox = [checkout.BIN / "nox", "--envdir", ENVIRONMENTS, "--reuse-venv=yes", "--no-install"]
    return steps.Step(name, [*nox, "--session", name, "--", *words])


def checks(*, fast: bool) -> list[steps.Step]:
    """Return the checks in the order they run."""
    files = checkout.tracked_files()
    shell = [str(path) for path in files if path.suffix == ".sh" or path.parts[0] == ".ci"]
    workflows = [str(path) for path in files if path.parts[:2] == (".github", "workflows")]
    tool = checkout.BIN.joinpath
    return [
        *map(session, ("formatters", "codeqa", "typing", "yamllint", "license-check", "docs-check")),
        # Its rule `yaml` would run yamllint a second time. The scenarios are 40 % of its syntax checks.
        session("ansible-lint", "--skip-list", "yaml", *(["--exclude=extensions/molecule/"] if fast else [])),
        # The session finds YAML by its suffix.
        steps.Step("yamllint of settings", [tool("yamllint"), "--strict", ".ansible-lint", ".yamllint"]),
        steps.Step("shellcheck", [tool("shellcheck"), *shell]),
        steps.Step("actionlint", ["sh", "-c", ACTIONLINT, "actionlint", *workflows]),
        steps.Step("zizmor", [tool("zizmor"), "--offline", "--quiet", "--persona", "pedantic", ".github"]),
        # The sanity tests check its fragments.
        steps.Step("changelog", [tool("antsibull-changelog"), "lint-changelog-yaml", "changelogs/changelog.yaml"]),
    ]


def main() -> int:
    """Run all checks, or those whose names contain one of the words given."""
    words = FAST if sys.argv[1:] == ["--fast"] else sys.argv[1:]
    checkout.link_collection()
    # In a home of the project's own: antsibull logs there, Ansible keeps its state there.
    # Without CI, the session `formatters` rewrites the files and passes.
    env = checkout.environment(home=checkout.CACHE / "home", CI="true")
    chosen = [
        dataclasses.replace(check, environment=env)
        for check in checks(fast=words is FAST)
        if not words or any(word in check.name for word in words)
    ]
    return steps.run_all("lint", chosen, quiet=True)


if __name__ == "__main__":
    sys.exit(main())
