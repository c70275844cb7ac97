"""The settings of `exactly_once`, Kerberos and groups, which are checked without a Kafka."""

import unittest

from scripts.free_ports import free_port
from tests.rules.sinks.sink import Operator
from tests.support.broker import Broker, ConfiguredBroker, troupe
from tests.support.targets.target import Json
from tests.support.waiting import eventually

KERBEROS = {"kerberos_principal": "troupe@TROUPE.TEST", "kerberos_keytab_file": __file__}
FILE = """
[connectors.kafka_producer.bus]
bootstrap_hosts = "127.0.0.1:{port}"
[actions.kafka_producer.readings]
connector = "bus"
parameters = {{ topic = "readings", exactly_once = true }}
"""


def connector(login: Json) -> Json:
    return {"type": "kafka_producer", "name": "bus", "enable": False,
            "bootstrap_hosts": f"127.0.0.1:{free_port()}", "authentication": login}


def action(**parameters: object) -> Json:
    return {"type": "kafka_producer", "name": "out", "connector": "bus", "parameters": parameters}


def sources_file(port: int, **groups: str) -> str:
    return (f'connectors.kafka_consumer.bus.bootstrap_hosts = "127.0.0.1:{port}"\n' + "".join(
        f'[sources.kafka_consumer.{name}]\nconnector = "bus"\nenable = false\n'
        f'parameters = {{ topic = "t", group_id = "{group}" }}\n'
        for name, group in groups.items()))


class Sources(unittest.TestCase):
    def check_api_refuses_a_shared_group(self, operator: Operator, kind: str, key: str) -> None:
        def servers(name: str, hosts: str) -> Json:
            return {"type": kind, "name": name, "enable": False, key: hosts}

        def source(name: str, via: str, **parameters: str) -> Json:
            return {"type": kind, "name": name, "connector": via, "enable": False,
                    "parameters": {"topic": "t", "group_id": "troupe-n2", **parameters}}

        def refused(method: str, path: str, body: Json) -> None:
            self.assertIn(f"'troupe-n2' and the topic 't' with source {kind}:n2",
                          operator.expect(400, method, path, body)["message"])

        for name, hosts in (("one", "localhost:1"), ("same", "localhost:2, LOCALHOST:1"),
                            ("other", "localhost:3")):
            operator.expect(201, "POST", "/connectors", servers(name, hosts))
        operator.expect(201, "POST", "/sources", source("n2", "one", group_id=""))
        for via in ("one", "same"):
            refused("POST", "/sources", source("copy", via))
        operator.expect(201, "POST", "/sources", source("copy", "one", topic="u"))
        refused("PUT", f"/sources/{kind}:copy", source("copy", "one"))
        operator.expect(200, "PUT", f"/sources/{kind}:copy", source("copy", "other"))
        refused("PUT", f"/connectors/{kind}:other", servers("other", "localhost:1"))

    def test_two_sources_cannot_share_a_group_and_a_topic(self) -> None:
        port = free_port()
        broker = self.enterContext(ConfiguredBroker(sources_file(port, a="x", b="y"), http=True))
        operator = Operator(broker)
        self.check_api_refuses_a_shared_group(operator, "kafka_consumer", "bootstrap_hosts")
        self.check_api_refuses_a_shared_group(operator, "rocketmq", "servers")
        broker.reload(sources_file(port, a="", b="troupe-a"), good=False)
        self.assertIn("would share the consumer group 'troupe-a'", broker.log())
        broker.reload(sources_file(port, a="y", b="x"))  # A file may exchange two groups.
        eventually(lambda: bool(operator.expect(200, "GET", "/sources/kafka_consumer:a")
                                ["parameters"]["group_id"] == "y"), broker.log)

    def test_the_alarm_of_a_restored_source_says_to_rewind_its_group(self) -> None:
        original = self.enterContext(Broker(http=True))
        operator = Operator(original)
        named = {"type": "kafka_consumer", "name": "bus", "enable": False}
        operator.expect(201, "POST", "/connectors",
                        {**named, "bootstrap_hosts": f"127.0.0.1:{free_port()}"})
        operator.expect(201, "POST", "/sources", {**named, "enable": True, "connector": "bus",
                                                  "parameters": {"topic": "t"}})
        backup, data = original.directory / "backup", original.directory / "restored"
        original.ask("backup", backup)
        done = troupe("restore", backup, "--data-dir", data)
        self.assertEqual(0, done.returncode, done.stderr)
        operator.broker = restored = self.enterContext(Broker(data_dir=data, http=True))
        operator.expect(204, "PUT", "/connectors/kafka_consumer:bus/enable/true")
        eventually(lambda: "operating/rewind.md" in str(restored.ask("alarms")), restored.log)


class Tests(unittest.TestCase):
    def test_the_file_takes_exactly_once_and_wrong_settings_are_refused(self) -> None:
        operator = Operator(self.enterContext(
            ConfiguredBroker(FILE.format(port=free_port()), http=True)))
        shown = operator.expect(200, "GET", "/actions/kafka_producer:readings")
        self.assertIs(True, shown["parameters"]["exactly_once"])
        for path, body, reason in (
                ("/actions", action(topic="${x}", exactly_once=True), "cursor_topic: is needed"),
                ("/actions", action(topic="t", exactly_once=True, cursor_topic="a/b"),
                 "cursor_topic: must be up to 249"),
                ("/connectors", connector({"kerberos_principal": "troupe"}), "give both"),
                ("/connectors", connector({**KERBEROS, "username": "u", "password": "p"}),
                 "give either"),
                ("/connectors", connector({**KERBEROS, "kerberos_keytab_file": "/"}),
                 "is no file that the broker's user can read")):
            with self.subTest(reason):
                answer = operator.expect(400, "POST", path, {**body, "name": "wrong"})
                self.assertIn(reason, answer["message"])


if __name__ == "__main__":
    unittest.main()
