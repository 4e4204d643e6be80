---
vault_app_password: change-me
