---
DOCUMENTATION:
  name: directory
  short_description: Return the name of an account's directory
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - An account may have any name, such as V(App Team/1). If the name is plain, the account's directory in a
      repository has the same name. Otherwise blanks, and characters that a directory's name must not contain, are
      written as C(%) and two digits.
    - A name of more than 220 bytes is cut and ends with C(%~) and a digest. The file of a set contains the full name.
  positional: _input
  options:
    _input:
      description: The name of an account, or its id.
      type: str
      required: true

EXAMPLES: |
  - name: Look at the backups of an account
    natsops.jetstream.jetstream_backup_info:
      path: "/var/backups/nats/{{ 'App Team/1' | natsops.jetstream.directory }}"

RETURN:
  _value:
    description: The name of the directory, such as V(App%20Team%2F1).
    type: str
