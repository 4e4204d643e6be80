---
# Imported in place of job.yml, so that a run outside of a controller shows no skipped tasks.
- name: Do nothing, without the warning about an empty file
  ansible.builtin.meta: noop
  tags: [never]
