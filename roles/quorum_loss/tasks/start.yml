---
- name: Save what only the survivors hold
  ansible.builtin.import_tasks: save.yml

# A server with an empty disk reads the log of the meta group. It takes a stream that is in the log, but not yet in a
# snapshot, for a new one. Two such servers then elect a leader without its messages. Servers write a snapshot once a minute.
- name: Wait until the survivors have the last changes of the meta group in a snapshot
  natsops.jetstream.jetstream_cluster_info:
    streams: false
    sample_interval: 0
    result_file: none
  register: __quorum_loss_look
  until: __quorum_loss_look.meta is defined and __quorum_loss_look.meta.unsnapshotted == 0
  retries: 24
  delay: 5
  failed_when: false

- name: Stop here if there is no snapshot
  ansible.builtin.fail:
    msg: >-
      No server was started. Within 2 minutes, {{ __common_plan.decision.survivors | join(', ') }} did not write the last
      changes of the meta group to a snapshot. Servers with empty disks could then elect leaders without the messages of the
      streams. Look for "snapshot" in the survivors' logs, and at the free space of their disks. Then run this again.
  when: __quorum_loss_look is failed or __quorum_loss_look.meta.unsnapshotted > 0

- name: Start the dead servers under their old names
  ansible.builtin.include_tasks: start_one.yml
  loop: "{{ __common_plan.decision.dead }}"
  loop_control:
    loop_var: __quorum_loss_name

- name: Wait for a leader
  natsops.jetstream.jetstream_cluster_info:
    streams: false
    sample_interval: 0
    result_file: none
  register: __quorum_loss_look
  until: __quorum_loss_look is success and __quorum_loss_look.meta.has_quorum and __quorum_loss_look.meta.leader is not none
  retries: "{{ [quorum_loss_wait_leader | int // 3, 1] | max }}"
  delay: 3

- name: Restore what only they held
  ansible.builtin.import_tasks: restore.yml
