---
vault_sys_password: change-me
vault_app_password: change-me
vault_s3_access_key: change-me
vault_s3_secret_key: change-me
vault_job_key: change-me
vault_recovery_key: change-me
vault_git_token: change-me
