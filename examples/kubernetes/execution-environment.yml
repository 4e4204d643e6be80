---
version: 3
images:
  base_image:
    name: ghcr.io/ansible-community/community-ee-minimal:latest
dependencies:
  galaxy:
    collections:
      - name: natsops.jetstream
      - name: kubernetes.core
