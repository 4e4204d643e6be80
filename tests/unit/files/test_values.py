# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists, times, durations and sizes: every way to type a value gives the value, or an error with its cause."""

from __future__ import annotations

import datetime
import email.utils

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import values
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import range_ends
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import time_text
from hypothesis import given
from hypothesis import strategies as st

SPACE = st.sampled_from(["", " ", "  ", "\t", "\u00a0"])
WORD = st.text("ABab019_-*é", min_size=1, max_size=6)
MOMENTS = st.builds(
    lambda seconds, quarters: datetime.datetime.fromtimestamp(
        seconds, datetime.timezone(datetime.timedelta(minutes=15 * quarters))
    ),
    st.integers(86400, 2**33),
    st.integers(-48, 56),
)
WITH_OFFSET = [
    "%Y-%m-%dT%H:%M:%S%z",
    "%Y-%m-%d %H:%M:%S %z",
    "%Y-%m-%d %H:%M:%S %z CET",
    "%Y/%m/%d %H:%M:%S UTC%z",
    "%a, %d %b %Y %H:%M:%S %z",
    "%Y%m%dT%H%M%S%z",
]
IN_UTC = [
    "%Y-%m-%d %H:%M:%S UTC",
    "%Y-%m-%dT%H:%M:%SZ",
    "%Y%m%dT%H%M%SZ",
    "%a %b %e %H:%M:%S UTC %Y",
    "%d %B %Y %X GMT",
    # `date -u` in both orders of en_US, and systemd.
    "%a %b %e %I:%M:%S %p UTC %Y",
    "%a %d %b %Y %I:%M:%S %p UTC",
    "%a %Y-%m-%d %H:%M:%S UTC",
]
SECONDS = {"s": 1, "sec": 1, "m": 60, "min": 60, "Minutes": 60, "h": 3600, "H": 3600, "hours": 3600, "d": 86400}
SECONDS |= {"day": 86400, "w": 604800, "mo": 2592000, "months": 2592000, "y": 31536000}


@given(st.lists(WORD, min_size=1), st.sampled_from([",", "; ", "\n", "\r\n", ",\n"]), SPACE, SPACE, st.booleans())
def test_a_list_in_one_text(words, between, left, right, trailing):
    text = between.join(f"{left}{word}{right}" for word in words) + (between if trailing else "")
    assert values.entries(text) == words


@given(st.lists(WORD, min_size=2), st.sampled_from(["", "'", '"']))
def test_a_list_in_brackets(words, quote):
    assert values.entries(f"[{', '.join(quote + word + quote for word in words)}]") == words


def test_the_brackets_of_a_glob_stay():
    assert values.entries("[AB]") == ["[AB]"]
    assert values.entries("[AB]*, T[1]") == ["[AB]*", "T[1]"]


@given(st.lists(st.from_regex(r"[a-z]{1,5}@[a-z]{1,5}\.test", fullmatch=True), min_size=1), st.data())
def test_mail_reaches_every_address(addresses, data):
    form = data.draw(st.sampled_from(["{}", "Ops <{}>", '"Ops; night, day" <{}>']))
    between = data.draw(st.sampled_from([",", ";", "; ", "\n", *([" "] if form == "{}" else [])]))
    found = values.mail_addresses([between.join(map(form.format, addresses))], "mail_to")
    assert [address for _name, address in email.utils.getaddresses([", ".join(found)])] == addresses


def test_named_addresses_need_a_separator():
    with pytest.raises(InputError, match="several addresses"):
        values.mail_addresses(["Ops <a@x.test> Dev <b@x.test>"], "mail_to")


@given(MOMENTS, st.sampled_from(WITH_OFFSET + IN_UTC), st.sampled_from([str, str.lower, str.upper]), SPACE)
def test_a_moment(when, form, case, space):
    shown = when.astimezone(datetime.timezone.utc) if form in IN_UTC else when
    assert values.moment(space + case(shown.strftime(form)) + space, "before") == int(when.timestamp()) * 10**9


@given(MOMENTS, st.integers(0, 10**9 - 1), st.sampled_from(".,"))
def test_a_moment_keeps_its_nanoseconds(when, rest, point):
    text = when.isoformat()
    assert values.moment(f"{text[:19]}{point}{rest:09d}{text[19:]}", "until") == int(when.timestamp()) * 10**9 + rest


@given(st.integers(10**18, 2 * 10**18), st.integers(0, 3 * 10**9))
def test_the_printed_ends_of_a_range_lie_within_it(first, length):
    ends = range_ends({"from": time_text(first), "to": time_text(first + length)})
    start, end = (values.moment(one, "before") for one in ends)
    assert first <= start <= end <= first + length < end + 10**9


@given(st.lists(st.tuples(st.integers(0, 999), st.sampled_from(sorted(SECONDS))), min_size=1), SPACE, SPACE)
def test_a_duration(parts, inside, between):
    text = between.join(f"{number}{inside}{unit}" for number, unit in parts)
    assert values.duration(text, "x") == sum(number * SECONDS[unit] for number, unit in parts) * 10**9


@given(st.integers(0, 99), st.integers(1, 99), st.integers(0, 99), st.sampled_from(["m", "mo", " months"]))
def test_a_period_warns_of_a_bare_m(years, months, hours, unit):
    found = values.period(f"{years}y{months}{unit}{hours}h", "keep_within")
    assert (found.months, found.rest) == (12 * years + months, hours * 3600 * 10**9)
    assert ("as months" in found.warning) == (unit == "m")


def test_a_period_in_minutes():
    assert values.period("1h 30min", "keep_within") == values.Period(0, 5400 * 10**9)


@given(st.integers(0, 9999), st.sampled_from("KMGT"), st.sampled_from(["", "B", "iB"]), SPACE, st.booleans())
def test_a_size(number, unit, end, space, lower):
    text, each = f"{space}{unit}{end}", 1024 ** ("KMGT".index(unit) + 1)
    text = text.lower() if lower else text
    assert values.size(f"{number}{text}", "x") == number * each
    assert values.size(f"{number}.5{text}", "x") == values.size(f"{number},5{text}", "x") == number * each + each // 2


@given(st.integers(0, 10**15), st.sampled_from(",_ '."))
def test_thousands_in_groups_are_the_number_or_an_error(number, between):
    text = f"{number:,}".replace(",", between)
    if text.count(".") == 1:
        with pytest.raises(InputError, match="thousands separator"):
            values.size(text, "x")
    else:
        assert values.size(text, "x") == number


@pytest.mark.parametrize(
    ("parser", "typed", "cause"),
    [
        (values.moment, "2026-12-26 01:55:35", "no time zone"),
        (values.moment, "2026-12-26", "no time of day"),
        (values.moment, "20261226", "no time of day"),
        (values.moment, "2026-12-26 01:55 CET", r": CET .*offset"),
        (values.moment, "2026-12-26 13:55 PM UTC", r"AM or PM.* 1 to 12"),
        (values.moment, "Sat Dec 26 01:55:00 PM 2026", r"no time zone"),
        (values.moment, "Sat 2026-12-26 13:55:00 AMT", r": AMT .*offset"),
        (values.moment, "01/02/2026 10:00 UTC", "day and month"),
        (values.moment, "2026-02-30 10:00 UTC", "out of range"),
        (values.duration, "6M", r"minutes .*months"),
        (values.duration, "1h30", "valid duration"),
        (values.duration, "1,5h", "valid duration"),
        (values.period, "1h30m", r"minutes .*months"),
        (values.period, "5m30s", r"minutes .*months"),
        (values.period, "1.5mo", "fraction of a month"),
        (values.period, "14", "valid duration"),
        (values.size, 500.0, r"dot .*thousands"),
        (values.size, "500.000 B", r"dot .*thousands"),
        (values.size, "1,500GB", r"comma .*thousands"),
        (values.size, "-2", "valid size"),
    ],
)
def test_what_is_ambiguous_has_its_cause_named(parser, typed, cause):
    with pytest.raises(InputError, match=f"^option: .*{cause}"):
        parser(typed, "option")


@pytest.mark.parametrize("parser", [values.moment, values.duration, values.period, values.size])
@given(typed=st.text("0129 .,:-+/_TZUCmoinhGB²٣") | st.text() | st.floats())
def test_no_text_is_a_crash(parser, typed):
    try:
        found = parser(typed, "option")
    except InputError as exc:
        found = str(exc)
    assert found.startswith("option: ") if isinstance(found, str) else any(map(str.isdigit, str(typed)))
