---
- name: Initialize the step results
  ansible.builtin.set_fact:
    __evacuate_stepped: {}
    __evacuate_evacuated: {}
    __evacuate_stepped_streams: {}

- name: Transfer meta group leadership
  natsops.jetstream.jetstream_leader_stepdown:
    preferred: "{{ __common_plan.decision.successor or omit }}"
  register: __evacuate_stepped
  # The new leader may be another server that leaves: 2.10 does not let the run name one.
  until: __evacuate_stepped.leader | default('') not in __common_plan.decision.servers
  retries: 40
  delay: 1
  when: __common_plan.decision.leads_meta

- name: Move the streams to other servers
  natsops.jetstream.jetstream_peer_evacuate:
    peers: "{{ __common_plan.decision.servers }}"
    accounts: "{{ common_accounts }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    only_copies: "{{ __common_plan.decision.action == 'step_down' }}"
    wait_timeout: "{{ evacuate_wait_timeout }}"
    store: "{{ evacuate_store or omit }}"
    identity_file: "{{ evacuate_identity_file or omit }}"
    identity_command: "{{ evacuate_identity_command or omit }}"
  register: __evacuate_evacuated
  when: __common_plan.decision.action == 'evacuate' or __common_plan.decision.moves | default([]) | length > 0

- name: Transfer stream leadership
  natsops.jetstream.jetstream_leader_stepdown:
    stream: "{{ __evacuate_stream.stream }}"
    preferred: "{{ __evacuate_stream.successor | default(omit) }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ common_accounts | natsops.jetstream.account(__evacuate_entry, evacuate_system) }}"
  register: __evacuate_stepped_streams
  until: __evacuate_stepped_streams.leader | default('') not in __common_plan.decision.servers
  retries: 40
  delay: 1
  loop: "{{ __common_plan.decision.leads }}"
  loop_control:
    loop_var: __evacuate_stream
    label: "{{ __evacuate_stream.account }} > {{ __evacuate_stream.stream }}"
  vars:
    __evacuate_entry: "{{ __common_plan.facts.entries[__evacuate_stream.account] }}"
