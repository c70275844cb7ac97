"""What `republish` takes from its input, and what it does without a field."""

import struct
import time
import unittest

from tests.rules.sinks.rules_case import RulesCase
from tests.support.client import Client
from tests.support.packets import PUBACK, PUBREC, Message, publish_packet, read_publish
from tests.support.targets.target import Json
from tests.support.waiting import eventually

EXPIRY = 0x02


def action(topic: str = "out", **more: object) -> list[Json]:
    return [{"function": "republish", "args": {"topic": topic, **more}}]


def expiry_of(message: Message) -> int | None:
    """The message has no other property."""
    return struct.unpack(">xI", message.properties)[0] if message.properties else None


class Tests(RulesCase):
    def setUp(self) -> None:
        super().setUp()
        self.door: Client = self.client("door")
        self.door.subscribe("out/#", 2)
        self.backend = self.client("backend")

    def send(self, payload: bytes, qos: int = 1, expiry: int | None = None) -> None:
        properties = b"" if expiry is None else struct.pack(">BI", EXPIRY, expiry)
        self.backend.send_data(publish_packet(5, "in", payload, qos, properties=properties))
        if qos:
            self.backend.expect(PUBACK if qos == 1 else PUBREC)

    def next_message(self) -> Message:
        return read_publish(5, *self.door.receive()[1:])

    def letters(self, queue: str = "republish") -> list[Json]:
        if queue not in (x["queue"] for x in self.expect(200, "GET", "/dead_letters")["data"]):
            return []
        return list(self.expect(200, "GET", f"/dead_letters/{queue}")["data"])

    def test_the_output_has_the_qos_of_its_message(self) -> None:
        for stores in (False, True):
            self.rule('SELECT payload FROM "in"', actions=action(), store_qos0=stores)
            for qos in (0, 1, 2) if stores else (0, 1):
                self.send(b"unlock", qos)
                self.assertEqual(self.next_message().qos, qos)
            self.expect(204, "DELETE", "/rules/r")

    def test_the_output_of_an_event_has_qos_1_and_does_not_expire(self) -> None:
        self.rule('SELECT payload FROM "$events/message/dropped"', actions=action())
        self.send(b"unlock", 0, expiry=3600)
        message = self.next_message()
        self.assertEqual((message.qos, expiry_of(message)), (1, None))

    def test_a_qos_and_an_expiry_that_are_named_or_selected_stay(self) -> None:
        self.rule('SELECT payload FROM "in"', actions=action(
            qos=0, mqtt_properties={"Message-Expiry-Interval": "9000"}))
        self.rule('SELECT payload, 0 AS qos FROM "in"', actions=action("out/2"), id="selected")
        self.send(b"unlock", expiry=3600)
        messages = {x.topic: x for x in (self.next_message(), self.next_message())}
        self.assertEqual([x.qos for x in messages.values()], [0, 0])
        self.assertIn(expiry_of(messages["out"]), range(8000, 9001))

    def test_the_output_expires_with_its_message(self) -> None:
        self.rule('SELECT payload FROM "in"', actions=action())
        self.send(b"unlock", expiry=3600)
        self.send(b"lock")
        self.assertIn(expiry_of(self.next_message()), range(3000, 3601))
        self.assertIsNone(expiry_of(self.next_message()))

    def test_a_replay_gives_an_order_only_the_time_that_is_left(self) -> None:
        self.rule('SELECT payload FROM "in"', actions=action("out/${payload}"))
        self.send(b"#unlock", expiry=1)
        self.send(b"#lock", expiry=3600)
        expired_at = time.monotonic() + 2.1
        eventually(lambda: len(self.letters()) == 2 and time.monotonic() > expired_at)
        self.expect(200, "PUT", "/rules/r", {
            "sql": 'SELECT payload FROM "in"', "actions": action()})
        self.expect(200, "POST", "/dead_letters/republish/replay", {})
        message = self.next_message()
        self.assertEqual(message.payload, b"#lock")
        self.assertIn(expiry_of(message), range(3000, 3599))
        self.counted({"actions.success": 1})

    def test_a_missing_field_in_the_topic_or_as_the_payload_makes_a_dead_letter(self) -> None:
        self.rule('SELECT payload.door AS door, payload.order AS o FROM "in"',
                  actions=action("out/${door}/cmd", payload="${o}"))
        for payload in (b'{"order":1}', b'{"door":null,"order":1}', b'{"door":7}',
                        b'{"door":"undefined","order":null}'):
            self.send(payload)
        self.assertEqual(self.door.take(1), [("out/undefined/cmd", b"null")])
        self.assertEqual([x["reason"].split(" is missing")[0] for x in eventually(self.letters)],
                         ["${door} of topic", "${door} of topic", "${o} of payload"])
        self.counted({"actions.success": 1, "actions.failed": 3})

    def test_the_default_payload_has_to_be_selected(self) -> None:
        warning, = self.rule('SELECT payload.t AS t FROM "in"', actions=action())["warnings"]
        self.assertIn("uses ${payload}", warning)
        self.send(b'{"t":1}')
        eventually(self.letters)


if __name__ == "__main__":
    unittest.main()
