"""Readings without a timestamp, for IoTDB itself and for its stand-in."""

import json
import signal

from tests.rules.sinks import suite
from tests.rules.sinks.sink import Sink
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.packets import PUBACK, publish_packet
from tests.support.targets.target import Json
from tests.support.waiting import eventually


class Suite(suite.Suite):
    def values_of(self, place: str) -> list[object]:
        """Of the series `n` of the device `root.sinks.PLACE.d`, by time."""
        raise NotImplementedError

    def untimed(self, place: str, **more: object) -> Json:
        self.target.prepare(place)
        return {"device_id": f"root.sinks.{place}.d", "data": [
            {"measurement": "n", "data_type": "int64", "value": "${n}", **more}]}

    def burst(self, sink: Sink, values: list[int], topics: int = 1, qos: int = 1) -> None:
        with Client(self.operator.broker.port).connect("meter") as meter:
            meter.send_data(b"".join(
                publish_packet(5, f"sinks/{sink.place}/{i % topics}",
                               json.dumps({"n": n}).encode(), qos, i + 1)
                for i, n in enumerate(values)))
            for _ in values if qos else ():
                meter.expect(PUBACK)
            meter.ping()

    def wait_until_sent(self, sink: Sink, count: int) -> None:
        eventually(lambda: sink.metrics()["success"] >= count, sink.state)

    def test_each_reading_of_a_burst_has_a_time_of_its_own(self) -> None:
        with self.sink("burst", self.untimed("burst")) as sink:
            self.burst(sink, list(range(200)))
            self.wait_until_sent(sink, 200)
            self.assertEqual(self.values_of("burst"), list(range(200)))
            self.burst(sink, [7] * 200, qos=0)
            self.wait_until_sent(sink, 400)
            self.assertEqual(len(self.values_of("burst")), 400)

    def test_workers_that_share_a_device_do_not_share_a_time(self) -> None:
        with self.sink("shared", self.untimed("shared"), resource_opts={"batch_size": 20}) as sink:
            self.burst(sink, list(range(400)), topics=16)
            self.wait_until_sent(sink, 400)
            self.assertCountEqual(self.values_of("shared"), range(400))

    def test_a_burst_that_is_sent_again_after_a_crash_is_not_doubled(self) -> None:
        with self.sink("again", self.untimed("again")) as sink:
            sink.enable("false")
            self.burst(sink, [7] * 200)
            backup = self.backup_of(sink)
            sink.enable("true")
            self.wait_until_sent(sink, 200)
            self.operator.broker.end(signal.SIGKILL)
            self.operator.broker = Broker(directory=self.operator.broker.directory, http=True)
            # The copy has certainly lost the cursor, and it makes other batches.
            copy = self.restored_copy(sink, backup)
            copy.operator.expect(200, "PUT", f"/actions/{sink.id}", {
                "connector": "again", "parameters": self.untimed("again"), "enable": True,
                "resource_opts": {"batch_size": 33}})
            self.wait_until_sent(copy, 200)
            self.assertEqual(self.values_of("again"), [7] * 200)

    def test_a_named_time_still_overwrites(self) -> None:
        with self.sink("named", self.untimed("named", timestamp="5")) as sink:
            self.burst(sink, [1, 2])
            self.wait_until_sent(sink, 2)
            self.assertEqual(self.values_of("named"), [2])
