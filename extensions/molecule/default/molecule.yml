---
# A backup, a loss and a restore on one server.
provisioner:
  playbooks:
    prepare: ../restore/prepare.yml
    converge: ../restore/converge.yml
    verify: ../restore/verify.yml
