# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The public interface of a checkout as data, and what a later one has broken of it.

An interface maps the name of each thing that a program can use, such as "module jetstream_stream option name", to
what the program may rely on.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys

import jinja2
import yaml
from jinja2 import meta
from jinja2.nativetypes import NativeEnvironment

from tools import checkout

PREFIX = f"{checkout.COLLECTION}."
#: These may gain entries. A rule is the other way round: a new one refuses what worked.
MAY_GROW = ("aliases", "choices", "env", "ini", "follows", "enum", "required_keys", "labels")
RULES = ("mutually_exclusive", "required_together", "required_one_of", "required_if", "required_by")
_OF_OPTION = ("type", "elements", "default", "choices", "aliases", "required", "env", "ini")
_SHARED = re.compile(r"(jetstream|natsops|report)_\w+")
_JINJA = NativeEnvironment(undefined=jinja2.ChainableUndefined)
_JINJA.filters["natsops.jetstream.runbook_store"] = lambda _copies, _repository: {}
_WORDS = {"Warnings": "warning", "Backup problems": "problem", "Repository problems": "problem"}

# The options that each module really takes. Its documentation is only what it says.
_SPECS = """
import importlib, json, sys
from ansible.module_utils.basic import AnsibleModule

class Started(BaseException):
    pass

def start(self, **spec):
    raise Started(spec)

AnsibleModule.__init__, specs = start, {}
for name in sys.argv[1:]:
    try:
        importlib.import_module("ansible_collections.natsops.jetstream.plugins.modules." + name).main()
    except Started as started:
        specs[name] = started.args[0]
print(json.dumps(specs, default=lambda _function: None))
"""


def read(collections):
    """The interface of the collection below a directory that has ansible_collections in it."""
    root = collections / "ansible_collections" / checkout.NAMESPACE / checkout.NAME
    documented = json.loads(_run(collections, checkout.BIN / "ansible-doc", "--metadata-dump", checkout.COLLECTION))
    runtime = _yaml(root / "meta" / "runtime.yml")
    found = dict(
        [
            *_modules(collections, _public(documented["all"]["module"]), runtime),
            *_plugins(documented["all"], runtime),
            *_event_sources(root),
            *_roles(root),
            *_playbooks(root),
            *_words(root),
            *_metrics(root),
            *_schemas(root),
        ]
    )
    return dict(sorted(found.items()))


def breaks(released, today):
    """What a program for a release can no longer rely on: the reason by the name of the thing."""
    found = {}
    for name, was in released.items():
        reasons = list(_changes(was, _binding(name, today[name], released))) if name in today else ["gone"]
        # The options of what is gone need no lines of their own.
        if reasons and found.get(" ".join(name.split()[:2])) != "gone":
            found[name] = "; ".join(reasons)
    for name, new in today.items():
        owner = name.rpartition(".")[0] or re.sub(r" (option|variable) \w+$", "", name)
        if name not in released and new.get("required") and owner in released:
            found[name] = "new, and required"
    return found


def write(interface, path):
    """Write an interface with one thing in each line."""
    lines = [f"{json.dumps(name)}: {json.dumps(what, sort_keys=True)}" for name, what in interface.items()]
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


def _binding(name, now, released):
    """Without the rules that every call for the release keeps: a new option may stand in for a required one."""

    def kept(kind, options):
        known = [released[key] for key in (f"{name} option {one}" for one in options) if key in released]
        if kind == "mutually_exclusive":
            return name.startswith("module ") and " option " not in name and len(known) < 2
        return kind == "required_one_of" and any(one.get("required") for one in known)

    return {**now, "rules": [rule for rule in now["rules"] if not kept(*rule)]} if "rules" in now else now


def _changes(was, now):
    for key in sorted({*was, *now}):
        old, new = was.get(key), now.get(key)
        if key == "required":
            kept = old or not new
        elif key == "rules":
            kept = all(any(_follows(rule, one) for one in old or ()) for rule in new or ())
        elif key == "type" and new == "raw":
            kept = True
        elif key == "positional":
            kept = (new or [])[: len(old or ())] == (old or [])
        elif key == "choices" and None in (old, new):
            kept = new is None
        elif key in MAY_GROW:
            kept = all(one in (new or ()) for one in old or ())
        else:
            kept = old == new
        if not kept:
            yield f"{key} was {json.dumps(old)}, is {json.dumps(new)}"


def _follows(rule, earlier):
    """Whether all that kept the earlier rule keeps this one."""
    if rule[0] == earlier[0] == "required_one_of":
        return set(rule[1]) >= set(earlier[1])
    return rule == earlier


def _run(collections, *command):
    env = checkout.environment(ANSIBLE_COLLECTIONS_PATH=str(collections), PYTHONPATH=str(collections))
    done = subprocess.run(command, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert not done.returncode, done.stderr
    return done.stdout


def _yaml(path):
    return yaml.safe_load(path.read_text(encoding="utf-8"))


def _public(plugins):
    """Plugins by their short names. The shared actions and the parts of the roles, runbook_*, are private."""
    named = {name.removeprefix(PREFIX): one for name, one in plugins.items() if name.startswith(PREFIX)}
    return {name: one for name, one in named.items() if not re.fullmatch(r"runbook_\w+|progress|sentence", name)}


def _options(lead, options):
    for name, option in (options or {}).items():
        what = {"type": "str", **{key: option[key] for key in _OF_OPTION if option.get(key) is not None}}
        if "fallback" in option:
            what["env"] = option["fallback"][1]
        yield f"{lead}{name}", {**what, **_rules(option)}
        yield from _options(f"{lead}{name}.", option.get("options") or option.get("suboptions"))


def _rules(spec):
    rules = [[kind, one] for kind in RULES for one in _entries(spec.get(kind) or ())]
    return {"rules": rules} if rules else {}


def _entries(rules):
    return [list(one) for one in rules.items()] if isinstance(rules, dict) else rules


def _returns(lead, values):
    for name, value in (values or {}).items():
        yield f"{lead}{name}", {"type": value["type"]}
        yield from _returns(f"{lead}{name}.", value.get("contains"))


def _modules(collections, modules, runtime):
    specs = json.loads(_run(collections, sys.executable, "-c", _SPECS, *modules))
    for name, one in modules.items():
        yield f"module {name}", _rules(specs[name])
        yield from _options(f"module {name} option ", specs[name]["argument_spec"])
        yield from _returns(f"module {name} returns ", one["return"])
    for group, members in runtime["action_groups"].items():
        yield from ((f"group {group} has {name}", {}) for name in members)


def _plugins(documented, runtime):
    for kind in ("filter", "inventory", "callback", "lookup", "test"):
        plugins = {name.removeprefix(PREFIX): one for name, one in documented[kind].items()}
        routes = runtime.get("plugin_routing", {}).get(kind, {})
        named = _public(documented[kind])
        named.update(
            {name: plugins[way["redirect"].removeprefix(PREFIX)] for name, way in routes.items() if "redirect" in way}
        )
        for name, one in named.items():
            positional = re.findall(r"\w+", one["doc"].get("positional", ""))
            yield f"{kind} {name}", {"positional": [word for word in positional if word != "_input"]}
            yield from _options(f"{kind} {name} option ", one["doc"].get("options"))
            yield from _returns(f"{kind} {name} returns ", one["return"])


def _event_sources(root):
    for path in root.glob("extensions/eda/plugins/event_source/*.py"):
        text = re.search(r'DOCUMENTATION = r"""(.*?)"""', path.read_text(encoding="utf-8"), re.DOTALL)[1]
        yield f"event source {path.stem}", {}
        yield from _options(f"event source {path.stem} option ", yaml.safe_load(text)["options"])
    yield from ((f"rulebook {path.stem}", {}) for path in root.glob("extensions/eda/rulebooks/*.yml"))


def _roles(root):
    for role in root.glob("roles/*/"):
        if role.name == "common":
            continue
        defaults = _yaml(role / "defaults" / "main.yml")
        options = _yaml(role / "meta" / "argument_specs.yml")["argument_specs"]["main"]["options"]
        yield f"role {role.name}", {}
        lead = f"role {role.name} variable "
        for name, what in _options(lead, options):
            variable = name.removeprefix(lead)
            if "." not in variable:
                what.pop("default", None)
                what.update(_default(variable, defaults))
            yield name, what
    tasks = "".join(path.read_text(encoding="utf-8") for path in root.glob("roles/*/tasks/*.yml"))
    yield from ((f"roles variable {name}", {}) for name in re.findall(r"\{\{ (jetstream_\w+) \| default", tasks))


def _default(variable, defaults):
    """The value of a role's variable if the user sets nothing, and the shared variables that it follows."""
    if variable not in defaults:
        return {}
    value = defaults[variable]
    if not (isinstance(value, str) and "{{" in value):
        return {"default": value}
    names = meta.find_undeclared_variables(_JINJA.parse(value))
    known = {name: _default(name, defaults)["default"] for name in names & set(defaults)}
    rendered = _JINJA.from_string(value).render(known, inventory_hostname="the host")
    return {"default": "" if rendered is None else rendered, "follows": sorted(names)}


def _playbooks(root):
    for path in root.glob("playbooks/*.yml"):
        files = [path, *(path.parent / name for play in _yaml(path) for name in play.get("vars_files", ()))]
        text = "".join(one.read_text(encoding="utf-8") for one in files)
        yield f"playbook {path.stem}", {}
        for expression in re.findall(r"\{\{(.*?)\}\}", text, re.DOTALL):
            for name in re.findall(r"(?<![\w.])\w+", expression):
                if _SHARED.fullmatch(name) and f"register: {name}" not in text:
                    yield f"playbook {path.stem} variable {name}", {}


def _words(root):
    """The documented words that the code has too."""
    code = "".join(path.read_text(encoding="utf-8") for path in (root / "plugins").rglob("*.py"))
    known = set(re.findall(r'"(\w+)"', code))
    for section in (root / "docs" / "errors.md").read_text(encoding="utf-8").split("\n## "):
        title = section.partition("\n")[0]
        words = set(re.findall(r"^\| `(\w+)` \|", section, re.MULTILINE)) - {"error", "id", "kind"}
        if title not in ("Retired codes", "Glossary"):
            yield from ((f"{_WORDS.get(title, 'error')} {word}", {}) for word in words & known)
    verifier = (root / "plugins" / "modules" / "jetstream_backup_info.py").read_text(encoding="utf-8")
    yield from ((f"problem {word}", {}) for word in set(re.findall(r"- V\((\w+)\) - ", verifier)) & known)
    yield from ((f"finding {word}", {}) for word in re.findall(r'(?:[fF]inding|_Loss|_Named)\(\s*"(\w+)"', code))
    for word in re.findall(r'Finding\(\s*f"\{kind\}(\w+)"', code):
        yield from ((f"finding {kind}{word}", {}) for kind in ("stream", "consumer"))


def _metrics(root):
    for page in root.glob("docs/*.md"):
        table = page.read_text(encoding="utf-8").partition("| metric | labels |")[2].partition("\n\n")[0]
        for names, labels in re.findall(r"^\| (`.*?) \| (.*?) \|", table, re.MULTILINE):
            for name in re.findall(r"`(\w+)`", names):
                yield f"metric natsops_{name}", {"labels": re.findall(r"`(\w+)`", labels)}


def _schemas(root):
    for path in root.glob("docs/*.schema.json"):
        yield from _schema(f"schema {path.name.partition('.')[0]}", json.loads(path.read_text(encoding="utf-8")))


def _schema(name, schema):
    what = {key: schema[key] for key in ("type", "const", "enum", "pattern", "$ref") if key in schema}
    required = [key for one in (schema, *schema.get("anyOf", ())) for key in one.get("required", ())]
    yield name, {**what, **({"required_keys": required} if required else {})}
    for key, inner in {**schema.get("properties", {}), **schema.get("$defs", {})}.items():
        yield from _schema(f"{name}.{key}", inner)
    if "items" in schema:
        yield from _schema(f"{name}[]", schema["items"])
