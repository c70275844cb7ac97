"""A tenant's messages reach PostgreSQL exactly once while the sites switch there and back."""

import contextlib
import pathlib
import unittest

from tests.rules.sinks.publisher import Publisher
from tests.rules.sinks.sink import Operator, Sink
from tests.rules.sinks.tally import Tally
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS
from tests.support.sites import Sites
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.postgres import Postgres
from tests.support.tenants import listeners_of
from tests.support.waiting import eventually

PLACE = "switched"
LISTENER = "tcp:north"


class Switchover(unittest.TestCase):
    def test_a_sink_writes_each_message_of_an_edge_node_once(self) -> None:
        cleanup = self.enterContext(contextlib.ExitStack())
        target = Postgres(pathlib.Path(cleanup.enter_context(scratch_folder())), cleanup)
        target.start()
        sites = self.enterContext(Sites(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4",
                                        "node.reactors=1", "cluster.drain_wait=0s",
                                        *listeners_of("north")))
        sites.east[0].ask("tenant", "create", "north")
        east = [*sites.east, sites.cluster.add(edge=True, site="east")]
        west = [*sites.west, sites.cluster.add(edge=True, site="west")]
        sites.wait_until_serving(east)
        sink = Sink(Operator(east[0]), target.type, PLACE)
        sink.create({**target.connector(), "pool_size": 4},
                    {"parameters": target.prepare(PLACE)}, target.fields)
        sink.operator.expect(201, "POST", "/rules", {
            "id": "north", "sql": f'{target.fields} FROM "north/sinks/{PLACE}/#"',
            "actions": [sink.id]})
        with Client(east[-1].port_of(LISTENER)) as device:
            device.connect("device", clean=False, expiry=3_600).subscribe("commands", 1)

        def wait_until_written() -> set[int]:
            owed = set(publisher.acknowledged)
            eventually(lambda: owed <= {x.n for x in target.arrived(PLACE)},
                       lambda: sink.state() + sites.report())
            return owed

        with Publisher(east[-1].port_of(LISTENER), PLACE) as publisher:
            publisher.go_on()
            for old, new in ((east, west), (west, east)):
                sites.wait_until_current(old[0])
                answer = old[0].ctl("site", "switch", new[0].site, "--wait")
                self.assertEqual(0, answer.returncode, f"{answer}\n{sites.report()}")
                publisher.port = new[-1].port_of(LISTENER)
                sites.wait_until_serving(new)
                eventually(lambda: bool(old[-1].metric("troupe_connections_count") == 0),
                           sites.report)
                publisher.go_on()
                wait_until_written()
                with Client(new[-1].port_of(LISTENER)) as device:
                    device.connect("device", clean=False, expiry=3_600)
                    self.assertTrue(device.session_present)
        tally = Tally(publisher.texts, wait_until_written(), target.arrived(PLACE))
        self.assertEqual([], tally.violations(exactly_once=True, in_order=True))
        self.assertEqual([], sink.stored_dead_letters())


if __name__ == "__main__":
    unittest.main()
