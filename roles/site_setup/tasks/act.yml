---
- name: Mirror the streams
  natsops.jetstream.jetstream_site_mirror:
    origin: "{{ site_setup_origin or omit }}"
    origin_domain: "{{ site_setup_origin_domain or omit }}"
    streams: "{{ site_setup_streams }}"
    exclude: "{{ site_setup_exclude }}"
    seed: "{{ site_setup_seed or omit }}"
    store: "{{ site_setup_store or omit }}"
    identity_file: "{{ site_setup_identity_file or omit }}"
    identity_command: "{{ site_setup_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ site_setup_site }}"
    natsops.jetstream.jetstream_site_mirror: "{{ site_setup_options }}"
  register: __site_setup_done
  # The report names the streams that failed.
  failed_when: false
  diff: false
