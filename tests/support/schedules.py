"""Configures the backup schedule of a broker, and waits for its runs."""

import time
from collections.abc import Callable
from typing import Any

from tests.support.broker import Broker
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.waiting import eventually

Status = dict[str, Any]


def schedule_section(keep: int, schedule: str = "") -> str:
    """By default, the first run begins at once, and the second one in twelve hours."""
    daily = time.strftime("%H:%MZ", time.gmtime(time.time() + 12 * 3600))
    return f'[backup]\nschedule = "{schedule or daily}"\nkeep = {keep}\n'


def move_clock(faults: DiskFaults, days: int) -> None:
    faults.set(CLOCK_AHEAD_S, faults.get(CLOCK_AHEAD_S) + days * 86_400)


def kept_names(status: Status) -> list[str]:
    return [x["name"] for x in status["backups"]]


def alarm_names(broker: Broker) -> set[str]:
    return {x["name"] for x in broker.ask("alarms") if x["name"].startswith("backup_")}


def wait_for_status(broker: Broker, condition: Callable[[Status], object]) -> Status:
    def matching() -> Status:
        status: Status = broker.ask("backups", "schedule")
        return status if condition(status) else {}

    return eventually(
        matching, lambda: f"{broker.ask('backups', 'schedule')}\n{broker.log()[-4000:]}")


def wait_for_success(broker: Broker, before: Status | None = None) -> Status:
    """Waits for a backup that `before` does not have, and for the deletion of old ones."""
    known = set(kept_names(before)) if before else set()
    return wait_for_status(
        broker, lambda x: set(kept_names(x)) - known and not x["pending_deletions"])


def wait_for_failure(broker: Broker) -> Status:
    """Also waits until what the run has left is deleted."""
    return wait_for_status(broker, lambda x: x["failures"] and not x["pending_deletions"])
