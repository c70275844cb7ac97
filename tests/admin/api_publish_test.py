"""Publishing over HTTP, with the habits of programs written for EMQX."""

import base64
import http.client
import struct
import threading
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.waiting import wait_until


def message(topic, payload="x", **more):
    return {"topic": topic, "payload": payload, **more}


class Publish(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker("mqtt.max_packet_size=100KB", http=True)
        cls.api = Api(cls.broker, administrator(cls.broker))

    @classmethod
    def tearDownClass(cls):
        cls.api.connection.close()
        cls.broker.close()

    def test_a_subscriber_gets_it_and_the_answer_has_an_id(self):
        with Client(self.broker.port).connect("a") as client:
            client.subscribe("t/1", options=1)
            for qos in (0, 1, 2):
                answer = self.api.post("/publish",
                                       message("t/1", f"at {qos}", qos=qos))
                self.assertRegex(answer["id"], r"^[0-9a-fA-F]{32}$")
            self.assertEqual([("t/1", b"at 0"), ("t/1", b"at 1"),
                              ("t/1", b"at 2")], client.take(3))

    def test_nobody_is_there_and_that_is_no_failure(self):
        answer = self.api.post("/publish", message("nobody", qos=1), 202)
        self.assertEqual((16, "no_matching_subscribers"),
                         (answer["reason_code"], answer["message"]))

    def test_a_payload_is_text_or_base64(self):
        data = bytes(range(256))
        with Client(self.broker.port).connect("b") as client:
            client.subscribe("t/2")
            for name in ("payload_encoding", "encoding"):
                self.api.post("/publish", message(
                    "t/2", base64.b64encode(data).decode(),
                    **{name: "base64", "clientid": "ignored"}))
            self.api.post("/publish", message("t/2", "", retain=False))
            self.assertEqual([data, data, b""],
                             [x for _, x in client.take(3)])
        for bad, said in ((message("t", {"a": 1}), "payload has to be a text"),
                          (message("t", "%%", payload_encoding="base64"),
                           "not valid Base64"),
                          ({"topic": "t"}, "payload is missing"),
                          (message("t", qos=3), "qos has to be"),
                          (message("t", Qos=1), "there is no field Qos")):
            answer = self.api.post("/publish", bad, 400)
            self.assertEqual("BAD_REQUEST", answer["code"])
            self.assertIn(said, answer["message"])

    def test_bad_topics_and_large_messages_are_refused(self):
        for topic in ("a/+", "#", "", "$SYS/x", "a\0b"):
            answer = self.api.post("/publish", message(topic), 400)
            self.assertIn("reason_code", answer, topic)
        self.assertEqual(
            144, self.api.post("/publish", message("a/#"), 400)["reason_code"])
        answer = self.api.post("/publish", message("t", "x" * 110_000), 400)
        self.assertEqual((151, "packet_too_large"),
                         (answer["reason_code"], answer["message"]))

    def test_properties_arrive(self):
        with Client(self.broker.port).connect("c") as client:
            client.subscribe("t/3")
            self.api.post("/publish", message("t/3", "x", properties={
                "user_properties": {"a": "b"}, "content_type": "text/x",
                "response_topic": "back", "correlation_data": "id 7",
                "payload_format_indicator": 1,
                "message_expiry_interval": 60}))
            body = client.expect(3)
            rest = body[2 + struct.unpack(">H", body[:2])[0]:]
            for part in (b"\x01\x01", b"\x02" + struct.pack(">I", 60),
                         b"\x03\0\x06text/x", b"\x08\0\x04back",
                         b"\x09\0\x04id 7", b"\x26\0\x01a\0\x01b"):
                self.assertIn(part, rest)
            answer = self.api.post("/publish", message("t/3", properties={
                "response_topic": "a/#"}), 400)
            self.assertIn("response_topic has to be a topic name",
                          answer["message"])

    def test_several_are_checked_as_a_whole_and_then_sent(self):
        with Client(self.broker.port).connect("d") as client:
            client.subscribe("bulk/#")
            wrong = self.api.post("/publish/bulk", [
                message("bulk/0"), message("bulk/+")], 400)
            self.assertEqual((144, 1), (wrong["reason_code"], wrong["index"]))
            all_ok = self.api.post("/publish/bulk", [
                message(f"bulk/{i}", str(i), qos=i % 3) for i in range(1000)])
            self.assertEqual(1000, len({x["id"] for x in all_ok}))
            mixed = self.api.post("/publish/bulk", [
                message("bulk/x", "last"), message("other")], 202)
            self.assertIn("id", mixed[0])
            self.assertEqual(16, mixed[1]["reason_code"])
            got = client.take(1001)
            self.assertEqual([str(i).encode() for i in range(1000)] + [b"last"],
                             [x for _, x in got])
        self.assertIn("empty", self.api.post("/publish/bulk", [], 400)
                      ["message"])

    def test_delayed_and_retained_messages(self):
        self.assertIn("id", self.api.post(
            "/publish", message("$delayed/1/later", "now")))
        with Client(self.broker.port).connect("e") as client:
            client.subscribe("later")
            self.assertEqual([("later", b"now")], client.take(1))
            self.api.post("/publish", message("kept", "state", retain=True),
                          202)
            client.subscribe("kept")
            self.assertEqual([("kept", b"state")], client.take(1))
            # While a new filter is searched for among retained messages, live ones
            # keep their order by topic only; another test expects it across topics.
            self.api.post("/publish", message("kept", "", retain=True, qos=1))

    def test_roles(self):
        made = self.broker.ctl("api-key", "create", "shop", "--role",
                               "publisher").stdout.strip()
        eye = self.broker.ctl("api-key", "create", "eye", "--role",
                              "viewer").stdout.strip()
        with Api(self.broker, made) as shop, Api(self.broker, eye) as viewer:
            shop.post("/publish", message("nobody"), 202)
            shop.get("/clients", 403)
            viewer.post("/publish", message("nobody"), 403)

    def test_many_connections_at_once(self):
        key = self.api.headers
        errors = []

        def run(number):
            connection = http.client.HTTPConnection(
                "127.0.0.1", self.broker.http_port, timeout=60)
            for i in range(100):
                connection.request(
                    "POST", "/api/v5/publish",
                    b'{"topic":"many/%d","payload":"%d","qos":1}'
                    % (number, i), key)
                answer = connection.getresponse()
                answer.read()
                if answer.status != 200:
                    errors.append(answer.status)
            connection.close()

        # A session that lasts: it misses nothing, however slowly it reads.
        with Client(self.broker.port).connect("f", clean=False,
                                              expiry=600) as client:
            client.subscribe("many/#", options=1)
            threads = [threading.Thread(target=run, args=(x,))
                       for x in range(20)]
            for x in threads:
                x.start()
            got = client.take(2000)
            for x in threads:
                x.join()
            self.assertEqual([], errors)
            for number in range(20):
                self.assertEqual([str(i).encode() for i in range(100)],
                                 [x for topic, x in got
                                  if topic == f"many/{number}"])


class Promise(unittest.TestCase):
    def test_what_was_answered_outlives_a_kill(self):
        with Broker(http=True) as broker:
            with Api(broker, administrator(broker)) as api:
                with Client(broker.port).connect("away", clean=False,
                                                 expiry=600) as client:
                    client.subscribe("orders/#", options=1)
                wait_until(lambda: not broker.ask("clients", "list"),
                           "it does not go")
                for i in range(50):
                    api.post("/publish", message(f"orders/{i}", str(i), qos=1))
                api.post("/publish/bulk", [
                    message("orders/all", str(i), qos=2) for i in range(50)])
            broker.end(9)
            with Broker(data_dir=broker.data_dir) as again:
                with Client(again.port).connect("away", clean=False,
                                                expiry=600) as client:
                    got = client.take(100)
            self.assertEqual(50, len([x for x in got
                                      if x[0] == "orders/all"]))


if __name__ == "__main__":
    unittest.main()
