---
# More variables for the runbooks that repair: -e @repair.yml
jetstream_kubernetes:
  namespace: nats
  statefulset: nats
