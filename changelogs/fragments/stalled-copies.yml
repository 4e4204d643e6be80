---
bugfixes:
  - >-
    Before nats-server 2.15, a mirror or a sourcing stream could stop copying when a declaration raised its replicas from
    one. The run was green. It now lets the leader step down, and needs ``$JS.API.STREAM.LEADER.STEPDOWN.*`` for that.
