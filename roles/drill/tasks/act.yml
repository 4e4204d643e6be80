---
- name: Restore into a temporary nats-server and compare every message
  natsops.jetstream.jetstream_backup_drill:
    path: "{{ __common_plan.paths.repository }}"
    store: "{{ drill_store or omit }}"
    identity_file: "{{ drill_identity_file or omit }}"
    identity_command: "{{ drill_identity_command or omit }}"
    as_of: "{{ drill_as_of or omit }}"
    set: "{{ drill_set or omit }}"
    before: "{{ drill_before or omit }}"
    streams: "{{ drill_streams }}"
    exclude: "{{ drill_exclude }}"
    sample: "{{ drill_sample or omit }}"
    moments: "{{ drill_moments }}"
    server_binary: "{{ drill_server_binary }}"
    server_limits: "{{ drill_server_limits }}"
    temp_path: "{{ __common_plan.facts.temp_path or omit }}"
    verify: "{{ drill_verify }}"
  register: __drill_done

- name: Write the HTML repository report
  natsops.jetstream.jetstream_backup_report:
    path: "{{ __common_plan.paths.repository }}"
    store: "{{ drill_store or omit }}"
    identity_file: "{{ drill_identity_file or omit }}"
    identity_command: "{{ drill_identity_command or omit }}"
    dest: "{{ drill_page }}"
    max_age: "{{ (__common_plan.seconds.rpo | float > 0) | ternary(drill_rpo, omit) }}"
  # The page is a report of this run, so it does not count as a change.
  changed_when: false
  when: drill_page | length > 0
