---
# Imported in place of job.yml, so that a run outside of a controller shows no skipped tasks.
[]
