---
- name: Sync consumer positions to the standby site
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

- name: Sync consumer positions of promoted streams back to the primary site
  natsops.jetstream.jetstream_site_sync:
    origin: "{{ site_sync_site }}"
    streams: "{{ __common_plan.decision.mirrored_back }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_sync_origin }}"
    natsops.jetstream.jetstream_site_sync: *options
  register: __site_sync_back
  when: __common_plan.decision.mirrored_back | length > 0
  failed_when: false
