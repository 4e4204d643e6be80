---
DOCUMENTATION:
  name: directory
  short_description: Return the name of an account's directory
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - >-
      Converts an account name, such as V(App Team/1), to its directory name in a repository. A name that contains
      spaces or characters that are unsafe in directory names is percent-encoded. Plain names are unchanged.
    - >-
      A name longer than 220 bytes is truncated and ends with C(%~) and a checksum. The backup set's metadata records
      the full name.
  positional: _input
  options:
    _input:
      description: Account name or ID.
      type: str
      required: true

EXAMPLES: |
  - name: List an account's backups
    natsops.jetstream.jetstream_backup_info:
      path: "/var/backups/nats/{{ 'App Team/1' | natsops.jetstream.directory }}"

RETURN:
  _value:
    description: The directory name, such as V(App%20Team%2F1).
    type: str
