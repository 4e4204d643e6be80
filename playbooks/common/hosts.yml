---
# The hosts of every playbook. Ansible chooses them before it reads any host's variables, so those are searched here.
listed_natsops_hosts: >-
  {{ (['localhost'] + groups['all']) | map('extract', hostvars) | selectattr('natsops_hosts', 'defined')
  | map(attribute='natsops_hosts') | unique | list if hostvars is defined else [] }}
wanted_natsops_hosts: >-
  {{ natsops_hosts if natsops_hosts is defined
  else (listed_natsops_hosts + ['localhost']) | first if listed_natsops_hosts | length < 2
  else undef(hint='The inventory has several values for natsops_hosts: ' ~ listed_natsops_hosts | join(', ') ~ '. Nothing was done. Set it
  once, under all, or choose one with -e.') }}
# If natsops_hosts were misspelt, Ansible would do nothing and end green.
found_natsops_hosts: >-
  {{ wanted_natsops_hosts
  if wanted_natsops_hosts in ['localhost', '127.0.0.1'] or query('ansible.builtin.inventory_hostnames', wanted_natsops_hosts)
  else undef(hint='natsops_hosts is ' ~ wanted_natsops_hosts ~ ', and no host of the inventory matches it. Nothing was done. Correct
  natsops_hosts, or name the inventory with -i.') }}
