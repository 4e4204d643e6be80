---
bugfixes:
  - An application that creates its streams as soon as it misses them could get between the deletion and the restore of a
    stream, and the run failed. A replacement now reserves the stream's subjects for that time.
  - If an application created a stream again during its replacement, or gave it its subjects back, acknowledged messages
    could be deleted without a safety backup.
