---
- name: Save what only the survivors hold
  ansible.builtin.import_tasks: save.yml

- name: Stop and disable the dead servers, if there are commands for it
  natsops.jetstream.runbook_command:
    commands: "{{ quorum_loss_commands }}"
    server: "{{ item }}"
    verb: stop
    wait_timeout: "{{ __common_plan.seconds.wait_timeout }}"
    may_fail: true
  register: __quorum_loss_stopped
  loop: "{{ __common_plan.decision.dead }}"

- name: Remove the dead servers
  ansible.builtin.import_tasks: remove.yml
