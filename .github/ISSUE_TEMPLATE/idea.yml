---
name: Idea
description: Something that the collection should do
labels: [enhancement]
body:
  - type: textarea
    id: need
    attributes:
      label: What do you want to do, and when do you need it?
    validations:
      required: true
  - type: textarea
    id: now
    attributes:
      label: How do you do it now?
