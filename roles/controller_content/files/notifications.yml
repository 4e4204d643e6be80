---
# Notifications include the runbook summaries from the job artifacts.
controller_notifications:
  - name: NATS JetStream
    description: Failures, pending approvals and runbook results
    organization: "{{ controller_content_organization }}"
    notification_type: webhook
    notification_configuration:
      url: "{{ controller_content_notify_url }}"
      http_method: POST
      headers:
        Content-Type: application/json
      username: ""
      password: ""
      disable_ssl_verification: false
    messages:
      success:
        body: !unsafe |
          {"text": {{ (job.name ~ ' is ' ~ job.status ~ ': '
            ~ (job.artifacts.values() | selectattr('sentence', 'defined') | map(attribute='sentence') | join(' ') if job.artifacts else 'see the log')
            ~ ' ' ~ url) | tojson }}}
      error:
        body: !unsafe |
          {"text": {{ (job.name ~ ' is ' ~ job.status ~ ': '
            ~ (job.artifacts.values() | selectattr('sentence', 'defined') | map(attribute='sentence') | join(' ') if job.artifacts else 'see the log')
            ~ ' ' ~ url) | tojson }}}
      workflow_approval:
        running:
          body: !unsafe |
            {"text": {{ ('Approval required: ' ~ approval_node_name ~ ' ' ~ workflow_url) | tojson }}}
        approved:
          body: !unsafe |
            {"text": {{ (approval_node_name ~ ' was approved ' ~ workflow_url) | tojson }}}
        denied:
          body: !unsafe |
            {"text": {{ (approval_node_name ~ ' was denied ' ~ workflow_url) | tojson }}}
        timed_out:
          body: !unsafe |
            {"text": {{ (approval_node_name ~ ' timed out and was not approved ' ~ workflow_url) | tojson }}}
