# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An account as somebody wants it, the edits that they make, and the declaration that they write.

An edit does nothing where it does not fit, so a case can be shrunk. To add one, add a function.
"""

from __future__ import annotations

import copy
from dataclasses import dataclass, field

from .account import HOUR
from .picture import START, declared, filters_of, is_queue, origins

EDITS = {}
_DURATIONS = {
    *("max_age", "duplicate_window", "subject_delete_marker_ttl", "inactive_threshold"),
    *("ack_wait", "backoff", "max_expires", "idle_heartbeat", "priority_timeout"),
}
_OF_BUCKETS = {"max_msgs_per_subject": "history", "max_bytes": "max_bucket_size", "num_replicas": "replicas"}
_LISTS = {"KV": "kv_buckets", "OBJ": "object_buckets"}
# With these, a stream is more than what its publishers send.
_SPECIAL = ("allow_msg_schedules", "allow_msg_counter", "subject_delete_marker_ttl", "allow_atomic", "no_ack", "sealed")


@dataclass
class Wish:
    """A stream and its consumers, with the names and units of the server."""

    config: dict
    consumers: dict = field(default_factory=dict)

    @property
    def retention(self):
        return self.config.get("retention", "limits")

    @property
    def plain(self):
        brief = 0 < self.config.get("max_age", 0) < HOUR
        return not (brief or kind_of(self.config["name"]) or any(map(self.config.get, _SPECIAL)))


def kind_of(stream):
    """The list of a declaration that has this bucket. Empty for other streams."""
    return _LISTS.get(stream.partition("_")[0], "")


def own_fields(config):
    """Of a consumer: without its name, the notes, and a pause that is over."""
    found = {name: value for name, value in declared(config).items() if name not in ("name", "durable_name")}
    return {name: value for name, value in found.items() if name != "pause_until" or value > "2100"}


def wishes(pictures):
    """The account as it is."""
    return {
        name: Wish(
            {**copy.deepcopy(one.config), "metadata": declared(one.config)["metadata"]},
            {consumer: own_fields(info["config"]) for consumer, info in one.consumers.items()},
        )
        for name, one in pictures.items()
    }


def declaration(before, after, complete):
    """With `complete` it has every field. Otherwise it has those that change."""
    found = {"purge_unset": complete, "streams": [], **{name: [] for name in _LISTS.values()}}
    for name, wish in after.items():
        old, kind = before.get(name, Wish({})), kind_of(name)
        if kind:
            fields = {_OF_BUCKETS.get(key, key): value for key, value in _changed(old.config, wish.config).items()}
            entry = {"bucket": name.partition("_")[2], "purge_unset": False}
            entry |= {key: fields[key] for key in (*_OF_BUCKETS.values(), "description") if key in fields}
        else:
            entry = {**_words(wish.config if complete else _changed(old.config, wish.config)), "name": name}
        entry["consumers"] = [
            {"name": consumer, "purge_unset": complete}
            | _words(
                _listed(config) if complete else _changed(_listed(old.consumers.get(consumer, {})), _listed(config))
            )
            for consumer, config in wish.consumers.items()
        ]
        readers = (one for other in before.values() for one in origins(other.config) if one["name"] == name)
        entry["consumers"] += [
            {"name": one["consumer"]["name"], "purge_unset": False} for one in readers if "consumer" in one
        ]
        found[kind or "streams"].append(entry)
    return found


def _listed(config):
    return {
        **{key: value for key, value in config.items() if key != "filter_subject"},
        "filter_subjects": filters_of(config),
    }


def _changed(before, after):
    return {name: value for name, value in after.items() if before.get(name) != value}


def _words(config):
    def word(name, value):
        if name in _DURATIONS:
            return [f"{one}ns" for one in value] if isinstance(value, list) else f"{value}ns"
        return _words(value) if name == "consumer_limits" else value

    return {name: word(name, value) for name, value in config.items()}


def edit(function):
    """It gets all wishes by name, and the wish for its stream."""
    EDITS[function.__name__] = function
    return function


def _copied(account, wish):
    return any(entry["name"] == wish.config["name"] for one in account.values() for entry in origins(one.config))


def _alone(account, wish):
    return not origins(wish.config) and not _copied(account, wish)


def _filtered(wish, config, keys):
    prefix = "$KV.*" if wish.config["name"].startswith("KV_") else "*"
    filters = [f"{prefix}.{key}" for key in sorted(keys)] or (
        [">"] if config.get("deliver_policy") == "last_per_subject" else []
    )
    rest = {name: value for name, value in config.items() if name not in ("filter_subject", "filter_subjects")}
    return rest | (
        {"filter_subject": filters[0]} if len(filters) == 1 else {"filter_subjects": filters} if filters else {}
    )


@edit
def limit(account, wish, fields):
    fits = wish.plain or (wish.config["name"].startswith("KV_") and set(fields) == {"max_msgs_per_subject"})
    closed = wish.config.get("sealed") or (origins(wish.config) and kind_of(wish.config["name"]))
    if (fits or set(fields) == {"description"}) and not closed:
        wish.config |= fields


@edit
def seal(account, wish):
    if wish.plain and not is_queue(wish.config) and not origins(wish.config):
        wish.config |= {"sealed": True, "max_age": 0, "allow_rollup_hdrs": False}
        wish.config |= {"deny_delete": True, "deny_purge": True, "discard": "new"}


@edit
def retain(account, wish):
    """From limits to interest, or back. Only with consumers whose finished jobs servers drop at once."""
    usual = all(one["ack_policy"] == "explicit" and not one.get("num_replicas") for one in wish.consumers.values())
    whole = not any(one.get("deliver_policy") == "last_per_subject" for one in wish.consumers.values())
    if wish.plain and _alone(account, wish) and wish.retention != "workqueue" and usual and whole:
        wish.config["retention"] = "limits" if is_queue(wish.config) else "interest"


@edit
def replicate(account, wish):
    pinned = any(one.get("num_replicas") for one in wish.consumers.values())
    if _alone(account, wish) and not (pinned or wish.config.get("persist_mode") or wish.config.get("sealed")):
        wish.config["num_replicas"] = 4 - wish.config.get("num_replicas", 1)


@edit
def renew(account, wish):
    """A field that no update changes, and that no application notices."""
    config = wish.config
    if wish.plain and config.get("storage") == "file" and config.get("num_replicas") == 1:
        config["persist_mode"] = "default" if config.get("persist_mode") == "async" else "async"


@edit
def new_stream(account, wish, name, retention, takes):
    """`takes`: nothing of the other stream, one of its subjects, or its messages."""
    config, own = {"name": name, "subjects": [f"{name}.*"], "retention": retention}, wish.config
    simple = wish.plain and not origins(own) and not any(map(own.get, ("subject_transform", "republish")))
    if simple and takes == "subject" and own["subjects"] == [f"{own['name']}.*"]:
        own["subjects"] = [f"{own['name']}.{key}" for key in "ab"]
        config["subjects"].append(f"{own['name']}.c")
    hard_to_copy = is_queue(own) or any(map(own.get, ("allow_rollup_hdrs", "allow_msg_ttl", "consumer_limits")))
    if simple and takes == "messages" and not hard_to_copy:
        config["sources"] = [{"name": own["name"]}]
    account[name] = Wish(config, {"w1": {"ack_policy": "explicit", "ack_wait": HOUR}})


@edit
def drop_stream(account, wish):
    from_queue = any(is_queue(account[one["name"]].config) or "consumer" in one for one in origins(wish.config))
    if not _copied(account, wish) and not from_queue:
        del account[wish.config["name"]]


@edit
def add(account, wish, consumer, config):
    # Server bug `unwanted_dropped_late`.
    odd = config["ack_policy"] != "explicit" or config.get("deliver_policy") in (
        "by_start_sequence",
        "last_per_subject",
    )
    if not config.get("num_replicas") and not (odd and is_queue(wish.config)):
        wish.consumers.setdefault(consumer, own_fields(config))


@edit
def drop(account, wish, consumer):
    # When the last worker leaves a copied queue, a slow timer drops the jobs: server bug `copy_takes_jobs`.
    if not (is_queue(wish.config) and _copied(account, wish)):
        wish.consumers.pop(consumer, None)


@edit
def rename(account, wish, consumer, to, policy):
    if consumer in wish.consumers and to not in wish.consumers:
        config = {name: value for name, value in wish.consumers.pop(consumer).items() if name not in START}
        config["deliver_policy"] = "all" if wish.retention == "workqueue" else policy
        if "deliver_subject" in config:
            config["deliver_subject"] += to
        wish.consumers[to] = config


@edit
def refilter(account, wish, consumer, keys):
    narrows = is_queue(wish.config) and _copied(account, wish) and keys
    if consumer in wish.consumers and not narrows:
        wish.consumers[consumer] = _filtered(wish, wish.consumers[consumer], keys)


@edit
def share(account, wish, keys):
    """The consumers divide the subjects anew."""
    for (name, config), own in zip(list(wish.consumers.items()), keys) if not _copied(account, wish) else ():
        wish.consumers[name] = _filtered(wish, config, own)


@edit
def tune(account, wish, consumer, fields):
    config = wish.consumers.get(consumer)
    if not config or (config.get("deliver_subject") and {"max_waiting", "ack_policy"} & set(fields)):
        return
    if {"max_deliver", "max_ack_pending"} & set(fields) and config["ack_policy"] != "explicit":
        return
    if "ack_policy" in fields:
        retries = config.get("max_deliver", -1) > 0 or config.get("backoff") or config.get("priority_groups")
        if retries or config["ack_policy"] == "none" or wish.retention == "workqueue":
            return
    config |= fields
