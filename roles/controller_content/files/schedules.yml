---
# Written out: the lookup that makes them does not work with every ansible-core.
controller_schedules:
  - name: NATS nightly
    description: Assess, back up, verify and report every night
    unified_job_template: NATS nightly
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260101T013000 RRULE:FREQ=DAILY;INTERVAL=1
    enabled: true
  - name: NATS weekly drill
    description: Restore the newest backups into a private server and compare them, every Sunday
    unified_job_template: NATS weekly drill
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260104T043000 RRULE:FREQ=WEEKLY;INTERVAL=1;BYDAY=SU
    enabled: true
  - name: NATS archive
    description: Archive new messages every few seconds, each hour anew
    unified_job_template: NATS archive
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260101T000000 RRULE:FREQ=HOURLY;INTERVAL=1
    # Switch it on where a loss may cost only seconds.
    enabled: false
  - name: NATS site sync
    description: Carry the positions of consumers to the standby site every 5 minutes
    unified_job_template: NATS site sync
    organization: "{{ controller_content_organization }}"
    rrule: DTSTART;TZID=Etc/UTC:20260101T000000 RRULE:FREQ=MINUTELY;INTERVAL=5
    # Switch it on if there is a second site.
    enabled: false
