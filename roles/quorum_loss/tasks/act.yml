---
- name: Begin the changes
  ansible.builtin.set_fact:
    __quorum_loss_saved: {}
    __common_steps: {}
    __quorum_loss_rescued: {}
    __quorum_loss_held: {}
    __quorum_loss_removed: {}
    __quorum_loss_recovered: {}

- name: Bring the quorum back
  ansible.builtin.include_tasks: "{{ __common_plan.decision.action }}.yml"
