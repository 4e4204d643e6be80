---
# Imported in place of job.yml, so that a run outside of a controller shows no skipped tasks.
- name: Avoid the warning about an empty task file
  ansible.builtin.meta: noop
  tags: [never]
