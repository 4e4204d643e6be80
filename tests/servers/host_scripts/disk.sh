#!/bin/sh
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Usage: unshare --mount sh disk.sh DIRECTORY CGROUP
# Holds a host's disk, a copy-on-write view of /, until standard input closes. Then it removes all that the host has.
set -eu
directory=$1 cgroup=$2

clean_up() {
    set +e
    if [ -d "$cgroup" ]; then
        echo 1 >"$cgroup/cgroup.kill"
        while grep -q 'populated 1' "$cgroup/cgroup.events"; do sleep 0.02; done
        find "$cgroup" -depth -type d -delete
    fi
    umount --lazy "$directory/disk"
    rm -rf --one-file-system "$directory"
}
trap clean_up EXIT
trap exit HUP INT PIPE TERM

mkdir "$cgroup" "$directory/disk"
mount -t tmpfs tmpfs "$directory/disk"
cd "$directory/disk"
mkdir -m 755 upper work root
# Whiteouts hide this machine's temporary files, and everything that its systemd or D-Bus would start.
for path in /tmp /var/tmp /var/log/journal /etc/fstab /etc/machine-id /etc/sudoers.d /etc/systemd/system \
    /etc/systemd/system-generators /usr/lib/systemd/system-generators /usr/lib/systemd/system/*.wants \
    /usr/share/dbus-1/system-services; do
    if [ -e "$path" ]; then
        mkdir -p "upper${path%/*}"
        mknod "upper$path" c 0 0
    fi
done
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work overlay root
mkdir -m 1777 root/tmp root/var/tmp
echo ready
cat >/dev/null
