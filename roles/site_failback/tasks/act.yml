---
- name: Convert the old streams to mirrors
  natsops.jetstream.jetstream_site_rejoin:
    origin: "{{ site_failback_origin }}"
    streams: "{{ __common_plan.decision.rejoin }}"
    safety_path: "{{ site_failback_safety_path or omit }}"
    republish_to: "{{ site_failback_republish_to or omit }}"
    repository: "{{ __common_plan.facts.safety_repository or omit }}"
    store: "{{ site_failback_store or omit }}"
    identity_file: "{{ site_failback_identity_file or omit }}"
    identity_command: "{{ site_failback_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_failback_site }}"
    natsops.jetstream.jetstream_site_rejoin: "{{ site_failback_options }}"
  register: __site_failback_rejoined
  # The report names the streams that failed.
  failed_when: false
  diff: false

- name: Switch the streams back to the primary site
  natsops.jetstream.jetstream_site_switch:
    origin: "{{ site_failback_site }}"
    streams: "{{ __common_plan.decision.streams }}"
    # Publishers continue until the mirrors have nearly everything.
    catch_up_timeout: "{{ site_failback_catch_up_timeout }}"
    safety_path: "{{ site_failback_safety_path or omit }}"
    bucket: "{{ site_failback_options.bucket | default(omit) }}"
    copy_over_link: "{{ site_failback_options.copy_over_link | default(omit) }}"
    repository: "{{ __common_plan.facts.safety_repository or omit }}"
    store: "{{ site_failback_store or omit }}"
    identity_file: "{{ site_failback_identity_file or omit }}"
    identity_command: "{{ site_failback_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_failback_origin }}"
  register: __site_failback_switched
  when:
    - __common_plan.decision.streams | length > 0
    - __site_failback_rejoined.error is not defined
  failed_when: false
  diff: false
