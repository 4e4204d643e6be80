---
minor_changes:
  - A host without a disk backs up straight into a place. Restores fetch stream by stream.
bugfixes:
  - Copies - a new host, a prune or a new key could destroy the last good one.
  - Copies - options win over the environment. Profiles, lock modes and Glacier work.
  - Jobs failed in AWX, and the execution environment could not copy.
  - Copies - a bucket in a cluster with a slow route could not be read.
