---
name: Bug
description: Something does not work as it should
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: task
    attributes:
      label: The command, and the task or the variables
      description: Leave out passwords.
      render: yaml
    validations:
      required: true
  - type: textarea
    id: output
    attributes:
      label: The output with -vvv
      render: text
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Of the collection, ansible-core, Python, nats-py and nats-server.
      placeholder: collection 1.0.0, ansible-core 2.22.1, Python 3.15, nats-py 2.17.0, nats-server 2.15.4
    validations:
      required: true
  - type: dropdown
    id: loss
    attributes:
      label: Did you lose messages?
      options: ["No", "Yes", I do not know]
    validations:
      required: true
