#!/usr/bin/env python3
"""Measures a standby site that is 30 ms away: its lag, its cost, a cut link and switchovers.

By default, the cut link does not last ten minutes. The test writes the payload bytes of ten minutes
in fewer, larger messages instead. With TROUPE_TEST_CUT_SECONDS=600, it keeps the real rate, size
and time.
"""

import concurrent.futures
import os
import time
import unittest
from collections.abc import Callable, Sequence

from tests.cluster.processes.counting import Publisher, wait_for_acks
from tests.support.api import Api, administrator
from tests.support.broker import SIXTEEN_SHARDS
from tests.support.client import CLOSED, Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Node
from tests.support.packets import PUBACK, publish_packet
from tests.support.sites import Sites
from tests.support.waiting import eventually

ROUND_TRIP = 0.03
RATE = 2_000  # messages per second
SIZE = 200  # bytes of a payload
PUBLISHERS = 20
BATCH = 10  # messages that a publisher has in flight
CUT_SECONDS = int(os.environ.get("TROUPE_TEST_CUT_SECONDS", "0"))
WEST_LAG = r'troupe_site_lag_seconds\{site="west"\}'


def subscribe_durably(node: Node, topic_filter: str) -> None:
    with Client(node.mqtt_port) as client:
        client.connect("reader", clean=False, expiry=3_600).subscribe(topic_filter, 1)


def publish(nodes: Sequence[Node], count: int, size: int, rate: int = 0, retain: bool = False,
            meanwhile: Callable[[], None] = lambda: None) -> float:
    """Publishes at QoS 1 below load/. With the rate 0, it is as fast as possible.

    @returns the seconds that it took"""
    began = time.monotonic()

    def run(number: int) -> None:
        with Client(nodes[number % len(nodes)].mqtt_port) as client:
            client.connect(f"load-{number}")
            for sent in range(number * BATCH, count, PUBLISHERS * BATCH):
                if rate:
                    time.sleep(max(0.0, began + sent / rate - time.monotonic()))
                client.send_data(b"".join(
                    publish_packet(5, f"load/{number}/{i}", os.urandom(size), 1, i + 1, retain)
                    for i in range(BATCH)))
                for _ in range(BATCH):
                    reason = client.expect(PUBACK)[2:3]
                    assert reason < b"\x80", f"PUBACK {reason!r}"

    with concurrent.futures.ThreadPoolExecutor(PUBLISHERS) as pool:
        running = [pool.submit(run, number) for number in range(PUBLISHERS)]
        while concurrent.futures.wait(running, timeout=0.3).not_done:
            meanwhile()
        for publisher in running:
            publisher.result()
    return time.monotonic() - began


def total(nodes: Sequence[Node], metric: str) -> float:
    return float(sum(x.metric(metric) for x in nodes))


def is_lagging(node: Node) -> bool:
    return 'troupe_alarm_active{name="site_lagging"} 1' in node.get("/metrics")


class Cost(unittest.TestCase):
    def cpu_seconds_of_load(self, sites: Sites, meanwhile: Callable[[], None]) -> float:
        seconds = 20
        subscribe_durably(sites.east[0], "load/#")
        before = total(sites.east, "process_cpu_seconds_total")
        took = publish(sites.east, seconds * RATE, SIZE, RATE, meanwhile=meanwhile)
        self.assertLess(took, 1.25 * seconds, "the cluster does not sustain the rate")
        return total(sites.east, "process_cpu_seconds_total") - before

    def test_the_lag_is_below_two_seconds_and_voters_need_at_most_half_more_cpu(self) -> None:
        with Sites(TOLERATE_SLOW_DISKS, SIXTEEN_SHARDS, standby=0) as sites:
            alone = self.cpu_seconds_of_load(sites, lambda: None)
        lags: list[float] = []
        with Sites(TOLERATE_SLOW_DISKS, SIXTEEN_SHARDS, proxied=True) as sites:
            sites.delay(ROUND_TRIP)
            copied = self.cpu_seconds_of_load(
                sites, lambda: lags.append(sites.west[0].metric(WEST_LAG)))
        print(f"lag: at most {max(lags):.2f} s; CPU of the voters: {alone:.1f} s without and "
              f"{copied:.1f} s with three standby nodes ({copied / alone - 1:+.0%})")
        self.assertLess(max(lags), 2)
        self.assertLessEqual(copied, 1.5 * alone)


class CutLink(unittest.TestCase):
    def test_the_standby_catches_up_from_the_log(self) -> None:
        # The alarm comes after node_timeout, so the standby node is declared dead meanwhile.
        sites = self.enterContext(Sites(TOLERATE_SLOW_DISKS, "cluster.standby_max_lag=15s",
                                        SIXTEEN_SHARDS, standby=1, proxied=True))
        sites.delay(ROUND_TRIP)
        east, west = sites.east, sites.west[0]
        # Each shard came as a snapshot, which the metric shows a little later.
        eventually(lambda: total(east, "troupe_cluster_states_sent_total") >= 16, sites.report)
        snapshots = total(east, "troupe_cluster_states_sent_total")
        sites.cut()
        if CUT_SECONDS:
            took = publish(east, CUT_SECONDS * RATE, SIZE, RATE, retain=True)
        else:
            took = publish(east, 600 * RATE // 100, 100 * SIZE, retain=True)
        eventually(lambda: is_lagging(east[0]) and is_lagging(west), sites.report)
        self.assertEqual(404, sites.readiness(west))
        with Client(west.mqtt_port) as client:
            client.connect("early", code=CLOSED)
        preview = eventually(lambda: west.ctl("site", "promote").stdout, sites.report)
        self.assertIn("nothing has changed", preview)

        healed_at = time.monotonic()
        sites.heal()
        sites.wait_until_current(east[0])
        print(f"writing took {took:.0f} s, and catching up {time.monotonic() - healed_at:.0f} s")
        self.assertEqual(snapshots, total(east, "troupe_cluster_states_sent_total"), sites.report())
        eventually(lambda: not is_lagging(east[0]), sites.report)


class Switchovers(unittest.TestCase):
    def test_there_and_back_nothing_is_lost_and_pauses_are_below_three_seconds(self) -> None:
        sites = self.enterContext(Sites(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, SIXTEEN_SHARDS,
                                        "cluster.standby_max_lag=8s", proxied=True))
        sites.delay(ROUND_TRIP)
        east, west = sites.east, sites.west
        subscribe_durably(east[0], "count/#")
        ports = [x.mqtt_port for x in east + west]
        publishers = [Publisher(f"p{i}", ports[i:] + ports[:i]) for i in range(6)]
        for publisher in publishers:
            publisher.start()
            self.addCleanup(publisher.end)
        wait_for_acks(publishers, 10)

        sites.cut()
        eventually(lambda: is_lagging(east[0]), sites.report)
        refusal = east[0].ctl("site", "switch", "west")
        self.assertEqual(1, refusal.returncode, refusal)
        self.assertIn("node d is away", refusal.stderr)
        sites.heal()
        sites.wait_until_current(east[0])

        with Api(east[0], administrator(east[0])) as api:
            eventually(lambda: api.ask("GET", "/sites")[0] == 200)
            begun = api.post("/sites/switch", {"site": "west"}, 202)
            api.delete("/sites/switch", 202)
        self.assertEqual("west", begun["switch"]["to"])
        self.assertEqual("east", sites.wait_until_current(east[0])["active_site"])

        for old, new in ((east, west), (west, east)):
            sites.wait_until_current(old[0])
            began = time.monotonic()
            answer = old[0].ctl("site", "switch", new[0].site, "--wait")
            self.assertEqual(0, answer.returncode, f"{answer}\n{sites.report()}")
            print(f"the switchover to {new[0].site} took {time.monotonic() - began:.1f} s")
            sites.wait_until_serving(new)
            eventually(lambda: total(old, "troupe_connections_count") == 0, sites.report)
            wait_for_acks(publishers, 10)

        for publisher in publishers:
            publisher.end()
        missing = {payload for x in publishers for payload in x.acked}
        pause = max(x.longest for x in publishers)
        print(f"{len(missing)} messages were acknowledged; the longest pause was {pause:.2f} s")
        with Client(east[0].mqtt_port) as reader:
            reader.connect("reader", clean=False, expiry=3_600)
            while missing:  # A lost message ends this with a timeout.
                missing.discard(reader.take(1)[0][1])
        self.assertLess(pause, 3)


if __name__ == "__main__":
    unittest.main()
