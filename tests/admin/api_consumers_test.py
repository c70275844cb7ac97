"""Programs that take messages of a durable shared group over HTTP."""

import json
import signal
import socket
import tempfile
import threading
import time
import unittest
import urllib.parse

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.waiting import PATIENCE, eventually, wait_until


class Consumers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker(http=True)
        cls.key = administrator(cls.broker)
        cls.api = Api(cls.broker, cls.key)

    @classmethod
    def tearDownClass(cls):
        cls.api.connection.close()
        cls.broker.close()

    def fetch(self, group, **more):
        return self.api.post(f"/groups/{group}/fetch",
                             {"topic": f"{group}/#", **more})["data"]

    def settle(self, how, group, messages, **more):
        return self.api.post(f"/groups/{group}/{how}", {
            "ids": [x["id"] for x in messages], **more})["unknown"]

    def member(self, group):
        found, = self.api.get(f"/clients?like_clientid=%24http%2F{group}%2F")["data"]
        return found

    def publish(self, topic, count, first=0):
        self.api.post("/publish/bulk", [
            {"topic": topic, "payload": str(i), "qos": 1}
            for i in range(first, first + count)], 200)

    def take(self, group, count, **more):
        """Fetches until there are so many. @returns them"""
        taken = []
        until = time.monotonic() + 30
        while len(taken) < count and time.monotonic() < until:
            taken += self.fetch(group, wait=1, **more)
        return taken

    def test_messages_are_kept_taken_and_gone(self):
        self.assertEqual([], self.fetch("orders"))  # the group is there now
        self.publish("orders/1", 250)
        taken = self.take("orders", 250, limit=100)
        self.assertEqual([str(i) for i in range(250)],
                         sorted((x["payload"] for x in taken), key=int))
        self.assertEqual(250, len({x["id"] for x in taken}))
        self.assertEqual([], self.settle("ack", "orders", taken))
        self.assertEqual([x["id"] for x in taken],
                         self.settle("ack", "orders", taken))
        self.assertEqual([], self.fetch("orders", wait=1))

    def test_what_is_given_back_or_too_late_comes_again(self):
        self.fetch("again")
        self.publish("again/1", 3)
        first = self.take("again", 3, lease=3600)
        self.assertEqual([], self.settle("return", "again", first[:1]))
        self.assertEqual([first[0]["payload"]],
                         [x["payload"] for x in self.take("again", 1)])
        self.assertEqual([], self.settle("extend", "again", first[1:],
                                         lease=1))
        again = self.take("again", 2)
        self.assertEqual({x["payload"] for x in first[1:]},
                         {x["payload"] for x in again})
        self.assertEqual([x["id"] for x in first[1:]],
                         self.settle("ack", "again", first[1:]))

    def test_a_fetch_waits_for_the_next_message(self):
        self.fetch("wait")
        threading.Timer(0.5, self.broker.ctl, ("publish", "wait/1", "--payload", "x")).start()
        began = time.monotonic()
        self.assertEqual(["x"], [x["payload"]
                                 for x in self.fetch("wait", wait=30)])
        self.assertLess(time.monotonic() - began, 20)

    def test_clients_are_members_of_the_same_group(self):
        self.fetch("both")
        with Client(self.broker.port).connect("member") as member:
            member.subscribe("$share/both/both/#", options=1)
            self.take("both", 0)
            self.publish("both/1", 100)
            mine = self.take("both", 1, limit=1000)
            while len(mine) < 100:  # the others are the client's
                more = self.fetch("both", wait=1, limit=1000)
                if not more:
                    break
                mine += more
            theirs = member.take(100 - len(mine))
            self.assertEqual({str(i) for i in range(100)},
                             {x["payload"] for x in mine}
                             | {x.decode() for _, x in theirs})

    def test_large_messages_are_taken_as_there_is_room(self):
        self.fetch("large")
        payload = "x" * 900_000
        for first in range(0, 120, 3):
            self.api.post("/publish/bulk", [
                {"topic": "large/1", "payload": str(i) + payload, "qos": 1}
                for i in range(first, first + 3)])
        seen, mine, empty = set(), [], 0
        while empty < 2:  # until no more come without an acknowledgement
            more = self.fetch("large", wait=2, limit=10, lease=600)
            empty = 0 if more else empty + 1
            seen |= {x["payload"].rstrip("x") for x in more}
            mine += [{"id": x["id"]} for x in more]
        self.assertLess(60, len(seen))
        self.assertLess(len(seen), 120)
        time.sleep(16)  # The leases outlast the default of tcp_options.send_timeout.
        # This acknowledgement makes too little room for more, and takes effect all the same.
        in_flight = self.member("large")["inflight_cnt"]
        self.assertEqual([], self.settle("ack", "large", mine[:10]))
        wait_until(lambda: self.member("large")["inflight_cnt"] < in_flight,
                   "the node does not read the acknowledgements")
        self.assertEqual([], self.settle("ack", "large", mine[10:]))
        until = time.monotonic() + 60
        while len(seen) < 120 and time.monotonic() < until:
            more = self.fetch("large", wait=1, limit=10)
            fresh = {x["payload"].rstrip("x") for x in more}
            self.assertEqual(set(), fresh & seen)
            seen |= fresh
            self.assertEqual([], self.settle("ack", "large", more))
        self.assertEqual({str(i) for i in range(120)}, seen)

    def test_a_fetch_is_answered_just_after_the_member_was_kicked(self):
        self.fetch("kicked")
        for i in range(10):
            self.publish("kicked/1", 1, first=i)
            message, = self.fetch("kicked", wait=30)
            self.assertEqual(str(i), message["payload"])
            client_id = self.member("kicked")["clientid"]
            self.api.delete("/clients/" + urllib.parse.quote(client_id, safe=""))
            again = self.take("kicked", 1)
            self.assertEqual([str(i)], [x["payload"] for x in again])
            self.assertEqual([], self.settle("ack", "kicked", again))

    def test_fetches_that_are_sent_at_once_are_all_answered(self):
        self.fetch("pipelined")
        body = json.dumps({"topic": "pipelined/#"})
        request = (f"POST {self.api.base}/groups/pipelined/fetch HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                   f"Authorization: {self.api.headers['Authorization']}\r\n"
                   f"Content-Length: {len(body)}\r\n\r\n{body}")
        with socket.create_connection(("127.0.0.1", self.api.port), PATIENCE) as connection:
            connection.sendall(request.encode() * 8)
            answers = b""
            while answers.count(b'{"data":[]}') < 8:
                more = connection.recv(65_536)
                self.assertTrue(more, answers)
                answers += more

    def test_a_lease_outlasts_the_server_keep_alive(self):
        with Broker("mqtt.server_keepalive=1", http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            api.post("/groups/silent/fetch", {"topic": "s"})
            api.post("/publish", {"topic": "s", "payload": "1", "qos": 1})
            message, = api.post("/groups/silent/fetch", {"topic": "s", "wait": 30})["data"]
            time.sleep(3)
            self.assertEqual({"unknown": []},
                             api.post("/groups/silent/ack", {"ids": [message["id"]]}))

    def test_a_kill_loses_nothing(self):
        everything = {str(i) for i in range(100)}
        with tempfile.TemporaryDirectory() as data:
            with Broker(data_dir=data, http=True) as broker, \
                    Api(broker, administrator(broker)) as api:
                api.post("/groups/jobs/fetch", {"topic": "jobs/#"})
                api.post("/publish/bulk", [
                    {"topic": "jobs/1", "payload": x, "qos": 1}
                    for x in everything])
                some = api.post("/groups/jobs/fetch", {
                    "topic": "jobs/#", "wait": 5, "limit": 10})["data"]
                api.post("/groups/jobs/ack", {"ids": [x["id"] for x in some]})
                done = {x["payload"] for x in some}
                broker.end(signal.SIGKILL)
            with Broker(data_dir=data, http=True) as broker, \
                    Api(broker, administrator(broker, "later")) as api:
                left = set()
                until = time.monotonic() + 30
                while left | done != everything and time.monotonic() < until:
                    left |= {x["payload"] for x in api.post(
                        "/groups/jobs/fetch",
                        {"topic": "jobs/#", "wait": 1})["data"]}
                self.assertEqual(everything, left | done)

    def test_a_message_that_keeps_failing_becomes_a_dead_letter(self) -> None:
        def fetch(api: Api, count: int, **more: int) -> str:
            (message,) = api.post("/groups/poison/fetch",
                                  {"topic": "p/#", "wait": 30, **more})["data"]
            self.assertEqual(("bad", count), (message["payload"], message["delivery_count"]))
            return str(message["id"])

        data = self.enterContext(tempfile.TemporaryDirectory())
        limit = "http.consumer_max_deliveries=3"
        with Broker(limit, data_dir=data, http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            api.post("/groups/poison/fetch", {"topic": "p/#"})
            api.post("/publish", {"topic": "p/1", "payload": "bad", "qos": 1,
                                  "properties": {"content_type": "text/plain"}})
            api.post("/groups/poison/return", {"ids": [fetch(api, 1)]})
            fetch(api, 2, lease=1)
            fetch(api, 3)
            broker.end(signal.SIGKILL)
        with Broker(limit, data_dir=data, http=True) as broker, \
                Api(broker, administrator(broker, "later")) as api:
            api.post("/groups/poison/return", {"ids": [fetch(api, 3, max_deliveries=0)]})
            self.assertEqual([], api.get("/dead_letters")["data"])
            api.post("/groups/poison/return", {"ids": [fetch(api, 4)]})
            eventually(lambda: api.get("/dead_letters")["data"])
            (letter,) = api.get("/dead_letters/group:poison")["data"]
            self.assertEqual(("p/1", "bad"), (letter["topic"], letter["payload"]))
            self.assertIn("4 deliveries", letter["reason"])
            self.assertEqual([], api.post("/groups/poison/fetch",
                                          {"topic": "p/#", "wait": 2})["data"])
            api.post("/dead_letters/group:poison/replay", {})
            (again,) = api.post("/groups/poison/fetch", {"topic": "p/#", "wait": 30})["data"]
            self.assertEqual((1, {"content_type": "text/plain"}),
                             (again["delivery_count"], again["properties"]))

    def test_a_message_stays_in_its_group_while_the_dead_letter_store_is_full(self) -> None:
        with Broker("durable.dead_letter_max_bytes=1MB", http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            def reject() -> int:
                (message,) = api.post("/groups/full/fetch", {
                    "topic": "f", "wait": 30, "max_deliveries": 1})["data"]
                api.post("/groups/full/return", {"ids": [message["id"]]})
                return int(message["delivery_count"])

            api.post("/groups/full/fetch", {"topic": "f"})
            for _ in range(2):
                api.post("/publish", {"topic": "f", "payload": "x" * 600_000, "qos": 1})
                reject()
            eventually(lambda: "dead_letters_full" in str(api.get("/alarms")))
            api.post("/publish", {"topic": "f", "payload": "kept", "qos": 1})
            self.assertEqual([1, 2, 3], [reject() for _ in range(3)])

    def test_bad_groups_are_refused(self):
        for group, topic in (("a%2Fb", "t"), ("a+", "t"), ("g", "a/#/b"),
                             ("g", "")):
            answer = self.api.post(f"/groups/{group}/fetch", {"topic": topic},
                                   400)
            self.assertEqual("BAD_REQUEST", answer["code"])


if __name__ == "__main__":
    unittest.main()
