---
bugfixes:
  - An application that created or updated a stream during its replacement made the run fail, or lost acknowledged
    messages. A replacement now reserves the subjects.
