# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks about backups look at. Each function adds to the facts, and returns the decision."""

from __future__ import annotations

import base64
import glob
import json
import typing as t

from ..._files.names import directory_of, is_address
from ..._shape.versions import too_new
from ..facts import copies, strays
from ..inputs import InputError, connection_of
from ..report import Json
from ..verbs import archive as archives
from ..verbs import backup as backups
from ..verbs import cluster_loss as losses
from ..verbs import drill as drills
from ..verbs import restore as restores
from ..verbs import verify as checks
from .asking import Ask, must
from .fetching import at_place, fetch
from .known import BRIEF, compare, picture_path

_INFO = "jetstream_backup_info"
# Options that jetstream_stream_restore does not have.
_OF_ACCOUNTS = ("parallel", "stale")


def backup(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook backup."""
    names = account_names(ask, own, "backup_accounts")
    keys = ("repository", "keep", "keep_by_account", "emptied", "given_up", "shard_hosts", "shard_host", "run")
    facts.update(accounts=names, mode=own["mode"], **{key: own[key] for key in keys})
    # The entries also have the logins.
    facts["places"] = [str(one["dest"]) for one in own["copies"]]
    for one in own["copies"]:
        backups.check_keep(one.get("keep") or {}, f"keep of {one['dest']} in backup_copies")
    facts["thinned"] = [str(one["dest"]) for one in own["copies"] if one.get("keep")]
    if is_address(own["repository"]):
        own = _without_directory(own, facts)
    asked = [*own["emptied"], *(str(one).rpartition(" > ")[0] for one in own["given_up"])]
    facts["called"] = _called(ask, own, asked, names)
    decision = backups.decide(facts)
    if own["system"]:
        # An account hears only the leader of a stream. The system account hears each copy.
        seen = ask("jetstream_cluster_info", {"streams": False, "sample_interval": BRIEF}, own["system"])
        facts["cluster"] = {key: seen[key] for key in ("scope", "stray_copies", "failed", "msg") if key in seen}
        facts.update(streams=own["streams"], exclude=own["exclude"], saved_in=strays.place(own["repository"]))
    left_out = backups.left_out(facts)
    into = [[place, name] for place in (facts["repository"], *facts.get("others", ())) for name in names]
    return {**decision, "into": into, "exclude": {name: [*own["exclude"], *left_out.get(name, ())] for name in names}}


def _without_directory(own: Json, facts: Json) -> Json:
    """Each place gets a backup of its own. Returns the variables with what the repository's entry says of it."""
    repository = str(own["repository"]).rstrip("/")
    entry: Json = next((one for one in own["copies"] if str(one["dest"]).rstrip("/") == repository), {})
    others = [place for place in facts["places"] if place != entry.get("dest")]
    facts.update(
        repository=entry.get("dest", repository), places=[], others=others, keep=entry.get("keep") or own["keep"]
    )
    facts["thinned"] = [place for place in facts["thinned"] if place in others]
    return {**own, "repository": repository, "store": entry.get("store") or own["store"]}


def archive(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook archive."""
    facts.update({key: own[key] for key in ("account", "repository", "interval", "duration")})
    facts["accounts"] = account_names(ask, own, "archive_accounts")
    return archives.decide(facts)


def after_backup(ask: Ask, own: Json, facts: Json) -> None:
    """Add the newest set of each account. If its backup did not name one, look at the repository."""
    if facts["acted"] and not facts["check_mode"]:
        named = {run["account"]: run["backup"].get("newest_set") for run in facts["runs"]}
        sets = [{**one, "account": account, "newest": True} for account, one in named.items() if one]
        others = [account for account in facts["accounts"] if not named.get(account) and "others" not in facts]
        facts["seen"] = {"results": [{"sets": sets}, *([_newest(ask, own, others)] if others else [])]}


def verify(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook verify."""
    names = [one["name"] for one in own["accounts"]]
    if not names:
        sets = must(ask(_INFO, {"path": own["repository"], "newest_only": True, **at_place(own)}))["sets"]
        names = list(dict.fromkeys(one["account"] for one in sets))
    facts.update(accounts=names, repository=own["repository"], level=own["level"])
    return {**checks.decide(facts), "sets": [(directory_of(name), "latest") for name in names]}


def drill(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook drill."""
    facts.update({key: own[key] for key in ("repository", "streams", "exclude", "sample", "rto", "rpo", "page")})
    facts["one_set"] = f"{own['set']}{own['before']}"
    chosen = {"set": own["set"] or None, "before": own["before"] or None}
    chosen["newest_only"] = True
    if at_place(own) and not facts["one_set"]:
        chosen["set"] = "latest"
    info = must(ask(_INFO, {"path": own["repository"], **chosen, **at_place(own)}))
    sets = sorted({(one.get("account_directory", ""), one.get("set", "")) for one in info["backups"]})
    return {**drills.decide({**facts, "info": info}), "sets": sets}


def restore(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook restore: first whose streams go where, then the sets, then what a restore would do."""
    names = account_names(ask, own, "restore_accounts")
    keys = ("account", "into", "path", "stream_name", "replace_confirm")
    facts.update(accounts=names, **{key: own[key] for key in keys}, **_wanted(ask, own))
    asked = [own["account"], own["into"], *(str(one).rpartition(" > ")[0] for one in own["replace_confirm"])]
    facts["called"] = _called(ask, own, asked, names)
    options = {name: own[name] for name in ("safety_backup", "critical_warnings", "accept_warnings")}
    if own["safety_path"]:
        # An empty value would hide the environment variable of the module.
        options["safety_path"] = own["safety_path"]
    facts["saved_in"] = strays.place(own["repository"])
    return _previewed(ask, own, facts, restores.decide, {**options, **own["options"]})


def cluster_loss(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook cluster_loss, with the last picture of the lost cluster."""
    facts.update(accounts=[one["name"] for one in own["accounts"]], confirm=own["confirm"], **_wanted(ask, own))
    picture = picture_path(own)
    read = ask("ansible.builtin.slurp", {"src": picture})
    try:
        facts["picture"] = json.loads(base64.b64decode(read.get("content") or "e30="))
    except ValueError as exc:
        raise InputError(f"The last picture {picture} is damaged ({exc}). Move it away, and run this again.") from exc
    if newer := too_new(facts["picture"], picture, "schema"):
        raise InputError(newer)
    facts["cluster"] = ask("jetstream_cluster_info", {"given_up": own["given_up"]})
    return _previewed(ask, own, facts, losses.decide, own["options"])


def after_cluster_loss(ask: Ask, own: Json, facts: Json) -> None:
    """Add the comparison with what was known."""
    compare(ask, own, facts)


def account_names(ask: Ask, own: Json, variable: str) -> list[str]:
    """The names of the accounts. Without a list, the server says to which account the connection belongs."""
    if not own["accounts"]:
        name = must(ask("jetstream_info", {"streams": []})).get("account")
        if not name:
            raise InputError(
                f"{variable} is empty, and the server does not say which account the connection belongs to. Give the"
                f" account's name and its connection options in {variable}."
            )
        return [str(name)]
    return [str(one["name"]) for one in own["accounts"]]


def _called(ask: Ask, own: Json, asked: t.Iterable[t.Any], names: t.Sequence[str]) -> Json:
    """The sets of the repository, which know accounts by name and by id; nothing if the list has all that is asked."""
    if all(not one or str(one) in names for one in asked):
        return {}
    return ask(_INFO, {"path": own["repository"], "set": "latest", "newest_only": True, **at_place(own)})


def _newest(ask: Ask, own: Json, accounts: t.Sequence[str]) -> Json:
    """The newest sets of these accounts, with one call: a module takes longer to start than to look at them."""
    names = [directory_of(name) for name in accounts]
    path = f"{own['repository']}/{names[0]}" if len(names) == 1 else own["repository"]
    found = ask(_INFO, {"path": path, "set": "latest", "newest_only": True})
    sets = [one for one in found.get("sets") or () if one["path"].split("/")[-2] in names]
    return {**found, "sets": sets}


def _wanted(ask: Ask, own: Json) -> Json:
    """What the runbooks that restore are asked for, and the accounts with backups."""
    keys = ("repository", "set", "before", "streams", "exclude", "on_conflict", "options")
    if at_place(own):
        sets = must(ask(_INFO, {"path": own["repository"], **at_place(own)}))["sets"]
        stored = list(dict.fromkeys(one["path"].split("/")[-2] for one in sets))
    else:
        found = must(ask("ansible.builtin.find", {"paths": [own["repository"]], "file_type": "directory"}))["files"]
        stored = [one["path"].rpartition("/")[2] for one in found]
    return {**{key: own[key] for key in keys}, "stored": stored}


def _previewed(ask: Ask, own: Json, facts: Json, decide: t.Callable[[Json], Json], options: Json) -> Json:
    """The decision after a look at the sets, and after a restore in check mode."""
    facts["sources"] = decide(facts)["sources"]
    chosen = {"set": own["set"] if own["set"] or own["before"] else "latest", "before": own["before"]}
    places = [f"{own['repository']}/{directory_of(source['account'])}" for source in facts["sources"]]
    facts["infos"] = {"results": [_stored(ask, own, place, chosen) for place in places]}
    if at_place(own) and own.get("stream_name"):
        _fetched(ask, own, facts, decide(facts)["sources"])
    elif at_place(own):
        # The module fetches each stream when its turn comes.
        options = {"temp_path": own["fetch_path"], **options, **({"as_of": own["as_of"]} if own["as_of"] else {})}
        facts["fetched_into"] = options["temp_path"]
    infos = {one["account"]: info for one, info in zip(facts["sources"], facts["infos"]["results"])}
    previews, restores = [], []
    for source in decide(facts)["sources"]:
        call = _call(source, own, options, infos[source["account"]]["backups"])
        login = connection_of(own["accounts"], source["into"], {}) if own["accounts"] else None
        # The plan is stored, so the login is not among its options.
        given = {**call["options"], "system": own["system"] or None, **({} if source["stream_name"] else at_place(own))}
        result = ask(f"jetstream_{call['kind']}_restore", given, login, check=True)
        previews.append({"source": source, "result": result})
        restores.append({"into": source["into"], **_as_planned(call, result)})
    facts["previews"] = previews
    return {**decide(facts), "restores": restores}


def _stored(ask: Ask, own: Json, path: str, chosen: Json) -> Json:
    """The backups of an account in the chosen set. A directory that jetstream_salvage wrote has them without sets."""
    found = ask(_INFO, {"path": path, **chosen, **at_place(own)})
    if found.get("backups") or own["set"] or own["before"] or at_place(own):
        return found
    plain = ask(_INFO, {"path": path})
    return plain if plain.get("backups") and not plain.get("sets") else found


def _as_planned(call: Json, preview: Json) -> Json:
    """The call, so that it does not replace a stream that changes after the plan: nobody has confirmed that."""
    options, streams = call["options"], preview.get("streams") or [preview]
    if options["on_conflict"] != "replace":
        return call
    if not any(one.get("status") == "would_replace" for one in streams):
        return {**call, "options": {**options, "on_conflict": "fail"}}
    intact = [one for one in streams if one.get("status") == "unchanged"]
    exclude = [*(options.get("exclude") or ()), *(glob.escape(one["stream"]) for one in intact)]
    return {**call, "options": {**options, "exclude": exclude}, "intact": intact} if intact else call


def _fetched(ask: Ask, own: Json, facts: Json, chosen: t.Sequence[Json]) -> None:
    """Fetch the chosen sets from an object store, and look at them again where they are now."""
    sets = {one["account"]: one["set"] for one in chosen}
    fetch(ask, own, facts, [(directory_of(account), name) for account, name in sets.items()])
    results = facts["infos"]["results"]
    for index, source in enumerate(facts["sources"]):
        if source["account"] in sets:
            place = f"{facts['on_disk']}/{directory_of(source['account'])}"
            which = {"before": own["before"]} if own["before"] else {"set": sets[source["account"]]}
            results[index] = ask(_INFO, {"path": place, **which})


def _call(source: Json, own: Json, options: Json, backups: t.Sequence[Json]) -> Json:
    """Which module restores a source, an account or one stream under another name, and with what options."""
    if not source["stream_name"]:
        wanted = {key: own[key] for key in ("streams", "exclude", "on_conflict")}
        which = {"before": own["before"]} if own["before"] else {"set": source["set"]}
        return {"kind": "account", "options": {**options, **wanted, "path": source["path"], **which}}
    some = {key: value for key, value in options.items() if key not in _OF_ACCOUNTS}
    backup = next(one for one in backups if one["path"].rpartition("/")[2] == own["streams"][0])
    own_name = {"path": backup["path"], "stream": source["stream_name"], "on_conflict": own["on_conflict"]}
    if own["before"] and backup.get("increments"):
        some.setdefault("until", own["before"])
    return {"kind": "stream", "options": {**some, **own_name}}


def backed_up(facts: Json, done: Json) -> None:
    """Add C(runs): the backup of each account, and the removal of its old sets; C(copies), one for each place; and
    C(old_copies), one for each account at a place with rules.
    """
    facts["copies"] = [{"place": one["__backup_place"], "result": one} for one in done["copied"]]
    own = [one for one in done["backed"] if one["__backup_into"][0] not in facts.get("others", ())]
    for place in facts.get("others", ()):
        results = [one for one in done["backed"] if one["__backup_into"][0] == place]
        facts["copies"].append({"place": place, "result": copies.of_backups(results)})
    facts["old_copies"] = [
        {"place": "/".join(one["__backup_old"]), "dest": one["__backup_old"][0], "result": one}
        for one in done["thinned"]
        if not one.get("skipped")
    ]
    pruned = {one["__backup_account"]: one for one in done["pruned"] if not one.get("skipped")}
    facts["runs"] = [
        {"account": one["__backup_into"][1], "backup": one, "pruned": pruned.get(one["__backup_into"][1])}
        for one in own
    ]


def restored(facts: Json, done: Json) -> None:
    """Add C(runs): the restore of each source."""
    decision = facts.get("decision") or {}
    facts["runs"] = []
    for source, call, result in zip(decision.get("sources") or (), decision.get("restores") or (), done["restored"]):
        if call.get("intact") and "streams" in result:
            result = {**result, "streams": sorted((*result["streams"], *call["intact"]), key=lambda one: one["stream"])}
        facts["runs"].append({"source": source, "result": result})
