---
- name: Switch the streams to the standby site
  natsops.jetstream.jetstream_site_switch:
    origin: "{{ site_switch_origin }}"
    streams: "{{ __common_plan.decision.streams }}"
    safety_path: "{{ site_switch_safety_path or omit }}"
    repository: "{{ __common_plan.facts.safety_repository or omit }}"
    store: "{{ site_switch_store or omit }}"
    identity_file: "{{ site_switch_identity_file or omit }}"
    identity_command: "{{ site_switch_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_switch_site }}"
    natsops.jetstream.jetstream_site_switch: "{{ site_switch_options }}"
  register: __site_switch_done
  # The report names the streams that failed.
  failed_when: false
  diff: false
