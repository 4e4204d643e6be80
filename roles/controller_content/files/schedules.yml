---
# The rules are literal, because the lookup that generates them does not work with every ansible-core version.
controller_schedules:
  - name: NATS nightly
    description: Assess, back up, verify and report every night
    unified_job_template: NATS nightly
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260101T013000 RRULE:FREQ=DAILY;INTERVAL=1
    enabled: true
  - name: NATS weekly drill
    description: Run a restore drill of the latest backups every Sunday
    unified_job_template: NATS weekly drill
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260104T043000 RRULE:FREQ=WEEKLY;INTERVAL=1;BYDAY=SU
    enabled: true
  - name: NATS archive
    description: Run a continuous backup, restarted every hour
    unified_job_template: NATS archive
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260101T000000 RRULE:FREQ=HOURLY;INTERVAL=1
    # Enable this if you can afford to lose only seconds of data.
    enabled: false
  - name: NATS site sync
    description: Sync consumer positions to the standby site every 5 minutes
    unified_job_template: NATS site sync
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260101T000000 RRULE:FREQ=MINUTELY;INTERVAL=5
    # Enable this if you have a standby site.
    enabled: false
