---
# What the runbooks and the controllers read of a StatefulSet, as the Helm chart sets it with a resolver.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
spec:
  replicas: 3
  serviceName: nats-headless
  podManagementPolicy: Parallel
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: nats
      app.kubernetes.io/component: nats
  template:
    metadata:
      labels: *labels
    spec:
      terminationGracePeriodSeconds: 10
      containers:
        - name: nats
          image: nats
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: SERVER_NAME
              value: $(POD_NAME)
          volumeMounts:
            - {name: nats-js, mountPath: /data}
            - {name: nats-resolver, mountPath: /data/resolver}
  volumeClaimTemplates:
    - metadata: {name: nats-js}
      spec: &claim
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
    - metadata: {name: nats-resolver}
      spec: *claim
