---
common_done: {}
common_job: ""
common_job_defaults: {}
common_recovery_key: ""

# Variables derived from AWX credentials (see roles/controller_content/files/credential_types.yml). Without credentials,
# the shared variables stay undefined.
common_credential_accounts: >-
  {{ [lookup('ansible.builtin.file', jetstream_account_files.account) | from_json]
  + (lookup('ansible.builtin.file', jetstream_account_files.others) | from_yaml | default([], true)) }}
common_credential_sites: >-
  {{ (lookup('ansible.builtin.file', jetstream_account_files.sites) | from_yaml | default({}, true))
  if jetstream_account_files is defined else {} }}
jetstream_accounts: "{{ common_credential_accounts if jetstream_account_files is defined else undef() }}" # noqa: var-naming
jetstream_site: "{{ common_credential_sites.jetstream_site }}" # noqa: var-naming
jetstream_origin: "{{ common_credential_sites.jetstream_origin }}" # noqa: var-naming
jetstream_origin_domain: "{{ common_credential_sites.jetstream_origin_domain }}" # noqa: var-naming
jetstream_copies: >- # noqa: var-naming
  {{ (lookup('ansible.builtin.file', jetstream_copies_file) | from_json) if jetstream_copies_file is defined else undef() }}
