---
DOCUMENTATION:
  name: safe_to_stop
  short_description: Explain why a server is not safe to stop
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Evaluates a M(natsops.jetstream.jetstream_cluster_info) result that simulates the loss of the server.
  positional: server
  options:
    _input:
      description: The registered module result.
      type: dict
      required: true
    server:
      description: Name of the server.
      type: str
      required: true

EXAMPLES: |
  - name: Simulate the loss of n2
    natsops.jetstream.jetstream_cluster_info:
      simulate_loss: [n2]
    register: cluster

  - name: Check that n2 is safe to stop
    ansible.builtin.assert:
      that: (cluster | natsops.jetstream.safe_to_stop('n2')) == ''

RETURN:
  _value:
    description: The reason, or an empty string if the server is safe to stop.
    type: str
