# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""runbook_accounts: the logins of a credentials directory, and the records about all accounts of a cluster."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import time
import typing as t

from .._backup.jwts import newest_jwts
from .._base.connection_options import INHERITED
from .._base.files import FileError
from .._base.notes import Note
from .._base.paths import is_address
from .._base.text import count
from .._nats.api import JetStream
from .._nats.connect import connect
from .._nats.errors import NatsError, OptionsError, PermissionDeniedError
from .._nats.jwts import Claims
from .._nats.logins import why_expired
from .._nats.model import Json
from .._nats.options import context_overrides, make_options
from .._nats.resolver import UPDATE, Resolver, open_resolver
from .._nats.subjects import may_publish
from .._repository.account_records import JWTS, KINDS, UNCOVERED, AccountRecords
from .._repository.errors import BackupError
from .._repository.transfer import optional_record
from .._restore import jwts
from .._store.place import StoreError
from .argspec import ACCOUNTS, CONNECTION, COPIES, ArgumentSpec, variables_by_option
from .backup_prune import keep_of
from .module import Context, Outcome
from .shared import tenants
from .shared.places import keys, locks_of, public_keys, store_at

SPEC = CONNECTION.merge(ACCOUNTS).merge(
    ArgumentSpec(
        {
            "operation": {
                "type": "str",
                "required": True,
                "choices": ["discover", "save", "verify", "prune", "plan", "push"],
            },
            "repository": {"type": "path"},
            "credentials_dir": {"type": "path"},
            "with_streams": {"type": "dict", "default": {}},
            "backed_up": {"type": "dict", "default": {}},
            "ignore": {"type": "list", "elements": "str", "default": []},
            "push": {"type": "list", "elements": "str", "default": []},
            "earlier": {"type": "bool", "default": False},
            "as_of": {"type": "str"},
            "keep": {"type": "dict", "default": {}},
            **COPIES,
        }
    )
)
_UNREADABLE = (StoreError, BackupError, FileError)


async def run(context: Context) -> Outcome:
    """The work of runbook_accounts."""
    operation = context.params["operation"]
    if offline := {"discover": _discover, "verify": _verify, "prune": _prune}.get(operation):
        return await asyncio.to_thread(offline, context)
    return await {"save": _save, "plan": _plan, "push": _push}[operation](context)


def _records(params: Json) -> dict[str, AccountRecords]:
    if not is_address(params["repository"]):
        return {kind: AccountRecords(params["repository"], kind) for kind in KINDS}
    store = store_at(params["repository"].rstrip("/"), params)
    recipients = [key for each in public_keys(params).values() for key in each]
    identities, locks = functools.cache(lambda: keys(params)), locks_of(store.place, params)
    return {kind: AccountRecords(store, kind, identities, recipients, locks) for kind in KINDS}


@contextlib.asynccontextmanager
async def _resolver(params: Json) -> t.AsyncIterator[Resolver | None]:
    connection = await connect(make_options(params))
    try:
        yield await open_resolver(connection)
    finally:
        await connection.close()


def _discover(context: Context) -> Outcome:
    params, sets = context.params, {}
    listed, system = tenants.listed_logins(params), make_options(params)
    files, warnings = tenants.read_directory(params["credentials_dir"], [*listed, tenants.read_login("", params)])
    warnings += context_overrides(params, system, variables_by_option())
    try:
        sets = tenants.newest_sets(params) if params["repository"] else {}
    except _UNREADABLE as exc:  # a repair, or a backup to another destination, must go on
        text = f"Accounts are named after their credentials files, because the repository cannot be read. {exc}"
        warnings.append(Note("not_compared", text, cause="account_records"))
    shared = {key: getattr(system, key) for key in INHERITED if getattr(system, key) is not None}
    shared["servers"] = list(system.servers)
    directories = tenants.layout(sets, [*files, *listed])
    named = dict(zip(tenants.name_accounts(files, listed, directories), files))
    warnings += tenants.matched_by_name(named, directories)
    values = {
        "accounts": [{**shared, "name": name, "credentials": one.path} for name, one in named.items()],
        "aliases": {
            **{alias: name for name, one in named.items() for alias in (one.name, one.account) if alias},
            **{name: name for name in (*sets, *named, *(one.name for one in listed))},
        },
    }
    return Outcome(False, values, warnings=tuple(warnings))


async def _save(context: Context) -> Outcome:
    params, logins = context.params, tenants.listed_logins(context.params)
    if params["credentials_dir"]:
        with contextlib.suppress(OptionsError, FileError):  # the plan has reported it
            logins += tenants.read_directory(params["credentials_dir"], logins)[0]
    # A name counts only if neither the server nor the credentials have revealed the ID.
    covered = {params["backed_up"].get(one.name) or one.account or one.name for one in logins}
    covered.update(params["backed_up"].values(), params["ignore"])
    uncovered = {
        account: name for account, name in params["with_streams"].items() if covered.isdisjoint((account, name))
    }
    outcome = Outcome(False, {"uncovered": uncovered, "jwts": 0, "prunable": False})
    if not params["backed_up"]:  # the repository may be unmounted, or belong to another cluster
        return outcome
    try:
        return await _write(context, outcome, {one.account for one in logins if one.account})
    except (NatsError, *_UNREADABLE) as exc:
        return dataclasses.replace(outcome, failure=exc)


async def _write(context: Context, outcome: Outcome, with_login: set[str]) -> Outcome:
    params, values, warnings, changed = context.params, dict(outcome.values), list[Note](), False
    # A cluster that was rebuilt, but not yet restored, must not replace the records that its restore needs.
    found = {UNCOVERED: values["uncovered"]} if params["with_streams"] else {}
    try:
        async with _resolver(params) as resolver:
            tokens = await newest_jwts(resolver, {*params["with_streams"], *with_login}) if resolver else {}
            if resolver and tokens.keys() - {resolver.system_account}:
                found[JWTS] = tokens
    except PermissionDeniedError as exc:
        warnings.append(Note("no_backup", f"The account JWTs are not backed up. {exc.message}", cause="account_jwts"))
    with optional_record(f"Cannot save the account records in {params['repository']}.", warnings):
        records = await asyncio.to_thread(_records, params)
        for kind, accounts in found.items():
            changed |= await asyncio.to_thread(records[kind].save, accounts, check=context.check_mode)
        values["jwts"] = len(found.get(JWTS, ()))
        # Only an older version may have the JWT of an account that the resolver has lost.
        values["prunable"] = any(found.values()) and with_login.issubset(found.get(JWTS, with_login))
    return Outcome(changed, values, warnings=tuple(warnings))


def _verify(context: Context) -> Outcome:
    found = {kind: records.newest() for kind, records in _records(context.params).items()}
    return Outcome(False, {"jwts": len(found[JWTS])})


def _prune(context: Context) -> Outcome:
    params, warnings, removed = context.params, list[Note](), 0
    with optional_record(f"Cannot prune the account records in {params['repository']}.", warnings):
        removed = sum(one.prune(keep_of(params["keep"]), check=context.check_mode) for one in _records(params).values())
    return Outcome(bool(removed), {}, warnings=tuple(warnings))


async def _plan(context: Context) -> Outcome:
    """What a restore into this cluster needs. Tenants do not connect yet."""
    params, warnings = context.params, list[Note]()
    logins, records = tenants.listed_logins(params), await asyncio.to_thread(_records, params)
    directories = tenants.layout(await asyncio.to_thread(tenants.newest_sets, params), logins)
    owners = directories.owners
    ids = {one.name: one.account or owners.get(one.name, "") for one in logins}
    uncovered, stored, differences = dict[str, str](), jwts.StoredJwts(), list[jwts.Difference]()
    with _optional("which accounts the backups do not cover", warnings):
        uncovered = await asyncio.to_thread(records[UNCOVERED].newest)
    with _optional("the account JWTs", warnings):
        if await asyncio.to_thread(records[JWTS].versions):
            async with _resolver(params) as resolver:
                if resolver:
                    stored, differences = await _compare(params, resolver, records[JWTS], set(ids.values()))
            if stored.unreadable or not stored.jwts:
                cause = "The servers have another operator." if resolver else "The servers have no full resolver."
                warnings.append(_not_checked("the newest account JWTs", stored.unreadable or cause))
    pushed = {one.jwt.subject: one.jwt for one in differences if one.push}
    values = {
        "logins": {
            one.name: {
                "id": ids[one.name],
                "directory": tenants.source_directory(
                    params["repository"], one, directories, earlier=params["earlier"]
                ),
                "problem": _login_problem(one, pushed),
            }
            for one in logins
        },
        "owners": owners,
        "deleted": {
            name: sorted(directories.streams[name])
            for name, account in owners.items()
            if stored.current and not stored.unreadable and account not in stored.current
        },
        "uncovered": uncovered,
        "saved_at": stored.time,
        "differences": [
            {"id": one.jwt.subject, "name": one.jwt.name, "state": one.state, "problem": one.problem, "push": one.push}
            for one in differences
        ],
    }
    return Outcome(False, values, warnings=tuple(warnings))


def _not_checked(what: str, why: object) -> Note:
    return Note("not_compared", f"Cannot check {what}. {why}", cause="account_records")


@contextlib.contextmanager
def _optional(what: str, warnings: list[Note]) -> t.Iterator[None]:
    """Accounts that the servers know can be restored without the records."""
    try:
        yield
    except (PermissionDeniedError, *_UNREADABLE) as exc:
        warnings.append(_not_checked(what, exc))


def _login_problem(login: tenants.Login, pushed: t.Mapping[str, Claims]) -> str:
    """Why the servers will reject a login after the push."""
    if login.claims is None:
        return login.problem
    jwt, cause = pushed.get(login.account), why_expired(login.claims, time.time())
    if jwt and jwt.revokes(login.claims):
        cause = "the backed-up account JWT revokes this user"
    return f"Cannot log in with {login.path or 'the context'}: {cause}. Replace the credentials." if cause else ""


async def _compare(
    params: Json, resolver: Resolver, records: AccountRecords, needed: set[str]
) -> tuple[jwts.StoredJwts, list[jwts.Difference]]:
    """Raises OptionsError if the system user could not finish the push."""
    stored = await asyncio.to_thread(jwts.read_jwts, records, resolver.issuers)
    differences = await jwts.compare(resolver, stored, needed, jwts.requested_ids(params["push"], stored))
    if pushed := {one.jwt.subject: one.jwt for one in differences if one.push}:
        if problem := _login_problem(tenants.read_login("", params), pushed):
            raise OptionsError(f"Nothing was changed: the restore would lock out its own system user. {problem}")
        api = JetStream(resolver.connection)
        await api.user_info()
        if not may_publish(api.permissions, UPDATE):
            raise OptionsError(
                f"Nothing was changed. To push the account JWTs, the system user must publish to {UPDATE}. Grant it.",
                error="permission_denied",
            )
    return stored, differences


async def _push(context: Context) -> Outcome:
    """Compares again, because the resolver can have changed since the plan."""
    params = context.params
    records = await asyncio.to_thread(_records, params)
    async with _resolver(params) as resolver:
        if resolver is None:
            raise NatsError("No full resolver responds. Check the servers, and run again.", error="timeout")
        _stored, differences = await _compare(params, resolver, records[JWTS], set())
        planned = [one for one in differences if one.jwt.subject in params["push"]]
        failures = {one.jwt.subject: one.problem for one in planned if one.problem}
        wanted = [one.jwt for one in planned if one.push]
        failures.update({} if context.check_mode else await resolver.push(wanted))
    pushed = [one.subject for one in wanted if one.subject not in failures]
    sentence = f"Pushed {count(len(pushed), 'account JWT')}, verified on {count(resolver.full, 'server')}."
    return Outcome(bool(wanted), {"pushed": pushed, "failures": failures}, sentence=sentence)
