---
- name: Execute the runbook and always report
  vars:
    common_specs: "{{ lookup('ansible.builtin.file', role_path ~ '/../' ~ common_verb ~ '/meta/argument_specs.yml') | from_yaml }}"
    common_options: "{{ common_specs.argument_specs.main.options }}"
    # A required variable may be missing. The plan says so, or takes its alias.
    common_set: "{{ query('ansible.builtin.varnames', '^' ~ common_verb ~ '_') | select('in', common_options) | list }}"
    common_given: "{{ dict(common_set | zip(query('ansible.builtin.vars', *common_set))) }}"
    common_accounts: >-
      {{ query('ansible.builtin.vars', common_verb ~ '_accounts') | first | default([], true)
      + __common_plan.discovered.accounts | default([]) }}
  block:
    - name: Read the AWX job variables
      ansible.builtin.import_tasks: "{{ 'job' if common_job | default('') else 'no_job' }}.yml"

    - name: Build the plan
      natsops.jetstream.runbook_plan:
        verb: "{{ common_verb }}"
        given: "{{ common_given }}"
        options: "{{ common_options }}"
        hooks: "{{ jetstream_hooks | default([]) }}"
        kubernetes: "{{ jetstream_kubernetes | default({}) }}"
        credentials_dir: "{{ jetstream_credentials_dir | default('') }}"
      register: __common_plan

    - name: Execute the plan
      ansible.builtin.include_role:
        name: "natsops.jetstream.{{ 'common' if __common_hooks else common_verb }}"
        tasks_from: "{{ 'hook_tasks' if '/' in common_step else 'hooks' if __common_hooks else common_step }}"
        rolespec_validate: false
      vars:
        __common_hooks: "{{ common_step is match('(before|after)_') }}"
      loop: "{{ __common_plan.steps }}"
      loop_control:
        loop_var: common_step

  rescue:
    - name: Record the failed task's error message
      ansible.builtin.set_fact:
        __common_failure:
          run: "{{ __common_plan.run | default('') }}"
          sentence: "{{ ansible_failed_result | natsops.jetstream.runbook_failure }}"
          vetoed: "{{ ansible_failed_result.vetoed | default(false) }}"

  always:
    - name: Write the report
      vars:
        __common_failed: "{{ __common_failure if __common_failure.run | default('-') == __common_plan.run | default('') else {} }}"
      natsops.jetstream.runbook_report:
        verb: "{{ common_verb }}"
        # The plan may have failed at these variables. Before ansible-core 2.19, naming them is enough to fail again.
        given: "{{ lookup('ansible.builtin.vars', 'common_given') if __common_plan.run is defined else {} }}"
        options: "{{ common_options }}"
        kubernetes: "{{ jetstream_kubernetes | default({}) }}"
        plan: "{{ __common_plan | default({}) }}"
        done: "{{ common_done if __common_plan.act | default(false) and not __common_failed.vetoed | default(false) else {} }}"
        failure: "{{ __common_failed.sentence | default('') }}"
        directory: "{{ lookup('ansible.builtin.vars', common_verb ~ '_reports') }}"
        notify: "{{ jetstream_notifications | default({}) }}"
        metrics: "{{ jetstream_metrics | default({}) }}"
      register: __common_report

    - name: Run task file hooks after the runbook
      ansible.builtin.include_tasks: hook_tasks.yml
      loop: "{{ __common_plan.hooks | default({}) | select('match', 'after_' ~ common_verb ~ '/') | list }}"
      loop_control:
        loop_var: common_step

    - name: Report
      natsops.jetstream.runbook_result:
        report: "{{ __common_report }}"
        troubles: "{{ (__common_troubles | default({}))[__common_plan.run | default('')] | default([]) }}"
        hooks: "{{ jetstream_hooks | default([]) }}"
