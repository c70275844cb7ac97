#!/usr/bin/env python3
"""A node whose disk is replaced continues its start numbers, without warnings."""

import shutil
import unittest

from tests.cluster.processes.replacement_case import ReplacementCase
from tests.support.cluster import Node
from tests.support.waiting import wait_until


class NewDisk(ReplacementCase):
    def counts_three_voters(self, node: Node) -> bool:
        return "voters 3\n" in (node.data_dir / "format").read_text()

    def test_a_disk_is_replaced_while_the_others_run_and_during_a_full_stop(self) -> None:
        self.c.restart()
        self.c.restart()
        before = self.start_number(self.c)
        for node in (self.a, self.b):
            wait_until(lambda: self.counts_three_voters(node), node.log)
        self.replace_disk(self.c)
        # With a lower count, these nodes would admit any start number after the full stop.
        self.assertTrue(self.counts_three_voters(self.a) and self.counts_three_voters(self.b))
        self.assertEqual(self.start_number(self.c), before + 2)
        self.check_quiet()
        self.connected_client(self.c)
        self.cluster.end()
        shutil.rmtree(self.c.data_dir)
        self.cluster.start(self.c, self.a, self.b)
        self.assertGreater(self.start_number(self.c), before + 2)
        self.check_quiet()
        self.check_nothing_is_lost(self.c)


if __name__ == "__main__":
    unittest.main(verbosity=2)
