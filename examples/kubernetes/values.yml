---
# Values for the nats/nats Helm chart. Requires a Secret named nats-system with the key "password".
config:
  cluster:
    enabled: true
    replicas: 3
  jetstream:
    enabled: true
    fileStore:
      pvc:
        size: 10Gi
      # Leave headroom: the default limit is the entire volume, and JetStream stops when the disk is full.
      maxSize: 8Gi
  # If SYS is the only account, clients can still connect without credentials, and their streams stay in $G.
  merge:
    system_account: SYS
    accounts:
      SYS:
        users:
          - user: sys
            password: << $SYSTEM_PASSWORD >>

container:
  env:
    SYSTEM_PASSWORD:
      valueFrom:
        secretKeyRef:
          name: nats-system
          key: password

# Spread the pods, so that one node failure cannot destroy all replicas.
podTemplate:
  topologySpreadConstraints:
    kubernetes.io/hostname:
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
