---
- name: Initialize the step results
  ansible.builtin.set_fact:
    __node_loss_held: {}
    __node_loss_removed: {}
    __node_loss_evacuated: {}
    __node_loss_recovered: {}
    __common_steps: {}

# For the imports in these files, older versions of ansible-core evaluate the path again without the plan.
# They use only its directory, so the default can be any of the files.
- name: "{{ (__common_plan.decision.action == 'evacuate') | ternary('Evacuate the dead server', 'Repair the cluster') }}"
  ansible.builtin.include_tasks: "{{ __common_plan.decision.action | default('restore') }}.yml"
