#!/usr/bin/env python3
"""`./dev cluster`, as a new user types it, and the manual's example of it."""

import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

from tests.support.broker import PROGRAM
from tests.support.client import Client
from tests.support.paths import ROOT
from tests.support.tiers import long_tier
from tests.support.waiting import wait_until

TOOL = ROOT / "scripts" / "cluster_command.py"


class Tool(unittest.TestCase):
    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="troupe-cluster-")
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        self.at = self.home / "cluster"
        self.addCleanup(self.run_tool, "stop")

    def words(self, *more):
        return [sys.executable, str(TOOL), *more, "--dir", str(self.at)]

    def run_tool(self, *more):
        return subprocess.run(self.words(*more), capture_output=True, text=True)

    def start(self, *more):
        done = self.run_tool("start", "--json", *more)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def refused(self, *more, why):
        done = self.run_tool(*more)
        self.assertIn(done.returncode, (1, 2))
        self.assertIn(why, done.stderr)
        self.assertNotIn("Traceback", done.stderr)

    def processes(self):
        """Of nodes in this directory, whoever started them."""
        found = []
        for x in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            try:
                words = x.read_bytes()
            except OSError:
                continue
            if words.startswith(PROGRAM.encode()) \
                    and str(self.at).encode() in words:
                found.append(int(x.parent.name))
        return found

    def status(self):
        done = self.run_tool("ctl", "--json", "cluster", "status")
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    @mock.patch.dict(os.environ, TROUPE_SHARDS__COUNT="4")
    def test_five_nodes_with_five_replicas_serve_without_two(self):
        nodes = self.start("--nodes", "5", "--replicas", "5")
        self.assertEqual([x["name"] for x in nodes], list("abcde"))
        for x in nodes[:2]:
            os.kill(x["pid"], signal.SIGKILL)
        with Client(nodes[3]["mqtt_port"]) as reader, \
                Client(nodes[4]["mqtt_port"]) as writer:
            reader.connect("reader", expiry=60).subscribe("a", 1)
            self.assertEqual(writer.connect("w").publish_acked("a", b"x"), 0)
            self.assertEqual(reader.take(1), [("a", b"x")])
        again = self.start()  # those that have ended
        self.assertEqual([x["pid"] for x in again[2:]],
                         [x["pid"] for x in nodes[2:]])
        self.assertEqual(sorted(self.processes()),
                         sorted(x["pid"] for x in again))
        self.refused("start", "--nodes", "3", why="has 5 storing nodes")

    def test_a_stop_may_keep_the_data_for_another_start(self):
        with Client(self.start()[0]["mqtt_port"]) as client:
            self.assertLess(client.connect("w").publish_acked("a", b"x", retain=True), 0x80)
        self.assertEqual(self.run_tool("stop", "--keep").returncode, 0)
        self.assertEqual(self.processes(), [])
        with Client(self.start()[1]["mqtt_port"]) as client:
            client.connect("r").subscribe("a")
            self.assertEqual(client.take(1), [("a", b"x")])

    @long_tier
    def test_a_start_that_is_killed_is_taken_up(self):
        for moment in ("cluster.json", "certs", "a/out", "b/data/troupe.lock"):
            with self.subTest(moment), subprocess.Popen(
                    self.words("start"), stdout=subprocess.DEVNULL) as first:
                wait_until((self.at / moment).exists, f"no {moment}")
                first.kill()
            nodes = self.start()
            self.assertEqual(sorted(self.processes()),
                             sorted(x["pid"] for x in nodes))
            self.assertEqual(self.run_tool("stop").returncode, 0)
            self.assertEqual(self.processes(), [])
            self.assertFalse(self.at.exists())

    def test_a_start_that_is_interrupted_leaves_no_process(self):
        with subprocess.Popen(self.words("start"), stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True) as first:
            wait_until((self.at / "a/data/troupe.lock").exists, "no node")
            first.send_signal(signal.SIGINT)
            _, said = first.communicate()
        self.assertEqual((first.returncode, said),
                         (130, "cluster: interrupted\n"))
        self.assertEqual(self.processes(), [])

    def test_wrong_use_says_what_is_right(self):
        self.refused("stop", why="./dev cluster starts one")
        self.refused("restart", why="the name of a node")
        self.refused("stop", "a", why="takes no name")
        self.refused("restart", "a", "--nodes", "3", why="takes no --nodes")
        self.refused("start", "--nodes", "17", why="--nodes")
        self.refused("start", "--nodes", "9", "--edges", "8", why="at most 16 nodes")
        self.refused("start", "--zones", "x,,y", why="such as x,y,z")
        self.refused("add", "--replicas", "5", why="takes no --replicas")
        self.refused("add", why="./dev cluster starts one")
        self.refused("remove", why="the name of a node")
        self.refused("ctl", why="ctl takes a command")
        self.at.mkdir()
        (self.at / "letter").touch()
        self.refused("start", why="name an empty directory")
        (self.at / "letter").unlink()
        nodes = self.start()
        self.refused("restart", "d", why="a, b, c")
        self.refused("remove", "d", why="a, b, c")
        self.refused("start", "--edges", "1", why="has 0 edge nodes")
        for x in nodes:
            os.kill(x["pid"], signal.SIGKILL)
        begin = time.monotonic()
        self.refused("restart", "a", why="./dev cluster start starts all")
        self.refused("add", why="./dev cluster start starts all")
        self.assertLess(time.monotonic() - begin, 30)

    @long_tier
    def test_the_manual_grows_a_cluster_under_load(self):
        text = (ROOT / "docs" / "operating" / "growing.md").read_text()
        first, *blocks, last = re.findall(r"```sh\n(.*?)```", text, re.S)
        # One shell runs all steps, and the ports are known only after the first one.
        tool = f'cluster() {{ {sys.executable} {TOOL} "$@" --dir {self.at}; }}\nset -e\n'
        self.assertIn("zone z", self.type(tool + first.replace("./dev cluster", "cluster")))
        steps = "".join(blocks).replace("./dev cluster", "cluster")
        for i, name in enumerate("abcdefgh"):
            port = f"$(grep -A1 tcp.default {self.at}/{name}/troupe.toml | grep -oP ':\\K\\d+')"
            steps = steps.replace(str(18831 + i), port)
        output = self.type(tool + steps)
        self.assertIn("8 nodes serve as one broker", output)
        self.assertEqual("1600", output.split()[-1])
        status = self.status()
        self.assertEqual([*zip("abcdef", ["storage"] * 6, "xyzxyz"), ("g", "edge"), ("h", "edge")],
                         [(x["node"], x["role"], x["zone"])[:2 if x["role"] == "edge" else 3]
                          for x in status["nodes"]])
        self.assertEqual({8, 9}, {x["replicas"] for x in status["nodes"][:6]})
        output = self.type(tool + last.replace("./dev cluster", "cluster"))
        self.assertIn("6 nodes serve as one broker", output)
        self.assertEqual(self.processes(), [])

    def test_the_lines_of_the_manual_and_those_it_prints(self):
        text = (ROOT / "docs" / "operating" / "cluster.md").read_text()
        part = text[text.index("\n## Try it"):]
        start, *lines = re.search(r"```sh\n(.*?)```", part,
                                  re.S)[1].splitlines()
        *lines, restart, stop = lines
        self.assertEqual(start, "./dev cluster")
        self.assertEqual(restart, "./dev cluster restart a")
        self.assertEqual(stop, "./dev cluster stop")
        done = self.run_tool()
        self.assertEqual(done.returncode, 0, done.stderr)
        nodes = json.loads((self.at / "cluster.json").read_text())
        typed = "\n".join(lines).replace("build/cluster", str(self.at))
        for x, port in zip(nodes, ("18831", "18832", "18833")):
            self.assertIn(port, typed)
            typed = typed.replace(port, str(x["mqtt_port"]))
        self.assertEqual(self.type(typed), "20000\n")
        self.assertEqual(self.run_tool("restart", "a").returncode, 0)
        # What the start has printed, with the process that a has by now.
        printed = done.stdout[done.stdout.index("Kill node a"):]
        lines = re.findall(r"^  (\S.*)$", printed, re.M)[:4]
        pid = (self.at / "a/data/troupe.lock").read_text().strip()
        typed = re.sub(r"kill -9 \d+", f"kill -9 {pid}", "\n".join(lines))
        self.assertEqual(self.type(typed), "20000\n")

    def type(self, lines):
        done = subprocess.run(["bash", "-uc", lines], capture_output=True,
                              text=True, timeout=240)
        print(done.stderr, end="", file=sys.stderr)
        return done.stdout


if __name__ == "__main__":
    unittest.main(verbosity=2)
