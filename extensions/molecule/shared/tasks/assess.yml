---
# Tasks: run assess, and hold what it says. Each scenario with a fault does this three times: during the fault, after a
# wrong or partial repair, and after the full one.
#
# `wrong` lists what assess must find, each as "finding object", such as "stream_lost APP > ORDERS", or as "finding" where
# it has no object. It must call nothing else lost. Without `wrong`, all must be well.
# `messages` is what a plain client must count at the same time, by stream: {APP > ORDERS: 30}.
- name: Learn how to reach the servers
  ansible.builtin.include_vars: "{{ state }}"

- name: Assess
  ansible.builtin.include_role:
    name: natsops.jetstream.assess
  vars:
    assess_sample_interval: 0.2

- name: Hold that it found what is wrong, or that all is well
  ansible.builtin.assert:
    that:
      - report.details.status == (wrong | default([])) | ternary('critical', 'ok')
      - wrong | default([]) | length > 0 or report.outcome == 'nothing_to_do'
      - wrong | default([]) | difference(found) == []
      - found | select('match', losses) | difference(wrong | default([])) == []
    fail_msg: "Expected: {{ wrong | default([]) }}. Found: {{ found }}. {{ report.sentence }}"
    quiet: true
  vars:
    losses: "stream_(lost|recreated|behind|only_on_dead_server) "
    written: "{{ query('ansible.builtin.fileglob', jetstream_reports ~ '/assess-*.json') | sort | last }}"
    report: "{{ lookup('ansible.builtin.file', written) | from_json }}"
    grave: "{{ report.details.findings | selectattr('severity', 'eq', 'critical') }}"
    pairs: "{{ grave | subelements('objects') }}"
    named: "{{ pairs | map('first') | map(attribute='id') | zip(pairs | map('last')) | map('join', ' ') }}"
    found: "{{ named + grave | rejectattr('objects') | map(attribute='id') }}"

- name: Count with a plain client
  ansible.builtin.command:
    argv: "{{ daemon + ['do', state, 'count'] + (item.key | split(' > ') | reverse) }}"
  loop: "{{ messages | default({}) | dict2items }}"
  register: counted
  changed_when: false
  failed_when: counted.stdout != item.value | string
