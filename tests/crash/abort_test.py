#!/usr/bin/env python3
"""A run that is aborted fails, and reports as lost only what the broker has really lost."""

import asyncio
import pathlib
import shutil
import tempfile
import unittest
from collections.abc import Callable

from tests.crash.checker import LOST, OVERDUE, missing
from tests.crash.history import History
from tests.crash.load import Faults, run
from tests.crash.node import Node
from tests.crash.scenario import WORKLOAD
from tests.support import processes


class AbortTest(unittest.TestCase):
    def abort_after(self, damage: Callable[[Node], object]) -> History:
        """Aborts a run while offline subscribers are owed messages."""
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        history, node = History(seed=1), Node("broker", ("a",), directory, [])

        async def ordeal(faults: Faults) -> None:
            await processes.carry_out((), [node], faults)
            while len(list(missing(history))) < 10:
                await processes.sleep([node], 0.1)
            damage(node)
            raise processes.Failed("aborted")

        asyncio.run(run(history, [node], ordeal, workload=WORKLOAD))
        return history

    def test_the_broker_is_healed_and_drained_before_it_is_judged(self) -> None:
        history = self.abort_after(Node.stop)
        self.assertEqual({"broker"}, set(history.violations), history.report())

    def test_a_broker_that_does_not_start_again_leaves_the_run_undrained(self) -> None:
        history = self.abort_after(lambda node: node.settings.append("no.such_setting=1"))
        self.assertEqual({"broker", "undrained"}, set(history.violations), history.report())
        self.assertEqual(0, history.wrong[LOST])
        self.assertGreater(history.wrong[OVERDUE], 0)

    def test_lost_data_is_still_found(self) -> None:
        def erase(node: Node) -> None:
            node.stop()
            shutil.rmtree(node.data)

        self.assertIn("session", self.abort_after(erase).violations)


if __name__ == "__main__":
    unittest.main()
