# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of the matrix, each with the scene that it works on when a fault hits it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from chaos.scenes import Scene, Stage
from chaos.verbs import accounts, backups, clusters, files, sites, stores, streams

VERBS: dict[str, Callable[[Stage], Scene]] = {
    "backup": partial(backups.backup, sets=True),
    "backup_in_place": partial(backups.backup, sets=False, lock="kv", lock_expiry=3, lock_wait=10),
    "backup_cluster": partial(backups.backup, size=3, sets=True, mode="incremental", stall_timeout=5),
    "increment": partial(backups.backup, sets=True, mode="incremental", chain_max=1),
    "archive": partial(backups.backup, module="account_archive", interval=5, duration=0.1),
    "restore": streams.restore,
    "restore_chain": partial(streams.restore, mode="incremental"),
    "restore_cluster": partial(streams.restore, size=3),
    "replace": partial(streams.restore, replace=True),
    "replace_cluster": partial(streams.restore, size=3, replace=True),
    "undo": streams.merge,
    "undo_recreated": partial(streams.merge, again=True),
    "undo_cluster": partial(streams.merge, size=3, again=True),
    "undo_keys": streams.keys,
    "prune": backups.prune,
    "prune_copies": partial(backups.prune, copies=True),
    "copy": backups.copy,
    "fetch": backups.fetch,
    "rekey": backups.rekey,
    "merge": backups.merge,
    "salvage": backups.salvage,
    "recreate_stream": streams.recreate,
    "recreate_consumer": partial(streams.recreate, consumer=True),
    "failover": partial(sites.take_over, module="site_failover"),
    "switch": partial(sites.take_over, module="site_switch"),
    "rejoin": partial(sites.take_over, module="site_rejoin"),
    "remove": partial(clusters.leave, module="peer_remove"),
    "evacuate": partial(clusters.leave, module="peer_evacuate"),
    **{verb: partial(clusters.lose, verb=verb) for verb in ("hold", "recover")},
    **{f"{verb}_elsewhere": partial(clusters.lose, verb=verb, elsewhere=True) for verb in ("hold", "recover")},
    "recover_unheld": partial(clusters.lose, verb="recover", holds=False),
    "rescue": clusters.rescue,
    "apply": streams.apply,
    "drill": backups.drill,
    "pin": backups.pin,
    "stepdown": clusters.stepdown,
    "stepdown_meta": partial(clusters.stepdown, meta=True),
    "mirror": sites.mirror,
    "mirror_seeded": partial(sites.mirror, seed=True),
    "sync": sites.sync,
    "backup_stream": backups.backup_stream,
    "restore_part": streams.restore_part,
    "verify": backups.verify,
    "kv_bucket": partial(streams.bucket, module="kv_bucket"),
    "object_bucket": partial(streams.bucket, module="object_bucket"),
    "delete_bucket": partial(streams.bucket, module="kv_bucket", delete=True),
    "export": files.export,
    "messages": partial(files.describe, module="backup_messages", name="A.jsonl", stream="A"),
    "metrics": partial(files.describe, module="backup_metrics", name="nats.prom"),
    "report": partial(files.describe, module="backup_report", name="page.html"),
    "runbook_files": files.runbook_files,
    "wipe_store": stores.wipe,
    "copy_store": stores.copy,
    "save_jwts": accounts.save,
    "prune_jwts": accounts.prune,
    "push_jwts": accounts.push,
}
#: The verbs that delete a user's stream, or create it again. A release plays all their cases.
DESTRUCTIVE = {
    *("replace", "replace_cluster", "undo", "undo_recreated", "undo_cluster", "recreate_stream", "delete_bucket"),
    *("switch", "rejoin", "hold", "recover", "hold_elsewhere", "recover_elsewhere", "recover_unheld"),
}
#: The first release line that can do a verb.
#: On 2.10, the recreated stream of `recover_unheld` has another time of creation.
SINCE = {"recover_unheld": (2, 12), "rescue": (2, 15), "stepdown": (2, 11), "stepdown_meta": (2, 11)}
