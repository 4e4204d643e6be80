# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_messages, judged by plain clients and the nats CLI."""

import base64
import collections
import json
import os
import random
import subprocess
import sys
import time
from pathlib import Path

import hypothesis
import pyrage
import pytest
from hypothesis import strategies as st

from integration import rounds
from integration.expect import backed_up, data_of, fails, flip, run_here, works
from integration.faults import file_limit
from integration.reading.kit import BUCKET, KINDS, Repository, exported
from servers import Options, Server, bulk, oracle
from servers.ansible import _environment, playbook_environment

MODULE = "jetstream_backup_messages"
PAYLOADS = (
    *(b"", b"ok", b"ok\n", b'{"type":"poison","n":12}', b'{"type":"order","n":7}', b"a,b", b"aaa", b"two\nlines"),
    *("MÜLLER \u2028 \x85 ٣".encode(), "müller".encode(), b"\xff\xfe poison \x00", b'{{ 7 * 7 }} \\ "', b"x" * 70_000),
)
HEADERS = (
    None,
    None,
    {"Type": "poison"},
    {"type": "order", "Trace": "a, b"},
    {"X-Type": "poison"},
    {"Type": "poisons"},
)
SUBJECTS = ("S.a", "S.b", "S.a.deep", 'S.ü"')
FILTERS = {
    "subjects": ("S.a", "S.*", "S.a.>", "S.b"),
    "exclude_subjects": ("S.b", "S.*.deep"),
    "headers": ("Type", "TYPE:poison", "Trace:a, b", "x-type", "Type:Poison"),
    "exclude_headers": ("trace", "X-Type", "type"),
    "payload_match": (
        "poison",
        "^ok$",
        r"\d{1,2}\}",
        "(?i)müller",
        "^m.ller$",
        "^$",
        "^[[:alpha:],]+\\z",
        r"\x{fc}",
        "o.l",
    ),
    "exclude_payload_match": (r"\Q{{\E", "(?m)^lines$", r"[\d]", r"\bller", "^a{3}", r"^\W", "(?s)o.l"),
}
FLAGS = {
    "subjects": "--subject",
    "exclude_subjects": "--exclude-subject",
    "headers": "--header",
    "exclude_headers": "--exclude-header",
    "payload_match": "--payload-match",
    "exclude_payload_match": "--exclude-payload-match",
}
filters = st.dictionaries(st.sampled_from(sorted(FILTERS)), st.none(), max_size=3).flatmap(
    lambda chosen: st.fixed_dictionaries(
        {name: st.lists(st.sampled_from(FILTERS[name]), min_size=1, max_size=2, unique=True) for name in chosen}
    )
)
examples = hypothesis.settings(
    max_examples=25, deadline=None, database=None, derandomize=True, suppress_health_check=list(hypothesis.HealthCheck)
)


def now():
    seconds, rest = divmod(time.time_ns(), 10**9)
    return f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(seconds))}.{rest:09d}Z"


def traffic(own, rng, count):
    """Publishes and deletes. Returns a time in the middle of that."""

    async def send(number):
        client = await oracle.connect(own.server)
        for _message in range(number):
            await oracle.store(client, rng.choice(SUBJECTS), rng.choice(PAYLOADS), rng.choice(HEADERS))
        await client.close()

    oracle.run(send(count // 2))
    middle = now()
    oracle.run(send(count // 2))
    for one in rng.sample(oracle.dump(own.server, "S"), 2):
        own.ask("STREAM.MSG.DELETE.S", {"seq": one.seq, "no_erase": True})
    return middle


@pytest.fixture(
    scope="module",
    params=[
        ("2.15.4", "directory", "incremental"),
        ("2.10.29", "directory", "full"),
        ("2.10.29", "encrypted", "incremental"),
        ("2.15.4", "s3", "continuous"),
    ],
    ids="-".join,
)
def stocked(request, tmp_path_factory, s3):
    """A repository, the times that it can restore, and its sets."""
    version, kind, mode = request.param
    with Server(Options(version=version)) as server:
        own, rng = Repository(server, kind, tmp_path_factory.mktemp("stocked"), s3), random.Random(1)
        own.create("S", max_msgs_per_subject=25)
        traffic(own, rng, 60)
        times, sets = [], [own.backup("full")["set"]]
        if mode == "continuous":
            with own.following() as saved:
                for _round in range(3):
                    times += [traffic(own, rng, 30), now()]
                    saved()
        for _round in range(0 if mode == "continuous" else 3):
            times += [traffic(own, rng, 30), now()]
            sets.append(own.backup(mode)["set"])
        yield own, times, sets


@examples
@hypothesis.given(data=st.data(), chosen=filters)
def test_an_export_equals_what_a_client_reads_after_the_same_restore(stocked, data, chosen):
    own, times, sets = stocked
    bound = st.none() | st.sampled_from(times) | st.integers(1, 150).map(str)
    which = st.sampled_from([*({"set": one} for one in (*sets, "latest")), *({"before": one} for one in times)])
    options = {**chosen, **data.draw(which), "since": data.draw(st.none() | bound), "until": data.draw(bound)}
    rounds.delete_all(own.server)
    restored = run_here(
        "jetstream_account_restore", {**own.server.connection(), **own.where, "streams": ["S"], **options}
    )
    dest = own.home / "export.jsonl"
    if restored.get("error") == "invalid_options":
        own.refuses("invalid_options", "since", stream="S", **options)
        return
    assert restored.get("error") in (None, "nothing_selected"), restored
    found, messages = own.read(stream="S", dest=str(dest), **options), oracle.dump(own.server, "S")
    assert exported(dest) == messages
    assert (found["count"], found["subjects"]) == (len(messages), collections.Counter(one.subject for one in messages))
    assert found.get("recovery_point") == restored.get("recovery_point")


@pytest.fixture(scope="module")
def of_cli(tmp_path_factory):
    cli, home = oracle.Cli(), tmp_path_factory.mktemp("cli")
    with Server(Options(version="2.15.4")) as server:
        own = Repository(server, "directory", home)
        own.create("S")
        traffic(own, random.Random(2), 200)
        cli.run(server, "backup", "stream", "S", home / "S", "--no-progress")
        yield own, cli, home / "S"
    cli.close()


def agrees_with_cli(of_cli, chosen, edited):
    own, cli, path = of_cli
    words = [f"{FLAGS[name]}={one}" for name, given in chosen.items() for one in given]
    cli.run(own.server, "backup", "edit", path, edited, "--no-progress", *words)
    rounds.delete_all(own.server)
    cli.run(own.server, "backup", "restore", "stream", edited, "--no-progress")
    own.read(path=str(path), dest=str(own.home / "export.jsonl"), **chosen)
    assert exported(own.home / "export.jsonl") == oracle.dump(own.server, "S"), chosen


def test_each_filter_agrees_with_nats_backup_edit(of_cli, tmp_path):
    for name, given in FILTERS.items():
        for number, one in enumerate(given):
            agrees_with_cli(of_cli, {name: [one]}, tmp_path / f"{name}-{number}")


@examples
@hypothesis.given(chosen=filters)
def test_combined_filters_agree_with_nats_backup_edit(of_cli, tmp_path_factory, chosen):
    agrees_with_cli(of_cli, chosen, tmp_path_factory.mktemp("edited") / "S")


@pytest.mark.parametrize("version", ["2.10.29", "2.15.4"])
def test_a_line_is_the_response_of_the_server(make_repository, nats_cli, tmp_path, version):
    own, dest = make_repository(version=version), tmp_path / "new" / "S.jsonl"
    own.create("S")
    traffic(own, random.Random(3), 60)
    nats_cli.run(own.server, "backup", "stream", "S", tmp_path / "S", "--no-progress")
    options = {"path": str(tmp_path / "S"), "dest": str(dest)}
    assert (own.read(check=True, **options)["changed"], dest.parent.exists()) == (True, False)
    assert own.read(**options)["changed"]
    lines = [json.loads(one) for one in dest.read_text(encoding="utf-8").splitlines()]
    wanted = [own.ask("STREAM.MSG.GET.S", {"seq": one.seq})["message"] for one in oracle.dump(own.server, "S")]
    assert [{name: value for name, value in one.items() if name != "text"} for one in lines] == wanted

    content, before = dest.read_bytes(), dest.stat()
    assert before.st_mode & 0o777 == 0o600
    assert [own.read(check=check, **options)["changed"] for check in (True, False)] == [False, False]
    assert (dest.stat().st_ino, dest.stat().st_mtime_ns) == (before.st_ino, before.st_mtime_ns)
    for spoil in (
        lambda: dest.chmod(0o644),
        lambda: dest.write_bytes(content[:-9]),
        lambda: dest.write_bytes(content * 2),
    ):
        spoil()
        assert own.read(**options)["changed"]
        assert (dest.read_bytes(), dest.stat().st_mode & 0o777, os.listdir(dest.parent)) == (
            content,
            0o600,
            [dest.name],
        )


def test_payloads_are_returned_on_request_and_within_limits(make_repository):
    own = make_repository()
    own.create("S")
    rounds.publish(own.server, "S.a", b"secret", b"x" * 70_000, *[b"y" * 60_000] * 20, headers={"Token": "hush"})
    own.backup()
    plain = own.read(stream="S", limit=2)
    assert [sorted(one) for one in plain["messages"]] == [["seq", "size", "subject", "time"]] * 2
    assert not {"secret", "hush"} & set(json.dumps(plain).split('"'))
    shown = own.read(stream="S", show_payloads=True)["messages"]
    assert (shown[0]["text"], b"Token: hush" in base64.b64decode(shown[0]["hdrs"])) == ("secret", True)
    assert [one.get("payload_omitted", False) for one in shown] == [False, True, *[False] * 17, *[True] * 3]


def test_payloads_are_never_templated(make_repository, tmp_path):
    own = make_repository()
    own.create("S")
    payload = f"{{{{ lookup('pipe', 'touch {tmp_path}/ran') }}}}"
    rounds.publish(own.server, "S.{{7*7}}", payload.encode())
    own.backup()
    tasks = [
        {f"natsops.jetstream.{MODULE}": {**own.where, "stream": "S", "show_payloads": True}, "register": "found"},
        {"ansible.builtin.set_fact": {"first": "{{ found.messages[0] }}"}},
        {"ansible.builtin.debug": {"msg": "{{ first.subject }} {{ first.text }} {{ found.subjects | list }}"}},
    ]
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    command = [sys.executable, "-m", "ansible", "playbook", "play.yml"]
    done = subprocess.run(
        command, cwd=tmp_path, env=playbook_environment(tmp_path), capture_output=True, text=True, check=False
    )
    assert f"S.{{{{7*7}}}} {payload} ['S.{{{{7*7}}}}']" in done.stdout, done
    assert not (tmp_path / "ran").exists()


_MEASURED = """
import atexit, re, sys
from ansible_collections.natsops.jetstream.plugins.modules import jetstream_backup_messages
atexit.register(lambda: print(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1]))
sys.modules["numba"] = None
jetstream_backup_messages.main()
"""


def peak_memory(options):
    """The result, and the peak in MiB. The one that `resource` reports is inherited from this process."""
    args = json.dumps({"ANSIBLE_MODULE_ARGS": options})
    output = subprocess.check_output([sys.executable, "-c", _MEASURED], input=args, text=True, env=_environment())
    result, peak = output.strip().splitlines()
    return json.loads(result), int(peak) >> 10


@pytest.mark.slow  # which also keeps coverage.py out of the measured process
def test_memory_does_not_grow_with_messages_or_subjects(make_repository, tmp_path):
    own, peaks = make_repository(), []
    own.create("S")
    for first, last in ((0, 60_000), (60_000, 360_000)):
        bulk.publish(own.server, (f"S.{one}" for one in range(first, last)))
        path = backed_up(own.server, "S", tmp_path / str(last))
        found, peak = peak_memory({"path": str(path), "dest": str(tmp_path / "export")})
        assert (found["count"], len(found["subjects"]), found["on_other_subjects"]) == (last, 10_000, last - 10_000)
        peaks.append(peak)
    assert peaks[1] < peaks[0] + 15, peaks


def put(own, key, value, headers=None):
    rounds.publish(own.server, f"$KV.config.{key}", value, headers=headers)


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize("kind", KINDS)
def test_revisions_across_backups(make_repository, kind, mode):
    own = make_repository(kind)
    own.create("KV_config", subjects=["$KV.config.>"], **{**BUCKET, "max_msgs_per_subject": 1})
    times, sets = [], []
    for value, headers in ((b"one", None), (b"two", None), (b"", {"KV-Operation": "DEL"}), (b"four", None)):
        put(own, "flags.a", value, headers)
        put(own, "flags.b", b"other")
        sets.append(own.backup(mode)["set"])
        times.append(now())
    own.ask("STREAM.PURGE.KV_config")
    own.backup("full")

    def values(**options):
        found = own.read(bucket="config", key="flags.a", show_payloads=True, **options)
        return [(one["seq"], one["operation"], one["text"]) for one in found["revisions"]]

    every = [(1, "PUT", "one"), (3, "PUT", "two"), (5, "DEL", ""), (7, "PUT", "four")]
    assert values(dest=str(own.home / "key")) == every
    assert [one.seq for one in exported(own.home / "key")] == [1, 3, 5, 7]
    assert (values(before=times[1]), values(since=times[1]), values(limit=1)) == (every[:2], every[2:], every[3:])
    assert (values(set=sets[0]), values(payload_match=["o$"])) == (every[:1], every[1:2])
    assert rounds.warned(own.read(stream="KV_config", key="typo"), "key_unmatched")
    own.refuses("stream_not_found", "bucket typo", bucket="typo", key="a")


@pytest.mark.parametrize("kind", ["directory", "encrypted"])
def test_revisions_of_a_continuous_backup(make_repository, kind):
    own = make_repository(kind)
    own.create("KV_config", subjects=["$KV.config.>"], **{**BUCKET, "max_msgs_per_subject": 1})
    with own.following() as saved:
        for value in "abcde":
            put(own, "key", value.encode())
            saved()
    assert [one["text"] for one in own.read(bucket="config", key="key", show_payloads=True)["revisions"]] == [*"abcde"]


def test_a_damaged_backup_among_the_revisions_is_named_with_a_remedy(make_repository, tmp_path):
    own = make_repository()
    own.create("KV_config", subjects=["$KV.config.>"], **BUCKET)
    put(own, "key", b"one")
    flip(data_of(Path(own.where["path"], damaged := own.backup("full")["set"], "KV_config")), 60)
    put(own, "key", b"two")
    own.backup("full")
    options = {"bucket": "config", "key": "key", "dest": str(tmp_path / "out")}
    since = own.refuses("backup_invalid", damaged, **options)["msg"].rpartition("set since to ")[2].rstrip(".")
    assert not (tmp_path / "out").exists()
    assert [one["seq"] for one in own.read(**options, since=since)["revisions"]] == [2]


@pytest.mark.parametrize("kind", ["directory", "encrypted"])
def test_an_object_is_extracted_with_its_digest_checked(make_repository, nats_cli, tmp_path, kind):
    own, source, dest = make_repository(kind), tmp_path / "source", tmp_path / "out" / "report"
    nats_cli.run(own.server, "object", "add", "files")
    options, versions = {"bucket": "files", "object": "docs/ä?.pdf", "dest": str(dest)}, []
    for content in (os.urandom(700_000), os.urandom(300_000), b""):
        source.write_bytes(content)
        nats_cli.run(own.server, "object", "put", "files", source, "--name", options["object"], "--force")
        versions.append((own.backup()["set"], content))
    nats_cli.run(own.server, "object", "del", "files", options["object"], "--force")
    own.backup()
    own.refuses("nothing_selected", "was deleted", **options)
    own.refuses("nothing_selected", "does not exist", "docs/ä?.pdf", **{**options, "object": "typo"})
    assert not dest.exists()
    for name, content in versions:
        found = own.read(set=name, **options)
        assert (found["changed"], found["object"]["size"], dest.read_bytes()) == (True, len(content), content)
        assert not own.read(set=name, **options)["changed"]


@pytest.mark.parametrize("fault", ["missing chunk", "other content"])
def test_an_object_that_is_damaged_in_its_bucket_is_not_written(make_repository, nats_cli, tmp_path, fault):
    own, dest = make_repository(), tmp_path / "out" / "report"
    (tmp_path / "report").write_bytes(os.urandom(200_000))
    nats_cli.run(own.server, "object", "add", "files")
    nats_cli.run(own.server, "object", "put", "files", tmp_path / "report", "--name", "report")
    chunk = oracle.dump(own.server, "OBJ_files")[1]
    own.ask("STREAM.MSG.DELETE.OBJ_files", {"seq": chunk.seq})
    if fault == "other content":
        rounds.publish(own.server, chunk.subject, bytes(chunk.size))
    own.backup()
    word = "digest" if fault == "other content" else "instead of 200,000"
    own.refuses("backup_invalid", word, bucket="files", object="report", dest=str(dest))
    assert list(dest.parent.glob("*")) == []


def test_a_failure_leaves_the_old_file(make_repository, nats_cli, tmp_path):
    own, dest = make_repository("encrypted"), tmp_path / "out" / "export"
    own.create("S")
    bulk.publish(own.server, ["S.a"] * 40_000)
    own.backup()
    dest.parent.mkdir()
    dest.write_text("old")
    options = {"stream": "S", "dest": str(dest)}
    (tmp_path / "wrong").write_text(str(pyrage.x25519.Identity.generate()))
    for key in (str(tmp_path / "wrong"), own.metadata_key, None):
        own.refuses("wrong_key", **options, identity_file=key)
    # Without a manifest, the damage shows only after the first lines are written.
    nats_cli.run(own.server, "backup", "stream", "S", tmp_path / "S", "--no-progress")
    limited = file_limit(1 << 20)
    fails(MODULE, {**options, "path": str(tmp_path / "S")}, "no_space", str(dest), preexec=limited)
    flip(data := data_of(tmp_path / "S"), data.stat().st_size - 5000)
    fails(MODULE, {**options, "path": str(tmp_path / "S")}, "backup_invalid", "Use another backup")
    assert (os.listdir(dest.parent), dest.read_text()) == (["export"], "old")


def test_bad_input_is_named(make_repository, tmp_path):
    own = make_repository()
    own.create("S", 1)
    stream = Path(own.where["path"], own.backup()["set"], "S")
    (tmp_path / "link").symlink_to(tmp_path / "target")
    for error, word, options in (
        ("invalid_options", "payload_match: '(a'", {"payload_match": ["(a"]}),
        ("invalid_options", "exclude_payload_match", {"exclude_payload_match": [r"\p{Nonsense"]}),
        ("invalid_options", "empty", {"exclude_payload_match": [""]}),
        ("invalid_options", "NAME:VALUE", {"headers": [":x"]}),
        ("invalid_options", "Quote", {"headers": [{"Retry": True}]}),
        ("invalid_options", "subjects", {"subjects": ["a..b"]}),
        ("invalid_options", "stream option", {"stream": None}),
        ("invalid_options", "limit", {"limit": 1001}),
        ("invalid_options", "mutually exclusive", {"set": "latest", "before": now()}),
        ("invalid_options", "KV_<bucket>", {"key": "a"}),
        ("invalid_options", "OBJ_<bucket>", {"object": "a"}),
        ("invalid_options", "wildcard", {"key": "a.*"}),
        ("invalid_options", "key or object", {"stream": None, "bucket": "b"}),
        ("invalid_options", "local file", {"dest": "s3://backups/x"}),
        ("stream_not_found", "TYPO", {"stream": "TYPO"}),
        ("set_not_found", "2020", {"before": "2020-01-01T00:00:00Z"}),
        ("path_other_stream", "stream S", {"stream": "T", "path": str(stream)}),
        ("path_invalid", "part of a backup", {"dest": str(stream / "manifest.json")}),
        ("path_not_writable", "dest", {"dest": str(stream / "manifest.json" / "x")}),
        ("file_refused", "directory", {"dest": str(tmp_path)}),
        ("file_refused", "link", {"dest": str(tmp_path / "link")}),
    ):
        own.refuses(error, word, **{"stream": "S", **options})
    assert works("jetstream_backup_info", {**own.where, "verify": "quick"})["valid"]


def test_filters_as_people_write_them(make_repository):
    own = make_repository()
    own.create("S")
    rounds.publish(own.server, "S.a", b"aa", headers={"Type": "poison", "Try": "3"})
    rounds.publish(own.server, "S.a", b"a b", b"ab")
    own.backup()
    for count, options in (
        (1, {"headers": [{"Type": "poison"}]}),
        (1, {"headers": {"Try": 3}}),
        (2, {"exclude_headers": "Type: poison"}),
        (2, {"exclude_headers": "Other, Try"}),
        (1, {"payload_match": "^a{2,3}"}),
        (1, {"payload_match": ["a "]}),
        (2, {"payload_match": "[b]"}),
    ):
        assert own.read(stream="S", **options)["count"] == count, options
    (warning,) = rounds.warned(own.read(stream="S", exclude_headers=["Typo", "Type"]), "option_unmatched")
    assert warning.startswith("exclude_headers: no message matches 'Typo'.")
