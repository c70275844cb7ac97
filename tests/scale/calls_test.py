#!/usr/bin/env python3
"""No route, command or packet costs more in a fleet that is twenty times as large.

The costs are the stored rows that the log waits for, and the peak of the heap during one call.
"""

import concurrent.futures
import os
import re
import unittest
from collections.abc import Callable

from tests.scale import (access_cases, client_cases, device_cases, node_cases, packet_cases,
                         rule_cases)
from tests.scale.bank import Bank
from tests.scale.caller import CONNECTED_SHARE, Caller, Cost, subject_of
from tests.support import help
from tests.support.api_access import api_with_key
from tests.support.tiers import IS_LONG

Case = Callable[[Caller], None]

SMALL = int(os.environ.get("TROUPE_TEST_FLEET", "3000" if IS_LONG else "1000"))
SIZES = (SMALL, 20 * SMALL)
NODES = int(os.environ.get("TROUPE_TEST_NODES", "3" if IS_LONG else "1"))
#: A sweep would add to the cost of whichever call it meets.
SETTINGS = ("storage.sweep_interval=1d", "slow_subs.enable=true", "auth.guard.max_failures=2")
#: A cost has grown if it exceeds this multiple of the small fleet's, plus the slack.
FACTOR = 3
SLACK_ROWS, SLACK_BYTES = 200, 128 << 10
#: Background work can only add to a cost, so a call fails if it has grown in each of its runs.
RUNS = 3

CASES: tuple[Case, ...] = (
    *packet_cases.CASES, *client_cases.CASES, *device_cases.CASES, *rule_cases.CASES,
    *access_cases.CASES, *node_cases.CASES, *(node_cases.CLUSTER_CASES if NODES > 1 else ()))
PACKETS = ("CONNECT", "PUBLISH", "PUBACK", "PUBREC", "PUBREL", "PUBCOMP", "SUBSCRIBE",
           "UNSUBSCRIBE", "PINGREQ", "DISCONNECT", "AUTH")
PAGES = ("GET /status", "GET /ready", "GET /metrics")

#: The cases of these routes and commands need three nodes.
NEEDS_CLUSTER = re.compile(r"\w+ /api/v5/(cluster/|load_rebalance/|sites$)|ctl (cluster|site) ")
#: The routes and commands without a case, by the reason.
EXEMPT = {
    "A split copies every row while the shard stands still, and can happen only once.": (
        "POST /api/v5/cluster/split", "ctl cluster split"),
    "It works on the files of a stopped node.": ("ctl cluster recover",),
    "It needs a standby site. Only leadership moves, or the node restarts.": (
        "POST /api/v5/sites/check", "POST /api/v5/sites/switch", "DELETE /api/v5/sites/switch",
        "GET /api/v5/sites/promotion", "POST /api/v5/sites/promotion", "ctl site check",
        "ctl site switch", "ctl site promote", "ctl site rejoin"),
    "It needs another broker. Here it looks up only the clients of its list.": (
        "ctl move take", "ctl move back"),
    "It needs another broker, and each request covers one page of that broker's rows.": (
        "ctl move check", "ctl move retained"),
    "It needs an LDAP server, and otherwise does the work of POST /login.": (
        "POST /api/v5/sso/login/ldap",),
    "It needs an OpenID provider, and otherwise does the work of POST /login.": (
        "POST /api/v5/sso/login/oidc", "GET /api/v5/sso/oidc/callback",
        "POST /api/v5/sso/oidc/finish")}


def growth(small: Cost, large: Cost) -> dict[str, str]:
    """Describes each cost that has grown."""
    grown, allowed = {}, large.allowance
    rows, unit = large.rows, "rows on the log's path"
    if allowed.counts_rows_per_entry:
        rows, unit = rows // max(1, large.entries), "rows for each entry of the log"
    if rows > FACTOR * small.rows + SLACK_ROWS:
        grown["rows"] = f"{small.rows:,} -> {rows:,} {unit}"
    slack = (SLACK_BYTES + allowed.memory
             + allowed.memory_per_connection * SIZES[1] // CONNECTED_SHARE)
    if large.memory > FACTOR * small.memory + slack:
        grown["memory"] = f"{small.memory >> 10:,} -> {large.memory >> 10:,} KB"
    return grown


class Calls(unittest.TestCase):
    maxDiff = None
    callers: list[Caller]
    #: The calls of each case that has run.
    calls: dict[Case, list[str]] = {}

    @classmethod
    def setUpClass(cls) -> None:
        cls.callers = [Caller(cls.enterClassContext(Bank(*SETTINGS, nodes=NODES)), size)
                       for size in SIZES]

    def run_case(self, case: Case) -> list[tuple[Cost, Cost]]:
        self.calls.setdefault(case, [])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            small, large = pool.map(lambda caller: caller.run(case), self.callers)
        self.calls[case] = [x.call for x in large]
        if os.environ.get("TROUPE_TEST_VERBOSE"):
            for a, b in zip(small, large):
                print(f"{a.rows:7} {b.rows:7} rows {a.memory >> 10:7} {b.memory >> 10:7} KB",
                      b.call)
        return list(zip(small, large, strict=True))

    def check(self, case: Case) -> None:
        grown: dict[tuple[int, str], str] = {}
        for run in range(RUNS):
            found = {(i, kind): f"{large.call}: {text}"
                     for i, (small, large) in enumerate(self.run_case(case))
                     for kind, text in growth(small, large).items()}
            grown = {key: text for key, text in found.items() if run == 0 or key in grown}
            if not grown:
                return
        self.fail("\n  ".join([f"from {SIZES[0]:,} to {SIZES[1]:,} devices:", *grown.values()]))

    def subjects(self) -> set[str]:
        """All routes, commands and kinds of packets, as the program lists them."""
        caller = self.callers[0]
        v5 = {f"{method.upper()} /api/v5{path}"
              for path, methods in caller.api.get("/openapi.json")["paths"].items()
              for method in methods}
        with api_with_key(caller.node, "routes") as key:
            key.base = "/api/v4"
            v4 = {f"{x['method']} /api/v4{x['path']}" for x in key.get("/")["data"]}
        commands = {" ".join(x.words) for x in help.commands(("ctl",)) if not x.below}
        self.assertTrue(len(v5) > 300 and len(v4) > 30 and len(commands) > 100)
        return v5 | v4 | commands | {*PACKETS, *PAGES}

    def test_zz_every_route_command_and_packet_has_a_case(self) -> None:
        for case in CASES:
            if case not in self.calls:
                self.run_case(case)
        subjects = self.subjects()
        covered = {subject_of(call, subjects) for calls in self.calls.values() for call in calls}
        exempt = {x for names in EXEMPT.values() for x in names}
        self.assertEqual(set(), exempt - (subjects - covered), "these exemptions are obsolete")
        missing = subjects - covered - exempt
        if NODES == 1:
            missing = {x for x in missing if not NEEDS_CLUSTER.match(x)}
        self.assertEqual([], sorted(missing), "add a case for each, as README.md describes")


def add_test(number: int, case: Case) -> None:
    setattr(Calls, f"test_{number:02}_{case.__name__}", lambda self: self.check(case))


for numbered in enumerate(CASES):
    add_test(*numbered)

if __name__ == "__main__":
    unittest.main()
