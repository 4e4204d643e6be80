---
bugfixes:
  - Desired state - a change of a consumer that loses messages needs ``allow_data_loss``. A rename loses none.
  - Desired state - what a restore wrote, a limit of the account and an ended pause are no drift. Sealing works.
  - Desired state - a change of replicas waits for their data.
  - Desired state - a consumer of a sealed stream with counters can be created again. With schedules or delete markers, the plan refuses it.
