---
vault_sys_creds: |
  the content of the .creds file of a user in the system account
vault_app_creds: |
  the content of the .creds file of a user in the account APP
