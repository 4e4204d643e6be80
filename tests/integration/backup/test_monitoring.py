# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The alert rules, the dashboard and the check for Nagios say the same about the same metrics."""

from __future__ import annotations

import itertools
import json
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._render import metrics
from ansible_collections.natsops.jetstream.plugins.module_utils._render.metrics import Sample

from servers import promtool
from tools import checkout

MONITORING = checkout.ROOT / "extensions" / "monitoring"
RULES = yaml.safe_load((MONITORING / "alerts.yml").read_text(encoding="utf-8"))["groups"][0]["rules"]
DASHBOARD = json.loads((MONITORING / "dashboard.json").read_text(encoding="utf-8"))
DAY = 86400
PLACE = {"place": "/b"}
APP = {**PLACE, "account": "APP"}
LAST = "backup_last_{}_timestamp_seconds"


def figures(now: float, *, backup: float = 1, check: float = 1, drill: float = 1, **more: Any) -> list[Sample]:
    """An account whose last backup, check and drill were so many days before `now`."""
    times = {"success": backup, "verification": check, "drill": drill}
    found = [Sample(LAST.format(name), APP, now - days * DAY) for name, days in times.items()]
    found.append(Sample("backup_expected_interval_seconds", APP, DAY))
    if "problem" in more:
        found += [Sample("backup_problems", {**APP, **more, "severity": one}, 1) for one in more["severity"].split()]
    if "mirror" in more:
        stream = {"place": "B", "account": "APP", "stream": "S"}
        found.append(Sample("site_mirror_proven", stream, float(more["mirror"])))
        if more["mirror"]:
            found.append(Sample("site_recovery_point_timestamp_seconds", stream, now - more["lag"]))
    found.append(Sample("archive_fallbacks", {**APP, "stream": "S"}, more.get("fallbacks", 1)))
    run = {"runbook": "backup", **PLACE}
    found.append(Sample("backup_uncovered_accounts", run, more.get("uncovered", 0)))
    return [*found, Sample("runbook_last_run_success", run, float(not more.get("failed")))]


# How many days ago things happened, the alerts, and the state that Nagios shows.
CASES: list[tuple[dict[str, Any], set[str], int]] = [
    ({}, set(), 0),
    ({"backup": 1.5}, {"NatsopsBackupLate"}, 1),
    ({"backup": 3}, {"NatsopsBackupLate", "NatsopsBackupMissing"}, 2),
    ({"check": 9}, {"NatsopsBackupNotVerified"}, 1),
    ({"drill": 36}, {"NatsopsBackupNotDrilled"}, 1),
    ({"problem": "backup_damaged", "severity": "lost"}, {"NatsopsBackupBroken"}, 2),
    ({"problem": "backup_damaged", "severity": "lost error"}, {"NatsopsBackupBroken"}, 2),
    ({"problem": "set_shrank", "severity": "warning"}, {"NatsopsBackupDoubtful"}, 1),
    ({"failed": True}, {"NatsopsRunbookFailed"}, 1),
    ({"uncovered": 1}, {"NatsopsAccountsUncovered"}, 2),
    # The check for Nagios is about backups only.
    ({"mirror": True, "lag": 5}, set(), 0),
    ({"mirror": True, "lag": 1000}, {"NatsopsSiteBehind"}, 0),
    ({"mirror": False}, {"NatsopsSiteNotProven"}, 0),
    ({"fallbacks": 2}, {"NatsopsRepeatedFullBackups"}, 0),
]


def test_promtool_accepts_the_rules_and_every_query_of_the_dashboard(tmp_path: Path) -> None:
    promtool.check("check", "rules", str(MONITORING / "alerts.yml"))
    queries = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
    assert len(queries) >= 9
    rules = [
        {"record": f"query:{number}", "expr": query.replace("$account", ".*")} for number, query in enumerate(queries)
    ]
    (tmp_path / "queries.yml").write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool.check("check", "rules", str(tmp_path / "queries.yml"))
    used = set(re.findall(r"natsops_(\w+)", json.dumps([queries, RULES])))
    assert used <= set(metrics.METRICS)


def test_the_dashboard_has_no_panel_over_another() -> None:
    assert len({panel["id"] for panel in DASHBOARD["panels"]}) == len(DASHBOARD["panels"])
    places = [panel["gridPos"] for panel in DASHBOARD["panels"]]
    assert all(one["x"] + one["w"] <= 24 for one in places)
    for one, other in itertools.combinations(places, 2):
        apart = [one[at] + one[size] <= other[at] or other[at] + other[size] <= one[at] for at, size in ("xw", "yh")]
        assert any(apart), (one, other)


def test_each_alert_fires_when_it_should(tmp_path: Path) -> None:
    """promtool's time begins at 0, so the cases look at day 100."""
    tests = []
    for more, alerts, _state in CASES:
        series = [
            {
                "series": f"natsops_{one.name}"
                + json.dumps(one.labels).replace('": ', "=").replace('{"', "{").replace(', "', ", "),
                "values": f"{one.value}x101",
            }
            for one in figures(100 * DAY, **more)
        ]
        wanted = [
            {"eval_time": "100d", "alertname": rule["alert"], "exp_alerts": []}
            for rule in RULES
            if rule["alert"] not in alerts
        ]
        firing = [
            {
                "expr": f'count(ALERTS{{alertname="{name}", alertstate="firing"}})',
                "eval_time": "100d",
                "exp_samples": [{"labels": "{}", "value": 1}],
            }
            for name in sorted(alerts)
        ]
        tests.append({"interval": "1d", "input_series": series, "alert_rule_test": wanted, "promql_expr_test": firing})
    missing = {"expr": 'count(ALERTS{alertname="NatsopsMetricsMissing", alertstate="firing"})', "eval_time": "2h"}
    silence = {"interval": "1m", "promql_expr_test": [{**missing, "exp_samples": [{"labels": "{}", "value": 1}]}]}
    for interval, cases in (("1d", tests), ("1h", [silence])):
        whole = {"rule_files": [str(MONITORING / "alerts.yml")], "evaluation_interval": interval, "tests": cases}
        (tmp_path / "tests.yml").write_text(yaml.safe_dump(whole), encoding="utf-8")
        promtool.check("test", "rules", str(tmp_path / "tests.yml"))


def nagios(*words: str) -> tuple[int, str]:
    """Run the check as NRPE does, without any library."""
    command = [sys.executable, "-I", "-S", str(MONITORING / "check_natsops_backups.py"), *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout


@pytest.mark.parametrize(("more", "alerts", "state"), CASES, ids=[str(case[0]) for case in CASES])
def test_nagios_sees_the_same(tmp_path: Path, more: dict[str, Any], alerts: set[str], state: int) -> None:
    file = tmp_path / "natsops.prom"
    file.write_text(metrics.merged("", figures(time.time(), **more)), encoding="utf-8")
    code, line = nagios(str(file))
    assert code == state, line
    assert re.fullmatch(
        rf"BACKUP {['OK', 'WARNING', 'CRITICAL'][state]} - [^|]+ \| 'APP /b age'=\d+s;108000;172800;0\n", line
    )


def test_nagios_knows_what_it_does_not_know(tmp_path: Path) -> None:
    (tmp_path / "empty.prom").touch()
    for words in ([str(tmp_path / "absent.prom")], [str(tmp_path / "empty.prom")], []):
        assert nagios(*words)[0] == 3
    assert nagios(str(tmp_path / "absent.prom"))[1].startswith("BACKUP UNKNOWN - ")
