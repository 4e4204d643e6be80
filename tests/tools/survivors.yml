---
# The mutants that `make mutants` does not kill, each with its reason. The tool prints the name of a new one.
_cluster/changes/rescue.py:
  - mutant: "Rescue: frozen=False"
    reason: Nothing assigns to a field of a rescue, and nothing hashes one.

_restore/preflight/checks.py:
  - mutant: "check_message_size.largest: payloads=True"
    reason: The walk then also reads the data of each message. It is slower, and finds the same sizes.

_restore/verify/counts.py:
  - mutant: "Figures: frozen=False"
    reason: The figures are only read and compared.

_repository/local/retention.py:
  - mutant: "Keep: frozen=False"
    reason: Nothing assigns to a rule after the options are read, and nothing hashes a policy.
  - mutant: "_back: count <= 12"
    reason: It differs only if the limit is in January of the year 1. Both limits are before every set.
  - mutant: "_back: year - month // 11"
    reason: It differs only for December. The year gives the length of the month, and each December has 31 days.

_repository/prune.py:
  - mutant: "Facts: frozen=False"
    reason: Nothing assigns to a fact, and nothing hashes the facts.
  - mutant: "Decision: frozen=False"
    reason: Nothing assigns to a field of a decision, and nothing hashes one.
  - mutant: "Pruned: frozen=False"
    reason: Nothing replaces the decisions of a plan, and nothing hashes a plan.
  - mutant: "Pin: frozen=False"
    reason: A changed pin is a new file. Nothing assigns to a field of a pin.

_nats/normal.py:
  - mutant: "Change: frozen=False"
    reason: Nothing assigns to a field of a change, and nothing hashes one.
  - mutant: "Change.can_lose: self.after <= self.before"
    reason: The two values of a change are never equal.

_nats/fields.py:
  - mutant: "Field: frozen=False"
    reason: Nothing assigns to a row of the tables. The rows are keyed by their names, so nothing hashes one.
