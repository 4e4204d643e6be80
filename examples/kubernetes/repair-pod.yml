---
# Repairs save all their state in the bucket. If this pod dies, rerun the repair in a new pod to resume it.
apiVersion: v1
kind: Pod
metadata:
  name: nats-repair
spec:
  serviceAccountName: nats-repair
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    fsGroup: 1000
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: repair
      image: registry.example.net/jetstream-ee:1
      args: [sleep, 1d]
      workingDir: /etc/natsops
      env:
        - name: NATS_URL
          value: nats://nats:4222
        - name: SYSTEM_PASSWORD
          valueFrom:
            secretKeyRef:
              name: nats-system
              key: password
      envFrom:
        - secretRef:
            name: nats-backup-s3
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop: [ALL]
      volumeMounts:
        - name: inventory
          mountPath: /etc/natsops
        - name: staging
          mountPath: /tmp
  volumes:
    - name: inventory
      configMap:
        name: nats-backup
    - name: staging
      emptyDir: {}
