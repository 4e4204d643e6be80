---
bugfixes:
  - >-
    A stream that a server has on its disk but cannot load, for example because of an empty ``meta.inf``, is no longer
    reported as lost. ``assess`` reports ``stream_unloadable`` with a remedy that keeps its messages.
breaking_changes:
  - >-
    Restores fail with ``stream_unloadable`` instead of deleting the files of such a stream, unless ``accept_loss_of`` names
    it. With the system account, ``backup`` and ``state`` fail too.
