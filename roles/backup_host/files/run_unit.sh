#!/bin/sh
# Usage: run_unit.sh UNIT
# Runs a oneshot service to its end, and prints its output if it fails.
unit=$1

# A start would only join a run that has begun with the old configuration.
if [ "$(systemctl is-active "$unit")" = activating ]; then
  systemctl start "$unit"
fi
systemctl start "$unit" && exit
journalctl --sync
journalctl --all --quiet --output=cat --lines=100 "_SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID "$unit")"
exit 1
