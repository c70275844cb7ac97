"""`troupe ctl move back`: the order of a queue, commands that come meanwhile, and broadcasts."""

import collections
import itertools
import json
import pathlib
import select
import socket
import tempfile
import threading
import unittest
import urllib.parse

from tests.support.broker import SIXTEEN_SHARDS, Broker
from tests.support.broker_pair import OtherBroker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import (CONNECT, DISCONNECT, PUBACK, PUBLISH, SUBSCRIBE, Will,
                                   acknowledgement, read_packet, read_publish, read_variable)
from tests.support.targets.threaded_server import web_server
from tests.support.tiers import long_tier
from tests.support.waiting import eventually

NODES = ("127.0.0.2", "127.0.0.3", "127.0.0.4")


def client_id_in(connect):
    length, at = read_variable(connect, 10)
    at += length
    return connect[at + 2:at + 2 + (connect[at] << 8 | connect[at + 1])].decode()


class EmqxCluster:
    """Makes a broker look like EMQX's nodes behind a load balancer, which takes them in turn.

    EMQX acknowledges a message before it reaches the node of its subscriber, and uses several
    connections between two nodes. So of two such messages, the second one may arrive first."""

    def __init__(self, other, nodes, reachable):
        self.other, self.nodes = other, nodes
        self.homes = {}  # the node of each client ID
        self.subscribes = []  # the client ID and the body of each SUBSCRIBE
        self.before_copy = lambda client_id: None
        self.listeners = [socket.create_server(("127.0.0.1", 0))]
        self.port = self.listeners[0].getsockname()[1]
        self.listeners += [socket.create_server((x, self.port)) for x in reachable]
        for listener, hosts in zip(self.listeners, [nodes, *([x] for x in reachable)]):
            threading.Thread(target=self.accept, args=(listener, hosts), daemon=True).start()

    def close(self):
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def answer(self, request):
        path = request.target.removeprefix("/api/v4")
        with self.other.api() as api:
            status, body, _ = api.ask(request.method, path)
        if path == "/nodes":
            body["data"] = [{"node": f"emqx@{x}", "node_status": "Running"} for x in self.nodes]
        elif home := self.homes.get(urllib.parse.unquote(path.removeprefix("/clients/"))):
            body["data"] = [{**row, "node": f"emqx@{home}"} for row in body["data"]]
        return status, json.dumps(body)

    def accept(self, listener, hosts):
        try:
            for host in itertools.cycle(hosts):
                near = listener.accept()[0]
                threading.Thread(target=self.serve, args=(near, host), daemon=True).start()
        except OSError:
            pass

    def serve(self, near, host):
        try:
            with near, socket.create_connection(("127.0.0.1", self.other.link_port)) as far:
                for each in (near, far):
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.pump(near, far, host)
        except OSError:
            pass

    def pump(self, near, far, host):
        unsent, late, name, has_subscribed = bytearray(), b"", "", False
        while data := (ready := select.select([near, far], [], [])[0][0]).recv(1 << 16):
            if ready is far:
                near.sendall(data)
                continue
            unsent += data
            while whole := read_packet(unsent):
                first, body, end = whole
                packet = bytes(unsent[:end])
                del unsent[:end]
                if first >> 4 == CONNECT:
                    self.homes[name := client_id_in(body)] = host
                elif first >> 4 == SUBSCRIBE:
                    self.subscribes.append((name, body))
                    has_subscribed = True
                elif first >> 4 == DISCONNECT and has_subscribed and "troupe" not in name:
                    self.before_copy(name)
                elif first >> 4 == PUBLISH and self.is_copy_to_other_node(first, body, host):
                    if not late:
                        identifier = read_publish(5, first, body).identifier
                        near.sendall(acknowledgement(PUBACK, identifier))
                        late = packet
                        continue
                    far.sendall(packet)
                    far.recv(1 << 16)  # One PUBACK has been sent already.
                    packet, late = late, b""
                far.sendall(packet)

    def is_copy_to_other_node(self, first, body, host):
        message = read_publish(5, first, body)
        return (message.topic.startswith("cmd/") and b"troupe-via" not in message.properties
                and self.homes.get(message.topic[4:]) != host)


def numbers(first, end):
    return [b"%d" % i for i in range(first, end)]


class BackCase(unittest.TestCase):
    def link(self, nodes=NODES[:1], reachable=()):
        """@returns the settings of the link."""
        self.other = self.enterContext(OtherBroker(is_troupe=True))
        self.emqx = EmqxCluster(self.other, nodes, reachable)
        self.addCleanup(self.emqx.close)
        api = self.enterContext(web_server(self.emqx.answer))
        return self.other.link_settings(("cmd/#", "all/#"), username="troupe",
                                        server=f"127.0.0.1:{self.emqx.port}",
                                        api=f"http://127.0.0.1:{api.port}")

    def start(self, **more):
        self.broker = self.enterContext(Broker(*self.link(**more), http=True))
        self.other.wait_for_link()

    def move(self, action, names, *options):
        listed = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "outlet.csv"
        listed.write_text("clientid\n" + "".join(x + "\n" for x in names))
        return self.broker.ask("move", action, listed, *options)

    def device(self, port, name, **more):
        return self.enterContext(Client(port)).connect(name, clean=False, expiry=3600, **more)

    def sleep(self, device):
        device.send(DISCONNECT << 4)
        while device.receive():
            pass

    def sleeper(self, name, *filters):
        device = self.device(self.broker.port, name)
        for each in filters or [f"cmd/{name}"]:
            device.subscribe(each, 1)
        self.sleep(device)

    def send(self, port, topic, payloads):
        with Client(port).connect("") as sender:
            for payload in payloads:
                self.assertIn(sender.publish_acked(topic, payload), (0, 0x10))

    def wake(self, port, name):
        """The payloads that wait for a device, up to a marker that follows them from here."""
        device = self.device(port, name)
        self.assertTrue(device.session_present, name)
        self.send(self.broker.port, f"cmd/{name}", [b"end"])
        payloads = []
        while (payload := device.take(1)[0][1]) != b"end":
            payloads.append(payload)
        self.sleep(device)
        return payloads


class Order(BackCase):
    def go_back(self, *options):
        names = [f"d{i}" for i in range(6)]
        for name in names:
            self.sleeper(name)
            self.send(self.broker.port, f"cmd/{name}", numbers(0, 4))
        self.assertEqual(self.move("back", names, *options)["messages"], 24)
        self.assertEqual({x: self.wake(self.other.port, x) for x in names},
                         {x: numbers(0, 4) for x in names})
        self.assertEqual([x for x, body in self.emqx.subscribes
                          if x in names and b"$troupe-move" in body], [])

    def test_a_queue_is_published_on_the_node_of_its_session(self):
        self.start(nodes=NODES, reachable=NODES)
        self.go_back()

    def test_the_node_of_a_session_is_also_found_through_the_load_balancer(self):
        self.start(nodes=NODES)
        self.go_back("--any-node")


class BusyDevices(BackCase):
    def queue_up(self, *names):
        self.sent = {x: numbers(0, 30) for x in names}
        for name in names:
            self.sleeper(name, f"cmd/{name}", f"local/{name}")
            self.send(self.broker.port, f"cmd/{name}", self.sent[name])

    def command(self, name, kind="cmd"):
        self.sent[name].append(b"%d" % len(self.sent[name]))
        self.send(self.broker.port, f"{kind}/{name}", self.sent[name][-1:])

    def go_back(self, steps=lambda: None):
        self.assertEqual(self.move("back", self.sent)["moved"], len(self.sent))
        steps()
        self.assertEqual({x: self.wake(self.other.port, x) for x in self.sent}, self.sent)

    def test_a_command_that_comes_during_each_copy_follows_the_queue(self):
        self.start()
        self.queue_up("a", "b")
        self.emqx.before_copy = self.command
        self.go_back()

    def test_an_unlinked_message_is_copied_because_the_link_will_not_send_it(self):
        self.start()
        self.queue_up("a")

        def send_both(name):
            if len(self.sent[name]) < 34:
                self.command(name)
                self.command(name, "local")
        self.emqx.before_copy = send_both
        self.go_back()

    @long_tier
    def test_a_hold_ends_by_itself_and_the_copy_is_then_repeated(self):
        self.start()
        self.queue_up("a")
        watcher = self.enterContext(Client(self.other.port)).connect("watcher")
        watcher.subscribe("all/#", 1)

        def outlast_the_hold(name):
            self.command(name)
            if len(self.sent[name]) == 32:  # in the first round that holds
                self.send(self.broker.port, "all/news", [b"for the others"])
                watcher.take(1)
        self.emqx.before_copy = outlast_the_hold
        self.go_back()
        self.assertEqual(len(self.sent["a"]), 33)

    @long_tier
    def test_all_nodes_of_a_cluster_hold_a_stream_of_commands(self):
        cluster = self.enterContext(Cluster(*self.link(NODES, NODES), SIXTEEN_SHARDS,
                                            TOLERATE_SLOW_DISKS, TOLERATE_STALLS, edges=1))
        self.broker = cluster.edges[0]
        self.other.wait_for_link()
        # A shard's new leader would send the link's last messages again.
        eventually(lambda: sorted(collections.Counter(cluster.leaders().values()).values())
                   == [5, 5, 6])
        self.queue_up(*(f"d{i}" for i in range(20)))
        stops = threading.Event()

        def flow():
            while not stops.wait(0.1):
                for name in self.sent:
                    self.command(name)
        thread = threading.Thread(target=flow)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stops.set)
        self.go_back(lambda: (stops.set(), thread.join()))


class Broadcasts(BackCase):
    def letters(self):
        return [(x["receiver"], x["payload"], x["reason"])
                for x in self.broker.ask("dead-letters", "show", "sessions")]

    def replay(self):
        self.broker.ctl("dead-letters", "replay", "sessions")
        return {name: reason for name, _, reason in self.letters()}

    def setUp(self):
        self.start()
        for name in "ab":
            self.sleeper(name, f"cmd/{name}", "all/+")
        self.send(self.broker.port, "all/news", [b"first", b"second"])
        self.assertEqual(self.move("back", "ab")["dead_letters"], 4)

    def test_a_dead_letter_names_its_device_and_is_replayed_while_that_is_offline(self):
        self.assertEqual([x[:2] for x in self.letters()],
                         list(itertools.product("ab", ("first", "second"))))
        self.assertRegex(self.broker.ctl("dead-letters", "show", "sessions").stdout,
                         r" b +all/news +second")
        self.move("take", "a")
        self.send(self.broker.port, "cmd/a", [b"newer"])
        self.assertEqual(self.replay(), {"b": "the client b has no session at this broker"})
        self.assertEqual(self.wake(self.broker.port, "a"), [b"first", b"second", b"newer"])
        self.assertEqual(self.wake(self.other.port, "b"), [])

    def test_a_replay_discards_no_will_and_needs_the_subscription(self):
        self.sleeper("a")
        device = self.device(self.broker.port, "b", will=Will("wills/b", "gone", 1, delay=1000))
        device.subscribe("all/+", 1)
        device.socket.close()
        eventually(lambda: not any(x["connected"] for x in self.broker.ask("clients", "list")))
        reasons = self.replay()
        self.assertIn("no longer subscribes", reasons["a"])
        self.assertIn("Will", reasons["b"])


if __name__ == "__main__":
    unittest.main()
