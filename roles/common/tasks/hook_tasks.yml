---
- name: Run a task file hook and record any failure
  vars:
    __common_hook: "{{ __common_plan.hooks[common_step] }}"
    __common_last: "{{ __common_hook.at == 'after_' ~ common_verb }}"
    natsops_hook: "{{ (__common_report if __common_last else __common_plan).known | combine({'NATSOPS_HOOK': __common_hook.at}) }}"
  block:
    - name: Run the hook's tasks
      ansible.builtin.include_tasks:
        file: "{{ __common_hook.tasks }}"
        apply:
          environment: "{{ natsops_hook }}"
          timeout: "{{ __common_hook.timeout }}"

  rescue:
    # Not the message of the task: with no_log it is a secret, and reports go to people.
    - name: Record the failed hook
      vars:
        __common_task: "{{ ansible_failed_task.name | default('') or ansible_failed_task.action | default('') }}"
        __common_trouble: The hook {{ __common_hook.name }} ({{ __common_hook.at }}) failed in the task "{{ __common_task }}".
        __common_earlier: "{{ (__common_troubles | default({}))[__common_plan.run] | default([]) }}"
      ansible.builtin.set_fact:
        __common_troubles: "{{ {__common_plan.run: __common_earlier | list + [__common_trouble]} }}"

    - name: Stop the runbook
      natsops.jetstream.runbook_hooks:
        at: "{{ __common_hook.at }}"
        hooks: []
        known: "{{ __common_plan.known }}"
        trouble: "{{ __common_troubles[__common_plan.run] | last }}"
      when: not __common_last
