"""A restored or recovered copy of a cluster takes nothing away from the original."""

import contextlib
import copy
import pathlib
import unittest
from typing import Any

from tests.cluster.processes.promise_case import PromiseCase
from tests.rules.sinks.sink import Operator, Sink
from tests.support.api import Api
from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.devices import Registry
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.postgres import Postgres
from tests.support.waiting import eventually

BRIDGE = {"type": "mqtt", "name": "centre"}
SOURCE = "/sources/mqtt:centre"
JOB = {"id": "fw", "target": {"kind": "atm"}, "document": {"operation": "install"}}


def alarms(broker: Broker) -> list[str]:
    return [alarm["name"] for alarm in broker.ask("alarms")]


class Copies(PromiseCase):
    """The original has a SQL action, an MQTT source and a running job."""

    def setUp(self) -> None:
        cleanup = self.enterContext(contextlib.ExitStack())
        self.database = Postgres(pathlib.Path(cleanup.enter_context(scratch_folder())), cleanup)
        self.database.start()
        self.centre = self.enterContext(Broker())
        super().setUp()
        self.operator = Operator(self.edge)
        self.sink = Sink(self.operator, self.database.type, "readings")
        self.sink.create(self.database.connector(),
                         {"parameters": self.database.prepare("readings"), "enable": False},
                         self.database.fields)
        self.bridge = {**BRIDGE, "server": f"127.0.0.1:{self.centre.port}"}
        with Api(self.edge, self.operator.key) as api:
            api.post("/connectors", self.bridge, 201)
            api.post("/sources",
                     {**BRIDGE, "connector": "centre", "parameters": {"topic": "orders"}}, 201)
            self.registry = Registry(api)
            self.registry.device("atm-1")
            api.post("/jobs", JOB, 201)
            eventually(lambda: api.get(SOURCE)["status"] == "connected", lambda: api.get(SOURCE))
        eventually(lambda: self.offered_jobs(self.edge), self.a.log)

    def offered_jobs(self, broker: Broker) -> Any:
        with self.registry.connect(broker.port, "atm-1") as device:
            return device.accepted("jobs/get")["queuedJobs"]

    def sink_on(self, broker: Broker) -> Sink:
        operator = copy.copy(self.operator)
        operator.broker = broker
        return Sink(operator, self.database.type, self.sink.place)

    def publish(self, sink: Sink, first: int, end: int) -> None:
        sink.publish(*({"n": n, "text": ""} for n in range(first, end)))

    def enable(self, sink: Sink, value: str = "true") -> None:
        sink.operator.expect(204, "PUT", f"/actions/{sink.id}/enable/{value}")

    def rows(self) -> list[int]:
        return sorted(row.n for row in self.database.arrived(self.sink.place))

    def expect_rows(self, *numbers: int) -> None:
        eventually(lambda: self.rows() == list(numbers), self.rows)

    def backup(self, broker: Broker) -> pathlib.Path:
        path = pathlib.Path(self.enterContext(scratch_folder())) / "backup"
        eventually(lambda: broker.ctl("backup", path).returncode == 0, broker.log)
        return path

    def restore(self, backup: pathlib.Path, directory: pathlib.Path, *options: str) -> None:
        done = troupe("restore", backup, "--data-dir", directory, *options)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)

    def restored_node(self, backup: pathlib.Path) -> Broker:
        folder = pathlib.Path(self.enterContext(scratch_folder()))
        self.restore(backup, folder / "data")
        return self.enterContext(Broker(directory=folder, http=True))

    def check_job_and_source_wait_for_the_operator(self, broker: Broker) -> None:
        operator = self.sink_on(broker).operator
        self.assertEqual([], self.offered_jobs(broker))
        self.assertEqual("paused", operator.expect(200, "GET", "/jobs/fw")["status"])
        broker.ask("job", "resume", "fw")
        self.assertTrue(self.offered_jobs(broker))

        eventually(lambda: "source_stopped:mqtt:centre" in alarms(broker), broker.log)
        with Client(self.centre.port) as sender, Client(broker.port) as reader:
            sender.connect("sender").publish_acked("orders", b"kept meanwhile")
            reader.connect("reader").subscribe("orders", 1)
            operator.expect(204, "POST", f"{SOURCE}/start")
            self.assertEqual(b"kept meanwhile", reader.take(1)[0][1])

    def test_two_restores_beside_the_original_write_each_row_once(self) -> None:
        self.publish(self.sink, 0, 10)
        backup = self.backup(self.edge)
        self.enable(self.sink)
        self.expect_rows(*range(10))
        self.enable(self.sink, "false")
        first, second = (self.sink_on(self.restored_node(backup)) for _ in range(2))
        self.publish(self.sink, 10, 20)
        self.publish(first, 20, 40)
        self.publish(second, 40, 80)
        for sink, start in ((second, 40), (first, 20), (self.sink, 10)):
            self.enable(sink)
            self.expect_rows(*range(10), *range(start, 80))
        self.kill_all()
        self.check_job_and_source_wait_for_the_operator(first.operator.broker)

    def test_a_recovered_node_does_not_move_the_cursor_of_the_majority(self) -> None:
        self.assertEqual(0, self.a.end())
        self.publish(self.sink, 0, 10)
        self.operator.expect(200, "POST", "/jobs/fw/cancel", {})
        self.kill_all()
        done = self.a.ctl("--config", self.a.configuration, "cluster", "recover", "--accept-loss")
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        self.cluster.start(self.a)
        self.check_job_and_source_wait_for_the_operator(self.a)
        self.publish(self.sink_on(self.a), 10, 20)
        self.enable(self.sink_on(self.a))
        self.expect_rows(*range(10, 20))
        self.a.kill()
        # The operator keeps the old cluster, which the recovered node's fence would stop.
        self.assertEqual([["1"]], self.database.sql(
            "WITH fences AS (DELETE FROM troupe_cursors WHERE shard = -1 RETURNING 1) "
            "SELECT count(*) FROM fences"))
        self.cluster.start(self.b, self.c)
        self.enable(self.sink_on(self.b))
        self.expect_rows(*range(20))

    def test_no_node_of_a_drill_touches_the_outside(self) -> None:
        self.publish(self.sink, 0, 10)
        backup = self.backup(self.b)
        self.kill_all()
        drill = self.enterContext(Cluster(edges=1, http=True, start=False))
        self.restore(backup, drill.nodes[0].data_dir, "--drill")
        drill.start()
        drill.wait_until_placed()
        drill.nodes[0].restart()
        for node in drill.nodes:
            sink = self.sink_on(node)
            self.assertIn("restore_drill", alarms(node))
            self.enable(sink)
            sink.operator.expect(204, "POST", f"{SOURCE}/start")
            self.assertIn("--drill", sink.trouble())
            self.assertIn("--drill", node.ctl("job", "resume", "fw").stderr)
            for status, path, body in ((400, "/connectors_probe", self.bridge),
                                       (409, "/jobs", {**JOB, "id": "new"})):
                self.assertIn("--drill", str(sink.operator.expect(status, "POST", path, body)))
            self.assertEqual([], self.offered_jobs(node))
        backup = self.backup(drill.nodes[1])
        self.assertEqual([], self.rows())
        self.assertEqual([["0"]], self.database.sql(
            "SELECT count(*) FROM pg_stat_activity WHERE usename = 'plain'"))
        self.assertEqual([], [x for x in self.centre.ask("clients", "list") if x["connected"]])

        self.assertNotIn("restore_drill", alarms(self.restored_node(backup)))
        self.expect_rows(*range(10))


if __name__ == "__main__":
    unittest.main(verbosity=2)
