# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The application declares its streams and consumers on the site that has them now."""

from __future__ import annotations

from ..case import Fault, line_of
from ..picture import declared, origins
from ..system import outcome
from ..twins import consumers_of, create_reader, reach_origins
from .reasons import differing


async def declare_again(twins):
    """By create and by update. Only what differs with an excuse is left alone."""
    for name, wanted in twins.first.pictures.items():
        found, config = twins.second.pictures[name], declared(wanted.config)
        twins.require_declared(name)
        if not differing(config, found.config):
            # Server bug `second_create_unanswered`.
            silent = twins.case.servers > 1 and line_of(twins.case.version) < (2, 14)
            silent = silent and config.get("sources") and config["num_replicas"] == 1
            for action in ("UPDATE",) if silent else ("CREATE", "UPDATE"):
                await _require_same_outcome(twins, f"STREAM.{action}.{name}", config, name)
        for consumer, own in consumers_of(wanted).items():
            for action in () if differing(own, consumers_of(found)[consumer]) else ("create", "update"):
                body = {"stream_name": name, "config": declared(wanted.consumers[consumer]["config"]), "action": action}
                await _require_same_outcome(twins, f"CONSUMER.CREATE.{name}.{consumer}", body, name, consumer)
    await twins.each(lambda app: app.rest(app.pictures))
    twins.compare()


async def _require_same_outcome(twins, subject, body, stream, consumer=None):
    wanted, found = await twins.each(lambda app: app.system.ask(subject, body))
    if outcome(wanted) != outcome(found):
        what = f"{subject}: {found.get('error')} instead of {wanted.get('error')} for {body}"
        twins.excuses.require("declaration_fails", stream, [str(outcome(found))], what, consumer)


async def declare_anew(twins, names):
    """Delete mirrors or sourcing streams on both twins, and declare them again. So they are compared from now on."""
    second = twins.second
    pictures = [twins.first.pictures[one["name"]] for one in twins.case.streams if one["name"] in names]
    for name in names:
        if second.system.other.client:
            await second.system.other.ask(f"STREAM.DELETE.{name}")
        await twins.each(lambda app, name=name: app.system.ask(f"STREAM.DELETE.{name}"))
        twins.forget(name)
    for picture in pictures:
        config = declared(picture.config)
        config.pop("placement", None)  # it can name the cluster of the other site
        twins.log.append(f"declared anew: {config['name']}")
        if "mirror" in config:
            twins.numbering[config["name"]] = twins.numbering[config["mirror"]["name"]]
        await twins.each(lambda app, config=config: _create(app, config))
    for picture in pictures:
        name, configs = picture.config["name"], consumers_of(picture).items()
        await twins.both({"do": "join", "stream": name, "consumer": one, "config": own} for one, own in configs)


async def _create(app, config):
    """One source after the other, so that both twins store their messages in the same order."""
    name, entries = config["name"], origins(config)
    for count, entry in enumerate(entries, 1):
        if "consumer" in entry:
            await app.system.ask(f"CONSUMER.DELETE.{entry['name']}.{entry['consumer']['name']}")
            await create_reader(app, entry)
        part = config if "mirror" in config else {**config, "sources": entries[:count]}
        answer = await app.system.ask(f"STREAM.{'UPDATE' if count > 1 else 'CREATE'}.{name}", part)
        if "error" in answer:
            raise Fault("declaration_fails", f"{name}: {answer['error']}")
        await reach_origins(app, name)
        await app.connect_copies()
    await app.rest(app.pictures)
