# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Dataclasses behave as usual when their methods are compiled at the first use."""

import subprocess
import sys

from servers.ansible import collections_path

PROGRAM = """
import copy, dataclasses, inspect, pprint, sys, types
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import tuning
if sys.argv[1] == "tuned":
    tuning.tune()
__name__ = tuning.__name__

@dataclasses.dataclass(frozen=True, order=True)
class Base:
    "Without a docstring, Python would look up __init__ to write one."
    number: int
    secret: tuple = dataclasses.field(default_factory=tuple, repr=False)

class Child(Base):
    def __init__(self, number):
        super().__init__(number + 1)

print(isinstance(vars(Base)["__init__"], types.FunctionType))
print(Child(1), Child(1), Base(1) == Base(1), Base(1) != Base(2), Base(1) < Base(2), len({Base(1), Base(1)}))
print(dataclasses.replace(copy.deepcopy(Base(1)), number=2), inspect.signature(Base))
print(bool(pprint.pformat(Base(1), width=1)))
for wrong in (Base, lambda: setattr(Base(1), "number", 2), lambda: delattr(Child(1), "number")):
    try:
        wrong()
    except (TypeError, AttributeError) as error:
        print(repr(error))
print([type(vars(Base)[name]) for name in ("__init__", "__eq__", "__hash__")])
"""


def test_lazy_dataclass_methods():
    plain, tuned = (
        subprocess.check_output([sys.executable, "-c", PROGRAM, mode], cwd=collections_path(), text=True).splitlines()
        for mode in ("plain", "tuned")
    )
    assert (plain[0], tuned[0]) == ("True", str(sys.version_info >= (3, 13)))
    assert tuned[1:] == plain[1:]
