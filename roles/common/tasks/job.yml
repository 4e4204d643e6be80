---
# Survey defaults and extra variables of a job template would override the inventory. So they have other names, and become
# variables of the runbook here. hostvars has the inventory and the extra variables, but no role defaults.
- name: Apply job template defaults to variables that the inventory does not set
  ansible.builtin.set_fact:
    "{{ common_name }}": "{{ common_job_defaults[common_name] }}" # noqa: var-naming
  loop: "{{ common_job_defaults | reject('in', hostvars[inventory_hostname]) | list }}"
  loop_control: &names
    loop_var: common_name

# A confirmation counts only if it is in the survey, where the approver reads it.
- name: Apply the survey answers
  ansible.builtin.set_fact:
    "{{ common_name }}": >- # noqa: var-naming
      {{ __common_answer | natsops.jetstream.survey_list if common_options[common_name].type == 'list'
      else __common_answer | bool if common_options[common_name].type == 'bool' else __common_answer }}
  vars:
    __common_answer: "{{ query('ansible.builtin.vars', common_name ~ '_text', default='') | first | natsops.jetstream.survey_text }}"
    __common_answered: "{{ query('ansible.builtin.varnames', '_text$') | map('regex_replace', '_text$', '') | select('in', common_options) | list }}"
  loop: "{{ __common_answered | union(common_options | select('search', '_confirm') | list) | sort }}"
  loop_control: *names
  when: __common_answer != '' or '_confirm' in common_name

- name: Use the recovery key
  ansible.builtin.set_fact:
    "{{ common_verb }}_identity_file": "{{ common_recovery_key }}" # noqa: var-naming
  when: common_recovery_key != '' and (common_verb ~ '_identity_file') in common_options

# The inventory's list replaces that of the credential, which has the recipients of the repository.
- name: Keep the repository encrypted if the inventory lists off-site copies
  ansible.builtin.set_fact:
    "{{ common_name }}": >- # noqa: var-naming
      {{ [(__common_encrypted + __common_listed | selectattr('dest', 'eq', jetstream_repository) | list) | combine]
      + __common_listed | rejectattr('dest', 'eq', jetstream_repository) | list }}
  vars:
    __common_listed: "{{ query('ansible.builtin.vars', common_name) | first }}"
    __common_encrypted: >-
      {{ lookup('ansible.builtin.file', jetstream_copies_file) | from_json
      | selectattr('dest', 'eq', jetstream_repository) | selectattr('recipients') | list }}
  loop: "{{ ['jetstream_copies', common_verb ~ '_copies'] | select('in', hostvars[inventory_hostname]) | list }}"
  loop_control: *names
  when:
    - (common_verb ~ '_copies') in common_options and jetstream_copies_file is defined
    - __common_encrypted | length > 0
  no_log: true
