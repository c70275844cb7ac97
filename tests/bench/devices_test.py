#!/usr/bin/env python3
"""The measurements of `./dev bench devices`, with few devices.

usage: devices_test.py PATH/TO/bench/scripts [unittest arguments]
"""

import os
import pathlib
import sys
import tempfile
import unittest
from typing import Any

sys.path.insert(0, sys.argv.pop(1))
import bench_devices  # noqa: E402
from bench_devices_rows import devices_rows  # noqa: E402

TIMES = ["--warmup", "0", "--duration", "1"]


class Measurements(unittest.TestCase):
    def setUp(self) -> None:
        program = pathlib.Path(os.environ["TROUPE_PROGRAM"])
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        self.programs: dict[str, Any] = {
            "troupe": program, "bench": program.with_name("troupe-bench"),
            "folder": pathlib.Path(folder), "quick": True}

    def test_the_short_rows_are_clean_and_have_all_their_figures(self) -> None:
        for row in devices_rows():
            if row.name in ("devices-logins", "devices-shadows", "devices-job"):
                with self.subTest(row.name):
                    result = row.measure(row, self.programs, TIMES)
                    self.assertTrue(result["ok"], result)
                    for figure in row.figures:
                        self.assertGreater(figure.read(result), 0, figure.title)

    def test_the_generator_notices_rejections_and_updates_of_others(self) -> None:
        def run_load(payload: int, interferes: bool) -> Any:
            with bench_devices.data_folder(self.programs) as folder, \
                    bench_devices.serve(self.programs, folder) as broker:
                operator = bench_devices.Operator(self.programs, broker)
                operator.register(bench_devices.names(1))

                def interfere() -> None:
                    path = "/devices/atm0-0-0/shadow"
                    bench_devices.await_condition(lambda: operator.ask("GET", path)[0] == 200,
                                                  "the first update")
                    operator.call("POST", path, {"state": {"desired": {"a": 1}}})

                result = bench_devices.load_on(
                    [(broker.port, broker.pid)], self.programs,
                    bench_devices.shadow_load(1).replace("--payload 200 --drain 30",
                                                         f"--payload {payload} --drain 0.5"),
                    ["--warmup", "0", "--duration", "3"], interfere if interferes else None)
            self.assertFalse(result["ok"])
            return result["parts"][0]

        self.assertGreater(run_load(9_000, False)["refused"], 0)  # A shadow may have 8 KB.
        self.assertGreater(run_load(200, True)["out_of_order"], 0)


if __name__ == "__main__":
    unittest.main()
