---
dependencies:
  - role: setup_nats
