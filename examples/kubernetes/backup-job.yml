---
apiVersion: v1
kind: List
items:
  # Backups connect only to NATS and S3, so this service account needs no role or token.
  - apiVersion: v1
    kind: ServiceAccount
    metadata:
      name: nats-backup
    automountServiceAccountToken: false
  - apiVersion: batch/v1
    kind: CronJob
    metadata:
      name: nats-backup
    spec:
      schedule: "17 * * * *"
      concurrencyPolicy: Forbid
      jobTemplate:
        spec:
          backoffLimit: 0
          activeDeadlineSeconds: 3300
          template:
            spec:
              serviceAccountName: nats-backup
              restartPolicy: Never
              securityContext:
                runAsNonRoot: true
                runAsUser: 1000
                fsGroup: 1000
                seccompProfile:
                  type: RuntimeDefault
              containers:
                - name: backup
                  image: registry.example.net/jetstream-ee:1
                  # assess saves the cluster state, which lists each server's streams if a disk is lost later.
                  args: [ansible-playbook, -i, /etc/natsops/inventory.yml, natsops.jetstream.backup, natsops.jetstream.assess]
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
