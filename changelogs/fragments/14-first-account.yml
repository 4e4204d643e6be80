---
bugfixes:
  - jetstream_cluster_info, role ``assess`` - in operator mode, the first look at an account that nobody had used yet said that its
    credentials belong to another account.
