---
# The mutants that `make mutants` does not kill, each with its reason. The tool prints the name of a new one.
_cluster/changes/plan.py:
  - mutant: "Refusal: frozen=False"
    reason: &read_only Nothing assigns to a field of this class, and nothing hashes an instance.
  - mutant: "Plan: frozen=False"
    reason: *read_only

_cluster/changes/evacuation.py:
  - mutant: "Step: frozen=False"
    reason: *read_only
  - mutant: "_why: isinstance(before, Stream) or isinstance(item, Stream)"
    reason: Both have the same key, which includes the kind. The second test is for the type checker.

_cluster/quorum.py:
  - mutant: "Replica: frozen=False"
    reason: *read_only
  - mutant: "Group: frozen=False"
    reason: *read_only
  - mutant: "MetaView: frozen=False"
    reason: *read_only
  - mutant: "Meta: frozen=False"
    reason: *read_only

_cluster/changes/rescue.py:
  - mutant: "Rescue: frozen=False"
    reason: *read_only

_restore/verify/counts.py:
  - mutant: "Figures: frozen=False"
    reason: *read_only

_restore/verify/reasons.py:
  - mutant: "LaterMessages._first: self, subject: str, sequence: int=1, *, payload: bool=True"
    reason: It also fetches payloads that nothing reads. That matters only across a leafnode, which needs real servers.

_repository/local/retention.py:
  - mutant: "Keep: frozen=False"
    reason: *read_only
  - mutant: "_back: count <= 12"
    reason: It differs only if the limit is in January of the year 1. Both limits are before every set.
  - mutant: "_back: year - month // 11"
    reason: It differs only for December. The year gives the length of the month, and each December has 31 days.

_repository/prune.py:
  - mutant: "_substitutes: name >= newest"
    reason: A damaged set is never the newest intact one.
  - mutant: "Facts: frozen=False"
    reason: *read_only
  - mutant: "Decision: frozen=False"
    reason: *read_only
  - mutant: "Pruned: frozen=False"
    reason: *read_only
  - mutant: "Pin: frozen=False"
    reason: *read_only

_nats/normal.py:
  - mutant: "normal_consumer: parse_ns(found['pause_until']) < time.time_ns()"
    reason: It differs only in the nanosecond in which the pause ends.
  - mutant: "Change: frozen=False"
    reason: *read_only
  - mutant: "Change.can_lose: self.after <= self.before"
    reason: The two values of a change are never equal.

_nats/fields.py:
  - mutant: "Field: frozen=False"
    reason: *read_only
