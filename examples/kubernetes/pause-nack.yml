---
# Extra variables for restoring streams that nack manages: -e @pause-nack.yml
jetstream_hooks:
  - name: Pause nack
    at: before_restore
    command: >-
      kubectl -n nats scale deployment/nack --replicas=0 &&
      kubectl -n nats wait --for=delete pod --selector=app=nack --timeout=50s
  - name: Resume nack
    at: after_restore
    command: kubectl -n nats scale deployment/nack --replicas=1
