# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sentence at the end of a task about a cluster, from what the module returns. Modules give it to C(run_module)."""

from __future__ import annotations

import typing as t

from .._text.amounts import count, listing
from .module import Outcome
from .sentences import cut, what


def looked(outcome: Outcome, _check: bool) -> str:
    """Of jetstream_cluster_info."""
    values = outcome.values
    meta = values["meta"] or {}
    parts = [count(len(values["servers"]), "server")] if values["scope"] == "cluster" else ["One account"]
    streams = len(values["streams"]) or sum(one["streams"] for one in values.get("summary", ()))
    parts += [count(streams, "stream")] if streams else []
    parts += [f"meta leader {meta['leader']}"] if meta.get("leader") else []
    grave = [one for one in values["findings"] if one["severity"] in ("critical", "warning")]
    if not grave:
        return f"{', '.join(parts)}. No problem found."
    return (
        f"{', '.join(parts)}. {count(len(grave), 'problem')}: {listing(dict.fromkeys(one['id'] for one in grave), 3)}."
    )


def removed(outcome: Outcome, check: bool) -> str:
    """Of jetstream_peer_remove."""
    values = outcome.values
    server, group = _server(values), f"stream {cut(values['stream'])}" if values.get("stream") else "the meta group"
    if not outcome.changed:
        return f"{server} is not in {group}. Nothing was removed."
    done = f"{'Would remove' if check else 'Removed'} {server} from {group}."
    return f"{done} It {'would have' if check else 'has'} {count(len(values['members']), 'member')} left."


def evacuated(outcome: Outcome, check: bool) -> str:
    """Of jetstream_peer_evacuate."""
    server, streams = _server(outcome.values), outcome.values.get("streams") or ()
    if not streams:
        return f"Nothing to move from {server}."
    if check:
        return f"Would move {what(streams)} from {server}."
    # Without a wait the servers still work on it.
    return f"{'Moved' if 'left' in outcome.values else 'Moving'} {what(streams)} from {server}."


def stepped_down(outcome: Outcome, check: bool) -> str:
    """Of jetstream_leader_stepdown."""
    before, after = outcome.values["previous_leader"], outcome.values["leader"]
    if not outcome.changed:
        return f"{after} is still the leader."
    return f"{before} would give the lead to {after}." if check else f"{after} is the leader now. It was {before}."


def rescued(outcome: Outcome, check: bool) -> str:
    """Of jetstream_meta_rescue."""
    values = outcome.values
    if not outcome.changed:
        return f"{values['leader']} leads the meta group. Nothing to rescue."
    votes = f"from {values['previous_quorum']} to {values['quorum_needed']}"
    if check:
        return f"Would lower the quorum of the meta group {votes}."
    return f"Lowered the quorum of the meta group {votes}. {values['leader']} is the leader."


def _server(values: t.Mapping[str, t.Any]) -> str:
    if "server" not in values:
        return listing(map(cut, values["servers"]), 5)
    return cut(str(values["server"] or values["peer"]))
