---
- name: Apply the declared state to the confirmed accounts
  natsops.jetstream.jetstream_account_apply:
    path: "{{ state_apply.options.path }}"
    store: "{{ state_store or omit }}"
    identity_file: "{{ state_identity_file or omit }}"
    identity_command: "{{ state_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ (common_accounts | natsops.jetstream.account(state_apply.account)) if common_accounts else {} }}"
    natsops.jetstream.jetstream_account_apply: "{{ state_apply.options }}"
  register: __state_applied
  loop: "{{ __common_plan.decision.applies }}"
  loop_control:
    loop_var: state_apply
    label: "{{ state_apply.account }}"
  # One account must not stop the others. The report names the failures.
  failed_when: false
  diff: false
