"""`troupe ctl move take`, `back` and `status`.

`TROUPE_TEST_SESSIONS` sets the size of the branch in `Size`, which prints its times.
"""

import functools
import json
import os
import pathlib
import select
import signal
import socket
import statistics
import struct
import subprocess
import tempfile
import threading
import time
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import PROGRAM, SIXTEEN_SHARDS, Broker
from tests.support.broker_pair import EMQX, OtherBroker
from tests.support.client import Client, TlsClient
from tests.support.cluster import Cluster
from tests.support.device_pki import Ca
from tests.support.emqx_stand_ins import EmqxApi, PriorityQueue
from tests.support.packets import (CONNECT, DISCONNECT, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL,
                                   SUBACK, UNSUBACK, UNSUBSCRIBE, Will, acknowledgement,
                                   connect_packet, publish_packet, read_packet, read_publish,
                                   string, subscribe_packet)
from tests.support.targets.threaded_server import ThreadedServer, web_server
from tests.support.tenants import IDENTIFIER_NOT_VALID, USERS, disconnect_reason, listeners_of
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually

TOPICS = ("cmd/#", "all/#", "north/cmd/#")
SERVER_MOVED = 0x9D


class Tripwire:
    """A proxy to the other broker. It calls `action` in place of passing on the `count`th packet
    of a type that one client ID sends, or any if that is empty, and then cuts the connection.
    With `goes_on`, it passes the packet on after the action."""

    def __init__(self, target, address=("127.0.0.1", 0)):
        self.target = target
        self.hellos = []
        self.listener = socket.create_server(address)
        self.port = self.listener.getsockname()[1]
        self.client_id, self.kind, self.count, self.action = b"", 0, 0, None
        self.tripped = threading.Event()
        threading.Thread(target=self.accept, daemon=True).start()

    def arm(self, client_id, kind, count, action=lambda: None, goes_on=False):
        self.goes_on = goes_on
        self.client_id, self.kind, self.count, self.action = client_id.encode(), kind, count, action
        self.tripped.clear()

    def accept(self):
        try:
            while True:
                near = self.listener.accept()[0]
                threading.Thread(target=self.serve, args=(near,), daemon=True).start()
        except OSError:
            pass

    def serve(self, near):
        try:
            with near, socket.create_connection(("127.0.0.1", self.target)) as far:
                for each in (near, far):
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.pump(near, far)
        except OSError:
            pass

    def pump(self, near, far):
        unsent, hello = bytearray(), b""
        while data := (ready := select.select([near, far], [], [])[0][0]).recv(1 << 16):
            if ready is far:
                near.sendall(data)
                continue
            unsent += data
            while whole := read_packet(unsent):
                first, body, end = whole
                if first >> 4 == CONNECT:
                    self.hellos.append(hello := body)
                if first >> 4 == self.kind and (not self.client_id
                                                or string(self.client_id) in hello):
                    self.count -= 1
                    if self.count == 0:
                        self.action()
                        self.tripped.set()
                        if not self.goes_on:
                            return
                far.sendall(unsent[:end])
                del unsent[:end]

    def has_seen(self, client_id):
        return any(string(client_id) in x for x in self.hellos)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class MoveCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *settings, is_troupe=False, wired=False, like_emqx=False, **more):
        self.other = self.enterContext(OtherBroker(is_troupe=is_troupe))
        if like_emqx:
            self.emqx = EmqxApi(self.other)
            more["api"] = f"http://127.0.0.1:{self.enterContext(web_server(self.emqx.answer)).port}"
        more["username"] = "troupe"
        if wired:
            self.wire = Tripwire(self.other.link_port)
            self.addCleanup(self.wire.close)
            more["server"] = f"127.0.0.1:{self.wire.port}"
        self.settings = (*self.other.link_settings(TOPICS, **more), *settings)
        self.broker = Broker(*self.settings, http=True)
        self.addCleanup(lambda: self.broker.close())
        self.other.wait_for_link()

    def restart(self):
        self.broker = Broker(*self.settings, http=True, directory=self.broker.directory)

    def list_of(self, *names, file="outlet.csv"):
        path = self.folder / file
        path.write_text("clientid\n" + "".join(x + "\n" for x in names))
        return path

    def spawn(self, *words, stderr=subprocess.PIPE):
        process = subprocess.Popen(
            [PROGRAM, "ctl", "--data-dir", self.broker.data_dir, "--json", "move", *words],
            stdout=subprocess.PIPE, stderr=stderr, text=True)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def move(self, *words, code=0, timeout=4 * PATIENCE):
        process = self.spawn(*words)
        out, self.errors = process.communicate(timeout=timeout)
        self.assertEqual(process.returncode, code, self.errors)
        return json.loads(out) if out else None

    def device(self, port, name, *filters, qos=1, **more):
        made = self.enterContext(Client(port, more.pop("version", 5)))
        made.connect(name, **{"clean": False, "expiry": 3600, **more})
        for each in filters:
            made.subscribe(each, qos)
        return made

    def sleep(self, device):
        device.send(DISCONNECT << 4)
        while device.receive():
            pass
        device.socket.close()

    def sleeper(self, port, name, *filters, **more):
        self.sleep(self.device(port, name, *(filters or [f"cmd/{name}"]), **more))

    def send(self, port, topic, payloads, qos=1, properties=b""):
        with Client(port) as sender:
            sender.connect("")
            for payload in payloads:
                sender.send_data(publish_packet(5, topic, payload, qos, properties=properties))
                sender.expect(PUBACK if qos == 1 else PUBREC)
                if qos == 2:
                    sender.send_data(acknowledgement(PUBREL, 1))
                    sender.expect(PUBCOMP)

    def wait_for_link(self):
        self.move("take", self.list_of("nobody", file="nobody.csv"), "--ignore-unknown")

    def mounted(self, name, mountpoint="north/", **more):
        """Leaves a session that has subscribed to `cmd/NAME` behind a mountpoint."""
        self.emqx.mountpoints[name] = mountpoint
        self.sleeper(self.other.port, name, f"{mountpoint}cmd/{name}", **more)

    @functools.cached_property
    def admin(self):
        return self.enterContext(Api(self.broker, administrator(self.broker)))

    def add_user(self, name, tenant):
        self.admin.post(USERS, {"user_id": name, "password": "p", "namespace": tenant}, 201)

    def send_across(self, port, topic, payloads, **more):
        """Returns when both brokers have the messages."""
        self.send(port, topic, payloads, **more)
        self.wait_for_link()

    def read_all(self, port, device, topic):
        """The payloads that wait for a device, up to a marker."""
        self.send(port, topic, [b"end"])
        payloads = []
        while (payload := device.take(1)[0][1]) != b"end":
            payloads.append(payload)
        return payloads

    def wake(self, port, name, topic="", **more):
        device = self.device(port, name, **more)
        self.assertTrue(device.session_present, name)
        payloads = self.read_all(port, device, topic or f"cmd/{name}")
        self.sleep(device)
        return payloads

    def is_there(self, name):
        with self.other.api() as api:
            return bool(api.data("/clients/" + name))

    def is_here(self, name):
        return self.broker.ctl("clients", "show", name).returncode == 0

    def filters_here(self):
        with Api(self.broker) as api:
            return sorted((x["clientid"], x["topic"]) for x in api.get("/subscriptions")["data"])

    def letters(self):
        return [x["payload"] for x in self.broker.ask("dead-letters", "show", "sessions")]

    def moves_under_load(self, ports, names, *steps):
        """Runs the steps while commands flow through these ports. @returns them by device."""
        sent = {name: [] for name in names}
        stops = threading.Event()

        def flow():
            senders = [self.device(x, "", clean=True, expiry=0) for x in ports]
            while not stops.wait(0.02):
                for i, name in enumerate(names):
                    payload = b"%d" % len(sent[name])
                    code = senders[i % len(senders)].publish_acked(f"cmd/{name}", payload)
                    assert code in (0, 0x10), code
                    sent[name].append(payload)

        thread = threading.Thread(target=flow)
        thread.start()
        try:
            eventually(lambda: len(sent[names[-1]]) > 3)
            for step in steps:
                step()
        finally:
            stops.set()
            thread.join()
        self.wait_for_link()
        return sent


def numbers(first, end):
    return [b"%d" % i for i in range(first, end)]


class Sessions(MoveCase):
    def test_a_queue_moves_in_order_and_goes_back(self):
        self.start()
        self.sleeper(self.other.port, "a", "cmd/a", "local/a")
        self.sleeper(self.other.port, "b", version=4)
        self.sleeper(self.other.port, "stays")
        self.send(self.other.port, "local/a", [b"not linked"])
        self.send_across(self.broker.port, "cmd/a", numbers(0, 50))
        self.send(self.other.port, "cmd/a", [*numbers(50, 100), b"same", b"same"])
        self.send(self.other.port, "cmd/b", numbers(0, 3))
        listed = self.list_of("a", "b")
        report = self.move("take", listed, "--ignore-unlinked")
        self.assertEqual([report[x] for x in ("moved", "no_session", "messages")], [2, 0, 106])
        self.assertIn("outlet: 2 of 2 clients", self.errors)
        eventually(lambda: not self.is_there("a"))
        self.assertTrue(self.is_there("stays"))
        self.assertEqual(self.move("take", listed)["already"], 2)
        self.assertEqual(self.wake(self.broker.port, "b", version=4), numbers(0, 3))
        self.send_across(self.other.port, "cmd/a", [b"same"])
        self.send(self.broker.port, "cmd/b", [b"later"])

        self.assertEqual(self.move("back", listed)["moved"], 2)
        self.assertFalse(self.is_here("a"))
        self.assertEqual(self.move("back", listed)["already"], 2)
        self.assertEqual(self.wake(self.other.port, "a"),
                         [b"not linked", *numbers(0, 100), b"same", b"same", b"same"])
        self.assertEqual(self.wake(self.other.port, "b", version=4), [b"later"])

    @long_tier
    def test_properties_and_the_remaining_expiry_move_in_both_directions(self):
        self.start()
        self.sleeper(self.other.port, "a")
        own = [b"\x03" + string("text/plain"), b"\x08" + string("reply/a"), b"\x09" + string("7"),
               b"\x26" + string("key") + string("value")]
        for action, near, far in (("take", self.other.port, self.broker.port),
                                  ("back", self.broker.port, self.other.port)):
            began = time.monotonic()
            for seconds in (2, 1000):
                self.send(near, "cmd/a", [b"%d" % seconds],
                          properties=struct.pack(">BI", 2, seconds) + b"".join(own))
            self.move(action, self.list_of("a"))
            eventually(lambda: time.monotonic() > began + 5)
            device = self.device(far, "a")
            message = read_publish(5, *device.receive()[1:])
            device.send_data(acknowledgement(PUBACK, message.identifier))
            self.sleep(device)
            self.assertEqual(message.payload, b"1000")
            for each in own:
                self.assertIn(each, message.properties)
            at = message.properties.index(b"\x02\x00\x00\x03")
            self.assertLess(struct.unpack_from(">I", message.properties, at + 1)[0], 999)

    @long_tier
    def test_commands_that_flow_meanwhile_arrive_once_and_in_order(self):
        self.start(SIXTEEN_SHARDS)
        names = [f"d{i}" for i in range(6)]
        for name in names:
            self.sleeper(self.other.port, name)
        sent = self.moves_under_load([self.broker.port, self.other.port], names,
                                     lambda: self.move("take", self.list_of(*names)))
        for name in names:
            self.assertEqual(self.wake(self.broker.port, name), sent[name])

    @long_tier
    def test_commands_that_flow_on_the_way_back_arrive_once_and_in_order(self):
        self.start()
        for name in "ab":
            self.sleeper(self.broker.port, name)
        listed = self.list_of("a", "b")
        sent = self.moves_under_load([self.broker.port, self.other.port], "ab",
                                     lambda: self.spawn("back", listed).wait(8 * PATIENCE))
        self.move("back", listed)
        for name in "ab":
            self.assertEqual(self.wake(self.other.port, name), sent[name])

    def test_a_session_stays_here_if_a_command_passes_its_queue_in_every_round(self):
        self.start(wired=True)
        self.sleeper(self.broker.port, "a")
        sent = numbers(0, 2)
        self.send(self.broker.port, "cmd/a", sent)

        def pass_the_queue():
            sent.append(b"%d" % len(sent))
            self.send(self.other.port, "cmd/a", sent[-1:])
            self.wire.count = 1

        self.wire.arm("a", DISCONNECT, 1, pass_the_queue, goes_on=True)
        self.assertEqual(self.move("back", self.list_of("a"), code=1)["failed"], 1)
        self.assertIn("a: its messages come too often", self.errors)
        eventually(lambda: not self.is_there("a"))
        self.wire.arm("", 0, 0)
        self.move("back", self.list_of("a"))
        self.assertEqual(self.wake(self.other.port, "a"), sent)

    def test_connected_clients_go_back_without_their_wills(self):
        self.start()
        watcher = self.device(self.broker.port, "watcher", "wills/#")
        durable = self.device(self.broker.port, "a", "cmd/a", will=Will("wills/a", "a", 1))
        clean = self.device(self.broker.port, "clean", "cmd/clean", clean=True, expiry=0,
                            will=Will("wills/clean", "clean", 1))
        self.device(self.broker.port, "late", "cmd/late",
                    will=Will("wills/late", "late", 1, delay=1000)).socket.close()
        self.send(self.broker.port, "cmd/a", [b"in flight"])
        report = self.move("back", self.list_of("a", "clean", "late"))
        self.assertEqual((report["moved"], report["no_session"]), (2, 1))
        self.assertEqual([disconnect_reason(x) for x in (durable, clean)], [SERVER_MOVED] * 2)
        self.assertEqual(self.read_all(self.broker.port, watcher, "wills/end"), [])
        self.assertEqual(self.wake(self.other.port, "a"), [b"in flight"])
        self.assertFalse(self.is_there("clean"))

    @long_tier
    def test_connected_clients_are_taken(self):
        self.start()
        watcher = self.device(self.other.port, "watcher", "wills/#")
        self.device(self.other.port, "a", "cmd/a", will=Will("wills/a", "a", 1))
        self.device(self.other.port, "clean", "cmd/clean", clean=True, expiry=0,
                    will=Will("wills/clean", "clean", 1))
        self.send(self.other.port, "cmd/a", [b"in flight"])
        report = self.move("take", self.list_of("a", "clean"))
        self.assertEqual((report["moved"], report["no_session"]), (1, 1))
        eventually(lambda: not self.is_there("clean"))
        self.assertEqual(self.wake(self.broker.port, "a"), [b"in flight"])
        if EMQX:  # Troupe, like EMQX 5, publishes the Will at a takeover.
            self.assertEqual(self.read_all(self.other.port, watcher, "wills/end"), [])

    def half_received(self, port):
        """Leaves the QoS 2 message 0 after its PUBREC, and 1 before. @returns their identifiers."""
        device = self.device(port, "a", "cmd/a", qos=2)
        self.send(port, "cmd/a", numbers(0, 2), qos=2)
        identifiers = [read_publish(5, *device.receive()[1:]).identifier for _ in range(2)]
        device.send_data(acknowledgement(PUBREC, identifiers[0]))
        device.expect(PUBREL)
        self.sleep(device)
        self.send(port, "cmd/a", numbers(2, 40), qos=2)
        return identifiers

    def test_qos_2_messages_in_flight_keep_their_packet_identifiers(self):
        self.start()
        released, sent = self.half_received(self.other.port)
        self.move("take", self.list_of("a"))
        device = self.device(self.broker.port, "a")
        self.assertEqual(device.expect(PUBREL)[:2], struct.pack(">H", released))
        messages = [read_publish(5, *device.receive()[1:]) for _ in range(20)]
        self.assertEqual([(x.payload, x.qos) for x in messages], [(x, 2) for x in numbers(1, 21)])
        self.assertEqual((messages[0].identifier, messages[0].dup), (sent, True))
        self.assertEqual(len({released, *(x.identifier for x in messages)}), 21)

    @long_tier
    def test_a_qos_2_message_that_the_device_has_does_not_go_back(self):
        self.start()
        self.half_received(self.broker.port)
        self.assertEqual(self.move("back", self.list_of("a"))["messages"], 39)
        message = read_publish(5, *self.device(self.other.port, "a").receive()[1:])
        self.assertEqual((message.payload, message.qos), (b"1", 2))

    def test_a_broadcast_moves_here_but_becomes_a_dead_letter_on_the_way_back(self):
        self.start()
        for name in ("a", "stays"):
            self.sleeper(self.other.port, name, f"cmd/{name}", "all/+")
        self.send(self.other.port, "all/news", [b"for all"])
        self.send(self.other.port, "cmd/a", [b"own"])
        self.assertEqual(self.move("take", self.list_of("a"))["messages"], 2)
        report = self.move("back", self.list_of("a"))
        self.assertEqual((report["messages"], report["dead_letters"]), (1, 1))
        self.assertEqual(self.letters(), ["for all"])
        self.assertEqual(self.wake(self.other.port, "stays"), [b"for all"])
        self.assertEqual(self.wake(self.other.port, "a", "all/end"), [b"own"])

    @long_tier
    def test_a_member_of_a_shared_group_goes_back_once_its_group_has_no_backlog(self):
        self.start()
        self.sleeper(self.other.port, "a", "$share/workers/data/#")
        listed = self.list_of("a")
        self.move("take", listed, "--ignore-unlinked")
        self.send(self.broker.port, "data/1", [b"reading"])
        self.assertIn("shared group", self.move("back", listed, code=1)["errors"][0]["error"])
        self.assertEqual(self.wake(self.broker.port, "a", "data/1"), [b"reading"])
        eventually(lambda: self.broker.ctl("move", "back", listed).returncode == 0)
        with self.other.api() as api:
            self.assertEqual([x["topic"] for x in api.data("/subscriptions/a")],
                             ["$share/workers/data/#"])

    @long_tier
    def test_an_outdated_session_here_is_replaced_and_a_connected_one_is_not(self):
        self.start()
        self.sleeper(self.broker.port, "a", "cmd/a", "old/a")
        online = self.device(self.broker.port, "b", "cmd/b")
        self.send_across(self.broker.port, "cmd/a", [b"old"])
        for name in "ab":
            self.sleeper(self.other.port, name)
        self.send(self.other.port, "local/a", [b"unwanted"])
        report = self.move("take", self.list_of("a", "b"), code=1)
        self.assertEqual([x["clientid"] for x in report["errors"]], ["b"])
        online.ping()
        self.assertTrue(self.is_there("b"))
        self.send(self.broker.port, "old/a", [b"unwanted"])
        self.assertEqual(self.wake(self.broker.port, "a"), [])
        self.assertEqual(self.letters(), ["old"])

    def test_a_session_without_subscriptions_does_not_replace_the_one_that_was_taken(self):
        self.start()
        self.sleeper(self.other.port, "a")
        self.send(self.other.port, "cmd/a", [b"1", b"2"])
        listed = self.list_of("a")
        self.move("take", listed)
        self.sleep(self.device(self.other.port, "a"))  # Its firmware subscribes only once.
        self.send(self.other.port, "cmd/a", [b"3"])
        self.assertEqual(self.move("take", listed)["dead_letters"], 0)
        self.assertFalse(self.is_there("a"))
        self.assertEqual(self.wake(self.broker.port, "a"), [b"1", b"2", b"3"])

    def test_a_session_keeps_its_user_also_after_the_way_back(self):
        self.start()
        self.sleeper(self.other.port, "a", user="ann")
        self.send(self.other.port, "cmd/a", [b"unlock"])
        for actions in (["take"], ["back", "take"]):
            for action in actions:
                self.move(action, self.list_of("a"))
            self.device(self.broker.port, "a", user="eve", code=IDENTIFIER_NOT_VALID)
        self.assertEqual(self.wake(self.broker.port, "a", user="ann"), [b"unlock"])

    def test_a_session_keeps_its_user_beside_a_listener_with_a_mountpoint(self):
        self.start("listeners.tcp.site.bind=127.0.0.1:0", "listeners.tcp.site.mountpoint=site/")
        self.sleeper(self.other.port, "a", user="ann")
        self.send(self.other.port, "cmd/a", [b"unlock"])
        self.move("take", self.list_of("a"))
        self.device(self.broker.port, "a", user="eve", code=IDENTIFIER_NOT_VALID)
        self.assertEqual(self.wake(self.broker.port, "a", user="ann"), [b"unlock"])

    def test_a_client_behind_a_mountpoint_resumes_its_session(self):
        self.start("listeners.tcp.site.bind=127.0.0.1:0", "listeners.tcp.site.mountpoint=cmd/")
        self.sleeper(self.other.port, "a", user="ann")
        self.send(self.other.port, "cmd/a", [b"unlock"])
        self.move("take", self.list_of("a"))
        self.assertEqual(self.wake(self.broker.port_of("tcp:site"), "a", "a", user="ann"),
                         [b"unlock"])

    @long_tier
    def test_a_device_whose_certificate_names_its_client_id_resumes_its_session(self):
        ca = Ca(self.folder)
        self.start(*ca.listener(peer_cert_as_clientid="cn", peer_cert_as_username="cn"))
        self.sleeper(self.other.port, "atm-1", user="atm-1")
        self.send(self.other.port, "cmd/atm-1", [b"unlock"])
        self.move("take", self.list_of("atm-1"))
        with TlsClient(self.broker.port_of("ssl:default"), None,
                       context=ca.context(ca.issue("CN=atm-1"))) as device:
            device.connect("anything", clean=False, expiry=3600)
            self.assertEqual(device.take(1), [("cmd/atm-1", b"unlock")])

    @long_tier
    def test_the_acl_decides_about_a_taken_session_when_it_is_resumed(self):
        acl = self.folder / "acl.toml"
        acl.write_text('no_match = "allow"\n[[rule]]\npermission = "deny"\n'
                       'action = "subscribe"\ntopics = ["secret/#"]\n')
        self.start(f"auth.acl.file={acl}")
        self.sleeper(self.other.port, "a", "cmd/a", "secret/a")
        self.send(self.other.port, "secret/a", [b"queued"])
        self.move("take", self.list_of("a"), "--ignore-unlinked")
        self.send(self.broker.port, "secret/a", [b"later"])
        self.assertEqual(self.device(self.broker.port, "a").receive()[0], DISCONNECT)
        self.assertEqual(self.wake(self.broker.port, "a"), [])

    @long_tier
    def test_a_queue_that_is_too_large_stays_where_it_is(self):
        self.start()
        self.sleeper(self.broker.port, "a", "local/a")
        payloads = [bytes([i]) * 900_000 for i in range(20)]
        self.send(self.broker.port, "local/a", payloads)
        self.move("back", self.list_of("a"), code=1)
        self.assertIn("a: too many messages", self.errors)
        self.assertTrue(self.wake(self.broker.port, "a", "local/a") == payloads)

    @long_tier
    def test_the_saved_subscriptions_can_be_made_again_without_troupe(self):
        self.start()
        self.sleeper(self.other.port, "a", "cmd/a", 'odd/"quoted" 文字')
        listed = self.list_of("a")
        self.move("take", listed, "--ignore-unlinked")
        saved = pathlib.Path(self.move("take", listed)["saved"])
        self.broker.end(signal.SIGKILL)
        device = self.device(self.other.port, "a")
        self.assertFalse(device.session_present)
        with self.other.api() as api:
            for line in saved.read_text().splitlines():
                self.assertEqual(api.post("/mqtt/subscribe", json.loads(line))["code"], 0)
        self.send(self.other.port, 'odd/"quoted" 文字', [b"again"])
        self.assertEqual(self.read_all(self.other.port, device, "cmd/a"), [b"again"])


class EmqxNodes(MoveCase):
    """The other broker looks like an EMQX cluster, whose nodes have addresses of their own."""

    HOMES = {"left": "127.0.0.2", "right": "127.0.0.3"}

    def setUp(self):
        super().setUp()
        self.running = set(self.HOMES.values())
        api = self.enterContext(web_server(self.answer))
        self.start(is_troupe=True, wired=True, api=f"http://127.0.0.1:{api.port}")
        for name in self.HOMES:
            self.sleeper(self.other.port, name)
            self.send(self.other.port, f"cmd/{name}", numbers(0, 3))
        self.listed = self.list_of(*self.HOMES)

    def answer(self, request):
        path = request.target.removeprefix("/api/v4")
        with self.other.api() as api:
            status, body, _ = api.ask(request.method, path)
        if path == "/nodes":
            body["data"] = [
                {"node": f"emqx@{x}", "node_status": "Running" if x in self.running else "Stopped"}
                for x in self.HOMES.values()]
        elif home := self.HOMES.get(path.removeprefix("/clients/")):
            body["data"] = [{**row, "node": f"emqx@{home}"} for row in body["data"]]
        return status, json.dumps(body)

    def listen_at(self, host):
        wire = Tripwire(self.other.link_port, (host, self.wire.port))
        self.addCleanup(wire.close)
        return wire

    def expect_queues_here(self):
        for name in self.HOMES:
            self.assertEqual(self.wake(self.broker.port, name), numbers(0, 3))

    def test_a_session_is_resumed_on_the_node_that_has_it(self):
        wires = {name: self.listen_at(host) for name, host in self.HOMES.items()}
        self.move("take", self.listed)
        for name, own in wires.items():
            self.assertEqual([x for x in (self.wire, *wires.values()) if x.has_seen(name)], [own])
        self.expect_queues_here()

    def test_an_unreachable_node_refuses_the_list_unless_any_node_will_do(self):
        left = self.listen_at(self.HOMES["left"])
        self.move("take", self.listed, code=1)
        self.assertRegex(self.errors, rf"emqx@127.0.0.3.*127.0.0.3:{self.wire.port}.*--any-node")
        self.assertFalse(left.has_seen("left") or self.wire.has_seen("left"))
        self.move("take", self.listed, "--any-node")
        self.assertFalse(left.has_seen("left"))
        self.expect_queues_here()

    def test_the_only_running_node_needs_no_address_of_its_own(self):
        self.running.pop()
        self.move("take", self.listed)
        self.expect_queues_here()


class EmqxSessions(MoveCase):
    """The other broker has EMQX's mountpoints, priorities and lists."""

    def test_a_branch_whose_mountpoint_has_become_a_tenant_moves_whole(self):
        self.start(*listeners_of("north"), like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        self.mounted("a", user="ann")
        listed = self.list_of("a")
        self.send(self.other.port, "north/cmd/a", [b"unlock"])
        for action in ("take", "back", "take"):
            self.move(action, listed, code=3)
            self.assertIn('belongs to the tenant "north"', self.errors)
            self.assertEqual(self.move(action, listed, "--namespace", "north")["messages"], 1)
        self.assertEqual(self.wake(self.broker.port_of("tcp:north"), "a", user="ann"), [b"unlock"])

    def test_a_branch_without_that_mountpoint_moves_only_without_a_tenant(self):
        self.start(like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        topics = {"flat": "cmd/flat", "firmware": "north/cmd/firmware"}
        for name, topic in topics.items():
            self.add_user(name, "north")
            device = self.device(self.other.port, name, topic, user=name)
            self.send(self.other.port, topic, [b"unlock"])
            for words in ([], ["--namespace", "north"]):
                self.move("take", self.list_of(name), *words, code=3)
                self.assertIn("moves without a tenant", self.errors)
            self.assertFalse(self.is_here(name))
            device.expect(PUBLISH)
            device.ping()
        self.assertEqual(self.move("check", code=1)["counts"]["topics_change"], 2)
        for name in topics:
            self.admin.delete(f"{USERS}/{name}")
            self.add_user(name, "@head-office")
        self.move("check")
        self.move("take", self.list_of(*topics))
        for name, topic in topics.items():
            device = self.device(self.broker.port, name, user=name, password="p")
            self.assertEqual(device.take(1), [(topic, b"unlock")])

    def test_a_client_without_a_mountpoint_is_checked_for_the_listener_of_the_head_office(self):
        self.start("listeners.tcp.default.namespace=north", "listeners.tcp.office.bind=127.0.0.1:0",
                   "listeners.tcp.office.namespace=@head-office", like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        self.sleeper(self.other.port, "flat")
        self.mounted("a")
        self.assertEqual(self.move("check")["counts"], {})

    def test_a_listener_that_would_repeat_the_prefix_of_the_tenant_refuses_the_list(self):
        self.start("listeners.tcp.old.bind=127.0.0.1:0", "listeners.tcp.old.mountpoint=north/",
                   like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        self.add_user("ann", "north")
        self.mounted("a", user="ann")
        self.move("take", self.list_of("a"), "--namespace", "north", code=3)
        self.assertIn("the listener tcp:old would add its mountpoint", self.errors)
        self.assertEqual(self.move("check", code=1)["counts"], {"topics_change": 1})

    def test_a_queue_moves_whole_although_the_marker_overtakes_it(self):
        self.other = self.enterContext(OtherBroker())
        self.sleeper(self.other.port, "atm-1", "local/a")
        queue = PriorityQueue(self.other.link_port, "atm-1",
                              [("local/a", x) for x in numbers(0, 500)])
        proxy = self.enterContext(ThreadedServer(queue.converse))
        self.broker = self.enterContext(Broker(*self.other.link_settings(
            username="troupe", server=f"127.0.0.1:{proxy.port}")))
        report = self.move("take", self.list_of("atm-1"), "--ignore-unlinked")
        self.assertEqual(report["messages"], 500)
        self.assertEqual(self.wake(self.broker.port, "atm-1", "local/a"), numbers(0, 500))

    def test_shared_subscriptions_keep_their_groups_and_their_empty_levels(self):
        self.start(like_emqx=True)
        filters = [("a", "$share/desk//outlet/7"), ("b", "$share/desk//outlet/7"),
                   ("inner", "$share/g/x//y"), ("plain", "/outlet/7"), ("tail", "$share/g/x/y/")]
        for name, topic_filter in filters:
            self.sleeper(self.other.port, name, topic_filter)
        listed = self.list_of(*dict(filters))
        self.move("take", listed, code=3)
        self.assertIn("name the groups with --groups", self.errors)
        self.assertEqual(self.filters_here(), [])
        self.assertEqual(self.move("check", code=1)["counts"]["subscription_ambiguous"], 3)
        self.move("check", "--groups", "desk")
        self.move("take", listed, "--groups", "none,desk", "--ignore-unlinked")
        self.assertEqual(self.filters_here(), filters)

    def test_a_leading_slash_needs_no_names_of_groups_if_the_list_shows_them_all(self):
        self.start(like_emqx=True)
        self.sleeper(self.other.port, "a", "$share/desk//outlet/7", "$share/desk/x", "/plain")
        self.move("take", self.list_of("a"), "--ignore-unlinked")
        self.assertEqual([x for _, x in self.filters_here()],
                         ["$share/desk//outlet/7", "$share/desk/x", "/plain"])

    def test_a_shared_subscription_that_stays_ambiguous_refuses_the_list(self):
        self.start(like_emqx=True)
        self.sleeper(self.other.port, "odd", "$share/g/x///y")
        self.sleeper(self.other.port, "twins", "$share/g/x/y", "$share/g/x/y/")
        for name, why in (("odd", "is not the filter that the client"), ("twins", "lists two")):
            self.move("take", self.list_of(name), code=3)
            self.assertIn(why, self.errors)
        self.assertEqual(self.filters_here(), [])

    def test_a_release_that_is_too_old_is_refused_in_words(self):
        self.start(like_emqx=True)
        self.sleeper(self.other.port, "a")
        self.emqx.version = "4.1.5"
        for words in (["check"], ["take", self.list_of("a")], ["back", self.list_of("a")]):
            self.assertRegex(self.broker.ctl("move", *words).stderr, r"EMQX '4\.1\.5'.* too old")
        self.emqx.version = "4.2.14"
        self.move("take", self.list_of("a"))


class Crashes(MoveCase):
    """Each case interrupts the hand-over of a queue that is longer than three windows."""

    def interrupt(self, action, kind, count, crash=lambda: None, client_id="a"):
        self.wire.arm(client_id, kind, count, crash)
        self.command = self.spawn(action, self.list_of("a"))
        self.assertTrue(self.wire.tripped.wait(2 * PATIENCE))
        self.assertNotEqual(self.command.wait(4 * PATIENCE), 0)

    def prepare(self, **more):
        self.start(wired=True, **more)
        self.sleeper(self.other.port, "a")
        self.commands = [b"same", *numbers(0, 110), b"same"]
        self.send_across(self.other.port, "cmd/a", self.commands)

    def finish(self, action):
        self.send_across(self.broker.port, "cmd/a", [b"same", b"last"])
        self.assertEqual(self.move(action, self.list_of("a"))["failed"], 0)
        port = self.broker.port if action == "take" else self.other.port
        self.assertEqual(self.wake(port, "a"), [*self.commands, b"same", b"last"])
        eventually(lambda: self.is_here("a") != self.is_there("a"))

    def test_a_take_goes_on_after_a_crash_of_this_broker(self):
        self.prepare()
        self.interrupt("take", PUBACK, 40, lambda: self.broker.end(signal.SIGKILL))
        self.restart()
        self.finish("take")

    def test_a_session_keeps_its_user_if_the_take_fails_right_after_its_login(self):
        self.start(wired=True)
        self.sleeper(self.other.port, "a", user="ann")

        def crash():
            with self.other.api() as api:  # The link's name has replaced the user's.
                eventually(lambda: api.data("/clients/a")[0]["username"] == "troupe")
            self.broker.end(signal.SIGKILL)
        self.sleeper(self.other.port, "b")
        self.wire.arm("b", CONNECT, 1, crash)
        self.assertNotEqual(self.spawn("take", self.list_of("a", "b")).wait(4 * PATIENCE), 0)
        self.assertTrue(self.wire.tripped.wait(PATIENCE))
        self.restart()
        self.move("take", self.list_of("a"))
        self.device(self.broker.port, "a", user="eve", code=IDENTIFIER_NOT_VALID)
        self.assertEqual(self.wake(self.broker.port, "a", user="ann"), [])

    def test_a_command_that_the_link_has_sent_twice_does_not_pass_older_ones(self):
        self.prepare()
        self.interrupt("take", PUBACK, 40)
        watcher = self.device(self.other.port, "watcher", "cmd/a")
        self.send(self.broker.port, "cmd/a", [b"older", b"newer"])
        self.commands += [b"older", b"newer"]
        watcher.expect(PUBLISH)
        last = read_publish(5, *watcher.receive()[1:])
        self.send(self.other.port, "cmd/a", [last.payload], properties=last.properties)
        self.finish("take")

    @long_tier
    def test_a_take_goes_on_after_a_crash_of_the_other_broker(self):
        self.prepare(is_troupe=True)
        self.interrupt("take", PUBACK, 40, self.other.kill)
        self.other.restart()
        self.move("take", self.list_of("a"))
        # The other broker repeats the messages whose acknowledgements it had not yet stored.
        got = self.wake(self.broker.port, "a")
        self.assertEqual([*dict.fromkeys(got), got[-1]], self.commands)

    @long_tier
    def test_a_take_goes_on_after_a_crash_of_the_command(self):
        self.prepare()
        self.interrupt("take", PUBACK, 70, lambda: self.command.kill())
        self.finish("take")

    @long_tier
    def test_a_graceful_shutdown_ends_a_take_that_waits_for_the_other_broker(self):
        self.prepare()
        codes = []
        self.interrupt("take", PUBACK, 40, lambda: codes.append(self.broker.end()))
        self.assertEqual(codes, [0])
        self.restart()
        self.finish("take")

    @long_tier
    def test_a_take_goes_on_if_only_the_end_of_the_old_session_is_missing(self):
        self.prepare()
        self.interrupt("take", DISCONNECT, 1, lambda: self.broker.end(signal.SIGKILL))
        self.restart()
        self.finish("take")

    @long_tier
    def test_an_interrupted_take_can_go_back(self):
        self.prepare()
        self.interrupt("take", PUBACK, 40)
        self.finish("back")

    @long_tier
    def test_an_interrupted_way_back_can_go_in_either_direction(self):
        self.prepare()
        for action in ("back", "take"):
            self.move("take", self.list_of("a"))
            self.interrupt("back", PUBLISH, 40, lambda: self.broker.end(signal.SIGKILL), "")
            self.restart()
            self.finish(action)
            self.send_across(self.other.port, "cmd/a", self.commands)

    @long_tier
    def test_an_interrupted_way_back_repeats_no_message_that_the_link_does_not_carry(self):
        self.start(wired=True)
        self.sleeper(self.broker.port, "a", "local/a")
        commands = [b"same", *numbers(0, 20), b"same"]
        self.send(self.broker.port, "local/a", commands)
        self.interrupt("back", PUBLISH, 15, client_id="")
        self.send(self.other.port, "local/a", [b"same"])
        self.move("back", self.list_of("a"))
        self.assertEqual(self.wake(self.other.port, "a", "local/a"), [b"same", *commands])

    @long_tier
    def test_a_message_that_the_other_broker_queues_for_nobody_stays_here(self):
        self.start(is_troupe=True)
        with Api(self.other.troupe, self.other.key) as api:
            api.put("/mqtt/topic_rewrite", [{"action": "publish", "source_topic": "local/#",
                                             "re": "^local/(.+)$", "dest_topic": "lost/$1"}])
        self.sleeper(self.broker.port, "a", "local/a")
        self.send(self.broker.port, "local/a", [b"lock"])
        self.move("back", self.list_of("a"), code=1)
        self.assertIn("for nobody", self.errors)
        self.assertEqual(self.wake(self.broker.port, "a", "local/a"), [b"lock"])

    @long_tier
    def test_a_command_that_is_killed_and_repeated_at_once_waits_for_its_batch(self):
        self.prepare()
        first = self.spawn("take", self.list_of("a"))
        eventually(lambda: self.is_here("a") or first.poll() is not None)
        first.kill()
        self.finish("back")


class Lists(MoveCase):
    def test_a_wrong_list_is_refused_before_anything_changes(self):
        self.start()
        self.sleeper(self.other.port, "a")
        path = self.folder / "list.csv"
        for text, complaint in (("clientid,city\na,Bonn\n", 'line 1: the column "city" is unknown'),
                                ("a\nb,c\n", 'line 2: "c" is in no column'),
                                ("", "no column clientid"), ("clientid\n\n", "no clients"),
                                ("branch\nnorth\n", "no column clientid"),
                                ("clientid\na\nb,c\n", 'line 3: "c" is in no column'),
                                ('clientid\na\n"b\n', "line 3: a quote does not end"),
                                ("clientid\na\n8.61234E+14\n", "save the column as text"),
                                ("clientid,branch\na,x\nb,\n", "line 3: it needs"),
                                ("clientid,branch\na,x\na,y\n", '"a" is in two branches')):
            path.write_text(text)
            answer = self.broker.ctl("move", "take", path)
            self.assertNotEqual(answer.returncode, 0, text)
            self.assertIn(complaint, answer.stderr)
        answer = self.broker.ctl("move", "take", self.list_of("a"), "--save", self.folder)
        self.assertIn("cannot be written", answer.stderr)
        self.assertFalse(self.is_here("a"))
        self.assertEqual(self.move("status")["branches"], [])

    def test_the_status_counts_the_branches_of_lists_as_people_save_them(self):
        self.start()
        for name in ("007", "b", "c"):
            self.sleeper(self.other.port, name)
        fleet = self.folder / "fleet.csv"
        fleet.write_text('sep=;\r\nBranch; Client ID;\r\n\r\n北京;"=""007""";\r\n北京; b\xa0'
                         '\r\n;;\r\n北京;b\r\n"south; east";c\r\n', encoding="utf-16", newline="")

        def sides():
            with Api(self.broker) as api:
                shown = api.get("/move")
            self.assertLessEqual(shown.items(), self.move("status").items())
            return {x["name"]: (x["here"], x["there"]) for x in shown["branches"]}

        self.move("status", fleet)
        self.assertEqual(sides(), {"北京": (0, 2), "south; east": (0, 1)})
        outlet = self.folder / "outlet.csv"
        outlet.write_text("client_id\tbranch\n007\t北京", encoding="utf-8-sig")
        for _ in range(2):
            self.move("take", outlet)
            self.assertEqual(sides(), {"北京": (1, 1), "south; east": (0, 1)})
        self.move("take", fleet)
        self.assertEqual(sides(), {"北京": (2, 0), "south; east": (1, 0)})
        self.move("back", outlet)
        self.assertEqual(sides(), {"北京": (1, 1), "south; east": (1, 0)})
        self.assertIn("2 of 3 devices", self.broker.ctl("move", "status").stdout)
        entries = self.broker.ask("audit", "list", "--device", "c")
        self.assertEqual([(x["path"], x["after"]["moved"]) for x in entries], [("move take", 1)])
        self.move("status", "--forget", "south; east")
        self.assertEqual(sides(), {"北京": (1, 1)})
        self.move("status", "--forget", "south; east", code=1)
        self.assertIn("there is no branch", self.errors)
        self.assertTrue(self.is_here("c"))

    def test_a_list_with_a_client_of_another_tenant_is_refused(self):
        self.start(*listeners_of("north"), like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        north = self.broker.port_of("tcp:north")
        self.sleeper(self.other.port, "own")
        self.mounted("n1")
        self.sleeper(north, "n2")
        online = self.device(north, "n3", "cmd/n3")
        self.send(self.other.port, "north/cmd/n1", [b"unlock"])
        for action, stranger in (("take", "n1"), ("take", "n2"), ("back", "n2"), ("back", "n3")):
            answer = self.broker.ctl("move", action, self.list_of("own", stranger))
            self.assertIn(f'"{stranger}" belongs to the tenant "north"', answer.stderr)
        answer = self.broker.ctl("move", "take", self.list_of("n1", "own"), "--namespace", "north")
        self.assertIn('"own" cannot move', answer.stderr)
        self.assertFalse(self.is_here("own") or self.is_here("n1"))
        online.ping()

        self.move("take", self.list_of("n1"), "--namespace", "north")
        Client(self.broker.port).connect("n1", clean=False, expiry=60, code=0x85).socket.close()
        self.assertEqual(self.wake(north, "n1"), [b"unlock"])
        self.send(north, "cmd/n3", [b"lock"])
        self.move("back", self.list_of("n3"), "--namespace", "north")
        self.assertEqual(self.wake(self.other.port, "n3", "north/cmd/n3"), [b"lock"])

    @long_tier
    def test_a_session_that_another_tenant_makes_meanwhile_gets_nothing(self):
        self.start(*listeners_of("north"), wired=True)
        self.broker.ask("tenant", "create", "north")
        north = self.broker.port_of("tcp:north")
        self.sleeper(self.other.port, "a")
        self.send(self.other.port, "cmd/a", [b"secret"])
        self.wire.arm("a", CONNECT, 1, lambda: self.sleeper(north, "a"), goes_on=True)
        self.assertEqual(self.move("take", self.list_of("a"), code=1)["failed"], 1)
        self.assertEqual(self.wake(north, "a"), [])
        self.assertEqual(self.wake(self.other.port, "a"), [b"secret"])

    @long_tier
    def test_a_client_without_filters_brings_no_foreign_message_into_a_tenant(self):
        self.start(*listeners_of("north"), like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        self.emqx.mountpoints["a"] = "north/"
        device = self.device(self.other.port, "a", "cmd/a")
        self.send(self.other.port, "cmd/a", [b"secret"])
        device.expect(PUBLISH)
        device.send(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string(b"cmd/a"))
        device.expect(UNSUBACK)
        self.sleep(device)
        self.move("take", self.list_of("a"), "--namespace", "north", code=1)
        self.assertIn("outside the topics of the tenant", self.errors)
        self.assertEqual(self.device(self.other.port, "a").take(1)[0][1], b"secret")

    def test_a_client_whose_user_has_another_tenant_stays(self):
        self.start(like_emqx=True)
        self.broker.ask("tenant", "create", "north")
        for name, tenant in (("own", "north"), ("office", "")):
            self.add_user(name, tenant)
            self.mounted(name, user=name)
        listed = self.list_of("own", "office")
        for words, figure in ((["--dry-run"], "to_move"), ([], "moved")):
            report = self.move("take", listed, "--namespace", "north", *words, code=1)
            self.assertEqual([x["clientid"] for x in report["errors"]], ["office"])
            self.assertEqual(report[figure], 1)
        self.assertFalse(self.is_here("office"))

    def figures(self):
        return [[x[key] for key in ("devices", "here", "there", "no_session", "unknown")]
                for x in self.move("status")["branches"]]

    def test_unknown_clients_fail_the_command_and_those_without_a_session_do_not(self):
        self.start()
        self.sleeper(self.other.port, "atm-1")
        self.device(self.other.port, "clean", "cmd/clean", clean=True, expiry=0)
        listed = self.list_of("atm-1", "clean", "amt-2", "amt-3")
        report = self.move("take", listed, code=1)
        self.assertEqual([report[x] for x in ("moved", "no_session", "unknown_ids")],
                         [1, 1, ["amt-2", "amt-3"]])
        self.assertEqual(self.figures(), [[4, 1, 0, 1, 2]])
        self.assertIn("spelling: amt-2, amt-3.", self.broker.ctl("move", "take", listed).stdout)
        self.assertEqual(self.move("take", listed, "--ignore-unknown")["unknown"], 2)
        self.move("status", listed)
        self.assertEqual(self.figures(), [[4, 1, 0, 1, 2]])
        self.assertEqual(self.move("back", listed, code=1)["moved"], 1)
        self.assertEqual(self.figures(), [[4, 0, 1, 1, 2]])
        self.add_user("offline", "")
        report = self.move("take", self.list_of("atm-1", "clean", "offline"))
        self.assertEqual(report["no_session_ids"], ["clean", "offline"])
        self.assertEqual(self.figures(), [[3, 1, 0, 2, 0]])

    def test_a_client_that_would_miss_its_commands_is_refused(self):
        self.start()
        self.sleeper(self.other.port, "atm-1")
        self.sleeper(self.other.port, "atm-2", "cmd/atm-2", "config/atm-2")
        listed = self.list_of("atm-1", "atm-2")
        for options in [], ["--dry-run"]:
            self.move("take", listed, *options, code=1)
            self.assertIn('"config/atm-2" of the client atm-2', self.errors)
        self.assertFalse(self.is_here("atm-1"))
        self.assertEqual(self.move("take", listed, "--ignore-unlinked")["moved"], 2)
        self.assertEqual(self.move("back", listed)["moved"], 2)

    def test_a_list_may_be_one_client_id_in_each_line(self):
        self.start()
        for name in ("007", "b"):
            self.sleeper(self.other.port, name)
        (self.folder / "north.txt").write_bytes(b"\xef\xbb\xbf007\r\n\r\n b")
        self.assertEqual(self.move("take", self.folder / "north.txt")["moved"], 2)
        self.assertEqual(self.move("status")["branches"][0]["name"], "north")

    def test_a_dry_run_counts_and_changes_nothing(self):
        self.start()
        devices = [self.device(self.other.port, x, f"cmd/{x}") for x in ("a", "b", "both")]
        devices += [self.device(self.broker.port, x, f"cmd/{x}") for x in ("here", "both")]
        listed = self.list_of("a", "b", "both", "here", "typo")
        for action, figures in (("take", [2, 1, 1, 1]), ("back", [1, 2, 1, 1])):
            report = self.move(action, listed, "--dry-run", code=1)
            self.assertEqual([report[x] for x in ("to_move", "already", "failed", "unknown")],
                             figures)
            self.assertIn("both: it is connected to", self.errors)
        self.assertIn("nothing has changed",
                      self.broker.ctl("move", "take", self.list_of("a"), "--dry-run").stdout)
        for device in devices:
            device.ping()
        self.assertFalse(self.is_here("a") or list(self.folder.glob("*.jsonl")))
        self.assertEqual(self.figures(), [])

    def test_a_take_uses_the_subscriptions_of_its_dry_run_unless_they_have_changed(self):
        self.start(like_emqx=True)
        for name in ("same", "new", "more"):
            self.sleeper(self.other.port, name)
        listed = self.list_of("same", "new", "more")
        self.move("take", listed, "--dry-run")
        self.sleeper(self.other.port, "new", "cmd/v2/new", clean=True)
        self.emqx.logins["new"] = "2027-01-01 00:00:01"
        self.sleeper(self.other.port, "more", "all/+")  # without a new time of its login
        self.emqx.targets.clear()
        saved = pathlib.Path(self.move("take", listed)["saved"]).read_text()
        self.assertEqual({x for x in self.emqx.targets if x.startswith("/subscriptions")},
                         {"/subscriptions/new", "/subscriptions/more"})
        self.assertIn("cmd/v2/new", saved)
        self.assertEqual(self.filters_here(), [("more", "all/+"), ("more", "cmd/more"),
                                               ("new", "cmd/v2/new"), ("same", "cmd/same")])

    def test_the_status_shows_what_waits_at_the_other_broker_and_a_dead_link(self):
        self.start(is_troupe=True)
        self.sleeper(self.other.port, "a")
        self.send(self.other.port, "$delayed/600/cmd/a", [b"1", b"2"])
        eventually(lambda: "The link works.\nStill at the other broker: 1 sessions, 2 delayed"
                   in self.broker.ctl("move", "status").stdout)
        self.other.kill()
        self.assertRegex(self.broker.ctl("move", "status").stdout,
                         r"The link is down: .*\nWhat waits at the other broker is not known")

    @long_tier
    def test_a_refused_login_of_the_link_fails_the_take_and_the_check(self):
        self.other = self.enterContext(OtherBroker(is_troupe=True))
        with Api(self.other.troupe, self.other.key) as api:
            api.post(USERS, {"user_id": "troupe", "password": "right"}, 201)
        self.broker = self.enterContext(Broker(
            *self.other.link_settings(username="troupe", password="wrong")))
        done = subprocess.run(
            [PROGRAM, "ctl", "--data-dir", self.broker.data_dir, "move", "take", self.list_of("a")],
            capture_output=True, text=True, timeout=30)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("refuses", done.stderr)
        self.assertEqual(self.move("check", code=1)["counts"], {"link_down": 1})
        self.assertIn("an unknown number of messages for the link",
                      self.broker.ctl("move", "status").stdout)

    def test_a_link_without_a_user_name_moves_nothing(self):
        self.other = self.enterContext(OtherBroker())
        self.broker = self.enterContext(Broker(*self.other.link_settings()))
        self.sleeper(self.other.port, "a")
        self.move("take", self.list_of("a"), code=3)
        self.assertIn("move.username", self.errors)
        self.assertFalse(self.is_here("a"))

    def test_a_broker_without_the_link_says_so(self):
        self.broker = self.enterContext(Broker())
        for action in ("take", "back"):
            self.move(action, self.list_of("a"), code=1)
            self.assertIn("no section [move]", self.errors)
        self.assertFalse(self.move("status")["configured"])


@long_tier
class Clusters(MoveCase):
    def start_cluster(self, *settings, **more):
        self.other = self.enterContext(OtherBroker())
        self.wire = Tripwire(self.other.link_port)
        self.addCleanup(self.wire.close)
        link = self.other.link_settings(TOPICS, username="troupe",
                                        server=f"127.0.0.1:{self.wire.port}")
        return self.enterContext(Cluster(*link, *settings, **more))

    def test_an_edge_node_moves_sessions_of_many_shards_while_a_node_dies(self):
        cluster = self.start_cluster(SIXTEEN_SHARDS, edges=1)
        self.broker, (victim, second, _) = cluster.edges[0], cluster.storing
        self.other.wait_for_link()
        names = [f"d{i}" for i in range(12)]
        listed = self.list_of(*names)
        for name in names:
            self.sleeper(self.other.port, name, f"cmd/{name}/#")
        early = numbers(1000, 1050)
        for i, payload in enumerate(early):
            self.send(self.other.port, f"cmd/d0/{i}", [payload])
        self.wire.arm("d0", PUBACK, 10, victim.kill)
        self.assertNotEqual(self.spawn("take", listed).wait(8 * PATIENCE), 0)
        self.assertTrue(self.wire.tripped.is_set())
        sent = self.moves_under_load([second.port, self.other.port], names,
                                     lambda: self.move("take", listed))
        for name in names:
            self.assertEqual(self.wake(second.port, name), early * (name == "d0") + sent[name])

        watcher = self.device(second.port, "watcher", "wills/#")
        online = self.device(second.port, "d1", will=Will("wills/d1", "d1", 1))
        for i, payload in enumerate(early):
            self.send(second.port, f"cmd/d0/{i}", [payload])
        self.assertEqual(self.move("back", listed)["moved"], len(names))
        self.assertEqual(disconnect_reason(online), SERVER_MOVED)
        self.assertEqual(self.read_all(second.port, watcher, "wills/d1"), [])
        self.assertEqual(self.wake(self.other.port, "d0"), early)
        self.assertEqual([(x["here"], x["there"]) for x in second.ask("move", "status")["branches"]
                          if x["name"] == "outlet"], [(0, len(names))])

    def test_a_full_queue_of_large_messages_moves_and_goes_back(self):
        self.broker = self.start_cluster(edges=1).edges[0]
        self.other.wait_for_link()
        self.sleeper(self.other.port, "a", "local/a")
        payloads = [x.ljust(10_000) for x in numbers(0, 1000)]
        self.send(self.other.port, "local/a", payloads)
        for action in ("take", "back", "take"):
            options = ["--ignore-unlinked"] if action == "take" else []
            report = self.move(action, self.list_of("a"), *options, timeout=16 * PATIENCE)
            self.assertEqual(report["messages"], 1000)
        self.assertTrue(self.wake(self.broker.port, "a", "local/a") == payloads)

    def test_two_nodes_take_turns(self):
        cluster = self.start_cluster()
        self.other.wait_for_link()
        self.sleeper(self.other.port, "a")
        self.send(self.other.port, "cmd/a", numbers(0, 200))
        listed, commands = self.list_of("a"), []
        for self.broker, action in zip(cluster.nodes, ("take", "back", "take")):
            commands.append(self.spawn(action, listed))
        self.assertEqual([x.wait(8 * PATIENCE) for x in commands], [0] * 3)
        self.move("take", listed)
        self.assertEqual(self.wake(self.broker.port, "a"), numbers(0, 200))


@long_tier
class Size(MoveCase):
    def test_a_branch_moves_in_batches_while_the_commands_of_another_one_flow(self):
        count = int(os.environ.get("TROUPE_TEST_SESSIONS", 2000))
        self.start()
        names = [f"atm-{i}" for i in range(count)]
        for first in range(0, count, 200):
            devices = [(x, Client(self.other.port)) for x in names[first:first + 200]]
            for name, device in devices:
                device.send_data(
                    connect_packet(5, name, False, 600, struct.pack(">BI", 0x11, 7200))
                    + subscribe_packet(5, f"cmd/{name}", 1) + subscribe_packet(5, "all/+", 1, 2))
            for name, device in devices:
                device.receive(), device.expect(SUBACK), device.expect(SUBACK)
                self.sleep(device)  # Closing first would hold each local port for a minute.
        sender = self.device(self.broker.port, "backend", clean=True, expiry=0)
        for first in range(0, count, 10):
            some = names[first:first + 10]
            sender.send_data(b"".join(
                publish_packet(5, f"cmd/{name}", b"%d" % k, 1, 1 + 2 * i + k)
                for i, name in enumerate(some) for k in range(2)))
            for _ in range(2 * len(some)):
                sender.expect(PUBACK)
        self.wait_for_link()
        bystander = self.device(self.other.port, "bystander", "cmd/bystander")
        # Unlike EMQX, a second Troupe reads all its sessions to tell who has a filter.
        for action, moved in (("take", names), ("back", names if EMQX else names[:510])):
            listed, count = self.list_of(*moved), len(moved)
            began, delays = time.monotonic(), []
            with open(self.folder / "progress", "w") as progress:
                command = self.spawn(action, listed, stderr=progress)
            while command.poll() is None:
                sent = time.monotonic()
                sender.publish_acked("cmd/bystander")
                bystander.take(1)
                delays.append(time.monotonic() - sent)
                time.sleep(0.02)
            took = time.monotonic() - began
            print(f"{action}: {count} sessions in {took:.1f} s; {len(delays)} commands of another "
                  f"branch took {statistics.median(delays) * 1e3:.0f} ms, and at most "
                  f"{max(delays) * 1e3:.0f} ms")
            self.assertEqual(command.returncode, 0, (self.folder / "progress").read_text()[-2000:])
            report = json.load(command.stdout)
            self.assertEqual((report["moved"], report["messages"]), (count, 2 * count))
            self.assertLess(took, 300)
            self.assertLess(statistics.median(delays), took / 4)
        for name in (moved[0], moved[-1]):
            self.assertEqual(self.wake(self.other.port, name), numbers(0, 2))


if __name__ == "__main__":
    unittest.main()
