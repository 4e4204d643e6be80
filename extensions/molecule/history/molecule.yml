---
# Everything is in ../config.yml.
