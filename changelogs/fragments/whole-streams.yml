---
bugfixes:
  - >-
    restores, merges and ``recreate`` keep the messages that a consumer of a work queue or an interest stream gave up.
    Increments and the backups of a 2.15 cluster lost them.
  - >-
    restores - a consumer that started in the middle of its stream keeps that start, also before its first acknowledgement,
    and if that start is beyond the end of the stream.
  - >-
    restores - a stream that has lost the last message it copied from a source does not copy it again. Backups record
    the positions of sources. The warning ``position_unproven`` names what a backup does not say.
  - >-
    restores leave out the consumer of a mirror or a sourcing stream that does not exist, so that a restored work queue
    drains. Jobs that were finished, and waited only for that consumer, go.
