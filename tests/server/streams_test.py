#!/usr/bin/env python3
"""Streams on a single node: their API, replay over HTTP and MQTT, rights, limits and crashes."""

import collections
import pathlib
import signal
import tempfile
import time
import unittest
from typing import Any

from tests.support.api import Api, administrator, log_in
from tests.support.broker import IS_SANITIZED, Broker, ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.packets import PUBACK, UNSUBACK, UNSUBSCRIBE, packet, publish_packet, string
from tests.support.streams import (SMALL, messages_path, publish_all, receive, replay, starting_at,
                                   user_property)
from tests.support.tenants import NOT_AUTHORIZED, disconnect_reason, listeners_of
from tests.support.waiting import wait_until

DURABLE = {"clean": False, "expiry": 3_600}
EARLIEST = starting_at("earliest")
FILTER_INVALID, OFFSET_INVALID, BY_OPERATOR = 0x8F, 0x83, 0x98
STREAM_BYTES = "troupe_waiting_stream_bytes"
#: Messages reach the disk at once, so readers meet both ways of reading.
SETTINGS = ("allow_anonymous=true", "shards.count=4", "storage.flush_interval=100ms")


def numbered(prefix: str, numbers: range, topics: int = 7) -> list[tuple[str, bytes]]:
    return [(f"{prefix}/{i % topics}", b"%d" % i) for i in numbers]


def by_topic(messages: Any) -> dict[str, list[bytes]]:
    found = collections.defaultdict(list)
    for topic, payload in messages:
        found[topic].append(payload)
    return found


def pairs(readings: Any) -> list[tuple[str, bytes]]:
    return [(x.topic, x.payload) for x in readings]


class StreamCase(unittest.TestCase):
    broker: Any
    api: Any

    def create(self, name: str, query: str = "", **fields: object) -> Any:
        """Creates a stream of the topics below its name."""
        return self.api.post(f"/streams{query}",
                             {"name": name, "topic_filter": f"{name}/#", **SMALL, **fields})

    def client(self, name: str, listener: str = "default", version: int = 5, **how: Any) -> Any:
        made = self.enterContext(Client(self.broker.port_of(f"tcp:{listener}"), version))
        return made.connect(name, **how)


class OneBroker(StreamCase):
    """Each test has streams and topics of its own."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(*SETTINGS, *listeners_of("north", "south"),
                                                  http=True))
        cls.api = cls.enterClassContext(log_in(cls.broker))
        for name in ("north", "south"):
            cls.api.post(f"/mt/ns/{name}", status=204)

    def setUp(self) -> None:
        self.api.connection.close()

    def test_a_stream_is_managed_with_the_api_and_with_ctl(self) -> None:
        made = self.api.post("/streams", {"name": "managed", "topic_filter": "managed/+",
                                          "is_lastvalue": False})
        self.assertEqual(("managed/+", 0, None),
                         (made["topic_filter"], made["messages"], made["oldest_at"]))
        publish_all(self.client("manager"), numbered("managed", range(5)))
        changed = self.api.put("/stream/managed", {"data_retention_period": 7_200_000, **SMALL})
        self.assertEqual(("2h", SMALL["limits"], 5, 4 << 20), tuple(
            changed[x] for x in ("data_retention_period", "limits", "messages", "max_bytes")))
        self.assertIn(changed, self.api.get("/streams")["data"])
        self.assertEqual("3h", self.broker.ask("stream", "set", "managed", "--retention", "3h")[
            "data_retention_period"])
        self.assertRegex(self.broker.ctl("stream", "list").stdout, r"managed +managed/\+ +3h +5 ")
        printed = self.broker.ctl("stream", "read", "managed", "--topic", "managed/3").stdout
        self.assertRegex(printed, r"managed/3 +manager +3")
        self.assertNotIn("managed/2", printed)
        self.assertEqual(0, self.broker.ctl("stream", "delete", "managed").returncode)
        self.api.get("/stream/managed", 404)
        self.api.delete("/stream/managed", 404)
        self.broker.ask("stream", "create", "managed", "managed/#", "--max-shard-bytes", "1MB")
        self.assertEqual([], replay(self.api, "managed"))

    def test_invalid_requests_are_refused_with_their_cause(self) -> None:
        self.create("strict")
        self.create("another")
        valid = {"name": "new", "topic_filter": "new/#"}
        for wrong, cause in (
                ({"name": "strict"}, "exists already"), ({"name": "a/b"}, "letters, digits"),
                ({"topic_filter": "a/#/b"}, "not a topic filter"),
                ({"topic_filter": "$SYS/#"}, "begins with $"),
                ({"topic_filter": "a" * 513}, "512 bytes"), ({"is_lastvalue": True}, "retained"),
                ({"data_retention_period": "0s"}, "from 1s"),
                ({"data_retention_period": "soon"}, '"soon"'),
                ({"limits": {"max_shard_message_bytes": "1KB"}}, "at least 1MB"),
                ({"limits": {"max_shard_message_bytes": "99999999GB"}}, "durable.stream_share")):
            self.assertIn(cause, self.api.post("/streams", {**valid, **wrong}, 400)["message"])
        self.api.post("/streams?namespace=nobody", valid, 404)
        self.api.get("/stream/new", 404)
        self.api.put("/stream/strict", {"topic_filter": "other/#"}, 400)
        self.api.put("/stream/strict", {"limits": {"max_shard_message_bytes": "99999999GB"}}, 400)
        foreign = self.api.get(messages_path("another"))["meta"]["cursor"]
        for query, cause in (
                ({"from": "20261230"}, "from has to be a time"), ({"to": "-5"}, 'not "-5"'),
                ({"from": "1h", "to": "2h"}, "earlier"), ({"topic": "a+"}, "not a topic filter"),
                ({"cursor": foreign[:-3]}, "damaged"), ({"cursor": foreign}, "another stream")):
            self.assertIn(cause, self.api.get(messages_path("strict", **query), 400)["message"])
        reader = self.client("strict-reader")
        for wrong_filter in ("$stream/none", "$stream/+", "$stream/strict/",
                             "$share/g/$stream/strict"):
            reader.subscribe(wrong_filter, 1, code=FILTER_INVALID)
        for offset in ("yesterday", int(time.time())):
            reader.subscribe("$stream/strict", 1, starting_at(offset), OFFSET_INVALID)

    def test_http_selects_by_time_topic_and_publisher(self) -> None:
        self.create("http")
        began = time.time()
        first, second = self.client("http-1"), self.client("http-2")
        sent = numbered("http", range(150))
        publish_all(first, sent[:100])
        first.publish("http/0", b"at QoS 0")
        publish_all(second, sent[100:])
        rows = replay(self.api, "http", limit=11)
        self.assertEqual(by_topic(sent),
                         by_topic((x["topic"], x["payload"].encode()) for x in rows))
        times = [x["ts"] for x in rows]
        self.assertEqual(sorted(times), times)
        self.assertAlmostEqual(began, times[0] / 1e6, delta=60)

        def expect(kept: Any, **query: object) -> None:
            self.assertCountEqual([x for x in rows if kept(x)], replay(self.api, "http", **query))
        expect(lambda x: x["topic"] == "http/3", topic="http/3")
        expect(lambda x: int(x["payload"]) >= 100, clientid="http-2")
        expect(lambda x: times[30] <= x["ts"] < times[120], **{"from": times[30], "to": times[120]})
        expect(lambda x: True, **{"from": "1h"})
        expect(lambda x: False, to="1h")
        expect(lambda x: False, clientid="nobody")

        end = self.api.get(messages_path("http", limit=1_000))["meta"]
        self.assertEqual((False, False), (end["hasnext"], end["gap"]))
        second.send_data(publish_packet(5, "http/raw", b"\xff", 1,
                                        properties=user_property("unit", "C")))
        second.expect(PUBACK)
        [later] = replay(self.api, "http", cursor=end["cursor"])
        self.assertEqual(("/w==", "base64", {"unit": "C"}),
                         (later["payload"], later["payload_encoding"], later["user_properties"]))

    def test_a_replay_joins_live_messages_without_gap_or_repetition(self) -> None:
        self.create("live")
        writer, reader = self.client("live-writer"), self.client("live-reader")
        sent = numbered("live", range(1_500))
        publish_all(writer, sent[:1_200])
        reader.subscribe("$stream/live", 2, EARLIEST, code=1)
        readings = []
        for start in range(1_200, 1_500, 100):
            publish_all(writer, sent[start:start + 100])
            readings += receive(reader, 500)
        self.assertEqual(by_topic(sent), by_topic(pairs(readings)))
        self.assertEqual({("key", "ts")}, {tuple(sorted(x.properties)) for x in readings})
        self.assertEqual({"live-writer"}, {x.properties["key"] for x in readings})
        self.assertEqual(["$stream/live"], [
            x["topic"] for x in self.api.get("/clients/live-reader/subscriptions")])

        times = [int(x.properties["ts"]) for x in readings if x.topic == "live/2"]
        seeker, old = self.client("live-seeker"), self.client("live-old", version=4)
        seeker.subscribe("$stream/live/live/2", 0, starting_at(times[-2]))
        old.subscribe("$stream/live", 1)
        reader.send_data(packet(UNSUBSCRIBE << 4 | 2, b"\0\2\0" + string("$stream/live")))
        self.assertEqual(0, reader.expect(UNSUBACK)[-1])
        publish_all(writer, [("live/2", b"last")])
        self.assertEqual([*by_topic(sent)["live/2"][-2:], b"last"],
                         [x.payload for x in receive(seeker, 3)])
        self.assertEqual([("live/2", b"last")], old.take(1))
        reader.ping()

    def test_a_reader_at_qos_0_gets_more_than_its_socket_takes(self) -> None:
        self.create("bulk", limits={"max_shard_message_bytes": "16MB"})
        publish_all(self.client("bulk-writer"), [(f"bulk/{i}", bytes(50_000)) for i in range(160)])
        reader = self.client("bulk-reader")
        reader.subscribe("$stream/bulk", 0, EARLIEST)
        self.assertEqual(160, len({x.topic for x in receive(reader, 160)}))

    def test_many_readers_take_turns(self) -> None:
        self.create("crowd")
        sent = numbered("crowd", range(20))
        publish_all(self.client("crowd-writer"), sent[:10])
        readers = [self.client(f"crowd-{i}") for i in range(40)]
        for reader in readers:
            reader.subscribe("$stream/crowd", 0, EARLIEST)
        for reader in readers[::2]:
            reader.socket.close()
        publish_all(self.client("crowd-writer"), sent[10:])
        for reader in readers[1::2]:
            self.assertEqual(by_topic(sent), by_topic(pairs(receive(reader, 20))))

    def test_a_durable_session_continues_where_it_left(self) -> None:
        self.create("durable")
        writer = self.client("durable-writer")
        sent = numbered("durable", range(30), topics=1)
        publish_all(writer, sent[:20])
        with Client(self.broker.port).connect("away", receive_maximum=5, **DURABLE) as reader:
            reader.subscribe("$stream/durable", 1, EARLIEST)
            self.assertEqual(sent[:10], pairs(receive(reader, 10)))
            receive(reader, 5, acknowledges=False)
        wait_until(lambda: not self.api.get("/clients/away")["connected"])
        publish_all(writer, sent[20:])
        reader = self.client("away", **DURABLE)
        self.assertEqual(sent[10:], pairs(receive(reader, 20)))
        reader.subscribe("$stream/durable", 1, EARLIEST)  # Libraries repeat it.
        publish_all(writer, [("durable/0", b"next")])
        self.assertEqual([("durable/0", b"next")], pairs(receive(reader, 1)))
        reader.subscribe("$stream/durable", 1, starting_at(10**15))
        self.assertEqual(sent[:1], pairs(receive(reader, 1)))

    def test_a_reader_is_told_that_retention_has_overtaken_it(self) -> None:
        self.create("short")
        writer = self.client("short-writer")
        with Client(self.broker.port).connect("slow", **DURABLE) as reader:
            reader.subscribe("$stream/short", 1)
        wait_until(lambda: not self.api.get("/clients/slow")["connected"])
        cursor = self.api.get(messages_path("short"))["meta"]["cursor"]
        publish_all(writer, [("short/a", b"%d" % i + bytes(100_000)) for i in range(20)])
        self.assertLessEqual(self.api.get("/stream/short")["bytes"], 1 << 20)
        page = self.api.get(messages_path("short", cursor=cursor, limit=1))
        self.assertTrue(page["meta"]["gap"])
        self.assertFalse(
            self.api.get(messages_path("short", cursor=page["meta"]["cursor"]))["meta"]["gap"])
        first, second = receive(self.client("slow", **DURABLE), 2)
        self.assertEqual(("true", None), (first.properties["gap"], second.properties.get("gap")))
        self.assertEqual(page["data"][0]["ts"], int(first.properties["ts"]))
        self.assertEqual(1, self.broker.metric("troupe_streams_gaps"))
        self.api.put("/stream/short", {"data_retention_period": "1s"})
        wait_until(lambda: self.api.get("/stream/short")["messages"] == 0, interval=0.1)

    def test_deleting_a_stream_disconnects_its_readers_once(self) -> None:
        self.create("doomed")
        reader = self.client("doomed-reader", **DURABLE)
        reader.subscribe("$stream/doomed", 1)
        self.api.delete("/stream/doomed")
        self.assertEqual(BY_OPERATOR, disconnect_reason(reader))
        self.assertTrue(self.client("doomed-reader", **DURABLE).session_present)
        self.assertEqual([], self.api.get("/clients/doomed-reader/subscriptions"))

    def test_payloads_need_their_scope(self) -> None:
        self.create("secret")
        viewer = self.enterContext(log_in(self.broker, "vera", "viewer"))
        viewer.get("/stream/secret")
        viewer.get(messages_path("secret"), 403)
        viewer.delete("/stream/secret", 403)

    def test_a_tenant_has_only_its_own_streams(self) -> None:
        north = self.enterContext(log_in(self.broker, "nora", "ns:north::administrator"))
        north.post("/streams", {"name": "own", "topic_filter": "#", **SMALL})
        self.create("own", "?namespace=south")
        self.create("office", topic_filter="+/own/#")
        for tenant in ("north", "south"):
            publish_all(self.client(f"{tenant}-writer", tenant), [("own/t", tenant.encode())])
        self.assertEqual([("own/t", "north")],
                         [(x["topic"], x["payload"]) for x in replay(north, "own", topic="own/t")])
        self.assertEqual(["south"],
                         [x["payload"] for x in replay(self.api, "own", namespace="south")])
        self.assertCountEqual(["north/own/t", "south/own/t"],
                              [x["topic"] for x in replay(self.api, "office")])
        self.assertEqual([("own", "#")], [(x["name"], x["topic_filter"])
                                          for x in north.get("/streams")["data"]])
        for command in ("read", "set", "delete"):
            self.assertIn("--namespace", self.broker.ctl("stream", command, "own").stderr)
        self.assertEqual('there is no stream "office"', north.get("/stream/office", 404)["message"])
        north.get(messages_path("own", namespace="south"), 404)
        north.post("/streams?namespace=south", {"name": "new", "topic_filter": "#"}, 404)
        refusal = north.put("/stream/own", {"limits": {"max_shard_message_bytes": "9999999GB"}},
                            400)
        self.assertIn("the tenant's share", refusal["message"])
        reader = self.client("north-reader", "north")
        reader.subscribe("$stream/office", 1, code=FILTER_INVALID)
        reader.subscribe("$stream/own", 1, EARLIEST)
        self.assertEqual([("own/t", b"north")], pairs(receive(reader, 1)))
        self.broker.ask("tenant", "delete", "south")
        self.assertNotIn("south", [x["namespace"] for x in self.api.get("/streams")["data"]])


class OwnBroker(StreamCase):
    def use(self, broker: Any) -> None:
        self.broker = self.enterContext(broker)
        self.api = self.enterContext(Api(broker, administrator(broker, f"key-{broker.pid}")))
        wait_until(lambda: self.api.ask("GET", "/streams")[0] == 200)

    def fill(self, count: int, size: int, *settings: str) -> list[tuple[str, bytes]]:
        self.use(Broker("allow_anonymous=true", *settings, http=True))
        self.create("big", limits={"max_shard_message_bytes": "8MB"})
        sent = [(topic, text.ljust(size)) for topic, text in numbered("big", range(count), 200)]
        publish_all(self.client("writer"), sent)
        return sent

    def stalled_readers(self, count: int) -> list[Any]:
        readers = [self.client(f"stalled-{i}", receive_maximum=1) for i in range(count)]
        for reader in readers:
            reader.subscribe("$stream/big", 1, EARLIEST)
        return readers

    def test_200_readers_share_the_memory_of_their_node(self) -> None:
        sent = self.fill(600, 10_000)
        before = self.broker.resident()
        last = self.stalled_readers(200)[-1]
        self.assertEqual(by_topic(sent), by_topic(pairs(receive(last, len(sent)))))
        if not IS_SANITIZED:
            self.assertLess(self.broker.resident() - before, 200 << 20)
        self.assertLess(self.broker.metric(STREAM_BYTES), 65 << 20)
        wait_until(lambda: self.broker.metric(STREAM_BYTES) == 0, interval=0.2)

    def test_readers_that_do_not_read_starve_nobody_and_lose_nothing(self) -> None:
        sent = self.fill(300, 10_000, "durable.stream_read_memory=1MB", "node.reactors=2",
                         "shards.count=16")
        readers = self.stalled_readers(30)
        self.assertLess(self.broker.metric(STREAM_BYTES), 2 << 20)
        self.assertLess(len(self.api.get(messages_path("big"))["data"]), 10)
        self.assertEqual(by_topic(sent), by_topic((x["topic"], x["payload"].encode())
                                                  for x in replay(self.api, "big")))
        for reader in (readers[-1], readers[0]):
            self.assertEqual(by_topic(sent), by_topic(pairs(receive(reader, len(sent)))))
        self.assertGreater(self.broker.metric("troupe_streams_evictions"), 0)

    def test_an_http_response_counts_until_its_client_takes_it(self) -> None:
        self.fill(120, 100_000, "durable.stream_read_memory=256MB", "shards.count=16")
        self.api.connection.request("GET", "/api/v5" + messages_path("big", limit=120),
                                    headers=self.api.headers)
        response = self.api.connection.getresponse()
        self.assertGreater(self.broker.metric(STREAM_BYTES), 12_000_000)
        response.read()
        wait_until(lambda: self.broker.metric(STREAM_BYTES) == 0, interval=0.1)

    def test_a_message_wakes_only_the_readers_that_match(self) -> None:
        self.fill(0, 0, "shards.count=1", "node.reactors=1")
        writer, readers = self.client("live"), [self.client(f"r{i}") for i in range(40)]
        for i, reader in enumerate(readers):
            reader.subscribe(f"$stream/big/big/{i}/#", 1)
        for i, reader in enumerate(readers[:12]):
            if i == 2:  # All readers have reached the end by now.
                before = self.broker.metric("troupe_streams_pages")
            publish_all(writer, [(f"big/{i}", b"news")])
            self.assertEqual([(f"big/{i}", b"news")], pairs(receive(reader, 1)))
        self.assertLess(self.broker.metric("troupe_streams_pages") - before, 40)

    def test_the_acl_decides_about_the_stream_and_about_each_message(self) -> None:
        rules = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "acl.toml"
        rules.write_text("""no_match = "deny"
            [[rule]]
            permission = "allow"
            client = "writer"
            topics = ["#"]
            [[rule]]
            permission = "allow"
            client = "reader"
            topics = ["$stream/plant", "plant/open"]""")
        self.use(ConfiguredBroker(f'[auth.acl]\nfile = "{rules}"\n', *SETTINGS, http=True))
        self.create("plant")
        self.create("office")
        publish_all(self.client("writer"), [("plant/closed", b"1"), ("plant/open", b"2")])
        reader = self.client("reader", **DURABLE)
        reader.subscribe("$stream/office", 1, code=NOT_AUTHORIZED)
        reader.subscribe("$stream/plant", 1, EARLIEST)
        self.assertEqual([("plant/open", b"2")], pairs(receive(reader, 1)))
        publish_all(self.client("writer"), [("plant/closed", b"3"), ("plant/open", b"4")])
        self.assertEqual([("plant/open", b"4")], pairs(receive(reader, 1)))
        self.assertEqual(2, self.broker.metric("troupe_streams_delivered"))
        self.broker.end()
        self.assertNotIn("messages.discarded", self.broker.log())

    def test_messages_and_readers_survive_a_crash_and_a_restore(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.use(Broker(*SETTINGS, http=True, data_dir=folder / "data"))
        self.create("plant")
        reader = self.client("reader", **DURABLE)
        reader.subscribe("$stream/plant", 1)
        sent = numbered("plant", range(400))
        publish_all(self.client("writer"), sent)
        missing = set(sent) - set(pairs(receive(reader, 150)))
        self.broker.end(signal.SIGKILL)

        self.use(Broker(*SETTINGS, http=True, data_dir=folder / "data"))
        reader = self.client("reader", **DURABLE)
        while missing:
            missing -= set(pairs(receive(reader, 1)))
        publish_all(self.client("writer"), numbered("plant", range(400, 410)))
        rows = replay(self.api, "plant", limit=1_000)
        self.assertEqual(list(range(410)), sorted(int(x["payload"]) for x in rows))
        self.broker.ask("backup", folder / "backup")
        self.broker.end()
        for words in (("data", "check", "--data-dir", folder / "data"),
                      ("restore", folder / "backup", "--data-dir", folder / "new")):
            done = troupe(*words)
            self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        self.use(Broker(*SETTINGS, http=True, data_dir=folder / "new"))
        self.assertCountEqual(rows, replay(self.api, "plant", clientid="writer"))


if __name__ == "__main__":
    unittest.main()
