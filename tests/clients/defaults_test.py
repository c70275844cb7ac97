#!/usr/bin/env python3
"""Stock clients with their defaults lose nothing on a broker with ours.

No test here may give the broker a setting, apart from the size of a packet where that is its
subject. The clients name only a QoS and, for the night, a persistent session.
"""

import contextlib
import pathlib
import random
import signal
import subprocess
import tempfile
import unittest

import paho.mqtt.client as paho

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.waiting import PATIENCE, wait_until

PUBLISHERS, BURST = 4, 5_000
NIGHT_S = 14 * 3_600


class PahoClient:
    """Reads only while the test waits for it, as a program that is busy with its work does."""

    def __init__(self, port, name, **options):
        self.messages, self.is_subscribed = [], False
        self.mqtt = paho.Client(paho.CallbackAPIVersion.VERSION2, name, **options)
        self.mqtt.on_message = lambda _, __, message: self.messages.append(message.payload)
        self.mqtt.on_subscribe = lambda *_: setattr(self, "is_subscribed", True)
        self.mqtt.connect("127.0.0.1", port)
        self.run_until(self.mqtt.is_connected)

    def run_until(self, is_done):
        """Fails when nothing has arrived for a long time."""
        while not is_done():
            before = len(self.messages)

            def step():
                assert self.mqtt.loop(0.05) == paho.MQTT_ERR_SUCCESS, "the connection has ended"
                return is_done() or len(self.messages) > before
            wait_until(step, lambda: f"only {len(self.messages)} messages arrive", interval=0)

    def subscribe(self, topic_filter):
        self.mqtt.subscribe(topic_filter, 1)
        self.run_until(lambda: self.is_subscribed)

    def publish(self, topic, payload):
        self.run_until(self.mqtt.publish(topic, payload, 1).is_published)

    def take(self, count):
        self.run_until(lambda: len(self.messages) >= count)
        return self.messages

    def close(self):
        self.mqtt.disconnect()


class Scenarios:
    """With a cluster, publishers use the first node and subscribers the last."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.faults = self.enterContext(contextlib.closing(DiskFaults(self.folder / "faults")))
        self.start()

    def paho(self, node, name, **options):
        return self.enterContext(contextlib.closing(PahoClient(node.port, name, **options)))

    def mosquitto(self, program, node, *words, **streams):
        process = self.enterContext(subprocess.Popen(
            [f"mosquitto_{program}", "-h", "127.0.0.1", "-p", str(node.port), "-q", "1", *words],
            **streams))
        self.addCleanup(process.kill)
        return process

    def subscriber(self, name, topic_filter):
        """Returns the process, and a function that returns the lines that it has printed."""
        file, node = self.folder / name, self.nodes[-1]
        with open(file, "wb") as out:
            process = self.mosquitto("sub", node, "-i", name, "-t", topic_filter, stdout=out)
        wait_until(lambda: any(x["clientid"] == name for x in node.ask("subscriptions")))
        return process, lambda: file.read_bytes().split(b"\n")[:-1]

    def publish_lines(self, lines_by_topic):
        publishers = []
        for topic, lines in lines_by_topic.items():
            (self.folder / "lines").write_bytes(b"".join(x + b"\n" for x in lines))
            with open(self.folder / "lines", "rb") as source:
                publishers.append(
                    self.mosquitto("pub", self.nodes[0], "-t", topic, "-l", stdin=source))
            (self.folder / "lines").unlink()
        self.assertEqual([0] * len(publishers), [x.wait(4 * PATIENCE) for x in publishers])

    def wait_for(self, count, lines):
        while (before := len(lines())) < count:
            wait_until(lambda: len(lines()) > before, f"{before} of {count} messages arrive")
        return lines()

    def test_a_burst_reaches_quick_and_paused_subscribers_in_order(self):
        sent = {f"burst/{p}": [b"%d %d" % (p, i) for i in range(BURST)] for p in range(PUBLISHERS)}
        _, quick = self.subscriber("quick", "burst/#")
        paused, late = self.subscriber("paused", "burst/#")
        hung, first = self.subscriber("hung-member", "$share/work/burst/#")
        _, second = self.subscriber("member", "$share/work/burst/#")
        busy = self.paho(self.nodes[-1], "busy")
        busy.subscribe("burst/#")
        for process in (paused, hung):
            process.send_signal(signal.SIGSTOP)
        self.publish_lines(sent)
        total = PUBLISHERS * BURST
        paused.send_signal(signal.SIGCONT)
        for got in (busy.take(total), self.wait_for(total, quick), self.wait_for(total, late)):
            self.assertEqual(sent, {f"burst/{p}": [x for x in got if x.startswith(b"%d " % p)]
                                    for p in range(PUBLISHERS)})
        # The hung member keeps only what is in flight to it.
        self.wait_for(total - 32, second)
        hung.send_signal(signal.SIGCONT)
        self.assertEqual(sorted(x for lines in sent.values() for x in lines),
                         sorted(self.wait_for(total, lambda: first() + second())))

    def test_a_file_in_pieces_reaches_a_slow_screen(self):
        screen = self.paho(self.nodes[-1], "screen")
        screen.subscribe("firmware")
        backend = self.paho(self.nodes[0], "backend")
        pieces = [random.Random(i).randbytes(256 << 10) for i in range(120)]
        for i, piece in enumerate(pieces):
            backend.publish("firmware", piece)
            screen.take(i // 8)
        self.assertTrue(pieces == screen.take(len(pieces)))

    def test_commands_wait_for_a_device_that_is_off_for_a_night(self):
        till = ("-i", "till", "-c", "-t", "cmd/#")
        self.assertEqual(0, self.mosquitto("sub", self.nodes[-1], *till, "-E").wait(PATIENCE))
        door = self.paho(self.nodes[-1], "door", clean_session=False)
        door.subscribe("cmd/#")
        door.close()
        wait_until(lambda: not any(x["connected"] for node in self.nodes
                                   for x in node.ask("clients", "list")))
        commands = [b"%d" % i for i in range(3_000)]
        self.publish_lines({"cmd/all": commands[:1_500]})
        self.restart_after(NIGHT_S)
        self.publish_lines({"cmd/all": commands[1_500:]})

        reader = self.mosquitto("sub", self.nodes[0], *till, "-C", str(len(commands)),
                                stdout=subprocess.PIPE)
        self.assertEqual(commands, reader.communicate(timeout=4 * PATIENCE)[0].split())
        door = self.paho(self.nodes[0], "door", clean_session=False)
        self.assertEqual(commands, door.take(len(commands)))


class OneNode(Scenarios, unittest.TestCase):
    def start(self):
        self.nodes = [self.enterContext(
            Broker(data_dir=self.folder / "data", env=self.faults.env))]

    def restart_after(self, seconds):
        self.assertEqual(0, self.nodes[0].end())
        self.faults.set(CLOCK_AHEAD_S, seconds)
        self.start()

    def test_a_message_that_no_limit_of_the_user_forbids_is_retained(self):
        broker = self.enterContext(Broker("mqtt.max_packet_size=4MB"))
        picture = random.Random(1).randbytes(2 << 20)
        with Client(broker.port).connect("camera") as camera:
            camera.publish_acked("picture", picture, retain=True)
            camera.subscribe("picture")
            self.assertTrue([("picture", picture)] == camera.take(1))

    def test_mqtt_3_gets_no_acknowledgement_for_a_topic_that_is_too_deep(self):
        with Client(self.nodes[0].port, 4).connect("device") as device:
            self.assertEqual(0, device.publish_acked("/".join("a" * 128)))
            self.assertIsNone(device.publish_acked("/".join("a" * 129)))


class ThreeNodes(Scenarios, unittest.TestCase):
    def start(self):
        self.cluster = self.enterContext(Cluster(start=False))
        self.nodes = self.cluster.nodes
        self.start_nodes()

    def start_nodes(self):
        for node in self.nodes:
            node.start(env=self.faults.env)
        for node in self.nodes:
            node.wait_until_ready()

    def restart_after(self, seconds):
        self.cluster.end()
        self.faults.set(CLOCK_AHEAD_S, seconds)
        self.start_nodes()


if __name__ == "__main__":
    unittest.main()
