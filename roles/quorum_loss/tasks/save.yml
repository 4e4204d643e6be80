---
- name: Copy the stores of the survivors, if there are commands for it
  ansible.builtin.command:
    argv: "{{ quorum_loss_commands[item]['copy'] }}"
  register: __quorum_loss_copied
  changed_when: true
  loop: "{{ __common_plan.decision.survivors | select('in', __quorum_loss_copyable) | list }}"
  vars:
    __quorum_loss_copyable: >-
      {{ quorum_loss_commands | dict2items | selectattr('value', 'mapping') | selectattr('value', 'contains', 'copy')
         | map(attribute='key') }}

- name: Back up the streams that only a survivor holds
  natsops.jetstream.jetstream_stream_backup:
    stream: "{{ __quorum_loss_stream.stream }}"
    path: "{{ quorum_loss_save_path }}/{{ __quorum_loss_stream.account | natsops.jetstream.directory }}/{{ __quorum_loss_stream.stream }}"
    consumers: false
  module_defaults:
    group/natsops.jetstream.jetstream: >-
      {{ quorum_loss_accounts | natsops.jetstream.account(__quorum_loss_stream.account, quorum_loss_system, __quorum_loss_ids) }}
  register: __quorum_loss_saved
  failed_when: false
  loop: "{{ __common_plan.decision.save }}"
  loop_control:
    loop_var: __quorum_loss_stream
    label: "{{ __quorum_loss_stream.account }} > {{ __quorum_loss_stream.stream }}"
  vars:
    __quorum_loss_ids: "{{ __common_plan.facts.cluster.account_ids | default({}) }}"
