---
blank_issues_enabled: true
contact_links:
  - name: Report a security problem
    url: https://github.com/natsops/jetstream/security/advisories/new
    about: Please report it in private.
  - name: Something is broken right now
    url: https://github.com/natsops/jetstream#readme
    about: The README says which runbook to use.
