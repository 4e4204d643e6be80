---
- name: Begin the changes
  ansible.builtin.set_fact:
    __evacuate_stepped: {}
    __evacuate_evacuated: {}
    __evacuate_stepped_streams: {}

- name: Let another server lead the meta group
  natsops.jetstream.jetstream_leader_stepdown:
  register: __evacuate_stepped
  when: __common_plan.decision.leads_meta

- name: Move the streams to other servers
  natsops.jetstream.jetstream_peer_evacuate:
    peer: "{{ __common_plan.decision.server }}"
    accounts: "{{ evacuate_accounts }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    only_copies: "{{ __common_plan.decision.action == 'step_down' }}"
    wait_timeout: "{{ evacuate_wait_timeout }}"
    result_file: none
  register: __evacuate_evacuated
  when: __common_plan.decision.action == 'evacuate' or __common_plan.decision.moves | default([]) | length > 0

- name: Let other servers lead the streams
  natsops.jetstream.jetstream_leader_stepdown:
    stream: "{{ __evacuate_stream.stream }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ evacuate_accounts | natsops.jetstream.account(__evacuate_stream.account, evacuate_system, __evacuate_ids) }}"
  register: __evacuate_stepped_streams
  loop: "{{ __common_plan.decision.leads }}"
  loop_control:
    loop_var: __evacuate_stream
    label: "{{ __evacuate_stream.account }} > {{ __evacuate_stream.stream }}"
  vars:
    __evacuate_ids: "{{ __common_plan.facts.cluster.account_ids | default({}) }}"
