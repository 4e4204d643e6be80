---
bugfixes:
  - action plugins with live progress - a playbook that is interrupted while a progress line is drawn ends. It could hang for ever.
