---
bugfixes:
  - Jobs that a mirror took from a work queue without a consumer were lost on both sites. They stay, and are reported.
  - Finished jobs pushed open ones out of a mirror with ``max_msgs_per_subject``. Run ``site_setup`` once.
  - A promotion brought finished and purged jobs back, and deleted the given-up jobs of an interest stream.
  - The status missed a gap at the front of a mirror, and streams without a mirror.
  - Setup and status say that a queue on 2.14 and newer keeps its finished jobs while its mirror is away.
  - The setup was green for a stream with schedules on 2.12, although its mirror stops at the first one.
