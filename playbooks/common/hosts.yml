---
# Target hosts of every playbook. Ansible resolves "hosts" without inventory variables, but localhost inherits those of
# the group "all".
wanted_natsops_hosts: "{{ natsops_hosts | default(hostvars['localhost'].natsops_hosts | default('localhost') if hostvars is defined else 'localhost') }}"
# Without this check, a typo in natsops_hosts would make Ansible do nothing and still succeed.
found_natsops_hosts: >-
  {{ wanted_natsops_hosts
  if wanted_natsops_hosts in ['localhost', '127.0.0.1'] or query('ansible.builtin.inventory_hostnames', wanted_natsops_hosts)
  else undef(hint='natsops_hosts is ' ~ wanted_natsops_hosts ~ ', which matches no inventory host. Nothing was changed. Correct
  natsops_hosts, or specify the inventory with -i.') }}
