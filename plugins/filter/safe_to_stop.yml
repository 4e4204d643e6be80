---
DOCUMENTATION:
  name: safe_to_stop
  short_description: Say why a server is not safe to stop
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Takes a result of M(natsops.jetstream.jetstream_cluster_info) that simulates the loss of the server.
  positional: server
  options:
    _input:
      description: The result.
      type: dict
      required: true
    server:
      description: Name of the server.
      type: str
      required: true

EXAMPLES: |
  - name: Look
    natsops.jetstream.jetstream_cluster_info:
      simulate_loss: [n2]
    register: cluster

  - name: Check that nothing would be lost
    ansible.builtin.assert:
      that: (cluster | natsops.jetstream.safe_to_stop('n2')) == ''

RETURN:
  _value:
    description: The reason; empty if the server is safe to stop.
    type: str
