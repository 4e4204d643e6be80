# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Losses that a person has accepted, by a restore or by name. Later comparisons do not report them again."""

from __future__ import annotations

import base64
import contextlib
import json
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_account_id
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import too_new
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import with_long_names
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.losses import PURGES
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import server_time_of

from . import accounts, loss
from .facts import ClusterFacts, Recoveries, RestoreRun
from .results import Picture, Recovery, Slurp

#: The file beside the reports in which assess keeps them. Reports from before its picture are not read any more.
FILE = "latest-given-up.json"


def restored(recovered: t.Iterable[Recovery]) -> list[str]:
    """The streams that came back from a backup, and how far, as `given_up` of jetstream_cluster_info takes them."""
    return [up_to(*key, one["last_seq"]) for key, one in loss.restored(recovered).items()]


def restored_now(recovered: Recoveries | None) -> list[str]:
    """What this run restored, by account ID. `recovered`: its loop of jetstream_account_recover, if there was one."""
    ran = (one for one in (recovered or {}).get("results") or () if not one.get("skipped"))
    return restored({**one, "account": one.get("account") or one.get("item") or ""} for one in ran)


def recovered_ids(facts: ClusterFacts) -> dict[str, str]:
    """The IDs of the accounts in `restored`, by name, if they differ."""
    return {name: one for one, name in accounts.of_cluster(facts.get("cluster") or {}).names.items() if name != one}


def restored_ids(runs: t.Iterable[RestoreRun]) -> dict[str, str]:
    """The same for the runbooks that restore, which call an account by its entry."""
    ids = {run["source"]["into"]: run["result"].get("account", "") for run in runs}
    return {name: one for name, one in ids.items() if is_account_id(one)}


def with_ids(labels: t.Iterable[str], ids: t.Mapping[str, str]) -> list[str]:
    """Accepted losses that outlast a rename."""
    parts = (label.rpartition(" > ") for label in labels)
    return [f"{ids.get(account, account)}{between}{rest}" for account, between, rest in parts]


def restored_by(files: t.Iterable[Slurp]) -> list[str]:
    """What the reports in `files` (results of ansible.builtin.slurp) say was restored, and what `FILE` has.

    Each with its time: later it may be lost again. Other files are ignored. Raises InputError for a newer version.
    """
    found = []
    for one in files:
        try:
            report = with_long_names(json.loads(base64.b64decode(one["content"])))
            is_note = "given_up" in report
        except (KeyError, TypeError, ValueError):
            continue
        if newer := too_new(report, one.get("source", FILE), "version" if is_note else "schema"):
            raise InputError(newer)
        with contextlib.suppress(AttributeError, KeyError, TypeError):
            if is_note:
                found += report["given_up"]
            else:
                found += accepted_in(report)
    return found


def accepted_in(report: t.Mapping[str, t.Any]) -> list[str]:
    """What a report says was restored, with its time."""
    labels = with_ids(report["details"].get("restored") or (), report["details"].get("restored_ids") or {})
    return [f"{label} @ {report['finished_at']}" for label in labels]


def up_to(account: str, stream: str, last_seq: t.Any) -> str:
    """A stream whose messages after a sequence are lost. A person has confirmed that."""
    return f"{account} > {stream} @ {int(last_seq or 0)}"


def to_keep(labels: t.Iterable[str], cluster: Picture) -> list[str]:
    """The latest accepted loss of each stream, with its account ID, its sequence and its time.

    A loss without them counts up to the present end of the stream, and only against what is older than the picture.
    Of a missing stream, only the acceptance of all its messages is kept. A purge is no loss after a sequence, so it has
    an entry of its own. Its count tells it from a further purge before the next backup.
    """
    index, resolved = accounts.of_cluster(cluster), cluster.get("given_up_ids") or {}
    ends = {(index.id_of(one["account"]), one["stream"]): one["last_seq"] for one in cluster["streams"]}
    purged = {(index.id_of(one["account"]), one["stream"]): one["count"] for one in cluster.get("purges") or ()}
    # The entry of a consumer has the sequence after its ack floor, so that a further loss is reported.
    starts = {
        (f"{stream['account']} > {stream['stream']}", one["consumer"]): one.get("ack_floor", 0) + 1
        for stream in cluster["streams"]
        for one in stream.get("consumers", ())
    }
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(server_time_of(cluster) - 1))
    found = []
    for label in labels:
        account, _between, rest = (one.strip() for one in label.rpartition(" > "))
        stream, *limits = (one.strip() for one in rest.split(" @ "))
        key = (resolved.get(label) or index.id_of(account), stream)
        until = limits[1] if len(limits) > 1 else now
        only_purges = bool(limits) and limits[0].startswith(PURGES)
        if key in starts and not only_purges:
            found.append((until, (key, ""), up_to(*key, limits[0] if limits else starts[key])))
            continue
        if key in ends and (only_purges or not limits):
            limit = limits[0] if limits else f"{PURGES} {purged.get(key, 0)}"
            found.append((until, (key, PURGES), f"{key[0]} > {key[1]} @ {limit}"))
        if (key in ends or limits[:1] in ([], ["0"])) and not only_purges:
            found.append((until, (key, ""), up_to(*key, limits[0] if limits else ends.get(key, 0))))
    found.sort(key=lambda one: one[0])
    return sorted({kind: f"{label} @ {until}" for until, kind, label in found}.values())
