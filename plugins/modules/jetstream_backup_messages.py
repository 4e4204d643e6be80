#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the messages in a backup of a JetStream stream."""

DOCUMENTATION = r"""
module: jetstream_backup_messages
short_description: Count, search and export the messages in a JetStream backup
version_added: 1.3.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Reads the backup of one stream without restoring it, and requires no NATS server. It selects the same backup and
    messages as a restore with the same options, but includes messages that have expired since.
  - It reads full, incremental and continuous backups, as well as backups taken with the C(nats) CLI.
  - It also lists the revisions of a key across all retained backups, and extracts an object from an object store bucket.
  - The backup is verified as it is read. After any error, O(dest) is unchanged.
options:
  path:
    description:
      - Directory that contains a stream backup, an account backup, or an account's backup sets. The newest set is
        the default.
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP), or the URL of a single backup. Only this
        stream is downloaded, to O(temp_path).
    type: path
    required: true
  stream:
    description: Stream name. Required unless O(path) is a stream backup, or O(bucket) is set.
    type: str
  bucket:
    description: Bucket name without the C(KV_) or C(OBJ_) prefix, instead of O(stream). Requires O(key) or O(object).
    type: str
  key:
    description:
      - List the revisions of this key in RV(revisions), including those that later backups no longer contain.
      - The module reads every retained backup of the bucket, unless O(set) or O(path) names one. O(since) with a
        time skips earlier backups. With O(before), the last revision is the newest known write up to that time.
      - A revision that was written and replaced between two backups is in neither.
    type: str
  object:
    description:
      - Name of an object to verify against its size and SHA-256 digest, and to write to O(dest).
      - A link to another object in the same bucket is followed.
    type: str
  set:
    description: Name of the backup set to read, or V(latest) for the newest finished set.
    type: str
  before:
    description:
      - Read the stream as a point-in-time restore to this time would restore it, such as V(2026-11-22T10:15:00Z).
        Use it instead of O(set).
    type: str
  as_of:
    description:
      - Read the object store as it was at this point in time. Requires C(boto3) and an S3 bucket with versioning enabled.
    type: str
  since:
    description: Select only messages at or after this point. Accepts a timestamp or a sequence number.
    type: str
  until:
    description: Select only messages up to and including this point. Accepts a timestamp or a sequence number.
    type: str
  dest:
    description:
      - File to write the selected messages to, as JSON Lines. With O(object), it gets the object's content instead.
      - Each line has C(subject), C(seq) and C(time), and C(hdrs) and C(data) in base64 unless they are empty, as in
        the server's C(STREAM.MSG.GET) response. If the payload is valid UTF-8, C(text) has it too.
      - The file is replaced atomically and has mode V(0600). Missing directories are created. It is not encrypted.
    type: path
  show_payloads:
    description:
      - Whether to include headers and payloads in RV(messages) and RV(revisions). Any secrets that they contain then
        appear in Ansible's logs. Ansible never evaluates them as templates.
      - Messages larger than 64 KiB are never included, and the total is limited to 1 MiB.
    type: bool
    default: false
  limit:
    description: Maximum number of entries in RV(messages) or RV(revisions), up to V(1000). It does not limit O(dest).
    type: int
    default: 100
  temp_path:
    description:
      - Directory for temporary files. Defaults to the system temporary directory.
      - Backups downloaded from an object store are staged unencrypted in this directory.
    type: path
notes:
  - Payload filters take a time that is linear in the size of the payload. They read each byte that is not valid UTF-8
    as the character U+FFFD.
  - Write Unicode classes with their short names, such as C(\p{Lu}) or C(\p{Greek}). C(\pC) is not supported. Letters
    from the newest Unicode version can be unknown to your Python or C(google-re2).
extends_documentation_fragment:
  - natsops.jetstream.filters
  - natsops.jetstream.accelerators
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.progress
  - natsops.jetstream.attributes.full
attributes:
  diff_mode:
    support: none
    details:
      - A diff would show the payloads.
seealso:
  - module: natsops.jetstream.jetstream_backup_info
  - module: natsops.jetstream.jetstream_stream_restore
  - module: natsops.jetstream.jetstream_kv_restore
"""

EXAMPLES = r"""
- name: Count the messages per subject in the newest backup
  natsops.jetstream.jetstream_backup_messages:
    path: /var/backups/nats/APP
    stream: ORDERS
  register: orders

- name: Export one customer's orders from before the purge
  natsops.jetstream.jetstream_backup_messages:
    path: s3://backups/nats/APP
    identity_file: /etc/natsops/recovery.key
    stream: ORDERS
    before: "2026-11-22T10:15:00Z"
    payload_match: ['"customer": ?4711\b']
    dest: /var/tmp/orders.jsonl

- name: Show the values that a key has had
  natsops.jetstream.jetstream_backup_messages:
    path: /var/backups/nats/APP
    bucket: config
    key: flags.checkout
    show_payloads: true
  register: flag

- name: Extract a deleted object
  natsops.jetstream.jetstream_backup_messages:
    path: /var/backups/nats/APP
    bucket: files
    object: report.pdf
    before: "2026-11-22T10:15:00Z"
    dest: /var/tmp/report.pdf
"""

RETURN = r"""
path:
  description: Directory or URL of the backup that was read. For the revisions in all backups, that of the account.
  type: str
  returned: success
stream:
  description: Stream name.
  type: str
  returned: success
set:
  description: Name of the backup set that was read.
  type: str
  returned: if the module selected one backup set
recovery_point:
  description: Time up to which the backup is complete. It can be earlier than the requested time.
  type: str
  returned: if one backup was read, and O(before) or O(until) is a time
count:
  description: Number of selected messages, revisions or object chunks.
  type: int
  returned: success
subjects:
  description: Number of selected messages for each of the first 10,000 subjects.
  type: dict
  returned: success
  sample: {"orders.new": 48211, "orders.paid": 47950}
on_other_subjects:
  description: Number of selected messages on subjects that RV(subjects) omits.
  type: int
  returned: success
messages:
  description: The first O(limit) selected messages.
  type: list
  elements: dict
  returned: success, without O(key)
  contains:
    subject:
      description: Subject.
      type: str
    seq:
      description: Stream sequence.
      type: int
    time:
      description: When the server stored the message (RFC 3339).
      type: str
    size:
      description: Payload size in bytes.
      type: int
    hdrs:
      description: Header block in base64.
      type: str
      returned: with O(show_payloads), if the message has headers
    data:
      description: Payload in base64.
      type: str
      returned: with O(show_payloads), if the payload is not empty
    text:
      description:
        - Payload for display. Control characters are escaped, and JWTs and private keys are hidden, so use
          RV(messages[].data) for the exact content.
      type: str
      returned: with O(show_payloads), if the payload is valid UTF-8
    payload_omitted:
      description: The message exceeds the limits of O(show_payloads). Use O(dest) to get it.
      type: bool
      returned: if true
revisions:
  description:
    - The last O(limit) revisions of the key, oldest first. Each has the fields of RV(messages), and C(operation),
      which is V(PUT), V(DEL) or V(PURGE). C(seq) is the revision number.
  type: list
  elements: dict
  returned: success, with O(key)
object:
  description: The object's C(name), C(size), C(digest), and the C(time) when it was stored.
  type: dict
  returned: success, with O(object)
dest:
  description: Absolute path of the file.
  type: str
  returned: success, with O(dest)
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
problems:
  description: Problems found in the backup. See M(natsops.jetstream.jetstream_backup_info).
  type: list
  elements: dict
  returned: on failure with RV(error=backup_invalid)
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer),
      C(origin), C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
  type: list
  elements: dict
  returned: unless Ansible rejects the options
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_messages import (
    BACKUP_MESSAGES,
    backup_messages,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_MESSAGES, backup_messages, connects=False)


if __name__ == "__main__":
    main()
