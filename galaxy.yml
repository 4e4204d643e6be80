---
namespace: natsops
name: jetstream
version: 1.4.0
readme: README.md
authors:
  - The natsops.jetstream authors
description: Disaster recovery for NATS JetStream - verified backup and restore of streams and accounts
license_file: LICENSE
tags:
  - infrastructure
  - tools
  - storage
  - nats
  - jetstream
  - backup
  - recovery
dependencies: {}
# The project has no public address. Galaxy's importer demands one, and nobody can register a name below .invalid.
repository: https://natsops.invalid/jetstream
build_ignore:
  - .ansible
  - .cache
  - .ci
  - .git
  - .github
  - .gitignore
  - .hypothesis
  - .mypy_cache
  - .nox
  - .pytest_cache
  - .python-version
  - .ruff_cache
  - .yamllint
  - CODE_OF_CONDUCT.md
  - CONTRIBUTING.md
  - MAINTAINERS.md
  - SECURITY.md
  - changelogs/.plugin-cache.yaml
  - LICENSES
  - Makefile
  - REUSE.toml
  - antsibull-nox.toml
  - noxfile.py
  - pyproject.toml
  - "*.tar.gz"
  - tests
