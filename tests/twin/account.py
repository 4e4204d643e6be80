# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws the streams and consumers of an account. Ages are far away, or one second, which the application waits out."""

from __future__ import annotations

from .picture import SECOND, is_queue, origins
from .system import TAG

HOUR = 3600 * SECOND
KEYS = ("a", "b", "c")
LONG_AGO = "2020-01-01T00:00:00Z"
# A copy allows the headers of its origin, so that they have the same effect in both.
_INHERITED = ("allow_rollup_hdrs", "allow_msg_ttl")


class Account:
    """`streams`: their configurations, origins first. `bucket_options`: the names of those that were drawn."""

    def __init__(self, random, line, servers):
        self._random, self._line, self._servers = random, line, servers
        self.streams, self.bucket_options = [], set()
        shapes = (
            (self._plain,) * 4
            + (self._sourced,) * 3
            + (self._mirrored, self.add_buckets, self.add_buckets, self._objects)
        )
        for _number in range(random.choice((1, 1, 2, 2, 3))):
            random.choice(shapes)()

    def _chance(self, share):
        return self._random.random() < share

    def _some(self, share, **choices):
        """Each field with this chance, and with one of its values."""
        return {name: self._random.choice(values) for name, values in choices.items() if self._chance(share)}

    def _add(self, config):
        self.streams.append(config)
        return config

    def _place(self):
        config = self._some(0.15, storage=["memory"], description=["für 東京"], metadata=[{"team": "a"}])
        if self._servers > 1:
            config |= self._some(0.75, num_replicas=[3])
            config |= self._some(0.15, placement=[{"cluster": "C1"}, {"tags": [TAG]}])
        return config

    def _stream(self):
        """The fields that go with every part that a stream can play."""
        name = f"S{len(self.streams) + 1}"
        config = {"name": name, "subjects": [f"{name}.*"], **self._place()}
        config |= self._some(0.5, retention=["workqueue", "workqueue", "interest"])
        config |= self._some(0.25, max_msgs=[2, 3, 5, 1000], max_msgs_per_subject=[1, 2, 3], max_age=[720 * HOUR])
        config |= self._some(0.25, allow_rollup_hdrs=[True], allow_msg_ttl=[True], duplicate_window=[HOUR])
        config |= self._some(
            0.12,
            max_bytes=[1500, 1 << 20],
            max_consumers=[8],
            compression=["s2"],
            allow_direct=[True],
            deny_delete=[True],
            republish=[{"src": "*.*", "dest": f"seen.{name}.*.*".replace("*.*", "{{wildcard(1)}}.{{wildcard(2)}}")}],
            consumer_limits=[{"max_ack_pending": 500}, {"inactive_threshold": 24 * HOUR}],
        )
        if "republish" in config:
            config["republish"] = {**config["republish"], **self._some(0.5, headers_only=[True])}
        if not config.get("allow_rollup_hdrs"):
            config |= self._some(0.1, deny_purge=[True])
        if not {"storage", "num_replicas"} & set(config):
            config |= self._some(0.1, persist_mode=["async"])
        return config

    def _written(self):
        """A stream that only publishers fill."""
        config = self._stream() | self._some(0.12, first_seq=[1000])
        name = config["name"]
        config |= self._some(0.12, subject_transform=[{"src": f"{name}.*", "dest": f"T{name}.{{{{wildcard(1)}}}}"}])
        if self._line >= (2, 14):
            config |= self._some(0.1, allow_batched=[True])
        if self._chance(0.2):
            config["discard"] = "new"
            if "max_msgs_per_subject" in config:
                config |= self._some(0.5, discard_new_per_subject=[True])
        return config

    def _plain(self):
        config = self._written() | self._some(0.1, max_msg_size=[300])
        special = self._random.choice(("", "", "", "counter", "schedules", "markers", "atomic", "no_ack", "brief"))
        without = {
            "counter": ("discard", "discard_new_per_subject", "allow_msg_ttl", "retention"),
            "schedules": ("discard", "discard_new_per_subject", "deny_purge", "subject_transform", "retention"),
            "markers": ("deny_purge",),
            "atomic": ("persist_mode",),
            "no_ack": ("discard", "discard_new_per_subject", "max_msg_size", "duplicate_window"),
            "brief": ("duplicate_window",),
        }.get(special, ())
        config = {name: value for name, value in config.items() if name not in without}
        config |= {
            "counter": {"allow_msg_counter": True},
            "schedules": {"allow_msg_schedules": True, "allow_rollup_hdrs": True},
            "markers": {"subject_delete_marker_ttl": HOUR, "allow_msg_ttl": True, "allow_rollup_hdrs": True},
            "atomic": {"allow_atomic": True},
            "no_ack": {"no_ack": True},
            "brief": {"max_age": SECOND},
        }.get(special, {})
        self._add(config)

    def _origin(self):
        config = self._written()
        # Server bug `consumer_limits_stop_copies`.
        config.pop("consumer_limits", None)
        # Before 2.14, server bug `copy_holds_no_interest`.
        if self._line < (2, 14) or self._chance(0.4):
            config.pop("retention", None)
        return self._add(config)

    def _entry(self, origin):
        entry = {"name": origin["name"]}
        if is_queue(origin):
            return entry
        if self._line >= (2, 14) and self._chance(0.1):
            name = f"for-copy-{len(self.streams) + 1}"
            return entry | {"consumer": {"name": name, "deliver_subject": f"copy.{origin['name']}.{name}"}}
        start = origin.get("first_seq", 1) + 2
        entry |= self._random.choice(({}, {}, {}, {}, {"opt_start_seq": start}, {"opt_start_time": LONG_AGO}))
        moved = [{"src": f"*.{key}", "dest": f"M{origin['name']}.{key}"} for key in KEYS[:2]]
        return entry | self._random.choice(({}, {}, {}, {"filter_subject": "*.a"}, {"subject_transforms": moved}))

    def _copy(self, of):
        config = self._stream()
        config |= {name: True for name in _INHERITED if any(origin.get(name) for origin in of)}
        if config.get("allow_rollup_hdrs"):
            config.pop("deny_purge", None)
        return config

    def _sourced(self):
        of = [self._origin() for _number in range(self._random.choice((1, 1, 2)))]
        config = self._copy(of) | {"sources": [self._entry(origin) for origin in of]}
        if self._chance(0.6):
            del config["subjects"]
        self._add(config)
        if not is_queue(config) and "consumer_limits" not in config and self._chance(0.2):
            self._mirror(config)

    def _mirrored(self):
        self._mirror(self._origin())

    def _mirror(self, origin):
        config = self._copy([origin]) | {"mirror": self._entry(origin)}
        del config["subjects"]
        skips = {"first_seq", "opt_start_seq"} & {*origin, *config["mirror"]}
        if self._line >= (2, 15) and skips and {"filter_subject", "subject_transforms"} & set(config["mirror"]):
            config.pop("num_replicas", None)  # server bug `empty_mirror_skips_alone`
        self._add(config | ({"mirror_direct": True} if origin.get("allow_direct") else {}))

    def _bucket(self, prefix, options):
        """The stream that clients create for the options of a bucket."""
        options |= self._some(0.2, ttl=[720 * HOUR], compression=[True])
        options |= {"replicas" if name == "num_replicas" else name: value for name, value in self._place().items()}
        self.bucket_options |= {(prefix, name) for name in options}
        names = {
            "history": "max_msgs_per_subject",
            "ttl": "max_age",
            "limit_marker_ttl": "subject_delete_marker_ttl",
            "max_value_size": "max_msg_size",
            "max_bucket_size": "max_bytes",
            "replicas": "num_replicas",
        }
        config = {"name": f"{prefix}_B{len(self.streams) + 1}", "discard": "new"}
        config |= {"allow_rollup_hdrs": True, "allow_direct": True}
        config |= {names.get(name, name): "s2" if name == "compression" else value for name, value in options.items()}
        return self._add(config)

    def _kv(self, **options):
        options |= {"history": self._random.choice((1, 1, 2, 5))}
        options |= self._some(0.15, republish=[{"src": "$KV.>", "dest": "seen.>"}])
        config = self._bucket("KV", options)
        config |= {"deny_delete": True, "allow_msg_ttl": True}
        config |= {"mirror_direct": True} if "mirror" in options else {"subjects": [f"$KV.{config['name'][3:]}.>"]}
        return config

    def add_buckets(self):
        copy = self._random.choice(("", "", "mirror", "sources"))
        limits = self._some(0.2, max_bucket_size=[600, 1 << 20], limit_marker_ttl=[HOUR])
        origin = self._kv(**limits, **({} if copy else self._some(0.2, max_value_size=[200])))
        if copy == "mirror":
            self._kv(mirror={"name": origin["name"]})
        elif copy == "sources":
            moved = {"src": origin["subjects"][0], "dest": f"$KV.B{len(self.streams) + 1}.>"}
            self._kv(sources=[{"name": origin["name"], "subject_transforms": [moved]}])

    def _objects(self):
        config = self._bucket("OBJ", self._some(0.2, max_bucket_size=[1 << 20]))
        config["subjects"] = [f"$O.{config['name'][4:]}.{part}.>" for part in "CM"]

    def copied(self, stream):
        return any(entry["name"] == stream["name"] for one in self.streams for entry in origins(one))

    def consumer(self, stream, name, key):
        """The configuration of a consumer. `key`: the one that it filters, if any."""
        retention = stream.get("retention", "limits")
        config = {"ack_policy": "explicit", "ack_wait": HOUR}
        if retention != "workqueue":
            config |= self._some(0.25, ack_policy=["all", "none"])
            config |= self._start(stream) if self._chance(0.4) else {}
        prefix = "$KV.*" if stream["name"].startswith("KV_") else "*"
        if key:
            config |= self._random.choice(
                ({"filter_subject": f"{prefix}.{key}"}, {"filter_subjects": [f"{prefix}.{key}", f"{prefix}.z{key}"]})
            )
        elif config.get("deliver_policy") == "last_per_subject":
            config["filter_subject"] = ">"
        if config["ack_policy"] == "explicit":
            config |= self._some(0.5, max_deliver=[1, 1, 2, 3])
            config |= self._some(0.1, backoff=[[HOUR]], max_ack_pending=[2, 100], sample_freq=["50%"])
        config |= self._some(
            0.08,
            description=["a worker"],
            metadata=[{"team": "b"}],
            replay_policy=["original"],
            headers_only=[True],
            inactive_threshold=[12 * HOUR],
            mem_storage=[True],
            pause_until=[LONG_AGO, "2200-01-01T00:00:00Z"],
            num_replicas=[stream.get("num_replicas", 1) if is_queue(stream) else 1],
        )
        if config["ack_policy"] == "explicit" and self._chance(0.2):
            return config | self._push(f"push.{stream['name']}.{name}")
        config |= self._some(0.08, max_waiting=[7], max_batch=[5], max_expires=[60 * SECOND], max_bytes=[1 << 20])
        if self._chance(0.12):
            policy = self._random.choice(("overflow", "pinned_client", "prioritized"))
            config |= {"priority_groups": ["jobs"], "priority_policy": policy}
            config |= {"priority_timeout": HOUR} if policy == "pinned_client" else {}
        return config

    def _start(self, stream):
        starts = [
            {"deliver_policy": "new"},
            {"deliver_policy": "last"},
            {"deliver_policy": "by_start_sequence", "opt_start_seq": stream.get("first_seq", 1) + 2},
            {"deliver_policy": "by_start_time", "opt_start_time": LONG_AGO},
        ]
        return self._random.choice(starts + ([] if is_queue(stream) else [{"deliver_policy": "last_per_subject"}]))

    def _push(self, subject):
        config = {"deliver_subject": subject} | self._some(0.3, deliver_group=["all"], rate_limit_bps=[1 << 30])
        if "deliver_group" not in config and self._chance(0.5):
            config |= {"idle_heartbeat": 5 * SECOND} | self._some(0.5, flow_control=[True])
        return config
