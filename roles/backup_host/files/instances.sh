#!/bin/sh
# Usage: instances.sh UNIT_DIRECTORY
# Prints a line for each installed instance: its name, its installation and configuration directories, and its
# configuration files as NAME:BASE64. The units are the only files whose location no variable changes.
set -eu
for unit in "$1"/natsops-*backup.service; do
  case ${unit##*/} in *@*) continue ;; esac
  grep -qs '^# .*natsops\.jetstream\.backup_host' "$unit" || continue
  name=$(basename "$unit" | sed -n 's/^natsops-\(.*\)-backup\.service$/\1/p')
  path=$(sed -n 's|^ExecStart=\([^ ]*\)/bin/natsops-run .*|\1|p' "$unit")
  config=$(sed -n 's|^ExecStopPost=.* \([^ ]*\)/jobs/notifications\.json$|\1|p' "$unit")
  printf '%s %s %s' "${name:-default}" "${path:-/}" "${config:-/}"
  for file in inventory.yml environment files; do
    [ ! -f "$config/jobs/$file" ] || printf ' %s:%s' "$file" "$(base64 -w0 "$config/jobs/$file")"
  done
  echo
done
