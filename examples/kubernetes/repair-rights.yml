---
apiVersion: v1
kind: List
items:
  # Permissions for assess, node_loss, quorum_loss, replace_disks and scale_down. Backups do not need them.
  - apiVersion: v1
    kind: ServiceAccount
    metadata:
      name: nats-repair
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: nats-repair
    rules:
      - apiGroups: [apps]
        resources: [statefulsets]
        resourceNames: [nats]
        verbs: [get]
      - apiGroups: [apps]
        resources: [statefulsets/scale]
        resourceNames: [nats]
        verbs: [patch]
      - apiGroups: [""]
        resources: [pods]
        verbs: [get, list, patch, delete]
      - apiGroups: [""]
        resources: [persistentvolumeclaims]
        verbs: [get, delete]
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata:
      name: nats-repair
    roleRef:
      apiGroup: rbac.authorization.k8s.io
      kind: Role
      name: nats-repair
    subjects:
      - kind: ServiceAccount
        name: nats-repair
