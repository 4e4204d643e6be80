---
# For the YAML inside plugins: their documentation and examples.
extends: .yamllint
rules:
  document-start: disable
