# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Suggests the variable that an unknown name means. A similar spelling alone is no reason for a suggestion."""

from __future__ import annotations

import re
import typing as t

#: Words that say nothing about the meaning.
_FILLER = re.compile(r"^(nats|js|backups?|repo\d*|repository)_")
_DIRECTORY = "(_(dir|directory|folder|path|url|location))?"
#: The terms of restic, pgBackRest, borg and the nats CLI, each with its variables in order of preference. A term
#: matches the entire name after the prefix. `*` is the prefix of the runbook, or that of the shared variables.
_TERMS = {
    r"(retention|keep)_(by|per)_a\w+": "backup_keep_by_account",
    r"(retention|retain|keep|forget|prune|expire|expiry|rotate|rotation)(_\w+)?|max_(backups|sets)": "backup_keep",
    rf"(copy|copies|off_?site|remotes?|destinations|repo2)(_(copy|copies|to|repo|repository))?{_DIRECTORY}": "*copies",
    rf"(repo1?|repos|repository|repositories|backups?){_DIRECTORY}": "*repository",
    r"(s3|gcs|azure)(_(bucket|url|path|prefix|container))?": "*copies *repository",
    r"(s3|aws|gcs|azure)_\w+|endpoint|region|(access|secret)_key(_id)?|object_store": "*repository_store *store",
    r"encrypt(ed|ion)?|(age_)?recipients?|public_keys?|cipher_type": "jetstream_copies[].recipients",
    r"object_lock|lock_days|immutable|append_only": "jetstream_copies[].lock_days",
    r"pass(word|phrase)?_?(command|cmd)|key_(command|cmd)": "*identity_command",
    r"passphrase|password_file|repo(sitory)?_password|cipher_pass|key_?file|(age_)?identity"
    r"|(age|private|recovery|decryption)_key(_file)?": "*identity_file",
    r"encryption_(key|passphrase|password)": "jetstream_copies[].recipients",
    r"(creds?|credentials?|accounts?|tenants?)_(dir|directory|folder)": "*credentials_dir",
    r"(ignored?|excluded?|skip)_(accounts?|tenants?)|accounts_(ignored?|excluded?)": "*ignore_accounts",
    r"sys|(sys|system)_(account|user|password|creds|credentials|context)": "*system",
    r"tenants?|stanza|logins?|account": "*account *accounts",
    r"urls?|server_urls?|servers?": "jetstream_accounts[].servers",
    r"(creds|credentials?)(_file)?": "jetstream_accounts[].credentials",
    r"(tls_?)?ca(_?cert|_file)?": "jetstream_accounts[].ca_cert",
    r"tls_?cert|client_cert": "jetstream_accounts[].client_cert",
    r"tls_?key|client_key": "jetstream_accounts[].client_key",
    r"nkey(_seed)?": "jetstream_accounts[].nkey_seed",
    **{name: f"jetstream_accounts[].{name}" for name in ("context", "user", "password", "token")},
    r"notify|notification|alerts?|alerting|(slack_)?webhooks?(_url)?|slack|e?mail(_to)?": "jetstream_notifications",
    rf"prometheus|monitoring|(textfile|metrics)(_file)?{_DIRECTORY}": "*metrics",
    r"(pre|post|before|after)_(hooks?|script|command|backup|restore)|hooks?": "jetstream_hooks",
    rf"(logs?|reports?)(_file)?{_DIRECTORY}": "*reports",
    r"k8s|statefulset": "jetstream_kubernetes",
    r"schedule|cron|timer|on_?calendar|frequency": "*interval backup_host_*schedule",
    r"(include[sd]?|only|select)(_streams?)?|streams?(_(include|names|list|filter))?": "*streams",
    r"(exclude[sd]?|skip|ignore)(_(streams?|patterns?))?|streams?_exclude": "*exclude",
    r"type|incr|incremental|differential|full": "*mode",
    r"process_max|jobs|threads|workers|(read_)?concurrency|parallelism": "*parallel",
    r"check|validate|read_data|verify_data|verification|full": "*verify *level",
    r"read_data_subset|subset|percent(age)?": "*sample",
    r"snapshot(_id)?|archive|label|set_name": "*set",
    r"(target_|point_in_|recovery_target_)?time|timestamp|date|at|until|pitr|recovery_point": "*before",
    r"overwrite|force|replace|merge|delta|conflicts?|if_exists": "*on_conflict",
    r"rename|new_name|target_stream": "*stream_name",
    r"(target|to|dest)_account": "*into",
    r"retry_lock|lock_timeout": "*lock_wait",
    r"timeout": "*wait_timeout",
    r"yes|confirm(ed|ation)?": "*confirm *confirm_dead *replace_confirm",
    rf"te?mp{_DIRECTORY}|tmpdir|spool_path": "*temp_path *fetch_path",
}
#: Terms whose meaning depends on the prefix: the target of a backup is its repository, but that of a restore is not.
_OF_PREFIX = {
    "backup": {
        rf"(dest|destination|target|output|to|dir|directory|folder|location){_DIRECTORY}": "*repository",
        "path": "*repository",
        "hosts?": "natsops_hosts",
    },
    "restore|cluster_loss|verify|drill|history": {rf"(source|src|from){_DIRECTORY}": "*repository"},
    "restore|cluster_loss": {
        "cluster|tags?": "*placement",
        "num_replicas|replica_count": "*replicas",
        "(filter|include|only)_subjects?|filter": "*subjects",
        "(up_)?to(_seq(uence)?)?|(until|last|end)_seq(uence)?": "*until",
        "(from|since|first|start)_seq(uence)?": "*since",
    },
    "node_loss|quorum_loss|evacuate|salvage|scale_down|replace_disks": {
        "(dead_)?(node|peer|server|host)s?(_names?)?": "*server *servers *dead"
    },
}
#: Options of several runbooks that have no shared variable.
_PER_RUNBOOK = ("streams", "exclude", "given_up", "wait_timeout")
_SCHEDULED = ("assess", "backup", "drill", "verify")


def suggestion(prefix: str, name: str, known: t.Collection[str]) -> str:
    """The variable that `<prefix>_<name>` means, or an empty string. `known`: all that the runbook reads."""
    if prefix == "jetstream" and name.startswith("backup_"):
        prefix, name, known = "backup", name.removeprefix("backup_"), [one for one in known if one.startswith(prefix)]
    tables = [*(terms for prefixes, terms in _OF_PREFIX.items() if re.fullmatch(prefixes, prefix)), _TERMS]
    for term in dict.fromkeys((name, _FILLER.sub("", name))):
        meant = " ".join(names for terms in tables for pattern, names in terms.items() if re.fullmatch(pattern, term))
        for candidate in (f"*{term}", *meant.split()):
            if found := _variable(prefix, candidate, known):
                return found
    return ""


def _variable(prefix: str, candidate: str, known: t.Collection[str]) -> str:
    """The name of a candidate in this runbook; empty if it would have no effect there."""
    runbook = "backup" if prefix in ("jetstream", "backup_host") else prefix
    if candidate == "backup_host_*schedule":
        return candidate.replace("*", f"{runbook}_") if runbook in _SCHEDULED else ""
    if candidate.startswith(("backup_", "jetstream_copies")):
        return candidate if runbook in ("archive", "backup") else ""
    if candidate.startswith("jetstream_accounts"):
        return candidate if runbook == "backup" or f"{prefix}_accounts" in known else ""
    if not candidate.startswith("*"):
        return candidate
    option = candidate[1:]
    if f"{prefix}_{option}" in known:
        return f"{prefix}_{option}"
    if runbook == "backup" and f"jetstream_{option}" in known:
        return f"jetstream_{option}"
    return f"<runbook>_{option}" if runbook == "backup" and option in _PER_RUNBOOK else ""
