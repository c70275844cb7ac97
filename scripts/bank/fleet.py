"""The branches, outlets and devices of the simulated bank."""

import dataclasses
import enum
import itertools
import random
from collections.abc import Callable
from typing import Any

#: The root of the groups, and the beginning of all other names.
PREFIX = "demo"
BRANCHES = ("beijing", "shanghai", "guangdong", "sichuan", "hubei", "liaoning", "zhejiang",
            "shaanxi")


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    description: str
    per_outlet: int
    models: tuple[str, ...]
    state: dict[str, Any]  # what a new device reports
    reading: tuple[str, int, int]  # the name of a changing value, and its range


KINDS = (
    Kind("atm", "Cash machines", 2, ("A300", "A500"), {"withdrawal_limit": 20_000},
         ("notes", 0, 8_000)),
    Kind("cash-box", "Cash boxes in transit", 2, ("CB1", "CB2"), {"locked": True},
         ("battery_percent", 20, 100)),
    Kind("screen", "Screens in the lobby", 1, ("S43", "S55"),
         {"playlist": "winter", "brightness": 70}, ("panel_celsius", 30, 55)),
    Kind("sensor", "Sensors in the vault", 2, ("T1",), {"alarm_celsius": 35},
         ("celsius", 16, 28)))
OUTLET_SIZE = sum(kind.per_outlet for kind in KINDS)


class Fault(enum.Enum):
    NONE = enum.auto()
    NEVER_CONNECTS = enum.auto()
    GOES_MISSING = enum.auto()  # It connects once, and then loses its power.
    FLAPS = enum.auto()
    FAILS_JOBS = enum.auto()
    HANGS = enum.auto()  # It starts jobs without ending them, and ignores desired settings.


@dataclasses.dataclass(frozen=True)
class Plan:
    name: str
    kind: Kind
    group: str
    model: str
    secret: str
    fault: Fault = Fault.NONE

    @property
    def takes_commands(self) -> bool:
        return self.kind.name == "atm"

    @property
    def command_topic(self) -> str:
        return f"{PREFIX}/{self.name}/commands"

    @property
    def readings_topic(self) -> str:
        return f"{PREFIX}/{self.name}/readings"


def branch_name(number: int) -> str:
    repetition, index = divmod(number, len(BRANCHES))
    return BRANCHES[index] + (f"-{repetition + 1}" if repetition else "")


def plan_bank(branches: int, outlets: int, faulty_percent: float,
              new_secret: Callable[[], str]) -> list[Plan]:
    """The same numbers give the same bank, apart from its secrets.

    Besides the faulty devices, a third of that percentage of the outlets loses its power.
    """
    choices = random.Random(1)
    plans = [Plan(f"{PREFIX}-{branch}-{outlet:03}-{kind.name}-{number}", kind,
                  f"{PREFIX}/{branch}/outlet-{outlet:03}", choices.choice(kind.models),
                  new_secret())
             for branch in map(branch_name, range(branches))
             for outlet in range(1, outlets + 1)
             for kind in KINDS for number in range(1, kind.per_outlet + 1)]
    faulty = choices.sample(range(len(plans)), round(len(plans) * faulty_percent / 100))
    for index, fault in zip(faulty, itertools.cycle(x for x in Fault if x is not Fault.NONE)):
        plans[index] = dataclasses.replace(plans[index], fault=fault)
    groups = sorted({x.group for x in plans})
    dark = set(choices.sample(groups, round(len(groups) * faulty_percent / 300)))
    plans = [dataclasses.replace(x, fault=Fault.GOES_MISSING) if x.group in dark else x
             for x in plans]
    return plans


def sheet_of(plans: list[Plan]) -> bytes:
    """The CSV file that registers the devices. No cell needs quotation marks."""
    lines = ["name,kind,group,secret,attr.model,attr.simulated_fault",
             *(f"{x.name},{x.kind.name},{x.group},{x.secret},{x.model},{x.fault.name.lower()}"
               for x in plans)]
    return "\n".join([*lines, ""]).encode()
