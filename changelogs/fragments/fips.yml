---
bugfixes:
  - Full verifications, incremental backups of aged buckets and object locks no longer crash with a Python in FIPS mode. After
    the upgrade, the next incremental backups of an aged bucket may scan it to rebuild the cached index.
  - An ``age`` binary in FIPS mode is reported as such. Intact backups were reported as damaged.
