"""The checks of the suite, against arrivals in which something is wrong."""

import unittest

from tests.rules.sinks.publisher import TOPICS
from tests.rules.sinks.tally import Tally
from tests.support.targets.target import Arrival


def violations(*numbers: int, exactly_once: bool = True, text: str = "x") -> list[str]:
    tally = Tally(["x"] * 2 * TOPICS, {0, 1, TOPICS}, [Arrival(n, text) for n in numbers])
    return tally.violations(exactly_once, in_order=True)


class Checks(unittest.TestCase):
    def test_topics_may_overtake_each_other_and_the_unacknowledged_may_come(self) -> None:
        self.assertEqual(violations(0, TOPICS, 2, 1), [])

    def test_a_loss_is_found(self) -> None:
        self.assertEqual(violations(0, TOPICS), ["missing: [1]"])

    def test_a_wrong_order_is_found(self) -> None:
        self.assertEqual(violations(TOPICS, 0, 1), ["overtaken: [0]"])

    def test_a_double_is_found_where_none_may_be(self) -> None:
        self.assertEqual(violations(0, 1, TOPICS, 0), ["doubled: 1"])
        self.assertEqual(violations(0, 1, TOPICS, 0, exactly_once=False), [])

    def test_a_changed_text_is_found(self) -> None:
        self.assertIn("never sent", violations(0, 1, TOPICS, text="y")[0])


if __name__ == "__main__":
    unittest.main()
