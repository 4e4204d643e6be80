---
- name: Push the account JWTs
  natsops.jetstream.runbook_accounts:
    operation: push
    push: "{{ __common_plan.decision.push }}"
    repository: "{{ __common_plan.paths.repository }}"
    store: "{{ cluster_loss_store or omit }}"
    identity_file: "{{ cluster_loss_identity_file or omit }}"
    identity_command: "{{ cluster_loss_identity_command or omit }}"
    as_of: "{{ cluster_loss_as_of or omit }}"
  register: __cluster_loss_pushed
  when: __common_plan.decision.push | length > 0

- name: Restore the streams
  natsops.jetstream.runbook_act:
    part: act
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    facts: "{{ __common_plan.facts }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
  register: __cluster_loss_restored
