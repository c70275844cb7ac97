#!/usr/bin/env python3
"""Few places wait for another thread by themselves, and few start their own threads.

New code waits for reactors with `actors::answer_box`, and gets a thread from
`base::background_task`, `base::for_each_in_parallel` or a worker pool.
"""

import pathlib
import re
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("actors", "admin", "server", "rules/sinks", "cluster/members")
WAITS_MAX = 20
THREAD_OWNERS_MAX = 15

WAIT = re.compile(r"std::(promise|packaged_task|condition_variable|\w+_semaphore|latch|barrier)")
THREAD = re.compile(r"std::j?thread\b(?!::)|std::async\((?!\s*std::launch::deferred)"
                    r"|asio::thread_pool|pthread_create")


def places_of(pattern):
    """The file of each match outside of comments."""
    return [str(path.relative_to(SOURCE))
            for folder in FOLDERS for path in sorted((SOURCE / folder).rglob("*.[ch]pp"))
            for _ in pattern.finditer(re.sub(r"//.*", "", path.read_text(encoding="utf-8")))]


class Waits(unittest.TestCase):
    def test_there_are_few_promises_and_condition_variables(self):
        waits = places_of(WAIT)
        self.assertIn("actors/routing/answer_box.hpp", waits)
        self.assertLessEqual(len(waits), WAITS_MAX, waits)

    def test_few_components_start_threads_themselves(self):
        owners = sorted({path.rsplit(".", 1)[0] for path in places_of(THREAD)})
        self.assertIn("admin/operations/worker_pool", owners)
        self.assertLessEqual(len(owners), THREAD_OWNERS_MAX, owners)


if __name__ == "__main__":
    unittest.main()
