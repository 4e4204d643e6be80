---
site_sync_site: "{{ jetstream_site | default({}) }}"
site_sync_origin: "{{ jetstream_origin | default({}) }}"
site_sync_streams: ["*"]
site_sync_exclude: []
site_sync_options: {}
site_sync_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
