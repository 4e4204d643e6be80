---
- name: Verify
  hosts: backup
  gather_facts: false
  become: true
  tasks:
    - name: Have systemd verify the units
      ansible.builtin.shell: systemd-analyze verify /etc/systemd/system/natsops-*
      register: verified
      changed_when: false
      failed_when: verified.rc != 0 or verified.stderr != ''

    - name: Require that they are enabled and running
      ansible.builtin.systemd_service:
        name: natsops-{{ item }}
        enabled: true
        state: started
      loop: [backup.timer, assess.timer, verify.timer, drill.timer, archive@APP.service]
      register: unit
      failed_when: unit is changed or unit is failed

    - name: Require the first backup of each account
      ansible.builtin.stat:
        path: /var/backups/nats/{{ item }}/manifest.json
      loop: [APP/latest/ORDERS, OTHER/latest/EVENTS]
      register: manifest
      failed_when: manifest.stat.pw_name | default('') != 'natsops'

    - name: Run the command of each timer as the service user, in an empty environment
      ansible.builtin.shell: runuser -u natsops -- env -i $(sed -n 's/^ExecStart=//p' /etc/systemd/system/natsops-{{ item }}.service)
      loop: [backup, verify, drill, assess]
      register: ran
      changed_when: false
      failed_when: "ran.rc != 0 or ran.stdout is not search(item ~ ': (done|nothing to do)')"

    - name: Let a timer elapse
      ansible.builtin.shell: |
        set -e
        rm /var/log/natsops/backup-*
        systemctl stop natsops-backup.timer
        touch -d '2 days ago' /var/lib/systemd/timers/stamp-natsops-backup.timer
        systemctl start natsops-backup.timer
      changed_when: true

    - name: Wait for the backup that it has missed
      ansible.builtin.find:
        paths: /var/log/natsops
        patterns: backup-*.json
        contains: ' *"outcome": "(done|nothing_to_do)"'
      register: reports
      until: reports.matched > 0
      retries: 60
      delay: 2
