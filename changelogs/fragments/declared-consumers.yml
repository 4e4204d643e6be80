---
bugfixes:
  - Desired state - a change or a prune of a consumer could delete or strand messages without a word. It now needs ``allow_data_loss``.
  - Desired state - the rename of a consumer, and a new interest stream, no longer lose messages.
  - Desired state - apply removed the start that a restore gave a source, so the stream copied its messages again.
  - Desired state - a field that is left out fits the limits of the server and the account. A value that the server replaces is a warning.
  - Desired state - ``sealed`` works for object buckets, and for streams with ``max_age``.
  - Desired state - a pause that is over is no difference for ``jetstream_account_diff``.
  - Desired state - a change of replicas or placement was green before the new replicas had data.
