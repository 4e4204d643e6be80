---
minor_changes:
  - Each key of ``restore_options`` and ``cluster_loss_options`` is now also a variable, such as ``restore_until``,
    ``restore_subjects`` or ``cluster_loss_replicas``. Earlier releases ignored these names. A run refuses if a variable and
    its key in the dictionary have different values.
  - Printed commands write lists without JSON, as in ``-e restore_streams=A,B`` and ``-e 'assess_given_up=APP>ORDERS'``.
