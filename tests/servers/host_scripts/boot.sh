#!/bin/sh
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Usage: sh boot.sh ROOT NAME PROGRAMS INIT...
# Runs as PID 1 of new namespaces, and becomes INIT. PROGRAMS is a directory that the host needs from this machine.
set -eu
cd "$1"
name=$2 programs=$3
shift 3

mount -t proc proc proc
echo "$name" >proc/sys/kernel/hostname
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir -p dev/pts dev/shm run/sshd var/empty ".$programs"
chmod 1777 dev/shm
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx /proc/self/fd dev
ln -s fd/0 dev/stdin
ln -s fd/1 dev/stdout
ln -s fd/2 dev/stderr
mount --bind -o ro "$programs" ".$programs"
pivot_root . mnt
umount --lazy /mnt
exec "$@"
