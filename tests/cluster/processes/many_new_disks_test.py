#!/usr/bin/env python3
"""Disks can be replaced any number of times, also after start numbers have grown large."""

import re
import unittest

from tests.cluster.processes.replacement_case import ReplacementCase
from tests.support.waiting import wait_until

CYCLE = 1 << 20  # the replicated state keeps start numbers modulo this


class ManyNewDisks(ReplacementCase):
    settings = ()  # The tests wait until a node is declared dead.

    def start_with_number(self, number: int) -> None:
        """Skips ahead as doubling did. The full stop stores every earlier jump."""
        def deaths() -> int:
            return (self.a.log() + self.b.log()).count("node 3 is declared dead")

        before = deaths()
        self.c.end()
        wait_until(lambda: deaths() > before, "the stop is not recorded")
        self.cluster.end()
        self.cluster.start(self.a, self.b)
        file = self.c.data_dir / "format"
        text = re.sub(r"checksum \d+\n", "", file.read_text())
        file.write_text(re.sub(r"(starts\D+)\d+", rf"\g<1>{number - 1}", text))
        self.c.start()

    def grow_through(self, *numbers: int) -> None:
        for number in numbers:
            self.start_with_number(number)
            self.c.wait_until_ready()
            self.connected_client(self.c)

    def test_thirty_two_replacements_pass_the_end_of_the_cycle(self) -> None:
        self.grow_through(CYCLE // 4, CYCLE // 2, 3 * CYCLE // 4, CYCLE - 30)
        for count in range(1, 33):
            self.replace_disk(self.c)
            self.assertEqual(self.start_number(self.c), CYCLE - 30 + 2 * count)
            self.connected_client(self.c)
        self.check_quiet()
        self.b.kill()  # the replaced node counts for the majority
        self.check_nothing_is_lost(self.c)

    def test_a_node_whose_number_was_doubled_too_often_is_told_what_to_do(self) -> None:
        self.grow_through(CYCLE // 4 + 1, CYCLE // 2 + 1)
        self.start_with_number(CYCLE + 1)
        wait_until(lambda: not self.c.runs(), "the node hangs")
        self.assertIn("join with an empty data directory", self.c.log())
        self.replace_disk(self.c)
        self.check_nothing_is_lost(self.c)


if __name__ == "__main__":
    unittest.main(verbosity=2)
