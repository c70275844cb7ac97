"""Devices that are asked over HTTP, and answer."""

import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.answering_device import Device, EchoDevice
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client


class Devices(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker(http=True)
        cls.api = Api(cls.broker, administrator(cls.broker))

    @classmethod
    def tearDownClass(cls):
        cls.api.connection.close()
        cls.broker.close()

    def ask(self, name, status=200, **more):
        return self.api.post(f"/clients/{name}/request",
                             {"topic": f"cmd/{name}", "payload": "how?",
                              **more}, status)

    def test_the_answer_of_a_device_is_the_answer(self):
        for version in (5, 4):
            with Device(self.broker.port, f"atm-{version}",
                        f"cmd/atm-{version}", version, questions=3):
                for _ in range(3):
                    got = self.ask(f"atm-{version}")
                    self.assertEqual(("done", "plain"),
                                     (got["payload"], got["payload_encoding"]))

    def test_what_is_no_text_comes_as_base64(self):
        with Device(self.broker.port, "raw", "cmd/raw", answer=b"\xff\0"):
            got = self.ask("raw")
            self.assertEqual(("/wA=", "base64"),
                             (got["payload"], got["payload_encoding"]))

    def test_nobody_there_and_nobody_who_answers(self):
        self.assertEqual("CLIENTID_NOT_FOUND",
                         self.ask("nobody", 404)["code"])
        with Client(self.broker.port).connect("mute") as client:
            self.assertEqual("NOT_SUBSCRIBED", self.ask("mute", 404)["code"])
            client.subscribe("cmd/mute")
            self.assertEqual("TIMEOUT",
                             self.ask("mute", 504, timeout=1)["code"])

    def test_many_are_asked_at_once(self):
        names = [f"many{i}" for i in range(20)]
        devices = [Device(self.broker.port, x, f"cmd/{x}", answer=x.encode())
                   for x in names]
        got = {}

        def ask(name):
            with Api(self.broker, administrator(self.broker, name)) as api:
                got[name] = api.post(f"/clients/{name}/request", {
                    "topic": f"cmd/{name}", "payload": ""})["payload"]
        threads = [threading.Thread(target=ask, args=(x,)) for x in names]
        for x in threads:
            x.start()
        for x in threads:
            x.join()
        for x in devices:
            x.__exit__()
        self.assertEqual({x: x for x in names}, got)


class WithoutCorrelation(unittest.TestCase):
    """MQTT 3 devices, whose answers do not name their questions."""

    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(http=True))
        self.key = administrator(self.broker)
        self.device = self.enterContext(EchoDevice(self.broker.port, "old", "cmd/old"))
        self.callers = self.enterContext(ThreadPoolExecutor(8))

    def ask(self, payload: str, status: int = 200, **more: object) -> dict[str, str]:
        with Api(self.broker, self.key) as api:
            return dict(api.post("/clients/old/request", {
                "topic": "cmd/old", "payload": payload, "timeout": 30, **more}, status))

    def test_a_late_answer_is_not_taken_for_the_next_question(self) -> None:
        self.ask("first", 504, timeout=1)
        second = self.callers.submit(self.ask, "second")
        self.assertEqual("RESPONSE_TOPIC_BUSY", self.ask("never sent", 409, timeout=1)["code"])
        self.assertEqual([b"first", b"second"], [self.device.answer(), self.device.answer()])
        self.assertEqual("second", second.result()["payload"])

    def test_concurrent_questions_get_their_own_answers(self) -> None:
        asked = [self.callers.submit(self.ask, str(i)) for i in range(8)]
        self.device.answer_latest_first(8)
        self.assertEqual([str(i) for i in range(8)], [x.result()["payload"] for x in asked])

    def test_an_ignored_question_frees_the_topic_after_its_window(self) -> None:
        self.ask("ignored", 504, timeout=1, late_answer_window=1)
        self.assertEqual([("cmd/old", b"ignored")], self.device.client.take(1))
        second = self.callers.submit(self.ask, "second")
        self.device.answer()
        self.assertEqual("second", second.result()["payload"])

    def test_a_question_that_reached_nobody_frees_the_topic_at_once(self) -> None:
        self.ask("lost", 404, topic="elsewhere", response_topic="cmd/old/response",
                 late_answer_window=3600)
        second = self.callers.submit(self.ask, "second")
        self.device.answer()
        self.assertEqual("second", second.result()["payload"])


class Rules(unittest.TestCase):
    def test_devices_answer_whatever_the_rules_are_and_nobody_listens(self):
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as rules:
            rules.write('[[rule]]\npermission = "allow"\n'
                        'action = "subscribe"\ntopics = ["cmd/#"]\n'
                        '[[rule]]\npermission = "deny"\ntopics = ["#"]\n')
            rules.flush()
            with Broker(f"auth.acl.file={rules.name}", http=True) as broker, \
                    Api(broker, administrator(broker)) as api:
                with Client(broker.port).connect("spy") as spy:
                    spy.subscribe("$reply/#", code=0x87)
                    self.assertEqual(0x87, spy.publish_acked(
                        "$reply/x", b"here to stay", retain=True))
                with Device(broker.port, "atm", "cmd/atm"):
                    got = api.post("/clients/atm/request",
                                   {"topic": "cmd/atm", "payload": "how?"})
                    self.assertEqual("done", got["payload"])


if __name__ == "__main__":
    unittest.main()
