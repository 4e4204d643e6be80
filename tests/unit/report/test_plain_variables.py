# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of a restore are plain variables, and printed commands write lists as people type them."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_restore import ACCOUNT_RESTORE
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import list_text
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import own_variables, refusal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import Call, complete
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import restoring

from tools import printed
from tools.printed import options
from unit.mentions import Mentions

each_restore = pytest.mark.parametrize("verb", restoring.WITH_DEFAULT)
#: Names that a plain list carries, and names that need JSON.
PLAIN = ["ORDERS", "2024", "true", "1.10", "a=b", "it's", 'say"', "two words", "E*", "[[]x]", "$HOME`id`", "#1", "-x"]
PLAIN += ["ünï", "a;b", "end.", "end)", "a}}", "{a}", "@file", "!x", "~", "null", "--check"]
HOSTILE = ["a,b", "a; b", "'both\"", "a\\nb", "back\\", "tab\there", "line\nbreak", "no\u00a0break"]


def completed(verb, variables, typed=None):
    """The command as a report has it, taken from the end of a sentence."""
    call = Call(verb, f"natsops.jetstream.{verb}", ("-i", "hosts"), typed or {})
    (line,) = complete({"next": [f"{commands.run(verb, variables)}."]}, call)["next"]
    assert line.endswith(".")
    return line[:-1]


def passed_on(verb, given):
    own = own_variables(verb, given, options(verb))
    return restoring.plain_options({**own, "verb": verb})


@each_restore
def test_each_option_is_a_variable_like_that_of_the_module(verb):
    variables = {name.removeprefix(f"{verb}_"): one for name, one in options(verb).items()}
    for name in restoring.without_default(verb):
        own, option = variables[name], ACCOUNT_RESTORE.argument_spec[name]
        # Ansible checks the type of a role's duration before the role can read its unit.
        assert own["type"] == option["type"].replace("float", "raw"), name
        assert [own.get(key) for key in ("choices", "elements")] == [option.get(key) for key in ("choices", "elements")]
    unset = {name for name, one in variables.items() if "default" not in one}
    assert unset == set(restoring.OPTIONS) - set(restoring.WITH_DEFAULT[verb])
    assert set(restoring.WITH_DEFAULT[verb]) <= variables.keys()


@each_restore
def test_options_are_read_as_typed(verb):
    typed = {"until": "2", "subjects": "a.>,b.*", "exclude_headers": "Type:poison", "redeliver": "true"}
    typed |= {"replicas": "1", "timeout": "2h", "stale": "no", "accept_loss_of": "APP>A", "since": "", "verify": None}
    assert passed_on(verb, {f"{verb}_{name}": value for name, value in typed.items()}) == {
        "until": "2",
        "subjects": ["a.>", "b.*"],
        "exclude_headers": ["Type:poison"],
        "redeliver": True,
        "replicas": 1,
        "timeout": 7200,
        "stale": False,
        "accept_loss_of": ["APP > A"],
    }


@pytest.mark.parametrize(
    ("name", "variable", "same", "other"),
    [("until", "2", 2, 3), ("subjects", "a,b", ["a", "b"], ["a"]), ("redeliver", "no", False, True)],
)
def test_two_values_for_one_option_are_refused(name, variable, same, other):
    def refused(value):
        return refusal("restore", {f"restore_{name}": variable, "restore_options": {name: value}}, options("restore"))

    assert (refused(same), refused(other)) == ("", Mentions(f"restore_{name}", "restore_options"))


def test_the_dictionary_overrides_an_older_variable_unless_that_was_typed():
    given = {"restore_safety_backup": "true", "restore_options": {"safety_backup": False}}
    assert refusal("restore", given, options("restore")) == ""
    assert refusal("restore", given, options("restore"), typed=given) == Mentions("restore_safety_backup")


@pytest.mark.parametrize(
    "text", ["max_age=0,subjects=old.>,sealed=false", "{max_age: 0, subjects: [old.>], sealed: no}"]
)
def test_the_fields_of_a_configuration_have_their_types(text):
    assert refusal("restore", {"restore_config": text}, options("restore")) == ""
    assert passed_on("restore", {"restore_config": text}) == {
        "config": {"max_age": 0, "subjects": ["old.>"], "sealed": False}
    }


def test_a_command_repeats_the_options_as_plain_variables():
    chosen = {"until": 2, "subjects": ["a.>", "b.*"], "redeliver": False, "placement": {}}
    planned = {"A/B": {"set": "20261122T020000Z", "finished_at": "2026-11-22T02:00:01.5Z"}}
    again = restoring.chosen_variables({"options": chosen, "planned_sets": planned}, "restore")
    assert completed("restore", again, {"restore_options": chosen}).partition(" hosts ")[2] == (
        "-e restore_planned_sets=A/B/20261122T020000Z@2026-11-22T02:00:01.5Z -e restore_until=2"
        " -e 'restore_subjects=a.>,b.*' -e restore_redeliver=false"
        """ -e '{"restore_options": {}, "restore_placement": {}}'"""
    )


@pytest.mark.parametrize("verb", engine.VERBS)
def test_every_list_of_names_survives_a_printed_command(verb):
    for name, option in options(verb).items():
        if option["type"] != "list" or option.get("choices") or name.endswith(("_headers", "_match", "_subjects")):
            continue
        account = "A 1 > " if name.endswith(("_given_up", "_replace_confirm", "_accept_loss_of")) else ""
        for one in (*PLAIN, *HOSTILE):
            for entries in ([account + one], [f"{account}first", account + one]):
                command = completed(verb, {name: entries})
                assert printed.variables(command) == {name: entries}, command
                assert (" -e '{" in command) == (one in HOSTILE), command


@pytest.mark.parametrize(
    ("name", "entries"),
    [
        ("headers", ["Type:a,b"]),
        ("headers", ["Type:a", "Type:b"]),
        ("exclude_headers", ["Type:"]),
        ("payload_match", ["a{1,2}"]),
        ("payload_match", [r"\bid\b", " x "]),
        ("subjects", ["a,b"]),
    ],
)
def test_filters_survive_a_printed_command(name, entries):
    assert printed.variables(completed("restore", {f"restore_{name}": entries})) == {f"restore_{name}": entries}


def test_variables_of_the_user_keep_their_types():
    typed = {"mine": ["a"], "flag": False, "note": "two words"}
    assert printed.variables(completed("restore", {}, typed)) == typed


@pytest.mark.parametrize(
    ("label", "typed"),
    [
        ("APP > S", "APP>S"),
        ("APP > S > worker", "APP>S>worker"),
        ("APP > S @ purges", "APP>S @ purges"),
        ("A>B > S", ""),
    ],
)
def test_a_label_needs_no_spaces_unless_its_account_has_an_arrow(label, typed):
    assert list_text("assess_given_up", [label]) == typed
