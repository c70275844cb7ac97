"""What becomes of waiting messages when rules change, files change, or the broker ends."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import tempfile
import time
import unittest

from tests.rules.sinks.publisher import Publisher
from tests.rules.sinks.rules_case import RulesCase, republish
from tests.support.api import Api
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.disk_faults import DiskFaults
from tests.support.packets import PUBACK, string
from tests.support.paths import ROOT
from tests.support.targets.target import Json
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

MANUAL = ROOT / "docs" / "concepts" / "rules.md"
LATER = "mqtt:later"


class Case(RulesCase):
    def let_through(self) -> Client:
        """Makes the action LATER, which leads to a second broker. @returns a reader there"""
        target = self.enterContext(Broker())
        reader: Client = self.enterContext(Client(target.port)).connect("reader", expiry=600)
        reader.subscribe("out", 1)
        named = {"type": "mqtt", "name": "later"}
        self.expect(201, "POST", "/connectors", {**named, "server": f"127.0.0.1:{target.port}"})
        self.expect(201, "POST", "/actions", {**named, "connector": "later", "parameters": {
            "topic": "out", "qos": 1, "payload": "${.}"}})
        return reader


class Waiting(Case):
    def test_what_waits_outlives_a_kill_a_stop_and_its_expiry(self) -> None:
        self.rule('SELECT clientid, payload, qos FROM "t"', actions=["http:later"],
                  store_qos0=True)
        device = self.client("atm-3")
        device.publish("t", b"quick")
        device.send(0x32, string("t") + b"\0\1" + device.properties(b"\x02\0\0\0\1") + b"old")
        device.expect(PUBACK)
        expired = time.monotonic() + 1.1
        self.restart(signal.SIGKILL)  # from the log
        self.broker.end()
        checked = troupe("data", "check", "--data-dir", self.broker.data_dir)
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
        self.restart(signal.SIGTERM, "storage.sweep_interval=1s")  # from pages
        eventually(lambda: "(rule r)" in self.broker.ctl("backlog").stdout, self.broker.log)
        time.sleep(max(0, expired - time.monotonic()))
        bodies: list[Json] = []

        def store(request: Request) -> Answer:
            bodies.append(json.loads(request.body))
            return 200, ""

        # An MQTT action would not send the expired message.
        named, port = {"type": "http", "name": "later"}, self.enterContext(web_server(store)).port
        self.expect(201, "POST", "/connectors", {**named, "url": f"http://127.0.0.1:{port}"})
        self.expect(201, "POST", "/actions", {**named, "connector": "later", "parameters": {}})
        eventually(lambda: len(bodies) == 2)
        self.assertEqual(bodies, [
            {"clientid": "atm-3", "payload": "quick", "qos": 0},
            {"clientid": "atm-3", "payload": "old", "qos": 1}])
        eventually(lambda: not self.broker.ask("backlog"), lambda: "the disk keeps them")

    def test_qos_0_beyond_its_room_is_dropped_and_counted(self) -> None:
        self.rule('SELECT qos FROM "t"', actions=[LATER])
        device = self.client("a")
        for _ in range(20):
            device.publish("t", bytes(512 * 1024))
        self.counted({"actions.discarded": 4})
        self.let_through().take(16)

    def test_a_change_gives_messages_up_only_if_it_is_told_to(self) -> None:
        warning, = self.rule('SELECT qos FROM "a", "b"', actions=[LATER])["warnings"]
        self.assertIn(f"{LATER} does not exist", warning)
        device = self.client("a")
        for topic in "ab":
            device.publish_acked(topic)
        changes: list[Json] = [
            {"enable": False}, {"actions": []}, {"sql": 'SELECT qos FROM "a", "c"'}]
        for change in changes:
            refusal = self.expect(409, "PUT", "/rules/r", change)
            self.assertEqual(refusal["code"], "MESSAGES_WAITING")
            self.assertIn(f"({LATER}), so first create an action", refusal["message"])
        self.assertEqual(device.publish_acked("c"), 0x10)
        self.expect(200, "PUT", "/rules/r?discard=true", {"sql": 'SELECT topic FROM "a"'})
        self.assertEqual(self.outputs(self.let_through(), 1), [{"topic": "a"}])
        self.counted({"matched": 1, "actions.success": 1})
        self.assertEqual(self.expect(200, "GET", "/rules/r")["warnings"], [])
        line = r'discarded 1 stored message \(unsubscribed\).* client="\(rule r\)" topic=b'
        eventually(lambda: re.search(line, self.broker.log()), self.broker.log)

    def test_a_kill_in_the_middle_of_a_change_takes_it_back(self) -> None:
        self.rule('SELECT topic FROM "a"', actions=[LATER])
        device = self.client("a")
        device.publish_acked("a")
        with Api(self.broker, self.operator.key) as api:
            api.connection.request("PUT", "/api/v5/rules/r", headers=api.headers,
                                   body=b'{"sql":"SELECT qos FROM \'b\'","actions":[]}')
            eventually(lambda: bool(device.publish_acked("b") == 0), self.broker.log)
            self.restart()
        self.assertEqual(self.client("a").publish_acked("b"), 0x10)
        self.assertEqual(self.outputs(self.let_through(), 1), [{"topic": "a"}])

    def test_a_disabled_action_keeps_its_messages(self) -> None:
        reader = self.let_through()
        self.rule('SELECT payload FROM "t"', actions=[LATER])
        self.expect(204, "PUT", f"/actions/{LATER}/enable/false")
        self.client("a").publish_acked("t", b"x")
        self.counted({"queuing": 1, "success": 0}, f"/actions/{LATER}")
        for kind in ("actions", "connectors"):
            self.assertIn("uses", self.expect(400, "DELETE", f"/{kind}/{LATER}")["message"])
        self.expect(204, "PUT", f"/actions/{LATER}/enable/true")
        self.assertEqual(self.outputs(reader, 1), [{"payload": "x"}])

    def test_ctl_counts_what_is_in_flight_as_waiting(self) -> None:
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        named = {"type": "mqtt", "name": "later"}
        self.expect(201, "POST", "/connectors",
                    {**named, "server": f"127.0.0.1:{refusing.getsockname()[1]}"})
        self.expect(201, "POST", "/actions",
                    {**named, "connector": "later", "parameters": {"topic": "out"}})
        self.rule('SELECT payload FROM "t"', actions=[LATER])
        self.client("a").publish_acked("t")
        self.counted({"inflight": 1}, f"/actions/{LATER}")
        eventually(lambda: re.search(rf"action +{LATER} +\w+ +1 +0 +[1-9] +[1-9]\d*[sm]",
                                     self.broker.ctl("rules", "list").stdout), self.broker.log)

    def test_an_orderly_stop_doubles_nothing(self) -> None:
        reader = self.let_through()
        self.rule('SELECT payload FROM "t"', actions=[LATER])
        for n in range(6):
            if n == 3:
                self.restart(signal.SIGTERM)
            self.client("a").publish_acked("t", b"%d" % n)
            self.assertEqual(self.outputs(reader, 1), [{"payload": str(n)}])


class SlowDisk(Case):
    def start(self) -> Broker:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.disk = self.enterContext(contextlib.closing(DiskFaults(folder / "faults")))
        return Broker(http=True, env=self.disk.env)

    def test_nothing_is_dropped_while_a_rule_begins_to_store_qos_0(self) -> None:
        reader, sensor = self.reader(), self.client("sensor")
        self.rule('SELECT payload FROM "t"')
        self.disk.delay_syncs(50)
        owed = set()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            change = pool.submit(self.expect, 200, "PUT", "/rules/r", {"store_qos0": True})
            for n in range(500):
                sensor.publish("t", b"%d" % n)
                owed.add(n)
                time.sleep(0.005)
                if change.done():
                    break
            change.result()
        self.disk.heal()
        while owed:
            owed.discard(int(self.outputs(reader, 1)[0]["payload"]))


class UnderLoad(Case):
    def publishers_port(self) -> int | None:
        return self.broker.port

    def change(self, to: Json) -> None:
        """Again if the machine is so slow that messages still wait."""
        with Api(self.broker, self.operator.key) as api:
            eventually(lambda: bool(api.ask("PUT", "/rules/r", to)[0] == 200), self.broker.log)

    def test_nothing_falls_between_two_filters(self) -> None:
        reader = self.reader()
        sql = 'SELECT payload.n AS n, clientid FROM "sinks/%s"'
        self.rule(sql % "x/#")
        with Publisher(self.publishers_port(), "x") as flow:
            for other in ("x/+", "+/+", "#"):
                flow.go_on()
                self.change({
                    "sql": sql % other, "actions": [republish("out", retain=other == "#")]})
            flow.go_on()
        owed = set(flow.acknowledged)
        while owed:
            got, = self.outputs(reader, 1)
            self.assertEqual(got["clientid"], "publisher-x")
            owed.discard(got["n"])

    def test_events_that_from_names_no_longer_hold_nothing_up(self) -> None:
        self.rule('SELECT event FROM "$events/client/+"', actions=[LATER])
        device = self.client("a")
        self.change({"sql": 'SELECT event FROM "$events/client/ping"'})
        device.ping()
        self.assertEqual(self.outputs(self.let_through(), 1), [{"event": "client.ping"}])

    def test_nothing_falls_between_two_actions(self) -> None:
        reader = self.let_through()
        twin = {**self.expect(200, "GET", f"/actions/{LATER}"), "name": "twin"}
        self.expect(201, "POST", "/actions", twin)
        self.rule('SELECT payload.n AS n FROM "sinks/#"', actions=[LATER])
        with Publisher(self.publishers_port(), "x") as flow:
            for action in ["mqtt:twin", LATER] * 6:
                flow.go_on(1)
                self.change({"actions": [action]})
        owed = set(flow.acknowledged)
        while owed:
            owed.discard(self.outputs(reader, 1)[0]["n"])


@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "built without the cluster")
class ThreeNodes(UnderLoad):
    def start(self) -> Broker:
        self.nodes = self.enterContext(
            Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, http=True)).nodes
        return self.nodes[0]

    def publishers_port(self) -> int | None:
        return self.nodes[1].port

    @long_tier
    def test_events_that_from_names_no_longer_hold_nothing_up(self) -> None:
        super().test_events_that_from_names_no_longer_hold_nothing_up()

    @long_tier
    def test_nothing_falls_between_two_actions(self) -> None:
        super().test_nothing_falls_between_two_actions()

    def test_a_message_without_a_subscriber_is_an_event(self) -> None:
        reader = self.reader()
        self.rule('SELECT reason, topic FROM "$events/message/dropped" WHERE topic = \'nobody\'')
        device = self.enterContext(Client(self.nodes[1].port)).connect("device")
        eventually(lambda: bool(device.publish_acked("nobody") == 0x10), self.broker.log)
        self.assertIn(b"no_subscribers", reader.take(1)[0][1])

    def test_qos_0_and_events_of_each_node_come_and_are_summed_up(self) -> None:
        reader = self.reader()
        self.rule('SELECT event, node FROM "t/#", "$events/client/connected"')
        for i, node in enumerate(self.nodes):
            device = self.enterContext(Client(node.port)).connect(f"c{i}")
            for n in range(16):  # one may meet a shard that changes its leader
                device.publish(f"t/{n}")
        owed = {(x, y) for x in ("message.publish", "client.connected") for y in "abc"}
        while owed:
            got, = self.outputs(reader, 1)
            owed.discard((got["event"], got["node"]))
        counted = self.expect(200, "GET", "/rules/r/metrics")
        self.assertEqual([x["node"] for x in counted["node_metrics"]], ["a", "b", "c"])
        self.assertGreaterEqual(counted["metrics"]["matched"], 6)
        self.check_ctl_names_the_node_of_a_source()

    def check_ctl_names_the_node_of_a_source(self) -> None:
        named = {"type": "mqtt", "name": "in"}
        self.expect(201, "POST", "/connectors",
                    {**named, "server": f"127.0.0.1:{self.broker.port}"})
        self.expect(201, "POST", "/sources",
                    {**named, "connector": "in", "parameters": {"topic": "far/#"}})

        def lists() -> dict[str, str]:
            return {x.name: x.ctl("rules", "list").stdout for x in self.nodes}

        def others_name_the_running_node() -> bool:
            shown = lists()
            return any(re.search(r"source +mqtt:in +connected", text)
                       and "".join(shown.values()).count(f"node {name} runs it; --all-nodes") == 2
                       for name, text in shown.items())
        eventually(others_name_the_running_node, lists)


class File(Case):
    text = re.findall(r"```toml\n(.*?)```", MANUAL.read_text(), re.S)[0]

    def start(self) -> Broker:
        self.configured = ConfiguredBroker("\ufeff" + self.text.replace("\n", "\r\n"), http=True)
        return self.configured

    def test_rules_follow_the_file_and_not_the_api(self) -> None:
        reader, device = self.reader("hot/#"), self.client("atm-3")
        device.publish_acked("bank/bj", b'{"temp":31}')
        self.assertEqual(reader.take(1), [("hot/atm-3", b"31")])
        self.expect(409, "PUT", "/rules/hot", {"enable": False})
        self.expect(409, "DELETE", "/rules/hot")
        self.configured.reload(self.text.replace("> 30", "< 0"))
        device.publish_acked("bank/bj", b'{"temp":-1}')
        self.assertEqual(reader.take(1), [("hot/atm-3", b"-1")])
        self.configured.reload("")
        eventually(lambda: not self.broker.ask("rules", "list"), self.broker.log)

    def test_a_source_begins_when_its_rules_are_there(self) -> None:
        other = self.enterContext(Broker())
        self.enterContext(Client(other.port)).connect("a").publish_acked("t", b"x", retain=True)
        self.configured.reload(f"""
            connectors.mqtt.c.server = "127.0.0.1:{other.port}"
            sources.mqtt.s = {{ connector = "c", parameters.topic = "t" }}
            rule_engine.rules.r.sql = 'SELECT * FROM "$bridges/mqtt:s"'
            """)
        self.counted({"passed": 1})

    def test_all_mistakes_are_named_with_their_lines(self) -> None:
        self.configured.reload(
            '[rule_engine.rules.a]\nsql = "SELECT FROM"\n[connectors.mqtt.b]\nsever = "x"\n'
            '[actions.mqtt]\ntopic = "t"\n', good=False)
        self.expect(200, "GET", "/rules/hot")
        said = troupe("config", "check", "--config", self.configured.configuration).stderr
        for place in (":1: rule_engine.rules.a: ", ":3: connectors.mqtt.b: ", ":6: actions.mqtt"):
            self.assertIn(place, said)

    def test_a_start_without_the_file_loses_nothing(self) -> None:
        self.configured.reload(
            f"[rule_engine.rules.r]\nsql = 'SELECT payload FROM \"t\"'\nactions = ['{LATER}']")
        self.client("a").publish_acked("t", b"x")
        self.restart()
        self.assertEqual(self.outputs(self.let_through(), 1), [{"payload": "x"}])
        eventually(lambda: not self.expect(200, "GET", "/rules")["data"], self.broker.log)


if __name__ == "__main__":
    unittest.main()
