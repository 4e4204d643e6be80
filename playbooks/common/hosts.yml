---
# The hosts of every playbook. Ansible chooses them without the inventory's variables, but localhost has those of all.
wanted_natsops_hosts: "{{ natsops_hosts | default(hostvars['localhost'].natsops_hosts | default('localhost') if hostvars is defined else 'localhost') }}"
# If natsops_hosts were misspelt, Ansible would do nothing and end green.
found_natsops_hosts: >-
  {{ wanted_natsops_hosts
  if wanted_natsops_hosts in ['localhost', '127.0.0.1'] or query('ansible.builtin.inventory_hostnames', wanted_natsops_hosts)
  else undef(hint='natsops_hosts is ' ~ wanted_natsops_hosts ~ ', and no host of the inventory matches it. Nothing was done. Correct
  natsops_hosts, or name the inventory with -i.') }}
