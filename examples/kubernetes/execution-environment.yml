---
version: 3
images:
  base_image:
    name: ghcr.io/ansible-community/community-ee-minimal:latest
dependencies:
  galaxy:
    collections:
      - {name: collection/natsops-jetstream.tar.gz, type: file}
      - name: kubernetes.core
additional_build_files:
  - {src: natsops-jetstream.tar.gz, dest: collection}
