#!/usr/bin/env python3
"""The settings that end dead connections, sessions and retained messages."""

import contextlib
import ctypes
import socket
import struct
import tempfile
import time
import unittest

from tests.server.websocket import PING, WebSocket
from tests.support.api import Api, administrator, log_in
from tests.support.authority import make
from tests.support.broker import Broker, troupe
from tests.support.client import Client, TlsClient, tls_context
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.observer import Observer, subscribe_and_leave
from tests.support.packets import CONNACK, Will, connect_packet
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, wait_until

SO_ATTACH_FILTER, BPF_RETURN = 26, 6
SERVER_KEEP_ALIVE = 0x13
KINDS = ("tcp", "ssl", "ws", "wss")


def lose_power(client: Client) -> None:
    """The kernel drops whatever arrives for this socket, so no probe is answered."""
    drop_all = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RETURN, 0, 0, 0))
    client.socket.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER,
                             struct.pack("HP", 1, ctypes.addressof(drop_all)))


def retained_topics(port: int | None) -> set[str]:
    with Observer(port, "reader") as reader:
        reader.subscribe("state/#")
        reader.publish("state/end", b"end")
        topics = set()
        while (message := reader.message()).retain:
            topics.add(message.topic)
        return topics


class DeadDevices(unittest.TestCase):
    def test_tcp_keepalive_publishes_the_will_of_a_dead_device_on_each_listener(self) -> None:
        with contextlib.ExitStack() as stack:
            certs = make(stack.enter_context(tempfile.TemporaryDirectory(prefix="troupe-test-")))
            settings = ["listeners.tcp.default.enable=true"]
            for kind in KINDS:
                section = f"listeners.{kind}.probing."
                settings += [section + "bind=127.0.0.1:0", section + "tcp_options.keepalive=1,1,2"]
                if kind in ("ssl", "wss"):
                    settings += [f"{section}ssl_options.certfile={certs}/server.pem",
                                 f"{section}ssl_options.keyfile={certs}/server.key"]
            broker = stack.enter_context(Broker(*settings))

            def device(kind: str, name: str, listener: str = "probing") -> Client:
                port = broker.port_of(f"{kind}:{listener}")
                client = Client(port, 4) if kind in ("tcp", "ws") else TlsClient(
                    port, None, version=4, context=tls_context(certs / "ca.pem"))
                if kind.startswith("ws"):
                    client = WebSocket(port, 4, on=client.socket).open()
                stack.enter_context(client).connect(name, keep_alive=0, will="gone/" + name)
                return client

            watcher = stack.enter_context(Observer(broker.port, "watcher"))
            watcher.subscribe("gone/#")
            silent = [device(kind, "silent-" + kind) for kind in KINDS]
            lose_power(device("tcp", "unprobed", "default"))
            for kind in KINDS:
                lose_power(device(kind, kind))
            self.assertEqual({"gone/" + x for x in KINDS}, {x[0] for x in watcher.take(4)})
            for client in silent:
                client.ping()
            self.assertEqual({"watcher", "unprobed", *("silent-" + x for x in KINDS)},
                             {x["clientid"] for x in broker.ask("clients", "list")})

    def test_tcp_keepalive_finds_a_dead_device_that_was_sent_a_command(self) -> None:
        with Broker("listeners.tcp.default.tcp_options.keepalive=1,1,2") as broker, \
                Observer(broker.port, "watcher") as watcher, Client(broker.port) as device:
            watcher.subscribe("gone")
            device.connect("device", keep_alive=0, will="gone").subscribe("cmd", 1)
            lose_power(device)
            watcher.publish("cmd", b"unlock")
            self.assertEqual("gone", watcher.message().topic)

    def test_tcp_keepalive_finds_a_dead_device_whose_window_was_closed_before(self) -> None:
        with Broker("listeners.tcp.default.tcp_options.keepalive=1,1,2") as broker, \
                Observer(broker.port, "watcher") as watcher, Client(broker.port) as device:
            watcher.subscribe("gone")
            device.connect("device", keep_alive=0, will="gone").subscribe("cmd", 1)
            watcher.publish("cmd", bytes(500_000))
            time.sleep(2)  # The broker sees the closed window within a second.
            device.take(1)
            device.ping()
            lose_power(device)
            watcher.publish("cmd", b"unlock")
            self.assertEqual("gone", watcher.message().topic)

    def test_wrong_keepalive_periods_are_refused(self) -> None:
        for value in ("", "60", "0,1,1", "1,1,128", "40000,1,1", "1,1,1,1", "1s,1s,3"):
            answer = troupe("config", "check", "--set",
                            "listeners.tcp.default.tcp_options.keepalive=" + value)
            self.assertNotEqual(0, answer.returncode, value)
            self.assertIn("240,30,5", answer.stdout + answer.stderr)

    def test_the_api_sets_keepalive(self) -> None:
        change = {"tcp_options": {"keepalive": "1,1,1"}}
        with Broker(http=True) as broker, Api(broker, administrator(broker)) as api:
            api.put("/listeners/tcp:default", change)
            with Observer(broker.port, "watcher") as watcher, Client(broker.port) as device:
                watcher.subscribe("gone")
                lose_power(device.connect("device", keep_alive=0, will="gone"))
                self.assertEqual("gone", watcher.message().topic)

    def test_an_idle_websocket_ends_unless_it_pings_or_has_a_keep_alive(self) -> None:
        with Broker("listeners.ws.web.bind=127.0.0.1:0",
                    "listeners.ws.web.websocket.idle_timeout=2s") as broker:
            port = broker.port_of("ws:web")
            with WebSocket(port).open().connect("slow", keep_alive=600) as slow, \
                    WebSocket(port).open().connect("pinging", keep_alive=0) as pinging, \
                    WebSocket(port).open().connect("idle", keep_alive=0):
                until = time.monotonic() + PATIENCE
                while "websocket.idle_timeout" not in broker.log():
                    self.assertLess(time.monotonic(), until)
                    pinging.send_frame(PING)
                    pinging.next_frame()
                    time.sleep(0.05)
                pinging.ping()
                slow.ping()

    def test_max_keepalive_is_told_to_mqtt_5_and_refuses_mqtt_3(self) -> None:
        told = struct.pack(">BH", SERVER_KEEP_ALIVE, 300)
        with Broker("mqtt.max_keepalive=300") as broker:
            for asked, is_lowered in ((0, True), (301, True), (299, False)):
                with Client(broker.port) as new, Client(broker.port, 4) as old:
                    new.send_data(connect_packet(5, "new", keep_alive=asked))
                    self.assertEqual(is_lowered, told in new.expect(CONNACK))
                    self.assertEqual(300 if is_lowered else asked,
                                     broker.ask("clients", "show", "new")["keepalive"])
                    old.connect("old", keep_alive=asked, code=2 if is_lowered else 0)


class Expiry(unittest.TestCase):
    def test_a_listener_has_its_own_expiry_intervals_and_server_keep_alive(self) -> None:
        own = ("bind=127.0.0.1:0", "session_expiry_interval=1s", "message_expiry_interval=1s",
               "server_keepalive=77")
        with Broker(*("listeners.tcp.brief." + x for x in own)) as broker:
            ports = {"lasting": broker.port, "brief": broker.port_of("tcp:brief")}
            for name, port in ports.items():
                subscribe_and_leave(port, name, "commands", 1)
                with Client(port) as client:
                    client.send_data(connect_packet(5, "publisher"))
                    self.assertEqual(name == "brief", struct.pack(">BH", SERVER_KEEP_ALIVE, 77)
                                     in client.expect(CONNACK))
                    client.publish_acked("state/" + name, b"x", retain=True)
            wait_until(lambda: retained_topics(broker.port) == {"state/lasting"})
            for name in ports:
                with Observer(broker.port, name, clean=False) as client:
                    self.assertEqual(name == "lasting", client.session_present)

    def check_retained_expiry(self, port: int | None) -> None:
        subscribe_and_leave(port, "sleeper", "state/#", 1)
        with Observer(port, "watcher") as watcher:
            watcher.subscribe("state/will")
            with Client(port, 4) as device:
                device.connect("device", will=Will("state/will", "gone", 1, retain=True))
                device.publish_acked("state/door", b"open", retain=True)
            watcher.message()
        wait_until(lambda: not retained_topics(port))
        with Observer(port, "sleeper", clean=False) as sleeper:
            self.assertEqual({"state/door", "state/will"}, {x[0] for x in sleeper.take(2)})

    def test_a_retained_message_expires_and_its_stored_copies_do_not(self) -> None:
        with Broker(http=True) as broker, Api(broker, administrator(broker)) as api:
            changed = api.put("/mqtt/retainer", {"msg_expiry_interval": "1s"})
            self.assertEqual("1s", changed["msg_expiry_interval"])
            self.check_retained_expiry(broker.port)

    @long_tier
    def test_a_retained_message_expires_in_a_cluster_with_an_edge_node(self) -> None:
        with Cluster("retainer.msg_expiry_interval=1s", "shards.count=2", TOLERATE_SLOW_DISKS,
                     TOLERATE_STALLS, edges=1) as cluster:
            cluster.wait_until_placed()
            self.check_retained_expiry(cluster.edges[0].port)

    def test_a_retained_message_keeps_its_expiry_through_a_crash(self) -> None:
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as data:
            with Broker("retainer.msg_expiry_interval=1h", data_dir=data) as broker:
                with Client(broker.port).connect("device") as device:
                    device.publish_acked("state/door", b"open", retain=True)
                broker.end(9)
            with Broker(data_dir=data) as broker, Client(broker.port).connect("reader") as reader:
                reader.subscribe("state/door")
                properties = reader.expect(3)[2 + len("state/door") + 1:]
                kind, seconds = struct.unpack(">BI", properties[:5])
                self.assertEqual(2, kind)
                self.assertAlmostEqual(3_500, seconds, delta=101)

    def test_a_dashboard_login_ends_after_its_time(self) -> None:
        with Broker("dashboard.token_expired_time=1s", http=True) as broker, log_in(broker) as api:
            wait_until(lambda: api.ask("GET", "/nodes")[0] == 401)


if __name__ == "__main__":
    unittest.main()
