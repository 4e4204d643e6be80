---
DOCUMENTATION:
  name: runbook_store
  short_description: Return the object store settings for a repository
  version_added: 1.2.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal to this collection's roles, and may change with them.
  positional: repository
  options:
    _input:
      description: The entries of C(jetstream_copies).
      type: list
      elements: dict
      required: true
    repository:
      description: Repository URL.
      type: str
      required: true

EXAMPLES: |
  - name: List the backups
    natsops.jetstream.jetstream_backup_info:
      path: "{{ jetstream_repository }}"
      store: "{{ jetstream_copies | natsops.jetstream.runbook_store(jetstream_repository) }}"

RETURN:
  _value:
    description: The C(store) value of the entry whose C(dest) is the repository, with C(environment_fallback). Empty if no entry matches.
    type: dict
