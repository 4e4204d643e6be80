---
# What differs from a release on purpose, exactly as the test words it. The manual must name each of these.
interface:
  0.1.0:
    error cluster_error: gone
    error format_unsupported: gone
    error refused: gone
    error rename_unsupported: gone
    error selection_unsupported: gone
    filter conclude: gone
    filter decide: gone
    filter prepare: gone
    filter summarize: gone
    module jetstream_account_backup option chunk_size: default was 262144, is null
    module jetstream_stream_backup option chunk_size: default was 262144, is null
    role controller_content variable controller_content_image: default was "quay.io/natsops/jetstream-ee:latest", is ""
    role controller_content variable controller_content_notify_url: default was "https://alerts.example.net/awx", is ""
    role controller_content variable controller_content_project_url: default was "https://github.com/natsops/jetstream.git", is ""
    role node_loss variable node_loss_accept_no_spare: default was false, is true
  1.0.0:
    role backup variable backup_mode: default was "auto", is "as_before"
    role controller_content variable controller_content_image: default was "quay.io/natsops/jetstream-ee:latest", is ""
    role controller_content variable controller_content_notify_url: default was "https://alerts.example.net/awx", is ""
    role controller_content variable controller_content_project_url: default was "https://github.com/natsops/jetstream.git", is ""

# Wrong results of a release, by the step of the program: how the lines of their shapes begin.
results:
  0.1.0:
    # It warned that the consumers of a single server have no leader.
    runbook assess: ['details.status is "warning"', 'outcome is "done"', "results[]"]
