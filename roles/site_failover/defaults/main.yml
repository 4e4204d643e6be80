---
site_failover_site: "{{ jetstream_site | default({}) }}"
site_failover_origin: "{{ jetstream_origin | default({}) }}"
site_failover_streams: ["*"]
site_failover_exclude: []
site_failover_confirm: ""
site_failover_wait: 10.0
site_failover_options: {}
site_failover_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
