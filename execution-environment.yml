---
# ansible-builder build --tag jetstream-ee
version: 3
images:
  base_image:
    name: ghcr.io/ansible-community/community-ee-minimal:latest
dependencies:
  ansible_runner:
    # 2.4.0 warns about every line of progress that a runbook prints.
    package_pip: ansible-runner>=2.4.3
  galaxy:
    collections:
      - name: collection/
        type: dir
  python: meta/ee-requirements.txt
  system: bindep.txt
# The collection comes from this directory.
additional_build_files:
  - {src: galaxy.yml, dest: collection}
  - {src: README.md, dest: collection}
  - {src: LICENSE, dest: collection}
  - {src: bindep.txt, dest: collection}
  - {src: extensions/eda, dest: collection/extensions/eda}
  - {src: meta, dest: collection/meta}
  - {src: playbooks, dest: collection/playbooks}
  - {src: plugins, dest: collection/plugins}
  - {src: roles, dest: collection/roles}
additional_build_steps:
  append_final:
    # For the drill, and for the disk of a dead server.
    - COPY --from=docker.io/library/nats:2.15.4 /nats-server /usr/local/bin/nats-server
    # Optional accelerators. A requirements file cannot skip a library that has no wheel for the image.
    - RUN for name in cramjam google-re2 numba; do $PYCMD -m pip install --no-cache-dir --only-binary=':all:' $name || echo "Skipped $name"; done
    # Otherwise each job would compile the modules and numba's kernels.
    - RUN PYTHONPATH=/usr/share/ansible/collections $PYCMD -m ansible_collections.natsops.jetstream.plugins.plugin_utils.precompile
