---
minor_changes:
  - >-
    Restores of large streams are faster, most of all on CPUs without SHA instructions. With ``google-crc32c``, a backup
    records the CRC-32C of its snapshot file in the manifest. A restore checks that first, computes the SHA-256 while it
    sends, and withholds the end of the data until it matches. Before a live stream is changed, the SHA-256 still comes
    first. Earlier releases cannot read these manifests.
