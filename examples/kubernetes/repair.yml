---
# Extra variables for the repair runbooks: -e @repair.yml
jetstream_kubernetes:
  namespace: nats
  statefulset: nats
