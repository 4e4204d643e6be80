---
bugfixes:
  - all roles - a variable that is given as ``-e name=value`` has the type of its option. ``site_failback_switch=false``
    switched the streams back, and a list was read letter by letter.
  - cluster_loss role - tags of a placement count as they do for a server. A tag in capital letters, or one such as
    ``!slow``, made the role refuse a cluster that fits.
  - node_loss role - the plan names a lost consumer also if another account loses a stream with the name of its stream.
  - restore role - the last sentence counts only the messages of the streams that were restored.
  - site_failback role - without the switch, the plan counts streams and not steps, and the next command switches back.
