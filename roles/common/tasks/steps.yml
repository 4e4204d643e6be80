---
# Not a module, which would pass the play's environment with its NATS login to the servers' hosts.
- name: Identify the server hosts if this ansible-core is untested
  ansible.builtin.raw: "{{ common_host.command }}"
  delegate_to: "{{ common_host.host }}"
  connection: "{{ common_host.connection | default('ssh') }}"
  become: true
  become_user: root
  loop: "{{ __common_plan.to_identify }}"
  loop_control:
    loop_var: common_host
    label: "{{ common_host.host }}"
  register: __common_identities
  changed_when: false
  # The next task changes nothing on a host that is not identified.
  failed_when: false
  ignore_unreachable: true

- name: Execute the planned server operations
  natsops.jetstream.runbook_act:
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    kubernetes: "{{ jetstream_kubernetes | default({}) }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
    identities: "{{ __common_identities.results | default([]) }}"
  register: __common_steps
