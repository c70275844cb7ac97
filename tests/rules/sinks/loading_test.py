"""A node serves only when its rules are in force, and many rules load in linear time."""

import os
import pathlib
import signal
import unittest

from tests.rules.sinks.rules_case import republish
from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.waiting import eventually

LIMIT = 1000


def rules(count: int, prefix: str = "r") -> str:
    """The rule `prefix`N republishes the messages below in/`prefix`N to the topic `out`."""
    return "".join(f"""
        [rule_engine.rules.{prefix}{n:04}]
        sql = 'SELECT payload FROM "in/{prefix}{n:04}/#"'
        actions = [{{ function = "republish", args = {{ topic = "out", qos = 1 }} }}]
        """ for n in range(count))


def cpu_seconds(broker: Broker) -> float:
    fields = pathlib.Path(f"/proc/{broker.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Case(unittest.TestCase):
    def assert_in_force(self, broker: Broker, *ids: str) -> None:
        """Messages that are published at once reach these rules."""
        with Client(broker.port) as reader, Client(broker.port) as device:
            reader.connect("reader").subscribe("out", 1)
            device.connect("device")
            for name in ids:
                self.assertEqual(device.publish_acked(f"in/{name}/x", name.encode()), 0)
            self.assertEqual(sorted(x for _, x in reader.take(len(ids))),
                             sorted(x.encode() for x in ids))

    def restart(self, broker: ConfiguredBroker, text: str, wait: bool = True) -> Broker:
        broker.end(signal.SIGKILL)
        broker.configuration.write_text(text)
        started: Broker = self.enterContext(Broker(
            directory=broker.directory, words=("--config", str(broker.configuration)), wait=wait))
        return started


class OneNode(Case):
    def test_all_rules_of_the_file_are_in_force_when_the_broker_is_ready(self) -> None:
        with ConfiguredBroker(rules(LIMIT // 10)) as small:
            cost_of_a_tenth = cpu_seconds(small)
        with ConfiguredBroker(rules(LIMIT)) as broker:
            cost = cpu_seconds(broker)
            self.assert_in_force(broker, "r0999", "r0000")
        self.assertLess(cost, 20 * cost_of_a_tenth)

    def test_a_full_file_can_replace_all_of_its_rules(self) -> None:
        broker = self.enterContext(ConfiguredBroker(rules(LIMIT)))
        self.assert_in_force(self.restart(broker, rules(LIMIT, "s")), "s0999", "s0000")

    def test_a_file_with_too_many_rules_is_refused(self) -> None:
        with ConfiguredBroker("") as broker:
            broker.configuration.write_text(rules(LIMIT + 2))
            checked = troupe("config", "check", "--config", broker.configuration)
        self.assertNotEqual(checked.returncode, 0)
        self.assertIn("rule r1000 exceeds the limit of 1000", checked.stderr)
        self.assertNotIn("r1001", checked.stderr)

    def test_a_change_that_would_discard_waiting_messages_raises_an_alarm(self) -> None:
        text = "[rule_engine.rules.r]\nsql = 'SELECT * FROM \"%s\"'\nactions = ['mqtt:later']\n"
        broker = self.enterContext(ConfiguredBroker(text % "old"))
        with Client(broker.port) as device:
            self.assertEqual(device.connect("device").publish_acked("old"), 0)
        again = self.restart(broker, text % "new")

        def alarms() -> dict[str, str]:
            return {x["name"]: x["message"] for x in again.ask("alarms")}
        self.assertIn("rule r ", alarms()["rule_file_not_in_force"])
        broker.configuration.write_text(text % "old")
        again.process.send_signal(signal.SIGHUP)
        eventually(lambda: "rule_file_not_in_force" not in alarms(), alarms)


class ThroughTheApi(Case):
    def test_a_rule_costs_little_more_when_there_are_many(self) -> None:
        with ConfiguredBroker("", http=True) as broker, Api(broker, administrator(broker)) as api:
            def cost_of_more() -> float:
                before = cpu_seconds(broker)
                for n in range(50):
                    api.expect(201, "POST", "/rules", {
                        "id": f"a{before}-{n}".replace(".", "_"), "actions": [republish("out")],
                        "sql": f'SELECT * FROM "api/{n}/#"'})
                return cpu_seconds(broker) - before
            among_few = cost_of_more()
            broker.reload(rules(LIMIT - 100))
            eventually(lambda: len(broker.ask("rules", "list")) > LIMIT - 50, broker.log)
            self.assertLess(cost_of_more(), 10 * among_few)
            refusal = api.expect(400, "POST", "/rules", {"sql": 'SELECT * FROM "t"'})
            self.assertIn("limit of 1000", refusal["message"])


@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "built without the cluster")
class ThreeNodes(Case):
    def test_nodes_that_start_together_with_one_file_serve_with_all_its_rules(self) -> None:
        cluster = self.enterContext(Cluster(start=False))
        for node in cluster.nodes:
            node.configuration.write_text(node.configuration.read_text() + rules(300))
            node.start()
        for node in cluster.nodes:
            node.wait_until_ready()
            self.assert_in_force(node, "r0299")


if __name__ == "__main__":
    unittest.main()
