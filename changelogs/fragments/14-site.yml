---
minor_changes:
  - documentation - ``make docs`` builds a site with the guides, the runbooks, and a page for each module, role and filter. It can be searched.
  - documentation - ``docs/releasing.md`` says what a version number promises, and how long a deprecated option works.
