---
# For the Helm chart nats/nats. The secret nats-system has the key password.
config:
  cluster:
    enabled: true
    replicas: 3
  jetstream:
    enabled: true
    fileStore:
      pvc:
        size: 10Gi
      # By default the limit is the whole claim, and JetStream stops on a full disk.
      maxSize: 8Gi
  # With only this account, clients still connect without a login, and their streams stay in $G.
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

# Without this, one node can take all copies with it.
podTemplate:
  topologySpreadConstraints:
    kubernetes.io/hostname:
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
