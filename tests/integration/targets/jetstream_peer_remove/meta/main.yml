---
dependencies:
  - role: setup_nats
    setup_nats_size: 4
