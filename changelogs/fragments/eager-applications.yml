---
bugfixes:
  - A replacement reserves the subjects. An application that created the stream meanwhile could lose messages.
