# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that makes a live account as declared."""

from __future__ import annotations

import hashlib
import json
import typing as t

from .._base.notes import Note
from .._base.paths import is_address
from .._base.text import and_more, count, listing
from .._declared.apply.account import AccountPlan, Done, carry_out, plan_account
from .._declared.apply.model import ApplyError, ConsumerPlan, StreamPlan, lost_json
from .._declared.apply.unit import Unit
from .._declared.drift import shown_changes
from .._declared.export import FoundStream, consumer_words, exported_stream
from .._nats.model import Json
from .._nats.normal import difference
from .._nats.session import Session
from .._restore.safety_root import SafetyRoot
from .account_diff import DECLARED, declared_account
from .account_export import CHOSEN, chooser, chosen_account
from .argspec import PROGRESS, ArgumentSpec, named
from .module import Context, Outcome
from .shared.declared import DESIRED, rules_of
from .shared.safety import SAFETY, with_safety

ACCOUNT_APPLY = ArgumentSpec(
    {
        **DECLARED,
        **CHOSEN,
        "prune": {"type": "bool", "default": False},
        "prune_confirm": {"type": "str"},
        "plan_ids": {"type": "list", "elements": "str"},
        **{name: DESIRED[name] for name in ("allow_data_loss", "recreate", "backup_path", "force", "wait_timeout")},
        **SAFETY,
        **PROGRESS,
    },
    mutually_exclusive=(("path", "declared"),),
    required_one_of=(("path", "declared"),),
)
_MOST = 10


async def account_apply(context: Context) -> Outcome:
    """The work of jetstream_account_apply."""
    params, path = context.params, context.params["backup_path"]
    if path and is_address(path):
        params, path = {**params, "repository": path}, None
    return await with_safety(params, path, lambda root: _apply(context, root))


async def _apply(context: Context, root: SafetyRoot) -> Outcome:
    params = context.params
    named(params)
    declared = declared_account(params["path"], params["declared"])
    rules = rules_of({**params, "purge_unset": False}, root)
    async with Session(context.connection) as session:
        selector, live = await chosen_account(session, params, declared.streams)
        declared = declared.only(chooser(selector))
        plan = await session.run(lambda js: plan_account(js, declared, live, rules, prune=params["prune"]))
        account = session.account_name or session.account
        _need_possible(plan)
        shown = [_shown(unit, step, session.js) for unit in plan.units for step in unit.steps]
        values: Json = {
            "account": account,
            "steps": shown,
            "summary": _summary(plan),
            "not_declared": list(plan.extra),
            "confirm": _confirmation(plan, account),
            "plan_ids": [one for step in shown for one in _ids(step)],
        }
        _need_planned(shown, params["plan_ids"])
        _need_confirmation(plan, params["prune_confirm"], {account, session.account}, values, declared.warnings)
        done = [] if context.check_mode else await carry_out(session, plan)
    for entry, one in zip(shown, done):
        entry.update(status=one.status, backup=one.applied.backup)
    failures = [one for one in done if one.failure]
    return Outcome(
        changed=any(one.status == "done" or one.begun or getattr(one.failure, "changed", False) for one in done)
        if done
        else bool(shown and context.check_mode),
        values=values,
        diff=[
            {
                "before_header": one["object"],
                "after_header": one["object"],
                "before": one["there"],
                "after": one["declared"],
            }
            for one in shown
            if one["status"] in ("planned", "done")
        ],
        warnings=(
            *selector.warnings(),
            *declared.warnings,
            *(text for unit in plan.units for text in unit.warnings),
            *(text for one in done for text in one.applied.warnings),
        ),
        failure=_failure(failures, done) if failures else None,
        sentence=_sentence(plan, account, shown, check=context.check_mode),
    )


def _deletions(plan: AccountPlan) -> list[StreamPlan | ConsumerPlan]:
    return [step for unit in plan.units for step in unit.steps if step.action == "delete"]


def _confirmation(plan: AccountPlan, account: str) -> str:
    """What the user has to write to have everything deleted that nobody declared. Empty if that is nothing."""
    number = len(_deletions(plan))
    return f"{account} {number}" if number else ""


def _ids(step: Json) -> list[str]:
    """An id for a step, and one for each kind of loss that it has. The numbers of a busy stream do not count."""
    # YAML can have dates, and keys that cannot be sorted.
    change = json.loads(json.dumps([step["object"], step["action"], step["declared"]], default=str))
    kinds = ["", *(loss["field"] for loss in step["lost"])]
    return [hashlib.sha256(json.dumps([*change, kind], sort_keys=True).encode()).hexdigest()[:16] for kind in kinds]


def _need_planned(shown: t.Sequence[Json], allowed: t.Sequence[str] | None) -> None:
    """Refuse steps and losses that an earlier plan did not have. Raises ApplyError."""
    if allowed is None:
        return
    known = set(allowed)
    others = [
        f"{step['action']} {step['object']}{' (loses messages)' if step['lost'] else ''}"
        for step in shown
        if not known.issuperset(_ids(step))
    ]
    if others:
        raise ApplyError(
            "Nothing was changed. The account or its declaration changed after the plan was made. The plan did not "
            f"include: {listing(others, 5)}. Review a new plan first.",
            error="changed_meanwhile",
        )


def _need_possible(plan: AccountPlan) -> None:
    """Refuse a plan with an impossible part. Raises ApplyError with all of them. Nothing was touched yet."""
    if not plan.refusals:
        return
    words = {one.error for one in plan.refusals}
    texts = [str(one) for one in plan.refusals]
    # One of each code comes first, so that many refusals with one code do not hide the others.
    examples = {one.error: str(one) for one in reversed(plan.refusals)}
    ordered = sorted(dict.fromkeys(texts), key=lambda text: text not in examples.values())
    raise ApplyError(
        f"Nothing was changed. {' '.join(ordered[:_MOST])}{and_more(len(ordered) - _MOST)}",
        error=words.pop() if len(words) == 1 else "update_impossible",
        values={"refusals": texts},
    )


def _need_confirmation(
    plan: AccountPlan, given: str | None, accounts: t.Collection[str], values: Json, unread: t.Sequence[Note]
) -> None:
    """Refuse deletions that the user did not confirm. Raises ApplyError with `values`, which have the plan.

    `unread`: sentences about files that do not count. One of them may declare what would be deleted.
    """
    gone = _deletions(plan)
    if not gone or " ".join((given or "").split()) in {f"{name} {len(gone)}" for name in accounts if name}:
        return
    if not any(accounts):
        text = "Nothing was changed. Cannot confirm prune: the server did not report the account name."
        raise ApplyError(f"{text} Allow the user to publish to $SYS.REQ.USER.INFO.", error="permission_denied")
    names = [step.name if isinstance(step, StreamPlan) else f"{step.stream.name} > {step.name}" for step in gone]
    hint = "".join(f" {text}" for text in unread)
    raise ApplyError(
        f"Nothing was changed. prune would delete {count(len(names), 'undeclared object')}: "
        f"{listing(names, 5)}.{hint} To confirm, set prune_confirm to {values['confirm']!r}.",
        error="prune_not_confirmed",
        values=values,
        warnings=(*unread, *(note for unit in plan.units for note in unit.warnings)),
    )


def _shown(unit: Unit, step: StreamPlan | ConsumerPlan, js: t.Any) -> Json:
    """A step as the module returns it."""
    if isinstance(step, StreamPlan):
        label = unit.entry.label if unit.entry else f"stream {unit.name}"
        before, after = _of_stream(unit, step, js)
    else:
        label = f"consumer {unit.name} > {step.name}"
        limits = step.stream.config.get("consumer_limits")
        before = consumer_words(step.name, step.live.config, limits) if step.live and step.action == "delete" else {}
        after = consumer_words(step.name, step.wanted, limits) if step.wanted and step.action == "create" else {}
        if step.changes:
            sides = difference(step.changes)
            before, after = sides["before"], sides["after"]
    return {
        "object": label,
        "stream": unit.name,
        "consumer": "" if isinstance(step, StreamPlan) else step.name,
        "action": step.action,
        "there": before,
        "declared": after,
        "losses": [loss.sentence for loss in step.losses],
        "lost": [lost_json(loss) for loss in step.losses],
        **({"next_sequence": step.start} if isinstance(step, ConsumerPlan) and step.action == "recreate" else {}),
        "status": "planned",
        "backup": "",
    }


def _of_stream(unit: Unit, step: StreamPlan, js: t.Any) -> tuple[Json, Json]:
    if step.action == "delete" and step.live:
        return exported_stream(FoundStream(step.live.config), js.line)[1], {}
    if step.action == "create" and unit.entry:
        return {}, dict(unit.entry.given)
    sides = shown_changes(unit.entry, step.changes) if unit.entry else difference(step.changes)
    return sides["before"], sides["after"]


def _summary(plan: AccountPlan) -> Json:
    actions = [step.action for unit in plan.units for step in unit.steps]
    found: Json = {f"{name}d": actions.count(name) for name in ("create", "update", "recreate", "delete")}
    found["unchanged"] = sum(1 + len(unit.consumers) for unit in plan.units) - len(actions)
    return found


def _sentence(plan: AccountPlan, account: str, shown: t.Sequence[Json], *, check: bool) -> str:
    left = "" if plan.pruned or not plan.extra else f" Undeclared objects left unchanged: {listing(plan.extra, 5)}."
    if not shown:
        return f"Account {account} matches its declaration.{left}"
    parts = [f"{count(number, 'object')} {word}" for word, number in _summary(plan).items() if number]
    verb = "Would change" if check else "Changed"
    return f"{verb} account {account}: {', '.join(parts)}.{left}"


def _failure(failures: t.Sequence[Done], done: t.Sequence[Done]) -> ApplyError:
    first = failures[0].failure
    finished = sum(one.status == "done" for one in done)
    progress = f"Completed {finished} of {count(len(done), 'step')}." if finished else "No step was completed."
    return ApplyError(
        f"{first} {progress} Fix the cause, then run again to apply the remaining changes.",
        error=getattr(first, "error", "unexpected"),
        err_code=getattr(first, "err_code", None),
    )
