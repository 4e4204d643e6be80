---
- name: Move the replicated streams to running servers
  natsops.jetstream.jetstream_peer_evacuate:
    peer: "{{ __common_plan.decision.server }}"
    accounts: "{{ common_accounts }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    store: "{{ node_loss_store or omit }}"
    identity_file: "{{ node_loss_identity_file or omit }}"
    identity_command: "{{ node_loss_identity_command or omit }}"
    wait_timeout: "{{ node_loss_wait_timeout }}"
  register: __node_loss_evacuated

- name: Start the server
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Wait for the server to rejoin
  natsops.jetstream.jetstream_cluster_info:
    streams: false
    sample_interval: 0
  register: __node_loss_look
  until: >-
    __node_loss_look.fatal or __node_loss_look.servers | default([])
    | selectattr('peer', 'eq', __node_loss_evacuated.peer) | selectattr('alive') | list | length > 0
  retries: "{{ [__common_plan.seconds.wait_return | int // 5, 1] | max }}"
  delay: 5
  failed_when: __node_loss_look.fatal
  when:
    - __common_plan.decision.wait
    - __common_plan.seconds.wait_return | int > 0

- name: Wait for the evacuation to finish
  natsops.jetstream.jetstream_peer_evacuate:
    peer: "{{ __common_plan.decision.server }}"
    wait_timeout: "{{ node_loss_wait_timeout }}"
  register: __node_loss_emptied
  when:
    - __node_loss_look.servers is defined
    - __node_loss_look.servers | selectattr('peer', 'eq', __node_loss_evacuated.peer) | selectattr('alive') | list | length > 0
