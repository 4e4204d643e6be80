---
site_status_site: "{{ jetstream_site | default({}) }}"
site_status_origin: "{{ jetstream_origin | default({}) }}"
site_status_streams: ["*"]
site_status_exclude: []
site_status_max_lag: 0
site_status_fail_on: none
site_status_options: {}
site_status_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
