---
version: 3
images:
  base_image:
    name: quay.io/ansible/community-ee-minimal:latest
dependencies:
  galaxy:
    collections:
      - name: natsops.jetstream
      - name: kubernetes.core
  python:
    - obstore
    - pyrage
