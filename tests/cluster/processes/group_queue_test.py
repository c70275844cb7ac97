#!/usr/bin/env python3
"""A shared group is a work queue for members that are slow, hang, join and leave."""

import collections
import concurrent.futures
import json
import pathlib
import select
import subprocess
import time
import unittest

from tests.support.api import log_in
from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.packets import (PUBACK, PUBLISH, SUBACK, UNSUBACK, UNSUBSCRIBE,
                                   acknowledgement, publish_packet, read_publish, string,
                                   subscribe_packet)
from tests.support.tiers import long_tier
from tests.support.versions import AS_OLD, PREVIOUS_PROGRAM
from tests.support.waiting import PATIENCE, eventually

GROUP = "$share/books/up/#"
TOPICS = 500
WINDOW = 32
HASH_TOPIC = "mqtt.shared_subscription_strategy=hash_topic"


class Member(Client):
    """While it hangs, it reads and does not acknowledge."""

    def __init__(self, port, hangs):
        super().__init__(port)
        self.hangs = hangs
        self.open = []
        self.kinds = set()
        self.is_closed = False

    def read(self, handled):
        kind, first, body = self.receive() or (None, 0, b"")
        self.is_closed = kind is None
        self.kinds.add(kind)
        if kind == PUBLISH:
            self.open.append(read_publish(self.version, first, body))
            if not self.hangs:
                self.finish(handled)

    def finish(self, handled, count=None):
        for message in self.open[:count]:
            handled.append((self, message.topic, int(message.payload)))
            self.send_data(acknowledgement(PUBACK, message.identifier))
        del self.open[:count]


class Backends(unittest.TestCase):
    is_single = False

    def start(self, *settings):
        if self.is_single:
            self.nodes = [self.enterContext(Broker("node.reactors=2", *settings, http=True))] * 3
        else:
            self.nodes = self.enterContext(
                Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, *settings, http=True)).nodes
        self.members = []
        self.handled = []  # member, topic and number, in the order of the acknowledgements
        self.published = 0

    def join(self, node, name, hangs=False, expiry=600):
        member = self.enterContext(Member(self.nodes[node].port, hangs))
        member.connect(name, clean=not expiry, expiry=expiry)
        member.send_data(subscribe_packet(5, GROUP, 1, 1))
        self.members.append(member)
        self.work_until(lambda: SUBACK in member.kinds)  # Messages may come first.
        return member

    def publish(self, count):
        with Client(self.nodes[0].port).connect("publisher") as publisher:
            for first in range(self.published, self.published + count, 50):
                publisher.send_data(b"".join(
                    publish_packet(5, f"up/{i % TOPICS}", b"%d" % i, 1, i % 50 + 1)
                    for i in range(first, first + 50)))
                for _ in range(50):
                    publisher.expect(PUBACK)
                self.read(0)
        self.published += count

    def read(self, timeout):
        while True:
            members = [x for x in self.members if not x.is_closed]
            buffered = [x for x in members if x.input]
            sockets = select.select([x.socket for x in members], [], [], 0 if buffered else timeout)
            ready = [x for x in members if x.input or x.socket in sockets[0]]
            if not ready:
                return
            for member in ready:
                member.read(self.handled)
            timeout = 0

    def work_until(self, condition, each_round=lambda: None):
        deadline = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), deadline, [self.count(x) for x in self.members])
            self.read(0.1)
            each_round()

    def count(self, *members):
        return sum(x in members for x, _, _ in self.handled)

    def topics_of(self, member):
        return {topic for x, topic, _ in self.handled if x is member}

    def check_order(self):
        numbers = collections.defaultdict(list)
        for _, topic, number in self.handled:
            numbers[topic].append(number)
        self.assertEqual({k: v for k, v in numbers.items() if v != sorted(set(v))}, {})

    def alarms(self, node):
        return [x for x in self.nodes[node].ask("alarms") if x["name"] == "group_member_hung"]


class WithoutHash(Backends):
    def test_new_members_on_other_nodes_share_the_backlog(self):
        self.start()
        slow = self.join(0, "slow", hangs=True)
        self.publish(5_000)
        quick = [self.join(1, "quick-1"), self.join(2, "quick-2")]
        self.work_until(lambda: len(self.handled) >= 5_000 - 3 * WINDOW,
                        lambda: slow.finish(self.handled, 1))
        self.assertGreater(self.count(*quick), 4_000)

    def test_a_new_member_shares_what_waits_for_a_slow_one(self):
        self.start("mqtt.max_inflight=2")
        slow = self.join(0, "slow", hangs=True)
        self.publish(50)  # All of them fit the first limit of its node.
        acknowledged = time.monotonic()

        def go_on():
            nonlocal acknowledged
            if time.monotonic() > acknowledged + 0.5:
                acknowledged = time.monotonic()
                slow.finish(self.handled, 1)

        self.work_until(lambda: len(self.handled) >= 4, go_on)
        quick = self.join(1, "quick")
        self.work_until(lambda: len(self.handled) == 50, go_on)
        self.assertGreater(self.count(quick), 25)

    def hang_beside(self, node, expiry):
        hung = self.join(0, "hung", hangs=True, expiry=expiry)
        quick = self.join(node, "quick", expiry=expiry)
        self.publish(1_000)
        self.work_until(lambda: self.count(quick) + len(hung.open) == 1_000)
        self.assertLessEqual(len(hung.open), WINDOW)
        hung.hangs = False
        hung.finish(self.handled)
        before = self.count(hung)
        self.work_until(lambda: self.count(hung) > before, lambda: self.publish(50))
        self.work_until(lambda: len(self.handled) >= self.published)
        self.assertEqual(sorted(x for _, _, x in self.handled), list(range(self.published)))

    def test_a_hung_member_with_a_clean_session_keeps_only_what_it_has_received(self):
        self.start()
        self.hang_beside(1, expiry=0)

    def test_a_hung_member_leaves_its_queue_to_a_member_on_its_own_node(self):
        self.start()
        self.hang_beside(0, expiry=600)

    def test_a_later_member_gets_the_queue_of_a_hung_one_that_has_unsubscribed(self):
        self.start()
        self.nodes[0].ask("groups", "create", "books", "up/#")
        hung = self.join(0, "hung", hangs=True)
        self.publish(200)
        self.work_until(lambda: len(hung.open) == WINDOW)
        hung.send(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string(GROUP))
        self.work_until(lambda: UNSUBACK in hung.kinds)
        self.join(1, "quick")
        self.work_until(lambda: len(self.handled) == 200 - WINDOW)

    @long_tier
    def test_no_strategy_without_a_hash_leaves_unsent_messages_with_a_hung_member(self):
        for strategy in ("random", "round_robin_per_group", "local"):
            for expiry in (0, 600):
                with self.subTest(strategy=strategy, expiry=expiry):
                    self.start(f"mqtt.shared_subscription_strategy={strategy}")
                    self.hang_beside(1, expiry)
                self.doCleanups()

    def hang_one_of_three(self):
        hung = self.join(0, "hung", hangs=True)
        self.join(1, "quick-1")
        self.join(2, "quick-2")
        self.publish(6_000)
        self.work_until(lambda: len(self.handled) >= 6_000 - WINDOW)
        return hung

    @long_tier
    def test_a_hung_member_holds_one_window_and_an_alarm_names_it(self):
        self.start()
        hung = self.hang_one_of_three()
        alarm, = eventually(lambda: self.alarms(0), patience=15 + PATIENCE)
        self.assertIn(f"the member hung of {GROUP} ", alarm["message"])
        self.assertEqual(sum(len(self.alarms(x)) for x in (1, 2)), 2 if self.is_single else 0)
        with log_in(self.nodes[1]) as api:
            eventually(lambda: f"acknowledged a message of {GROUP}" in str(api.get("/troubles")))
        hung.hangs = False
        hung.finish(self.handled)
        self.work_until(lambda: len(self.handled) == 6_000 and not self.alarms(0))

    @long_tier
    def test_the_timeout_takes_the_messages_back(self):
        # The quick members are read between the publishes, so they acknowledge in time.
        self.start("mqtt.shared_ack_timeout=10s")
        hung = self.hang_one_of_three()
        self.work_until(lambda: len(self.handled) == 6_000 and hung.is_closed)
        self.assertEqual([x.is_closed for x in self.members], [True, False, False])

    @long_tier
    def test_the_timeout_of_the_last_clean_member_keeps_the_backlog(self):
        self.start("mqtt.shared_ack_timeout=10s")
        hung = self.join(1, "only", hangs=True, expiry=0)
        self.publish(1_000)
        self.work_until(lambda: hung.is_closed)
        self.join(2, "only", expiry=0)
        self.work_until(lambda: len(self.handled) == 1_000)


class WithoutHashOnOneNode(WithoutHash):
    is_single = True


class WithHash(Backends):
    def setUp(self):
        self.start(HASH_TOPIC)
        self.first, *self.others = [self.join(i % 3, f"member-{i}") for i in range(4)]
        self.publish(TOPICS)
        self.work_until(lambda: len(self.handled) == TOPICS)
        self.topics_of_others = TOPICS - len(self.topics_of(self.first))
        self.first.hangs = True

    @long_tier
    def test_a_hung_member_stops_only_its_own_topics(self):
        self.publish(40 * TOPICS)
        self.work_until(lambda: self.count(*self.others) == 41 * self.topics_of_others)
        self.first.socket.close()
        self.first.is_closed = True
        self.work_until(lambda: len(self.handled) >= self.published)
        self.check_order()

    def test_a_topic_moves_when_its_former_member_has_finished(self):
        self.publish(12 * TOPICS)
        self.first.send(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string(GROUP))
        self.work_until(lambda: UNSUBACK in self.first.kinds)
        self.publish(4 * TOPICS)
        self.members[1].hangs = True
        self.publish(4 * TOPICS)
        self.join(0, "new")
        self.publish(4 * TOPICS)
        for member in self.members:
            member.hangs = False
            member.finish(self.handled)
        self.work_until(lambda: len(self.handled) >= self.published)
        self.check_order()


@long_tier
class WithHashOnOneNode(WithHash):
    is_single = True


@long_tier
class AfterASplit(Backends):
    def hang_on_an_earlier_message(self, *keys):
        self.start(HASH_TOPIC)
        hung, healthy = self.join(0, "hung", hangs=True), self.join(1, "healthy", hangs=True)
        self.publish(4 * TOPICS)
        acknowledged = time.monotonic()

        def go_on():  # A member that hangs already would refuse the split.
            nonlocal acknowledged
            if time.monotonic() > acknowledged + 0.3:
                acknowledged = time.monotonic()
                for member in self.members:
                    member.finish(self.handled, 1)

        def split():
            eventually(lambda: self.nodes[0].ctl("cluster", "split", "4", *keys,
                                                 "--yes").returncode == 0)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            splitting = pool.submit(split)
            self.work_until(splitting.done, go_on)
            splitting.result()
        healthy.hangs = False
        healthy.finish(self.handled)
        self.publish(TOPICS)
        # Half of the topics are its own. With new keys, the hung member has up to 96 of these.
        self.work_until(lambda: sum(x >= 4 * TOPICS for _, _, x in self.handled) > TOPICS // 4)
        hung.hangs = False
        hung.finish(self.handled)
        self.work_until(lambda: len(self.handled) >= self.published)
        self.check_order()

    def test_a_hung_member_stops_only_its_own_keys(self):
        self.hang_on_an_earlier_message()

    def test_a_hung_member_stops_only_its_own_keys_when_the_keys_change(self):
        self.hang_on_an_earlier_message("--topic-key", "up/+")


class AfterASplitOfOneNode(AfterASplit):
    is_single = True


@long_tier
class BesideThePreviousProgram(Backends):
    """One node runs TROUPE_PREVIOUS_PROGRAM, if that is set."""

    def test_replicas_agree(self):
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, "shards.count=4",
                                            AS_OLD, start=False))
        self.nodes, self.members, self.handled, self.published = cluster.nodes, [], [], 0
        for node in self.nodes:
            node.start(program=PREVIOUS_PROGRAM if node is self.nodes[1] else None)
        for node in self.nodes:
            node.wait_until_ready()

        def verify():
            eventually(lambda: self.nodes[0].ctl("cluster", "verify").returncode == 0,
                       lambda: self.nodes[0].ctl("cluster", "verify", "--last").stdout)

        hung = [self.join(i, f"hung-{i}", hangs=True) for i in (0, 1)]
        self.publish(3_000)
        verify()
        self.join(2, "quick")
        self.publish(500)
        for member in hung:
            member.socket.close()
            member.is_closed = True
            self.read(0.1)
            verify()
        self.work_until(lambda: len({x for _, _, x in self.handled}) == self.published)
        verify()


@long_tier
class Overload(Backends):
    def flood(self, *settings):
        """@returns the part of the acknowledged messages that prompt members have got."""
        self.start(*settings)
        ports = ",".join(str(x.port) for x in self.nodes)
        found = json.loads(subprocess.run(
            [pathlib.Path(PROGRAM).with_name("troupe-bench"), "uplink", "--ports", ports, "--json",
             "--devices", "1000", "--warmup", "3", "--duration", "10", "--drain", "60",
             "--timeout", "120", "--allow-loss"], stdout=subprocess.PIPE, check=True).stdout)
        self.assertEqual(found["whole_run"]["delivered"], found["whole_run"]["published"])
        return found["operations_per_s"] / found["acknowledged_per_s"]

    def test_prompt_members_keep_up_with_a_flood(self):
        # Other processes can make the members slow, which must not slow the publishers.
        for shards in (1, 16):
            with self.subTest(shards=shards):
                for _ in range(3):
                    part = self.flood(f"shards.count={shards}")
                    self.doCleanups()
                    if part >= 0.9:
                        break
                self.assertGreaterEqual(part, 0.9)


@long_tier
class OverloadOnOneNode(Overload):
    is_single = True


if __name__ == "__main__":
    unittest.main()
