# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bugs that are planted into a copy of the collection, to test the judge.

`make twin TWIN_ARGS='--plant NAME'` plays random cases against one of them.
"""

from __future__ import annotations

import shutil
import textwrap
from pathlib import Path
from typing import NamedTuple


class Patch(NamedTuple):
    """`old` occurs once in `file`, below `plugins/module_utils`."""

    file: str
    old: str
    new: str

    def applied(self, checkout):
        text = (Path(checkout) / "plugins" / "module_utils" / self.file).read_text(encoding="utf-8")
        if text.count(self.old) != 1:
            raise ValueError(f"{self.file} has this {text.count(self.old)} times: {self.old}")
        return text.replace(self.old, self.new)


def plant(name, checkout, directory):
    """Copy the collection into the collections path `directory`, with a bug."""
    plugins = Path(directory) / "ansible_collections" / "natsops" / "jetstream" / "plugins"
    for part in ("plugins", "meta", "playbooks", "roles"):
        shutil.copytree(Path(checkout) / part, plugins.with_name(part))
    patch = PLANTED[name]
    (plugins / "module_utils" / patch.file).write_text(patch.applied(checkout), encoding="utf-8")


def _after_verification(*parts):
    """Code that runs when the restore has verified a stream, so that only the judge can notice it."""
    old = "            return info, [*found.notes, *notes_on_arrivals("
    return Patch("_restore/verify/restored.py", old, textwrap.indent("\n".join(parts), " " * 12) + f"\n{old}")


def _each_consumer(statement):
    return (
        f"for one in (await js.consumers(name)).items:\n    with contextlib.suppress(NatsError):\n        {statement}"
    )


_SKIP = _each_consumer("await js.reset_consumer(name, one.name, info.last_seq + 1)")
_EXCUSE = """found.notes.append(Note(
    "duplicates_possible", f"stream {name}: it may copy messages a second time.",
    cause="source_position_unknown", stream=name,
))"""
_REWIND = _each_consumer("await js.reset_consumer(name, one.name, 1)")
_WIDE_WARNING = _each_consumer(
    'found.notes.append(Note("messages_redelivered", f"consumer {name} > {one.name}: all comes again.",'
    ' cause="pending_unknown", stream=name, consumer=one.name, sequences=(1, info.last_seq)))'
)
_LABEL = '"metadata": {"natsops.planted": "yes"}'
_DELETION = "await delete_if_there(js, self.stream, now)"

PLANTED = {
    "replaces_without_safety_backup": Patch(
        "_restore/safety_backup.py", " or (self.options.safety_backup and info.state.last_seq > 0)", ""
    ),
    "fence_can_be_lifted": Patch(
        "_restore/safety_backup.py", _DELETION, f"await self.reservation.end(js); {_DELETION}"
    ),
    "partial_merge_releases_set": Patch("_snapshot/verdict.py", "any(one.complete for", "any(True for"),
    "backup_keeps_site_fence": Patch("_nats/unfinished.py", "_without_markers(unfenced_config(config))", "config"),
    "copy_drops_merge_log": Patch("_repository/transfer.py", "source.merge_logs.parts", "{}"),
    "skips_unread": _after_verification(_SKIP),
    "skips_unread_and_warns": _after_verification(_SKIP, _EXCUSE),
    "warns_needlessly": _after_verification(_EXCUSE),
    "repeats_finished": _after_verification(_REWIND),
    "repeats_finished_and_warns": _after_verification(_REWIND, _WIDE_WARNING),
    "loses_message": _after_verification(
        "with contextlib.suppress(NatsError):\n    await js.delete_message(name, info.state.first_seq)"
    ),
    "loses_new_message": _after_verification(
        "if info.last_seq > backup.up_to:\n    await js.delete_message(name, info.last_seq)"
    ),
    "loses_consumer": _after_verification(_each_consumer("await js.delete_consumer(name, one.name)")),
    "labels_stream": _after_verification(f"await js.update_stream({{**info.config, {_LABEL}}})"),
    "labels_consumer": _after_verification(
        _each_consumer(
            'await js.call(f"CONSUMER.CREATE.{name}.{one.name}",'
            f' {{"stream_name": name, "config": {{**one.config, {_LABEL}}}}}, what="update")'
        )
    ),
    "forgets_source_position": Patch(
        "_restore/delivery.py", "await self._place_sources(snapshot, temp_path, merged=merged)", "pass"
    ),
    "merge_skips_silently": Patch("_restore/merge/result.py", "if one.skipped:", "if False:"),
    "merge_names_too_few": Patch("_restore/merge/result.py", "sequences=span[:2],", "sequences=(span[0], span[0]),"),
    "merge_repeats_silently": Patch("_restore/merge/result.py", "one.acked_ahead + ", ""),
    "merge_counts_unacked": Patch("_restore/merge/consumers.py", ".without(_unfinished(before)).count", ".count"),
    "late_redeliver_does_nothing": Patch("_restore/merge/plan.py", "elif job.options.redeliver:", "elif False:"),
    "set_stays_protected": Patch(
        "_repository/local/vanished.py", "if verdict is None or verdict.protects:", "if True:"
    ),
}
