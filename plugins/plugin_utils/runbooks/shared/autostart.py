# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps a systemd unit from starting at boot, and restores exactly what it had before.

`systemctl disable` also deletes the link of a linked unit, and `enable` does not know what the unit had. So the links
move to `natsops-disabled` beside their directory. That record outlasts a killed run, and in /run ends with a reboot.
"""

from __future__ import annotations

#: The exit code if the service module has to do it: without systemd, for an init script, or for a user other than root.
UNSUPPORTED = 99

_PRELUDE = f"""
[ -d /run/systemd/system ] && [ -w /etc/systemd ] || exit {UNSUPPORTED}
unit=${{1%.service}}.service
[ "$(systemctl show -p UnitFileState "$unit")" != UnitFileState=generated ] || exit {UNSUPPORTED}
move() {{ [ ! -L "$1" ] || {{ mkdir -p "$(dirname "$2/$1")" && mv -f "$1" "$2/$1"; }}; }}
umask 022
"""
# With an alias, systemd would still call the unit enabled. But the name in the inventory must keep working.
_DISABLE = """
id=$(systemctl show -p Id "$unit" | cut -d= -f2)
names=$(systemctl show -p Names "$unit" | cut -d= -f2)
for root in /etc/systemd /run/systemd; do
    cd "$root/system"
    for name in "$id" $names; do
        for link in */"$name"; do move "$link" "$root/natsops-disabled/$unit"; done
        [ "$name" = "$id" ] || [ "$name" = "$unit" ] || move "$name" "$root/natsops-disabled/$unit"
    done
done
"""
_RESTORE = """
for root in /etc/systemd /run/systemd; do
    cd "$root/natsops-disabled/$unit" 2>/dev/null || continue
    for link in * */*; do move "$link" "$root/system"; done
    cd /
    find "$root/natsops-disabled" -type d -empty -delete
done
"""


def command(service: str, *, restore: bool) -> list[str]:
    """The command that disables a service, or with `restore` undoes that. It can be repeated."""
    return ["sh", "-ec", f"{_PRELUDE}{_RESTORE if restore else _DISABLE}systemctl daemon-reload", "sh", service]
