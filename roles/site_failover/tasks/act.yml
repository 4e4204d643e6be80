---
- name: Promote the mirrors
  natsops.jetstream.jetstream_site_failover:
    origin: "{{ site_failover_origin or omit }}"
    streams: "{{ __common_plan.decision.streams }}"
    confirm: "{{ site_failover_confirm }}"
    wait: "{{ site_failover_wait }}"
    safety_path: "{{ site_failover_options.safety_path | default(site_failover_safety_path) or omit }}"
    repository: "{{ __common_plan.facts.safety_repository or omit }}"
    store: "{{ site_failover_store or omit }}"
    identity_file: "{{ site_failover_identity_file or omit }}"
    identity_command: "{{ site_failover_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_failover_site }}"
    natsops.jetstream.jetstream_site_failover: "{{ site_failover_options }}"
  register: __site_failover_done
  # The report names the streams that failed.
  failed_when: false
  diff: false
