---
bugfixes:
  - A restore called a stream ``unchanged`` although it lacked messages. Now each missing message needs a reason.
  - A restore that failed its verification also fails when it is run again.
  - A moment between two increments has the rollups, limits, expiry and schedules up to that moment.
  - The playbook ``restore`` does not replace a stream that changes after its plan.
  - Messages whose ``Nats-TTL`` is ``never`` survive the restore of a V1 archive.
