#!/usr/bin/env python3
"""`mqtt.copy_per_subscription`: one copy of a message for each subscription that matches."""

import os
import signal
import struct
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import (PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, SUBACK,
                                   acknowledgement, publish_packet, read_publish, subscribe_packet)
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

ALL = "mqtt.copy_per_subscription=all"
TOPIC = "atm/7/cash"
FILTERS = (TOPIC, "atm/#", "atm/+/cash")
NO_LOCAL, RETAIN_AS_PUBLISHED = 4, 8


class Flow:
    """A client like Node-RED, with an input for each filter. It remembers QoS 2 exchanges."""

    def __init__(self, case, name, *options, durable=True, version=5, receive_maximum=0):
        self.case, self.name, self.options, self.version = case, name, options, version
        self.durable, self.receive_maximum = durable, receive_maximum
        self.accepts_merged = False
        self.held = set()
        self.got = []

    def connect(self, port):
        self.client = self.case.enterContext(Client(port, self.version)).connect(
            self.name, not self.durable, expiry=600 * self.durable,
            receive_maximum=self.receive_maximum)
        if not self.client.session_present:
            for number, options in enumerate(self.options):
                self.client.subscribe(FILTERS[number], options, bytes([0x0B, number + 1]))
        return self

    def leave(self):
        self.client.send(0xE0)
        self.case.assertIsNone(self.client.receive())
        return self

    def step(self, answers=True):
        """Handles one packet."""
        kind, first, body = self.client.receive()
        if kind == PUBREL:
            identifier, = struct.unpack_from(">H", body)
            self.held.discard(identifier)
            answer = acknowledgement(PUBCOMP, identifier)
        else:
            message = read_publish(self.version, first, body)
            self.case.assertTrue(len(message.properties) <= 2 or self.accepts_merged, message)
            if message.qos < 2 or message.identifier not in self.held:
                self.got.append(message)
            if message.qos == 2:
                self.held.add(message.identifier)
            answer = acknowledgement(PUBACK + message.qos - 1, message.identifier) * bool(
                message.qos)
        if answers:
            self.client.send_data(answer)

    def of_input(self, number):
        return [x for x in self.got if x.properties == bytes([0x0B, number])]

    def payloads(self, number):
        return [x.payload for x in self.of_input(number)]

    def read_until(self, payload, inputs=None):
        for number in inputs or range(1, len(self.options) + 1):
            while payload not in self.payloads(number):
                self.step()
        return self


class Case(unittest.TestCase):
    def publish(self, port, payloads, qos=2, topic=TOPIC, retain=False):
        with Client(port).connect("atm") as atm:
            for payload in payloads:
                atm.send_data(publish_packet(5, topic, payload, qos, retain=retain))
                atm.expect(PUBACK if qos == 1 else PUBREC)
                if qos == 2:
                    atm.send_data(acknowledgement(PUBREL, 1))
                    atm.expect(PUBCOMP)

    def check_live_copies(self, port, other_port):
        for durable in (False, True):
            for levels in ((0, 0), (1, 1), (2, 2), (0, 1, 2)):
                with self.subTest(durable=durable, levels=levels):
                    flow = Flow(self, f"live{durable}{levels}", *levels, durable=durable)
                    flow.connect(port)
                    self.publish(other_port, [b"first", b"end"])
                    flow.read_until(b"end")
                    for number, qos in enumerate(levels, 1):
                        self.assertEqual([(b"first", qos, False), (b"end", qos, False)],
                                         [(x.payload, x.qos, x.dup) for x in flow.of_input(number)])

    def check_interruption(self, port, interrupt):
        """Each flow stops at another packet. `interrupt` returns the next port."""
        sent = [b"0", b"1", b"2", b"3"]
        flows = [(Flow(self, f"{levels}{quota}{steps}", *levels, receive_maximum=quota), steps)
                 for levels in ((1, 1), (2, 2), (1, 2, 2)) for quota in (1, 20)
                 for steps in range(6)]
        for flow, _ in flows:
            flow.connect(port)
        self.publish(port, sent)
        for flow, steps in flows:
            for _ in range(steps):
                flow.step()
            flow.step(answers=False)
        port = interrupt()
        self.publish(port, [b"end"])
        for flow, _ in flows:
            flow.connect(port).read_until(b"end")
            for number, qos in enumerate(flow.options, 1):
                got = flow.payloads(number)
                why = f"{flow.name}, input {number}: {got}"
                first_arrivals = list(dict.fromkeys(got))
                self.assertEqual([*sent, b"end"], got if qos == 2 else first_arrivals, why)


class OneNode(Case):
    def test_each_input_gets_a_copy_with_its_identifier_and_qos(self):
        port = self.enterContext(Broker(ALL)).port
        self.check_live_copies(port, port)

    def test_each_copy_has_the_options_of_its_subscription(self):
        port = self.enterContext(Broker(ALL)).port
        never_retained = 0x20
        for durable in (False, True):
            flow = Flow(self, f"own{durable}", *(x | 1 | never_retained for x in (
                NO_LOCAL, RETAIN_AS_PUBLISHED, 0)), durable=durable).connect(port)
            flow.client.publish(TOPIC, b"own")
            flow.read_until(b"own", (2, 3))
            if durable:
                flow.client.flush()
                flow.leave()
            self.publish(port, [b"end"], retain=True)
            if durable:
                flow.connect(port)
            flow.read_until(b"end")
            self.assertEqual([[(b"end", False)], [(b"own", False), (b"end", True)],
                              [(b"own", False), (b"end", False)]],
                             [[(x.payload, x.retain) for x in flow.of_input(n)] for n in (1, 2, 3)])

    def test_the_setting_names_the_clients(self):
        for settings, copies in (((), (1, 1, 1)), ((ALL,), (2, 2, 2)),
                                 (("mqtt.copy_per_subscription=mqtt5",), (2, 2, 1))):
            with self.subTest(settings), Broker(*settings) as broker:
                flows = [Flow(self, name, 1, 1, **shape).connect(broker.port) for name, shape in (
                    ("transient", {"durable": False}), ("durable", {}), ("old", {"version": 4}))]
                self.publish(broker.port, [b"first", b"end"], 1)
                for flow in flows:
                    flow.accepts_merged = True
                    while not flow.got or flow.got[-1].payload != b"end":
                        flow.step()
                self.assertEqual(copies, tuple(len(x.got) - 1 for x in flows))

    def test_a_backlog_and_a_full_queue_lose_no_copy(self):
        port = self.enterContext(Broker(ALL, "mqtt.max_mqueue_len=3")).port
        sent = [b"%d" % x for x in range(60)]
        away, slow = ([Flow(self, f"{name}{levels}", *levels, receive_maximum=1).connect(port)
                       for levels in ((1, 1), (1, 2, 2))] for name in ("away", "slow"))
        for flow in away:
            flow.leave()
        self.publish(port, sent)
        for flow in slow + [x.connect(port) for x in away]:
            flow.read_until(sent[-1])
            for number, qos in enumerate(flow.options, 1):
                self.assertEqual([(x, qos, False) for x in sent],
                                 [(x.payload, x.qos, x.dup) for x in flow.of_input(number)])

    def test_stored_qos_0_has_its_copies_and_passes_no_copy_that_waits(self):
        port = self.enterContext(Broker(ALL, "mqtt.offline_qos0=true")).port
        flow = Flow(self, "away", 1, 1, 0, receive_maximum=1).connect(port).leave()
        with Client(port).connect("atm") as atm:
            atm.publish_acked(TOPIC, b"1")
            atm.publish(TOPIC, b"0")
            atm.publish_acked(TOPIC, b"end")
        flow.connect(port).read_until(b"end")
        self.assertEqual([[b"1", b"0", b"end"]] * 3, [flow.payloads(x) for x in (1, 2, 3)])

    def test_a_qos_2_copy_waits_for_no_puback(self):
        broker = self.enterContext(Broker(ALL))
        for first_qos in (2, 1):
            flow = Flow(self, f"flow{first_qos}", 2, 1).connect(broker.port)
            self.publish(broker.port, [b"unlock"], first_qos)
            for _ in range(2):
                flow.step(answers=False)
            self.publish(broker.port, [b"lock"])
            # The answer follows all copies that have their Packet Identifiers.
            flow.client.send_data(subscribe_packet(5, "marker", 1))
            kinds = iter(lambda: flow.client.receive()[0], SUBACK)
            self.assertEqual([PUBLISH] * 2, list(kinds))

    def test_a_takeover_goes_on_with_the_open_copies(self):
        port = self.enterContext(Broker(ALL)).port
        self.check_interruption(port, lambda: port)

    def test_a_crash_loses_no_copy_and_repeats_none_at_qos_2(self):
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        broker = self.enterContext(Broker(ALL, data_dir=data))

        def crash():
            broker.end(signal.SIGKILL)
            return self.enterContext(Broker(ALL, data_dir=data)).port

        self.check_interruption(broker.port, crash)

    def test_a_crash_repeats_no_stored_copy_at_qos_0(self):
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        with Broker(ALL, "mqtt.offline_qos0=true", data_dir=data) as broker:
            flow = Flow(self, "flow", 1, 0).connect(broker.port)
            self.publish(broker.port, [b"open"], 1)
            for _ in range(2):
                flow.step(answers=False)
            broker.end(signal.SIGKILL)
        with Broker(ALL, "mqtt.offline_qos0=true", data_dir=data) as broker:
            self.publish(broker.port, [b"end"], 1)
            flow.connect(broker.port).read_until(b"end", [1])
            self.assertEqual([2, 1], [flow.payloads(x).count(b"open") for x in (1, 2)])

    def test_a_tenant_gets_its_own_copies_without_the_mountpoint(self):
        broker = self.enterContext(Broker(ALL, "allow_anonymous=true",
                                          *listeners_of("north", "south"), http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        for name in ("north", "south"):
            api.post(f"/mt/ns/{name}", status=204)
        north, south = (broker.port_of(f"tcp:{x}") for x in ("north", "south"))
        flows = [Flow(self, "live", 1, 2, durable=False).connect(north),
                 Flow(self, "away", 1, 2).connect(north).leave()]
        self.publish(south, [b"foreign"])
        self.publish(north, [b"end"])
        flows[1].connect(north)
        for flow in flows:
            self.assertEqual([(TOPIC, b"end")] * 2,
                             [(x.topic, x.payload) for x in flow.read_until(b"end").got])

    def test_a_receipt_is_discarded_only_with_its_last_copy(self):
        broker = self.enterContext(Broker(ALL, http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        for durable in (False, True):
            flow = Flow(self, f"device{durable}", 1, 1, durable=durable).connect(broker.port)
            for reasons, state in (((0x80, 0), "acknowledged"), ((0x80, 0x80), "discarded")):
                receipt = api.post("/publish", {"topic": TOPIC, "payload": "open", "qos": 1,
                                                "receipt_for": flow.name})["id"]
                for _ in reasons:
                    flow.step(answers=False)
                for copy, reason in zip(flow.got[-2:], reasons):
                    flow.client.send(PUBACK << 4, struct.pack(">HB", copy.identifier, reason))
                eventually(lambda: api.get(f"/receipts/{receipt}")["state"] == state,
                           lambda: api.get(f"/receipts/{receipt}"))


@long_tier
@unittest.skipUnless(os.environ.get("TROUPE_TEST_RAFT") == "1", "built without the cluster")
class InACluster(Case):
    def test_copies_pass_feeds_and_outlive_their_node(self):
        cluster = self.enterContext(Cluster(ALL, "shards.count=2", TOLERATE_SLOW_DISKS,
                                            TOLERATE_STALLS, edges=1))
        cluster.wait_until_placed()
        lost, edge = cluster.storing[0], cluster.edges[0]
        self.check_live_copies(edge.port, lost.port)

        def crash():
            lost.kill()
            return edge.port

        self.check_interruption(lost.port, crash)


if __name__ == "__main__":
    unittest.main()
