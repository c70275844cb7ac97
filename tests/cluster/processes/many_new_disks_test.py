#!/usr/bin/env python3
"""Disks can be replaced any number of times, also after start numbers have grown large."""

import re
import unittest

from tests.cluster.processes.replacement_case import ReplacementCase
from tests.support.waiting import wait_until

CYCLE = 1 << 20  # the replicated state keeps start numbers modulo this


class ManyNewDisks(ReplacementCase):
    def start_with_number(self, number: int) -> None:
        self.c.end()
        file = self.c.data_dir / "format"
        file.write_text(re.sub(r"(starts\D+)\d+", rf"\g<1>{number - 1}", file.read_text()))
        self.c.start()

    def test_thirty_two_replacements_pass_the_end_of_the_cycle(self) -> None:
        for number in (CYCLE // 2, CYCLE - 30):
            self.start_with_number(number)
            self.c.wait_until_ready()
            self.connected_client(self.c)
        for count in range(1, 33):
            self.replace_disk(self.c)
            self.assertEqual(self.start_number(self.c), CYCLE - 30 + 2 * count)
            self.connected_client(self.c)
        self.check_quiet()
        self.b.kill()  # the replaced node counts for the majority
        self.check_nothing_is_lost(self.c)

    def test_a_node_whose_number_was_doubled_too_often_is_told_what_to_do(self) -> None:
        self.start_with_number(CYCLE // 2 + 1)
        self.c.wait_until_ready()
        self.connected_client(self.c)
        self.start_with_number(CYCLE + 1)
        wait_until(lambda: not self.c.runs(), "the node hangs")
        self.assertIn("join with an empty data directory", self.c.log())
        self.replace_disk(self.c)
        self.check_nothing_is_lost(self.c)


if __name__ == "__main__":
    unittest.main(verbosity=2)
