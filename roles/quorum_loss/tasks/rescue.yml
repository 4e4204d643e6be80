---
- name: Save what only the survivors hold
  ansible.builtin.import_tasks: save.yml

- name: Stop and disable the dead servers, if there are commands for it
  ansible.builtin.command:
    argv: "{{ quorum_loss_commands[item].stop }}"
  register: __quorum_loss_stopped
  failed_when: false
  changed_when: __quorum_loss_stopped.rc == 0
  loop: "{{ __common_plan.decision.dead | select('in', __quorum_loss_stoppable) | list }}"
  vars:
    __quorum_loss_stoppable: "{{ quorum_loss_commands | dict2items | selectattr('value.stop', 'defined') | map(attribute='key') }}"

- name: Remove the dead servers
  ansible.builtin.import_tasks: remove.yml
