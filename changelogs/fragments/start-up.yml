---
minor_changes:
  - Modules start a third faster, since they load aiohttp and numpy only when they need them.
  - Runbooks take about half of the time, because they start fewer modules.
bugfixes:
  - jetstream_cluster_info - A server without a cluster was said to lead none of its consumers.
