# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inventory plugin: the servers of a NATS cluster as hosts."""

from __future__ import annotations

DOCUMENTATION = r"""
name: cluster
short_description: Discover the servers of a NATS cluster as inventory hosts
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Discovers servers through the system account, and adds each one as a host. This includes all clusters of a
    supercluster, and leafnodes that share the system account.
  - The inventory file name must end in C(jetstream.yml) or C(jetstream.yaml).
  - The host name is the server name. Characters other than letters, digits, C(_), C(.) and C(-) are replaced with C(_).
  - An unresponsive meta group member is added with the state C(offline). The plugin polls once, so a server that takes
    more than a second to respond is also C(offline).
  - Every host is in C(natsops_servers) and in groups derived from its properties, such as C(natsops_cluster_C1),
    C(natsops_domain_hub), C(natsops_tag_az_1), C(natsops_version_2_14_10), C(natsops_state_online),
    C(natsops_state_offline), C(natsops_jetstream_on), C(natsops_jetstream_off), C(natsops_meta_leader) and
    C(natsops_leafnode). Each JetStream domain has its own meta leader.
  - The host variables are C(natsops_name), C(natsops_peer), C(natsops_id), C(natsops_state), C(natsops_cluster),
    C(natsops_domain), C(natsops_version), C(natsops_tags), C(natsops_jetstream), C(natsops_health),
    C(natsops_store_dir), C(natsops_meta_member), C(natsops_meta_leader), C(natsops_leafnode), C(natsops_address) and
    C(natsops_route_address). Most of them are empty if the server is offline.
  - C(natsops_address) is the address that the server advertises to clients (C(client_advertise), or the address in
    C(listen)). It is used as C(ansible_host), unless an earlier inventory source sets that variable.
  - A server that listens on C(0.0.0.0) or a loopback address advertises no address. An address shared by several
    servers is ignored, because it may be a load balancer. In both cases, Ansible connects to the host name.
  - C(natsops_route_address) is the server's address as seen by its cluster peers, often an internal one. Use it with
    O(compose).
options:
  plugin:
    description: The name of this plugin.
    type: str
    required: true
    choices: [natsops.jetstream.cluster]
  domain:
    description:
      - Include only servers in this JetStream domain. By default, all domains are included.
      - If not set, the value of the environment variable E(NATS_JS_DOMAIN) is used.
    type: str
extends_documentation_fragment:
  - ansible.builtin.constructed
  - ansible.builtin.inventory_cache
  - natsops.jetstream.connection
notes:
  - The connection options can contain templates with lookups and extra variables.
  - Strings returned by servers are never evaluated as templates.
"""

EXAMPLES = r"""
---
# Save this as nats.jetstream.yml, and run: ansible-inventory -i nats.jetstream.yml --graph
plugin: natsops.jetstream.cluster
servers: [tls://n1.example.net:4222, tls://n2.example.net:4222]
credentials: /etc/nats/sys.creds

---
# The servers have short names, but Ansible needs fully qualified domain names.
plugin: natsops.jetstream.cluster
servers: [tls://n1.example.net:4222]
credentials: /etc/nats/sys.creds
compose:
  ansible_host: inventory_hostname ~ '.example.net'

---
# The servers listen on 0.0.0.0, and the control node is in their network.
plugin: natsops.jetstream.cluster
servers: [nats://10.0.0.1:4222]
user: admin
password: "{{ lookup('ansible.builtin.env', 'NATS_ADMIN_PASSWORD') }}"
compose:
  ansible_host: natsops_route_address
keyed_groups:
  - key: natsops_tags | select('match', 'az:') | map('replace', 'az:', '')
    prefix: zone
groups:
  followers: natsops_meta_member and not natsops_meta_leader
cache: true
cache_plugin: ansible.builtin.jsonfile
cache_connection: ~/.cache/natsops-inventory
cache_timeout: 60
"""

import typing as t

from ansible.errors import AnsibleParserError
from ansible.plugins.inventory import BaseInventoryPlugin, Cacheable, Constructable
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import CONNECTION
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import each_text
from ansible_collections.natsops.jetstream.plugins.plugin_utils import inventory as servers

# What to do with text that cannot be a template, and with all other text. From ansible-core 2.19 on, Ansible runs only
# trusted text. Before, it runs all text that is not marked.
try:
    from ansible.template import trust_as_template

    _MARKS = (trust_as_template, str)
except ImportError:
    from ansible.utils.unsafe_proxy import wrap_var

    _MARKS = (str, wrap_var)


def _marked(text: str) -> t.Any:
    """Text of a server, so that no template in it runs.

    The rest stays as it is, because `ansible-inventory` and controllers show marked text as a dictionary.
    """
    return _MARKS[0 if servers.is_plain(text) else 1](text)


class InventoryModule(BaseInventoryPlugin, Constructable, Cacheable):  # type: ignore[misc]
    """Ansible looks for this name."""

    NAME = "natsops.jetstream.cluster"

    def verify_file(self, path: str) -> bool:
        """Whether the file is meant for this plugin, by its name."""
        return bool(super().verify_file(path)) and path.endswith(("jetstream.yml", "jetstream.yaml"))

    def parse(self, inventory: t.Any, loader: t.Any, path: str, cache: bool = True) -> None:
        """Add the servers to the inventory. Raises AnsibleParserError."""
        super().parse(inventory, loader, path, cache)
        config = self._read_config_data(path)
        unknown = sorted(str(name) for name in config if not self.has_option(name))
        if unknown:
            raise AnsibleParserError(
                f"Unsupported options: {', '.join(unknown)}. To list the valid options, run: ansible-doc -t inventory"
                f" {self.NAME}"
            )
        found = self._found(path, config, cache)
        for warning in found["warnings"]:
            self.display.warning(warning)
        names: dict[str, t.Any] = {}
        for facts in found["hosts"]:
            name = servers.host_name(facts)
            if names.setdefault(name, facts) is not facts:
                self.display.warning(f"Two servers map to the host name {name}. Only the first was added. Rename one.")
                continue
            self._add(name, facts)

    def _found(self, path: str, config: dict[str, t.Any], cache: bool) -> t.Any:
        """What the servers answered, now or when the cache was filled."""
        self.load_cache_plugin()
        key = self.get_cache_key(path)
        caches = self.get_option("cache")
        if caches and cache:
            try:
                return self._cache[key]
            except KeyError:
                pass
        self.templar.available_variables = self._vars
        given = {name: self._templated(config[name]) for name in CONNECTION.argument_spec if name in config}
        found = servers.ask(given)
        if caches:
            self._cache[key] = found
        return found

    def _templated(self, value: t.Any) -> t.Any:
        """An option of the file. Before ansible-core 2.19, lookups have to be allowed, and vaulted text is no text."""
        if getattr(value, "__ENCRYPTED__", False):
            return str(value)
        old = not hasattr(self.templar, "evaluate_expression")
        return self.templar.template(value, **({"disable_lookups": False} if old else {}))

    def _add(self, name: str, facts: dict[str, t.Any]) -> None:
        """One server as a host, with its groups and variables."""
        known = self.inventory.hosts.get(name)
        self.inventory.add_host(name)
        for group in servers.groups(facts):
            self.inventory.add_host(name, self.inventory.add_group(self._sanitize_group_name(group)))
        for key, value in servers.variables(facts).items():
            self.inventory.set_variable(name, key, each_text(value, _marked))
        if facts["address"] and not (known and "ansible_host" in known.vars):
            self.inventory.set_variable(name, "ansible_host", _marked(facts["address"]))
        hostvars = self.inventory.get_host(name).get_vars()
        strict = self.get_option("strict")
        self._set_composite_vars(self.get_option("compose"), hostvars, name, strict=strict)
        hostvars = self.inventory.get_host(name).get_vars()
        self._add_host_to_composed_groups(self.get_option("groups"), hostvars, name, strict=strict)
        self._add_host_to_keyed_groups(self.get_option("keyed_groups"), hostvars, name, strict=strict)
