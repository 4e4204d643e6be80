---
release_summary: Adds backup, verification and restore in the ``nats`` CLI format, quorum-checked peer removal, recovery runbooks and AWX content.
