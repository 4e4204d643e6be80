# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the role backup_host of a release has installed on a host. It needs root, like every test host."""

from integration import rounds
from integration.hosts.kit import Controller
from releases import HERE
from servers import Server
from servers.host import Host

ARCHIVE = "backup_host.tar.xz"
RELEASES = sorted(path.parent.name for path in HERE.glob(f"*/{ARCHIVE}"))
PAYLOADS = (b"1", b"2")
#: From 1.3.0, an installation has a second, named instance.
INSTANCE, INSTANCE_PAYLOADS = "staging", (b"a", b"b", b"c")
_PATHS = "etc/natsops* etc/systemd/system/{,*/}natsops-* opt/natsops* var/{lib,log}/natsops* var/backups/nats*"
# Libraries, code and caches are large, and the role installs them again.
_EXCLUDED = ("opt/natsops*/venv/*", "opt/natsops*/releases/*/*", "opt/natsops*/bin/*.pyz", "var/lib/natsops*/.*/*")


def record(collections, home, *, instances):
    """Run the role of the collection below `collections`, and return an archive of the installation."""
    with Host("keeper", systemd=False) as host:
        wanted = [({"backup_host_continuous": ["APP"], "backup_keep": {"daily": 30}}, PAYLOADS)]
        wanted += [
            ({"backup_host_continuous": ["APP"], "backup_host_instance": INSTANCE}, INSTANCE_PAYLOADS)
        ] * instances
        for number, (variables, payloads) in enumerate(wanted):
            with Server() as server:
                rounds.create_stream(server, "ORDERS")
                rounds.publish(server, "ORDERS.a", *payloads)
                controller = Controller(home / str(number), server, host)
                controller.environment["ANSIBLE_COLLECTIONS_PATH"] = str(collections)
                controller.variables |= variables
                controller.run()
        excluded = " ".join(f"--exclude='{one}'" for one in _EXCLUDED)
        host.run("bash", "-c", f"cd / && tar -cJf /srv/{ARCHIVE} {excluded} {_PATHS}")
        return host.path(f"/srv/{ARCHIVE}").read_bytes()


def install(release, host):
    """Put the installation of a release on a host. Its units are enabled, but not started."""
    host.write(f"/srv/{ARCHIVE}", (HERE / release / ARCHIVE).read_bytes())
    host.run("useradd", "--system", "--home-dir=/var/lib/natsops", "--shell=/usr/sbin/nologin", "natsops")
    host.run("tar", "-C", "/", "-xJf", f"/srv/{ARCHIVE}")
