# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The frame of an HTML page: its style, its script, and its parts."""

from __future__ import annotations

import html
import typing as t

from .._base.text import shown

STYLE = """
:root{color-scheme:light dark;--fg:#1c2430;--dim:#5a6675;--bg:#f6f7f9;--card:#fff;--line:#d9dee5;--good:#1a6e3c;
--warn:#8a5a00;--bad:#b3261e;--accent:#23528f;--head:#eef1f5}
@media(prefers-color-scheme:dark){:root{--fg:#e5e9ef;--dim:#9aa6b5;--bg:#12161c;--card:#1a2029;--line:#303946;
--good:#6fcf8f;--warn:#f0b95a;--bad:#ff8a80;--accent:#8db8f2;--head:#222a35}}
*{box-sizing:border-box}
body{margin:0;background:var(--bg);color:var(--fg);font:15px/1.5 system-ui,-apple-system,"Segoe UI",Roboto,sans-serif}
main{max-width:76rem;margin:0 auto;padding:1.5rem 1rem 3rem}
h1{font-size:1.5rem;margin:0}
h2{font-size:1.15rem;margin:2rem 0 .6rem;overflow-wrap:anywhere}
h3{font-size:1rem;margin:1.2rem 0 .4rem}
p{margin:.3rem 0}
ul{margin:.3rem 0;padding-left:1.2rem;overflow-wrap:anywhere}
pre{margin:0;padding:.7rem 1rem;background:var(--card);border:1px solid var(--line);border-radius:.4rem;
font:.9em/1.6 ui-monospace,Menlo,Consolas,monospace;white-space:pre-wrap;overflow-wrap:anywhere}
.bar{display:block;height:.2rem;margin-top:.2rem;background:var(--accent);border-radius:.1rem}
.dim{color:var(--dim)}
code,.path{font-family:ui-monospace,Menlo,Consolas,monospace;font-size:.9em;overflow-wrap:anywhere}
.verdict{margin:1rem 0;padding:.7rem 1rem;border-left:.35rem solid var(--good);background:var(--card);font-weight:600}
.verdict.bad{border-color:var(--bad)}.verdict.warn{border-color:var(--warn)}
dl{display:grid;grid-template-columns:repeat(auto-fit,minmax(9.5rem,1fr));gap:.6rem;margin:1rem 0}
dl div{background:var(--card);border:1px solid var(--line);border-radius:.4rem;padding:.5rem .7rem}
dt{color:var(--dim);font-size:.85rem}dd{margin:0;font-size:1.1rem;font-weight:600}
dd small{display:block;font-weight:400;font-size:.8rem;color:var(--dim)}
.charts{display:grid;grid-template-columns:repeat(auto-fit,minmax(15rem,1fr));gap:.6rem;margin:.6rem 0}
figure{margin:0;background:var(--card);border:1px solid var(--line);border-radius:.4rem;padding:.5rem .7rem}
figcaption{display:flex;justify-content:space-between;gap:.6rem;font-size:.85rem;color:var(--dim)}
figcaption b{color:var(--fg);white-space:nowrap}
svg{display:block;width:100%;height:4rem;margin:.3rem 0}
polyline{fill:none;stroke:var(--accent);stroke-width:1.5;vector-effect:non-scaling-stroke}
polygon{fill:var(--accent);opacity:.15}
figure small{display:flex;justify-content:space-between;color:var(--dim);font-size:.75rem}
.window{margin:.6rem 0}.window figcaption{flex-wrap:wrap;margin-bottom:.3rem}
.lane{display:grid;grid-template-columns:minmax(5rem,16%) 1fr;gap:.8rem;align-items:center;padding:.2rem .4rem .2rem 0}
.lane b{font-size:.85rem;overflow-wrap:anywhere}.lane small{gap:1rem}.lane small span+span{text-align:right}
.lane>span{position:relative;height:1.3rem;background:var(--head)}
.window i{position:absolute;top:0;bottom:0;min-width:3px;print-color-adjust:exact;-webkit-print-color-adjust:exact}
.window .range{background:var(--good);opacity:.4}
.window .gap{background:repeating-linear-gradient(135deg,var(--warn) 0 3px,var(--card) 3px 6px)}
.window .event{inset:50% auto auto;width:.7rem;height:.7rem;margin:-.35rem;border-radius:50%;background:var(--accent);
outline:1.5px solid var(--card)}
.window .loss{border-radius:0;rotate:45deg;background:var(--bad)}
.key{display:flex;flex-wrap:wrap;gap:0 .9rem}
.window .key i{position:static;display:inline-block;width:.7rem;height:.7rem;margin:0 .35rem 0 0}
.wide{overflow-x:auto;background:var(--card);border:1px solid var(--line);border-radius:.4rem}
table{border-collapse:collapse;width:100%;font-variant-numeric:tabular-nums}
th,td{padding:.35rem .6rem;text-align:left;border-bottom:1px solid var(--line);white-space:nowrap;vertical-align:top}
tbody tr:last-child>*{border-bottom:0}
thead th{background:var(--head);font-size:.85rem;font-weight:600}
tbody th{position:sticky;left:0;background:var(--card);min-width:9rem;max-width:16rem;overflow-wrap:break-word;
white-space:normal;font-weight:600}
.num{text-align:right}
.mark{text-align:center}
td.text{white-space:normal;min-width:16rem;overflow-wrap:anywhere}
td small{display:block;color:var(--dim)}
.good{color:var(--good)}.warn{color:var(--warn)}.bad{color:var(--bad);font-weight:600}
footer{margin-top:2.5rem;color:var(--dim);font-size:.85rem}
@media(max-width:40rem){main{padding:1rem .6rem 2rem}th,td{padding:.3rem .4rem}
tbody th{min-width:7rem;max-width:9rem}.stack thead{display:none}.stack tr{display:block;padding:.3rem 0;
border-bottom:1px solid var(--line)}.stack td{display:block;border:0;padding:0 .6rem;white-space:normal;text-align:left}
.stack td[data-label]::before{content:attr(data-label) ": ";color:var(--dim)}
dl{grid-template-columns:1fr 1fr}}
@page{size:landscape}
@media print{:root{--fg:#000;--dim:#444;--bg:#fff;--card:#fff;--line:#999;--head:#eee;
--good:#000;--warn:#000;--bad:#000}
body{font-size:10pt}main{max-width:none;padding:0}.wide{overflow:visible;border:0}tbody th{position:static}
th,td{padding:.15rem .3rem;white-space:normal}table{font-size:8pt}td time,.num,thead th{white-space:nowrap}
thead{display:table-header-group}tr,figure{break-inside:avoid}}
"""
#: Ages are the reader's to see: in the file they would change with every second. Without it the times stand alone.
SCRIPT = """
for(const e of document.querySelectorAll("time")){const s=(Date.now()-Date.parse(e.dateTime))/1000;if(!(s>=0))continue;
const[n,u]=s<5400?[s/60,"min"]:s<172800?[s/3600,"h"]:[s/86400,"d"];
const m=document.createElement("small");m.textContent=" "+Math.round(n)+" "+u+" ago";e.after(m)}
"""


def document(title: str, body: t.Iterable[str]) -> str:
    """A whole page. `title` is text, and the parts of `body` are HTML."""
    return (
        '<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
        '<meta name="viewport" content="width=device-width,initial-scale=1">\n'
        f"<title>{text(title)}</title>\n<style>{STYLE}</style>\n</head>\n<body>\n<main>\n"
        + "\n".join(part for part in body if part)
        + f"\n</main>\n<script>{SCRIPT}</script>\n</body>\n</html>\n"
    )


def text(value: t.Any) -> str:
    """A value that somebody else wrote, as HTML."""
    return html.escape(shown(value))


def moment(time: str) -> str:
    """A time to the minute, which the reader's browser completes with its age."""
    if not time:
        return '<span class="dim">never</span>'
    return f'<time datetime="{text(time)}">{text(time[:16].replace("T", " "))}</time>'


def table(head: str, rows: t.Iterable[str], kind: str = "") -> str:
    """Rows of HTML under a head. `kind` is a class, such as `stack` for rows that a phone shows as blocks."""
    return f'<div class="wide {kind}"><table><thead>{head}</thead><tbody>{"".join(rows)}</tbody></table></div>'
