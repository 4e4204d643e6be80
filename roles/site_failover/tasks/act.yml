---
- name: Promote the mirrors
  natsops.jetstream.jetstream_site_failover:
    origin: "{{ site_failover_origin or omit }}"
    streams: "{{ __common_plan.decision.streams }}"
    confirm: "{{ site_failover_confirm }}"
    wait: "{{ site_failover_wait }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_failover_site }}"
    natsops.jetstream.jetstream_site_failover: "{{ site_failover_options }}"
  register: __site_failover_done
  # The report names the streams that failed.
  failed_when: false
  diff: false
