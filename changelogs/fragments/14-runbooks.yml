---
minor_changes:
  - runbooks - A green run shows at most 15 tasks. Each runbook makes its plan in one task. A refusal is one sentence.
  - runbooks - ``next`` runs when it is pasted. It has the inventory, the limit, the variable files and the corrected value. In AWX it names
    the job template and the answers. Secrets are not printed.
  - runbooks - ``node_loss``, ``evacuate`` and ``salvage`` also accept the server as ``node_loss_peer``, ``evacuate_peer`` and ``salvage_peer``.
  - runbooks - If ``natsops_hosts`` matches no host, the playbook ends before its first play.
