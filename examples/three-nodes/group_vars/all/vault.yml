---
vault_sys_password: change-me
vault_app_password: change-me
