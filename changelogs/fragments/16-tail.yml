---
minor_changes:
  - The new messages of a stream since its last backup can be read on their own, exactly and without a change to the stream.
