# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options as YAML hands them over, and the variables that a runbook does not know."""

from __future__ import annotations

import re

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_restore import ACCOUNT_RESTORE
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_prune import BACKUP_PRUNE
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.consumer import CONSUMER
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.stream import STREAM
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import read_options, unit_of
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import own_variables, refusal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.engine import VERBS
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.unknown_variables import (
    SHARED,
    Extra,
    cut_values,
    unknown_variables,
)
from hypothesis import given
from hypothesis import strategies as st

from tools.checkout import ROOT
from unit.mentions import Mentions
from unit.test_setup_page import first_cells

NAMES = st.sets(st.text("AB1[],;?!-", min_size=1, max_size=4), min_size=1)
PLAIN_NAMES = st.sets(st.text("AB1_", min_size=1, max_size=3), min_size=1)


def read(spec, text):
    return read_options(spec.argument_spec, yaml.safe_load(text))


def role(verb):
    specs = yaml.safe_load((ROOT / "roles" / verb / "meta" / "argument_specs.yml").read_text(encoding="utf-8"))
    return specs["argument_specs"]["main"]["options"]


@pytest.mark.parametrize(
    ("spec", "typed", "meant"),
    [
        (ACCOUNT_RESTORE, "exclude: B, PAY", {"exclude": ["B", "PAY"]}),
        (ACCOUNT_RESTORE, "streams: [2024, ' A ', 2024-01-01, ~]", {"streams": ["2024", "A", "2024-01-01"]}),
        (ACCOUNT_RESTORE, "exclude: [~]", {"exclude": []}),
        (ACCOUNT_RESTORE, "timeout: 2h", {"timeout": 7200.0}),
        (ACCOUNT_RESTORE, "chunk_size: 512KiB", {"chunk_size": 524288}),
        (ACCOUNT_RESTORE, "system: {request_timeout: 500ms}", {"system": {"request_timeout": 0.5}}),
        (ACCOUNT_RESTORE, "before: 2026-12-26T01:55:35Z", {"before": "2026-12-26T01:55:35+00:00"}),
        (BACKUP_PRUNE, "keep_days: 2w", {"keep_days": 14.0}),
        (CONSUMER, "name: 0", {"name": "0"}),
        (CONSUMER, "backoff: [1.5, 2m]", {"backoff": [1.5, "2m"]}),
        (STREAM, "subjects: ['a.>, b.*', 'c,d']", {"subjects": ["a.>", "b.*", "c,d"]}),
        (STREAM, "max_msgs: 1,000,000", {"max_msgs": 1000000}),
        (STREAM, "metadata: {owner: }", {"metadata": {"owner": ""}}),
    ],
)
def test_what_is_typed_is_what_is_meant(spec, typed, meant):
    found = read(spec, typed)
    assert (found.read, found.errors, found.warnings) == (meant, [], [])


@pytest.mark.parametrize(
    ("spec", "typed", "said"),
    [
        (CONSUMER, "name: true", r"name: YAML .*Quote"),
        (ACCOUNT_RESTORE, "exclude: [SE, NO]", r"exclude: YAML .*false, no or off.*Quote"),
        (ACCOUNT_RESTORE, "streams: [~]", r"streams .*empty entry"),
        (ACCOUNT_RESTORE, "subjects: ' , '", r"subjects .*separators"),
        (ACCOUNT_RESTORE, "before: 2026-12-26 01:55:35", "before: .* no time zone"),
        (STREAM, "subjects:\n- a\n-\n", r"subjects .*empty entry"),
        (STREAM, "subjects:\n- >\n- a\n", 'quote .*">"'),
        (STREAM, "subjects: >\nname: A\n", 'quote .*">"'),
        (STREAM, "subjects: [1.10]", r"1\.1, .*trailing zeros"),
        (STREAM, "sources: [{name: on}]", r"sources\[0\].name: YAML"),
        (STREAM, "max_bytes: 500.000", "max_bytes: .* thousands"),
        (STREAM, "max_msgs: 500.000", "max_msgs: .* thousands"),
    ],
)
def test_what_cannot_be_known_is_refused(spec, typed, said):
    (error,) = read(spec, typed).errors
    assert re.search(said, error), error


@pytest.mark.parametrize(
    ("spec", "typed", "said"),
    [
        (STREAM, "metadata: {version: 1.10}", r"metadata.version: .* stored as 1\.1\. Quote"),
        (ACCOUNT_RESTORE, "until: 20200101", r"until: 20200101 .*sequence"),
        (ACCOUNT_RESTORE, "since: 1798250135", r"since: 1798250135 .*sequence"),
        (BACKUP_PRUNE, "keep_within: 6m", r"keep_within: .*'6m'.* as months"),
    ],
)
def test_what_a_release_took_is_taken_with_a_warning(spec, typed, said):
    found = read(spec, typed)
    assert not found.errors
    assert re.search(said, " ".join(found.warnings)), found.warnings


def test_the_texts_of_a_declaration_are_read_as_those_of_a_task():
    declared = {"streams": [{"name": "A", "max_age": 1.5, "metadata": {"v": 1.5}, "description": True}]}
    found = read_options({"declared": {"type": "dict"}}, {"declared": declared})
    (stream,) = found.read["declared"]["streams"]
    assert stream == {"name": "A", "max_age": 1.5, "metadata": {"v": "1.5"}, "description": "true"}
    assert [one.partition(":")[0] for one in found.warnings] == [
        "declared.streams[0].metadata.v",
        "declared.streams[0].description",
    ]


def test_an_empty_recipient_does_not_turn_encryption_off():
    spec = {"recipients": {"type": "list", "elements": "str"}}
    assert read_options(spec, {"recipients": [""]}).read == {"recipients": [""]}
    assert read_options(spec, {"recipients": ["age1a", None]}).errors


@pytest.mark.parametrize("verb", VERBS)
def test_every_duration_of_a_role_takes_a_unit(verb):
    options = role(verb)
    durations = {name for name, one in options.items() if re.search(r"\b[Ss]econds", str(one["description"]))}
    assert {name for name in options if unit_of(name.removeprefix(f"{verb}_"), options[name])} == durations
    # Ansible checks the type before the role can read the unit.
    assert all(options[name]["type"] == "raw" for name in durations)
    assert set(own_variables(verb, dict.fromkeys(durations, "26h"), options).values()) <= {93600.0}


def test_the_variables_of_a_role():
    typed = {"restore_streams": [2024], "restore_account": 7, "restore_accounts": [{"name": 7}]}
    typed["restore_replace_confirm"] = "7>2024, 7 > B"
    assert not refusal("restore", typed, role("restore"))
    assert own_variables("restore", typed, role("restore")) == {
        "streams": ["2024"],
        "account": "7",
        "accounts": [{"name": "7"}],
        "replace_confirm": ["7 > 2024", "7 > B"],
    }
    assert "restore_before: " in refusal("restore", {"restore_before": "yesterday"}, role("restore"))


@given(NAMES, st.data())
def test_an_exact_name_means_only_that_stream(names, data):
    name = data.draw(st.sampled_from(sorted(names)))
    assert {one for one in names if one in Selector(names, [name])} == {name}
    assert {one for one in names if one in Selector(names, ["*"], [name])} == names - {name}
    assert not Selector(names, [name], [name]).warnings()


@given(PLAIN_NAMES, st.sampled_from([",", ", ", ";", " ", "\n"]), st.data())
def test_several_names_in_one_entry(names, between, data):
    meant = data.draw(st.sets(st.sampled_from(sorted(names)), min_size=1))
    selector = Selector(names, ["*"], [between.join([*meant, "TMP_*"])])
    assert {one for one in names if one not in selector} == meant
    assert selector.warnings() == ("exclude: no stream matches 'TMP_*'. Check the spelling.",)


def test_an_entry_without_a_known_name_is_missing_as_a_whole():
    assert Selector(["A"], ["my stream", "A B"]).missing == ("my stream", "B")


def test_brackets_are_a_glob_if_no_stream_has_them():
    assert [one for one in ("T1", "T2", "T3") if one in Selector(["T1", "T2", "T3"], ["T[1,2]"])] == ["T1", "T2"]


def unknown(verb, variables, typed=(), *, in_file=(), alone=True):
    return unknown_variables(verb, role(verb), variables, Extra([*typed, *in_file], typed, alone))


@pytest.mark.parametrize(
    ("verb", "name", "meant"),
    [
        ("restore", "restore_stream", "restore_streams"),
        ("restore", "restore_befor", "restore_before"),
        ("restore", "restore_exlcude", "restore_exclude"),
        ("restore", "restor_set", "restore_set"),
        ("restore", "RESTORE-BEFORE", "restore_before"),
        ("cluster_loss", "jetstream_repositry", "jetstream_repository"),
        ("node_loss", "natsops_host", "natsops_hosts"),
        ("backup", "backup_keep_by_acount", "backup_keep_by_account"),
    ],
)
def test_a_near_miss_stops_a_change_of_data(verb, name, meant):
    assert unknown(verb, {name: "x"}, [name]).refusal == Mentions(name, meant)


@pytest.mark.parametrize(
    ("verb", "name", "meant"),
    [
        ("backup", "streams", "backup_streams"),
        ("history", "restore_account", "history_account"),
        ("backup", "backup_stream", "backup_streams"),
        ("assess", "assess_maxage", "assess_max_age"),
    ],
)
def test_other_unknown_variables_are_named(verb, name, meant):
    found = unknown(verb, {name: "x"}, [name])
    assert (found.refusal, found.warnings) == ("", [Mentions(verb, name, meant)])


@pytest.mark.parametrize(
    ("verb", "name", "meant"),
    [
        ("restore", "until", "restore_until"),
        ("restore", "stream", "restore_streams"),
        ("restore", "restore_subject", "restore_subjects"),
        ("restore", "restore_exclude_header", "restore_exclude_headers"),
        ("restore", "restore_only_streams", "restore_streams"),
        ("restore", "restore_streams_text", "restore_streams"),
        ("restore", "natsops_streams", "restore_streams"),
        ("restore", "jetstream_until", "restore_until"),
        ("restore", "backup_path", "restore_path"),
        ("restore", "restore_on_error", "does not pass on_error"),
        ("restore", "servers", "jetstream_accounts"),
        ("cluster_loss", "restore_before", "cluster_loss_before"),
        ("cluster_loss", "restore_options", "cluster_loss_options"),
        ("node_loss", "disk", "node_loss_disk"),
    ],
)
def test_an_extra_variable_without_effect_stops_a_change_of_data(verb, name, meant):
    assert unknown(verb, {name: "x"}, [name]).refusal == Mentions(name, meant)
    # A file or a playbook can serve several runbooks, and its own tasks.
    is_own = name.startswith(f"{verb}_")
    assert bool(unknown(verb, {name: "x"}, [name], alone=False).refusal) == is_own
    assert bool(unknown(verb, {name: "x"}, in_file=[name]).refusal) == (is_own and not name.endswith("_text"))
    assert unknown(verb, {name: "x"}).refusal == ""
    assert unknown(verb, {name: "x", "mine": f"{{{{ {name} }}}}"}, [name]).refusal == ""


@pytest.mark.parametrize("verb", VERBS)
def test_an_extra_variable_that_names_no_option_is_the_users(verb):
    typed = {"stage": "prod", "ticket": "1", "ansible_user": "ops", "assess_sample_interval": "0"}
    found = unknown(verb, typed, list(typed))
    assert (found.refusal, found.warnings) == ("", [])


def test_variables_for_several_runbooks_are_accepted():
    both = {"backup_path": "/b", "restore_path": "/b"}
    for found in (unknown("restore", both, list(both)), unknown("cluster_loss", both, in_file=list(both))):
        assert (found.refusal, found.warnings) == ("", [])


def test_the_users_own_variables_are_left_alone():
    variables = {"restore_streams": ["{{ mine }}"], "mine": "{{ restore_stream }}", "restore_stream": "B"}
    variables |= {"restore_report": {"changed": False}, "restored_streams": [], "before": 1}
    found = unknown("restore", {**variables, "restore_before_text": ""})
    assert (found.refusal, found.warnings) == ("", [])


GUESSES = {
    "backup": {
        "backup_retention backup_keep_daily backup_repo1_retention_full backup_forget": "backup_keep",
        "jetstream_retention jetstream_backup_keep jetstream_backup_retention_days": "backup_keep",
        "jetstream_copy jetstream_offsite jetstream_s3_bucket": "jetstream_copies",
        "jetstream_repo jetstream_repo1_path jetstream_backup_dir jetstream_backup_path": "jetstream_repository",
        "backup_dest backup_target backup_repos": "backup_repository",
        "backup_include": "backup_streams",
        "backup_process_max": "backup_parallel",
        "backup_type backup_incremental": "backup_mode",
        "backup_schedule jetstream_cron": "backup_host_backup_schedule",
        "backup_passcommand backup_password_command": "backup_identity_command",
        "backup_encryption backup_recipients": "jetstream_copies[].recipients",
        "jetstream_url jetstream_servers jetstream_nats_url": "jetstream_accounts[].servers",
        "jetstream_tlsca": "jetstream_accounts[].ca_cert",
        "backup_notifications jetstream_webhook": "jetstream_notifications",
        "jetstream_exclude": "<runbook>_exclude",
        "backup_compression backup_tags backup_limit_upload jetstream_max_memory jetstream_enabled": "",
    },
    "restore": {
        "restore_target_time": "restore_before",
        "restore_snapshot": "restore_set",
        "restore_overwrite": "restore_on_conflict",
        "restore_num_replicas": "restore_replicas",
        "restore_last_seq": "restore_until",
        "jetstream_creds_dir jetstream_credential_dir": "jetstream_credentials_dir",
        "jetstream_exclude_accounts jetstream_ignored_accounts": "jetstream_ignore_accounts",
        "jetstream_services": "jetstream_service",
        "restore_target restore_retention restore_schedule": "",
    },
    "node_loss": {"node_loss_node": "node_loss_server"},
    "backup_host": {"backup_host_schedule": "backup_host_backup_schedule", "backup_host_retention": "backup_keep"},
}


@pytest.mark.parametrize(
    ("verb", "name", "meant"),
    [(verb, name, meant) for verb, one in GUESSES.items() for names, meant in one.items() for name in names.split()],
)
def test_suggestions_follow_the_meaning(verb, name, meant):
    found = unknown(verb, {name: "x"})
    assert (found.refusal, found.warnings) == ("", [Mentions(name)])
    assert found.warnings[0].partition("Did you mean ")[2].rstrip("?") == meant


@pytest.mark.parametrize("verb", [*VERBS, "backup_host"])
def test_only_unknown_and_unused_shared_variables_cause_a_warning(verb):
    variables = dict.fromkeys(first_cells("The variables"), "x")
    variables |= {"nats_config": {"max": "{{ jetstream_max_memory }}"}, "jetstream_max_memory": 1}
    variables |= {"state_account": "{{ jetstream_account }}", "jetstream_account": "APP"}
    variables |= {"url": "{{ lookup('vars', 'jetstream_url_' ~ stage) }}", "jetstream_url_test": "x"}
    found = unknown(verb, {**variables, "natsops_store_dir": "/data", "jetstream_copy": []})
    assert (found.refusal, found.warnings) == ("", [Mentions("jetstream_copy", "jetstream_copies")])


def test_the_shared_variables_are_those_that_the_roles_read():
    text = "".join(path.read_text(encoding="utf-8") for path in ROOT.glob("roles/*/[dt]*/*.yml"))
    modules = {path.stem for path in ROOT.glob("plugins/modules/*.py")}
    assert set(re.findall(r"(?<![\w.])jetstream_\w+", text)) - modules == set(SHARED) - {
        "natsops_hosts",
        "natsops_pack_modules",
    }


def test_a_value_that_ansible_has_cut_is_refused():
    assert cut_values("restore", ["a=1 restore_exclude=B, PAY"]) == Mentions("restore_exclude", "space")
    assert cut_values("restore", ["restore_before=2026-12-26 01:55 UTC"]) == Mentions("restore_before", "space")
    whole = ["restore_exclude='B, PAY' restore_set=x", '{"restore_exclude": "B, PAY"}', "note=my own", "@my file.yml"]
    assert not cut_values("restore", whole)
