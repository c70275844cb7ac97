#!/usr/bin/env python3
"""The connections to hook servers behind balancers, proxies and names with several addresses."""

import os
import pathlib
import socket
import tempfile
import threading
import unittest

from scripts.free_ports import free_port
from tests.auth.hooks.provider import (NOT_AUTHORIZED, PUBLISH_HOOK, HookCase, Provider,
                                       await_status, grpc, in_upper_case)
from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.dns import A, Dns, own_address
from tests.support.haproxy import HAPROXY
from tests.support.java import JavaDaemon
from tests.support.packets import PUBACK, publish_packet
from tests.support.targets.daemon import listens
from tests.support.waiting import PATIENCE, eventually, wait_until

NAME = "hooks.troupe.test"


class Pool(HookCase):
    def setUp(self):
        self.dns = Dns()
        self.addCleanup(self.dns.close)
        self.broker = self.enterContext(Broker("shards.count=1", http=True, env={
            "LD_PRELOAD": os.environ["TROUPE_TEST_FAULTS_LIBRARY"],
            "TROUPE_TEST_DNS_PORT": self.dns.address.split(":")[1]}))
        self.api = self.enterContext(Api(self.broker, administrator(self.broker)))
        self.reader = self.subscriber("in")

    def define(self, url, **settings):
        self.api.post("/exhooks", {"name": "main", "url": url, **settings})
        await_status(self.broker)

    def behind_haproxy(self, servers, mode, protocol="", **settings):
        port = free_port()
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "haproxy.cfg").write_text(
            f"global\n maxconn 200\n nbthread 1\nlisten hooks\n mode {mode}\n retries 0\n"
            " timeout connect 1m\n timeout client 5m\n timeout server 5m\n balance leastconn\n"
            f" bind 127.0.0.1:{port} {protocol}\n"
            + "".join(f" server s{i} {x.address} {protocol}\n" for i, x in enumerate(servers)))
        self.enterContext(JavaDaemon([HAPROXY, "-db", "-f", folder / "haproxy.cfg"], folder,
                                     lambda: listens(port)))
        self.define(f"http://127.0.0.1:{port}", **settings)

    def relay(self, device):
        self.assertEqual(0, device.publish_acked("in", b"a"))
        self.assertEqual([("in", b"A")], self.reader.take(1))

    def assert_all_share_the_calls(self, servers):
        wait_until(lambda: all(x.requests("provider.loaded") for x in servers))
        device = self.client()
        for _ in range(160):
            self.relay(device)
        counts = [len(x.requests(PUBLISH_HOOK)) for x in servers]
        self.assertGreaterEqual(min(counts), 10, counts)

    def test_four_servers_behind_a_tcp_balancer_share_the_calls(self):
        servers = [self.enterContext(Provider(PUBLISH_HOOK)) for _ in range(4)]
        self.behind_haproxy(servers, "tcp")
        self.assert_all_share_the_calls(servers)

    def test_a_server_is_restarted_behind_a_proxy_that_keeps_its_connections(self):
        server = self.enterContext(Provider(PUBLISH_HOOK))
        self.behind_haproxy([server], "http", "proto h2")
        device = self.client()
        self.relay(device)
        server.stop()
        server.calls.clear()
        device.send_data(publish_packet(5, "in", b"b", 1))
        self.assertRegex(await_status(self.broker, "disconnected")["reason"], "status 50[23]")
        server.start()
        device.expect(PUBACK)
        self.assertEqual([("in", b"B")], self.reader.take(1))
        server.first("provider.loaded")

    def test_all_addresses_are_used_and_a_hanging_one_hides_none(self):
        port, hosts = free_port(), [own_address(i) for i in range(3)]
        self.enterContext(socket.create_server((hosts[0], port)))  # It never answers.
        servers = [self.enterContext(Provider(PUBLISH_HOOK, address=f"{x}:{port}"))
                   for x in hosts[1:]]
        self.dns.records[NAME, A] = [socket.inet_aton(x) for x in hosts]
        self.define(f"http://{NAME}:{port}", pool_size=1)
        self.assert_all_share_the_calls(servers)
        self.dns.records.clear()  # The known addresses outlast a failure of DNS.
        for server in servers:
            server.stop()
        eventually(self.has_alarm)
        servers[1].start()
        self.relay(self.client())

    def four_addresses(self, **settings):
        port, hosts = free_port(), [*map(own_address, range(3)), "127.0.0.1"]
        servers = [self.enterContext(Provider(PUBLISH_HOOK, address=f"{x}:{port}")) for x in hosts]
        self.dns.records[NAME, A] = [socket.inet_aton(x) for x in hosts]
        self.define(f"http://{NAME}:{port}", **settings)
        self.assert_all_share_the_calls(servers)
        return servers

    def alarm(self):
        return "".join(x["message"] for x in self.broker.ask("alarms")
                       if x["name"] == "backend_failing:exhook:main")

    def relay_from_30_devices(self):
        devices = [self.client() for _ in range(30)]
        for _ in range(10):
            for device in devices:
                device.send_data(publish_packet(5, "in", b"a", 1))
            for device in devices:
                device.expect(PUBACK)
            self.assertEqual(30 * [("in", b"A")], self.reader.take(30))

    def test_the_calls_of_a_broken_instance_go_to_the_others_and_the_alarm_names_it(self):
        broken, *others = self.four_addresses()
        broken.answers[PUBLISH_HOOK] = lambda _: grpc.StatusCode.UNKNOWN
        self.relay_from_30_devices()
        named = f"the instance at {broken.address.split(':')[0]} fails"
        eventually(lambda: named in self.alarm(), self.alarm)
        self.assertEqual(1, self.alarm().count("the instance at"))
        broken.answers[PUBLISH_HOOK] = in_upper_case
        device = self.client()
        eventually(lambda: not self.relay(device) and not self.alarm(), self.alarm)

    def test_the_calls_of_a_broken_instance_behind_a_balancer_go_to_the_other(self):
        servers = [self.enterContext(Provider(PUBLISH_HOOK)) for _ in range(2)]
        self.behind_haproxy(servers, "tcp")
        self.assert_all_share_the_calls(servers)
        servers[0].answers[PUBLISH_HOOK] = lambda _: b"\xff\xff\xff"
        self.relay_from_30_devices()
        eventually(lambda: "the instance at 127.0.0.1 fails" in self.alarm(), self.alarm)

    def test_a_message_that_all_instances_fail_is_refused_and_blames_none(self):
        servers = self.four_addresses()
        for server in servers:
            server.answers[PUBLISH_HOOK] = lambda x: (
                grpc.StatusCode.UNKNOWN if x.message.payload == b"bad" else in_upper_case(x))
        self.assertIsNone(self.client().publish_acked("in", b"bad"))
        for server in servers:
            self.assertIn(b"bad", [x.message.payload for x in server.requests(PUBLISH_HOOK)])
        self.assert_all_share_the_calls(servers)
        self.assertEqual("", self.api.get("/exhooks/main")["status_reason"])

    def test_the_alarm_stays_while_an_instance_hangs(self):
        hung, *_ = self.four_addresses(request_timeout="2s")
        hung.may_answer.clear()
        device, before = self.client(), len(hung.requests(PUBLISH_HOOK))
        named = f"the instance at {hung.address.split(':')[0]} fails"
        eventually(lambda: not self.relay(device) and named in self.alarm(), self.alarm)
        relayed = 0
        while len(hung.requests(PUBLISH_HOOK)) < before + 2:  # until its next trial
            self.relay(device)
            relayed += 1
            self.assertIn(named, self.api.get("/exhooks/main")["status_reason"])
        self.assertIn(named, self.alarm())
        self.assertGreater(relayed, 8, "the instance gets its full share of the calls")

    def test_the_alarm_stays_while_an_instance_hangs_behind_a_balancer(self):
        servers = [self.enterContext(Provider(PUBLISH_HOOK)) for _ in range(4)]
        self.behind_haproxy(servers, "tcp", request_timeout="2s")
        self.assert_all_share_the_calls(servers)
        servers[0].may_answer.clear()
        eventually(lambda: not self.relay_from_30_devices() and "instance" in self.alarm(),
                   self.alarm)
        for _ in range(3):
            self.relay_from_30_devices()
            self.assertIn("instance", self.api.get("/exhooks/main")["status_reason"])

    def test_after_goaway_no_call_waits_for_a_slow_one(self):
        server = self.enterContext(
            Provider(PUBLISH_HOOK, options=[("grpc.max_connection_age_ms", 300)]))
        may_end = threading.Event()
        self.addCleanup(may_end.set)

        def answer(request):
            if request.message.topic == "slow":
                may_end.wait(2 * PATIENCE)
            return in_upper_case(request)
        server.answers[PUBLISH_HOOK] = answer
        self.define(server.url, pool_size=1, request_timeout="5m")
        slow, device = self.client(), self.client()
        slow.send_data(publish_packet(5, "slow", b"a", 1))
        server.first(PUBLISH_HOOK)
        loads = len(server.requests("provider.loaded"))
        wait_until(lambda: self.relay(device)
                   or len(server.requests("provider.loaded")) > loads + 2)
        may_end.set()
        slow.expect(PUBACK)

    def test_only_a_message_above_the_size_limit_is_refused(self):
        server = self.enterContext(
            Provider(PUBLISH_HOOK, options=[("grpc.max_receive_message_length", 10_000)]))
        self.define(server.url)
        for version, code in ((5, NOT_AUTHORIZED), (4, 0)):
            device = self.client(version=version)
            self.assertEqual(code, device.publish_acked("in", bytes(500_000)))
            self.relay(device)
        self.api.post("/publish", {"topic": "in", "payload": 20_000 * "a"}, 422)
        self.assertIn("size limit", self.broker.log())
        self.assertEqual("", self.api.get("/exhooks/main")["status_reason"])


if __name__ == "__main__":
    unittest.main()
