---
- name: Carry the positions of consumers to the standby site
  natsops.jetstream.jetstream_site_sync:
    origin: "{{ site_sync_origin or omit }}"
    streams: "{{ site_sync_streams }}"
    exclude: "{{ site_sync_exclude }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_sync_site }}"
    natsops.jetstream.jetstream_site_sync: &options "{{ site_sync_options }}"
  register: __site_sync_forth
  when: __common_plan.decision.mirrors
  # The report names the streams that failed.
  failed_when: false

- name: Carry those of promoted streams to the other site, which mirrors them
  natsops.jetstream.jetstream_site_sync:
    origin: "{{ site_sync_site }}"
    streams: "{{ __common_plan.decision.mirrored_back }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_sync_origin }}"
    natsops.jetstream.jetstream_site_sync: *options
  register: __site_sync_back
  when: __common_plan.decision.mirrored_back | length > 0
  failed_when: false
