---
- name: Start a server, and keep its result
  block:
    - name: Start {{ __quorum_loss_name }}
      ansible.builtin.command:
        argv: "{{ quorum_loss_commands[__quorum_loss_name].start }}"
      register: __quorum_loss_start
      changed_when: true

  always:
    - name: Keep the result
      ansible.builtin.set_fact:
        __quorum_loss_started:
          results: "{{ __quorum_loss_started.results | default([]) + [__quorum_loss_start | combine({'item': __quorum_loss_name})] }}"

# If one more server is enough, it must have the survivors' data before the next one starts. Up to 2.11, two servers with
# empty disks could outvote a survivor. From 2.12 on, there may be no leader before all servers are there.
- name: See whether there is a leader already
  natsops.jetstream.jetstream_cluster_info:
    streams: false
    sample_interval: 0
    result_file: none
  register: __quorum_loss_look
  until: __quorum_loss_look.meta is defined and __quorum_loss_look.meta.leader is not none
  retries: 6
  delay: 3
  failed_when: false
  when: __quorum_loss_name != __common_plan.decision.dead | last

- name: Give the streams time to elect leaders
  natsops.jetstream.jetstream_cluster_info:
    sample_interval: 0
    result_file: none
  register: __quorum_loss_streams
  until: __quorum_loss_streams.streams is defined and __quorum_loss_streams.streams | rejectattr('leader') | list | length == 0
  retries: 18
  delay: 5
  failed_when: false
  when:
    - __quorum_loss_look is not skipped
    - __quorum_loss_look.meta.leader | default(none, true) is not none
