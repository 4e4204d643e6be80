---
minor_changes:
  - >-
    runbooks - ``jetstream_credentials_dir`` names a directory of ``.creds`` files on the backup host. Every run reads it,
    so new tenants need no change to the inventory.
  - >-
    backup role - with ``jetstream_system``, the run warns of accounts that have streams but no credentials, records them in
    the repository, and exports ``natsops_backup_uncovered_accounts`` for the alert ``NatsopsAccountsUncovered``.
    ``jetstream_ignore_accounts`` lists the exceptions.
  - >-
    backup role - in operator mode with a full resolver, the run stores the newest JWT of every account. The system user
    needs ``$SYS.REQ.CLAIMS.LIST`` and ``$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP``; without them, the run warns.
    ``jetstream_backup_copy`` and ``jetstream_backup_rekey`` include the JWTs.
  - >-
    cluster_loss role - the run pushes the backed-up account JWTs if the resolver has only the system account, and
    otherwise those in ``cluster_loss_push_accounts``. It never replaces a newer JWT.
bugfixes:
  - >-
    cluster_loss role - an account with unusable credentials, no usable backup or an impossible placement no longer blocks
    the others. The plan lists it, and the run fails after it has restored the rest.
  - >-
    cluster_loss and restore roles - an account is restored after those that it mirrors or sources from. The run waited a
    minute for such an origin, and then reported it as unreachable.
