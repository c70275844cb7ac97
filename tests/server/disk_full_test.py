#!/usr/bin/env python3
"""A disk that fills up, for a broker whose disk is a file system in memory."""

import errno
import json
import os
import pathlib
import signal
import struct
import tempfile
import time
import unittest

from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.disk_faults import DiskFaults
from tests.support.packets import PUBREC, string
from tests.support.small_disk import MEGABYTE, Disk, isolate_mounts
from tests.support.tenants import listeners_of, tenant_metric
from tests.support.waiting import PATIENCE, wait_until

DAY = 86_400
EXIT_STORAGE = 5
QUOTA_EXCEEDED = 0x97
LIMITS = ("mqtt.max_mqueue_len=infinity", "mqtt.max_mqueue_bytes=infinity")
# More than a new write-ahead log, which takes 18 MB ahead, and what comes until
# the broker looks again.
WATERMARKS = ("storage.low_space=50MB", "storage.full_space=40MB",
              "storage.reserve=4MB")
# One session holds all there is.
NO_SHARES = ("durable.client_share=1", "durable.user_share=1")
PACE = 20 * MEGABYTE  # a second
NO_WATERMARKS = ("storage.low_space=0MB", "storage.full_space=0MB",
                 "storage.reserve=0MB")


def setUpModule():
    isolate_mounts()


class OnSmallDisk(unittest.TestCase):
    def setUp(self):
        self.numbers = iter(range(1_000_000))
        self.acknowledged = []

    def insert(self, megabytes):
        self.disk = Disk(megabytes)
        self.addCleanup(self.disk.close)
        self.data = pathlib.Path(self.disk.at) / "data"

    def start(self, *settings, **more):
        broker = Broker(*LIMITS, *settings, data_dir=self.data, http=True,
                        **more)
        self.addCleanup(broker.close)
        return broker

    def subscribe_away(self, broker):
        with Client(broker.port).connect("away", clean=False,
                                         expiry=DAY) as away:
            away.subscribe("queue/#", 1)

    def publish(self, client, size):
        """@returns the Reason Code, or None."""
        head = b"%d " % next(self.numbers)
        code = client.publish_acked("queue/1", head.ljust(size, b"."))
        if code == 0:
            self.acknowledged.append(head)
        return code

    def publish_until_refused(self, broker, size, most=64 * MEGABYTE):
        with Client(broker.port).connect("filler") as client:
            for _ in range(most // size):
                time.sleep(size / PACE)
                code = self.publish(client, size)
                if code != 0:
                    return code
        self.fail("nothing was refused")

    def check_all_is_there(self, broker):
        """And nothing twice, or out of order."""
        with Client(broker.port).connect("away", clean=False,
                                         expiry=DAY) as away:
            self.assertTrue(away.session_present)
            with Client(broker.port).connect("last") as last:
                self.assertEqual(0, last.publish_acked("queue/1", b"last "))
            got = [x.split(b" ")[0] for _, x in away.take(1)]
            while got[-1] != b"last":
                got += [x.split(b" ")[0] for _, x in away.take(1)]
        got.pop()
        wanted = [x.strip() for x in self.acknowledged]
        # What was never answered may be there as well.
        self.assertEqual(wanted, [x for x in got if x in set(wanted)])
        self.assertEqual(sorted(got, key=int), got)
        self.assertEqual(len(set(got)), len(got))
        self.assertLessEqual(len(got) - len(wanted), 1)


class WatermarkTest(OnSmallDisk):
    """Who asks for something durable is refused before the disk is full."""

    def setUp(self):
        super().setUp()
        self.insert(140)  # The write-ahead log allocates 70 MB at the start.
        self.broker = self.start(*WATERMARKS, *NO_SHARES)
        self.subscribe_away(self.broker)

    def fill(self, size=64 << 10):
        code = self.publish_until_refused(self.broker, size)
        self.assertEqual(QUOTA_EXCEEDED, code)
        self.assertGreater(len(self.acknowledged), 10)

    def level(self):
        return self.broker.metric("troupe_storage_disk_level")

    def test_what_needs_the_disk_is_refused_and_the_rest_goes_on(self):
        port = self.broker.port
        with Client(port).connect("here", clean=False, expiry=DAY) as durable, \
                Client(port).connect("passing") as passing, \
                Client(port, 4).connect("old") as old:
            passing.subscribe("passing/#", 1)
            self.assertEqual(0, self.level())
            self.fill()
            self.assertEqual(2, self.level())
            wait_until(lambda: "the disk is full" in self.broker.log(), self.broker.log)
            wait_until(lambda: not (self.data / "reserve").exists(), "the reserve stays")

            # MQTT 5: told so, QoS 1 and 2.
            with Client(port).connect("five") as five:
                self.assertEqual(QUOTA_EXCEEDED, self.publish(five, 10))
                five.send(0x34, string("queue/1") + b"\0\2\0" + b"x")
                self.assertEqual(struct.pack(">HB", 2, QUOTA_EXCEEDED),
                                 five.expect(PUBREC)[:3])
                self.assertEqual(QUOTA_EXCEEDED,
                                 five.publish_acked("kept", b"x", retain=True))
                five.publish("kept", b"x", retain=True)  # goes, with QoS 0
                five.ping()
            # MQTT 3.1.1 has no way to say it: no PUBACK, and the end.
            self.assertIsNone(self.publish(old, 10))

            with Client(port) as five:
                five.connect("fresh", clean=False, expiry=DAY,
                             code=QUOTA_EXCEEDED)
                self.assertIsNone(five.receive())
            with Client(port, 4) as four:
                four.connect("fresh", clean=False, code=3)
                self.assertIsNone(four.receive())
            durable.subscribe("other/#", 1, code=QUOTA_EXCEEDED)
            durable.ping()

            # What ends with its connection needs no disk.
            with Client(port).connect("six") as six, \
                    Client(port, 4).connect("seven") as seven:
                six.subscribe("passing/#", 1)
                self.assertEqual(0, seven.publish_acked("passing/1", b"x"))
                seven.publish("passing/0", b"y")
                seven.ping()
                for x in (six, passing):
                    self.assertEqual([("passing/1", b"x"), ("passing/0", b"y")],
                                     x.take(2))
        self.assertEqual(0, self.broker.end())

    def test_a_session_that_was_there_comes_back_for_its_messages(self):
        self.fill()
        for version in (5, 4):
            with Client(self.broker.port, version) as away:
                away.connect("away", clean=False, expiry=DAY)
                self.assertTrue(away.session_present)
                if version == 5:
                    got = [x for _, x in away.take(len(self.acknowledged))]
                away.ping()
        self.assertEqual(self.acknowledged,
                         [x.split(b" ")[0] + b" " for x in got])
        # And what it acknowledged does not come again.
        self.broker.end(signal.SIGKILL)
        self.disk.resize(320)
        self.broker = self.start(*WATERMARKS, *NO_SHARES)
        self.acknowledged.clear()
        self.check_all_is_there(self.broker)

    def test_it_goes_on_by_itself_once_there_is_room(self):
        self.fill()
        self.disk.resize(320)
        wait_until(lambda: self.level() == 0, "the level stays")
        wait_until(lambda: "the disk has free space again" in self.broker.log(), self.broker.log)
        reserve = self.data / "reserve"
        wait_until(lambda: reserve.exists() and reserve.stat().st_size == 4 * MEGABYTE,
                   "the reserve is not restored")
        with Client(self.broker.port).connect("more") as more:
            self.assertEqual(0, self.publish(more, 100))
        with Client(self.broker.port) as fresh:
            fresh.connect("fresh", clean=False, expiry=DAY)
            fresh.subscribe("other/#", 1)
        self.check_all_is_there(self.broker)

    def test_a_returning_consumer_may_repeat_its_subscriptions(self):
        filters = ("orders/#", "$share/g/readings")
        with Client(self.broker.port).connect("consumer", clean=False, expiry=DAY) as consumer:
            for one in filters:
                consumer.subscribe(one, 1)
        self.fill()
        with Client(self.broker.port).connect("consumer", clean=False, expiry=DAY) as consumer:
            for one in filters:
                consumer.subscribe(one, 1, code=1)
            consumer.subscribe("$share/other/readings", 1, code=QUOTA_EXCEEDED)

    def test_a_kill_loses_nothing_and_it_starts_on_the_full_disk(self):
        self.fill()
        for _ in range(2):
            self.broker.end(signal.SIGKILL)
            self.broker = self.start(*WATERMARKS, *NO_SHARES)
            with Client(self.broker.port).connect("passing") as client:
                client.subscribe("passing")
                client.publish("passing", b"x")
                self.assertEqual([("passing", b"x")], client.take(1))
        self.disk.resize(320)
        wait_until(lambda: self.level() == 0, "the level stays")
        self.check_all_is_there(self.broker)

    def test_an_ordered_end_on_the_full_disk_loses_nothing(self):
        self.fill(4 << 10)
        self.assertEqual(0, self.broker.end())
        self.disk.resize(320)
        self.check_all_is_there(self.start(*WATERMARKS, *NO_SHARES))

    def test_a_backup_that_does_not_fit_leaves_nothing(self):
        self.fill()
        # A copy on the disk shares its files; one of another disk does not.
        other = Disk(0.5)  # less than the least that `fill` stores
        try:
            copy = pathlib.Path(other.at) / "copy"
            answer = self.broker.ctl("backup", copy)
            self.assertEqual(4, answer.returncode, answer.stderr)
            self.assertIn(str(copy), answer.stderr)
            self.assertEqual([], os.listdir(other.at))
        finally:
            other.close()
        self.disk.resize(320)
        wait_until(lambda: self.level() == 0, "the level stays")
        self.check_all_is_there(self.broker)


class ShareTest(OnSmallDisk):
    """While the disk is getting full, whoever has most is refused first."""

    LOW, FULL = 150, 40  # MB

    def setUp(self):
        super().setUp()
        self.insert(240)
        # The real free space swings by 100 MB with each flush, and the quota would follow it.
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.faults = DiskFaults(folder / "faults")
        self.addCleanup(self.faults.close)
        self.faults.report_free(100 * MEGABYTE)
        self.broker = self.serve()
        for name, topic in (("hog", "#"), ("fair", "fair/#")):
            with Client(self.broker.port).connect(name, clean=False,
                                                  expiry=DAY) as away:
                away.subscribe(topic, 1)

    def serve(self):
        return self.start(f"storage.low_space={self.LOW}MB",
                          f"storage.full_space={self.FULL}MB",
                          "storage.reserve=4MB", "durable.skip_over_share=true",
                          "storage.flush_interval=100ms", env=self.faults.env)

    def read_all(self, name, last):
        with Client(self.broker.port).connect(name, clean=False,
                                              expiry=DAY) as client:
            self.assertTrue(client.session_present)
            got = []
            while not got or got[-1] != last:
                got += [x.split(b" ")[0] for _, x in client.take(1)]
            client.ping()
            return got

    def test_the_session_that_fills_the_disk_is_refused_alone(self):
        code = self.publish_until_refused(self.broker, 64 << 10,
                                          200 * MEGABYTE)
        self.assertEqual(QUOTA_EXCEEDED, code)
        self.assertEqual(1, self.broker.metric("troupe_storage_disk_level"))
        # The next sweep logs it, because an idle session would have been ended instead.
        wait_until(lambda: "for this client: more than durable.client_share" in self.broker.log())
        backlog = json.loads(self.broker.ctl("backlog", "--json").stdout)
        self.assertEqual({"hog"},
                         {x["clientid"] for x in backlog if x["refused"]})
        port = self.broker.port
        with Client(port).connect("five") as five, \
                Client(port, 4).connect("four") as four:
            self.assertEqual(0, five.publish_acked("fair/1", b"one"))
            self.assertEqual(QUOTA_EXCEEDED, self.publish(five, 10))
            self.assertIsNone(self.publish(four, 10))  # the end, no PUBACK
        self.assertEqual(
            1, self.broker.metric("troupe_delivery_dropped_over_share"))
        self.assertGreaterEqual(
            self.broker.metric("troupe_messages_share_refused"), 3)

        # What was acknowledged is there, whatever comes.
        self.broker.end(signal.SIGKILL)
        self.broker = self.serve()
        self.assertEqual([b"one"], self.read_all("fair", b"one"))
        wanted = [x.strip() for x in self.acknowledged]
        self.assertEqual(wanted, self.read_all("hog", wanted[-1]))

        # Who has read its messages gets new ones.
        def takes_more():
            with Client(self.broker.port).connect("more") as more:
                return self.publish(more, 10) == 0
        wait_until(takes_more, "the session stays refused")

    def test_the_backlog_shows_that_a_quota_has_ended_before_the_next_message(self):
        def refused():
            return {x["clientid"] for x in self.broker.ask("backlog") if x["refused"]}

        self.publish_until_refused(self.broker, 64 << 10)
        self.assertEqual({"hog"}, refused())
        self.faults.report_free(2 * self.LOW * MEGABYTE)
        wait_until(lambda: not refused(), "the session is still shown as refused")


class NoSpaceTest(OnSmallDisk):
    """Without watermarks: writes fail, and then the process ends."""

    def broken(self, broker):
        """It ended as documented, by itself."""
        self.assertEqual(EXIT_STORAGE, broker.process.wait(PATIENCE),
                         broker.log())
        log = broker.log()
        self.assertIn("No space left", log)
        self.assertIn(f"with code {EXIT_STORAGE}", log)
        self.assertIn("No acknowledged message is lost", log)
        self.assertIn("free some space", log)
        self.assertIn(str(self.data), log)

    def start_on_full_disk(self):
        """May work, or say what is missing. Never a signal."""
        broker = self.start(*NO_WATERMARKS, wait=False)
        try:
            broker.wait_until_ready()
        except AssertionError:
            pass
        if broker.process.poll() is None:
            broker.end(signal.SIGKILL)
            return
        self.assertIn(broker.process.returncode, (4, 5))

    def run_out_of_space(self, size, megabytes, settings=()):
        self.insert(megabytes)
        broker = self.start(*NO_WATERMARKS, *settings)
        self.subscribe_away(broker)
        self.assertIsNone(self.publish_until_refused(broker, size))
        self.broken(broker)
        self.start_on_full_disk()
        self.disk.resize(4 * megabytes)
        self.check_all_is_there(self.start(*NO_WATERMARKS))

    def test_large_messages(self):
        self.run_out_of_space(200 << 10, 48)

    def test_messages_that_are_written_to_the_state_soon(self):
        self.run_out_of_space(20 << 10, 48, ["storage.flush_interval=100ms"])

    def test_messages_that_stay_in_the_log(self):
        self.run_out_of_space(20 << 10, 64, ["storage.flush_interval=10m",
                                             "storage.flush_size=64MB"])

    def fill(self, file):
        """The broker may take some of what is free meanwhile."""
        while room := self.disk.free() // 4096 * 4096:
            try:
                return os.posix_fallocate(file.fileno(), 0, room)
            except OSError as e:
                self.assertEqual(errno.ENOSPC, e.errno)

    def test_a_disk_that_another_program_fills(self):
        self.insert(64)
        broker = self.start(*NO_WATERMARKS, "storage.flush_interval=100ms")
        self.subscribe_away(broker)
        with Client(broker.port).connect("filler") as client:
            for _ in range(100):
                self.assertEqual(0, self.publish(client, 10 << 10))
            with open(pathlib.Path(self.disk.at) / "other", "wb") as other:
                self.fill(other)
            while self.publish(client, 10 << 10) == 0:
                self.assertLess(len(self.acknowledged), 6_000)
        self.broken(broker)
        self.start_on_full_disk()
        os.remove(pathlib.Path(self.disk.at) / "other")
        self.check_all_is_there(self.start(*NO_WATERMARKS))

    def test_a_new_directory_on_a_full_disk(self):
        self.insert(1)
        with open(pathlib.Path(self.disk.at) / "other", "wb") as other:
            os.posix_fallocate(other.fileno(), 0, self.disk.free())
        broker = self.start(*NO_WATERMARKS, wait=False)
        self.assertIn(broker.process.wait(PATIENCE), (4, 5), broker.log())
        self.assertIn("No space left", broker.log())
        self.assertIn(str(self.data), broker.log())


class ManyDevicesTest(OnSmallDisk):
    """Twenty offline devices, each within its own share, do not stop the payments of others."""

    def fill(self, port, user=None):
        """@returns the number of messages that each device must get."""
        for i in range(20):
            with Client(port).connect(f"device-{i}", expiry=DAY, user=user) as away:
                away.subscribe(f"commands/{i}", 1)
        stored = [0] * 20
        with Client(port).connect("filler") as client:
            for _ in range(200):
                time.sleep(20 * (64 << 10) / PACE)
                codes = [client.publish_acked(f"commands/{i}", os.urandom(64 << 10))
                         for i in range(20)]
                stored = [count + (code == 0) for count, code in zip(stored, codes)]
                if set(codes) == {QUOTA_EXCEEDED}:
                    return stored
        self.fail("nothing was refused")

    def check_payments(self, broker, port):
        self.assertLess(broker.metric("troupe_storage_disk_level"), 2)
        with Client(port).connect("ledger", expiry=DAY) as away:
            away.subscribe("payments", 1)
        with Client(port).connect("till") as till:
            self.assertEqual([0] * 20, [till.publish_acked("payments", b"1") for _ in range(20)])

    def test_of_one_tenant(self):
        self.insert(300)
        broker = self.start(*WATERMARKS, *listeners_of("north", "south"), "shards.count=4",
                            "storage.flush_interval=100ms", "durable.tenant_share=0.2")
        for name in ("north", "south"):
            broker.ask("tenant", "create", name)
        north = broker.port_of("tcp:north")
        stored = self.fill(north)
        self.check_payments(broker, broker.port_of("tcp:south"))
        self.assertEqual([1, 0], [tenant_metric(broker, "disk_share_reached", x)
                                  for x in ("north", "south")])
        self.assertGreater(tenant_metric(broker, "stored_bytes", "north"), 10 * MEGABYTE)
        wait_until(lambda: "tenant_storage:north" in str(broker.ask("alarms")))
        for i, count in enumerate(stored):
            with Client(north).connect(f"device-{i}", clean=False, expiry=DAY) as device:
                device.take(count)
                device.ping()
        with Client(north).connect("filler") as client:
            wait_until(lambda: client.publish_acked("commands/0", b"x") == 0)

    def test_of_one_user(self):
        self.insert(300)
        broker = self.start(*WATERMARKS, "storage.low_space=300MB", "shards.count=4",
                            "storage.flush_interval=100ms", "durable.user_share=0.2")
        self.fill(broker.port, user="fleet")
        self.check_payments(broker, broker.port)


if __name__ == "__main__":
    unittest.main()
