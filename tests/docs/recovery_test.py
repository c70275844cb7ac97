#!/usr/bin/env python3
"""Runs the manual's recovery on a cluster from `troupe setup` that has lost two of three nodes."""

import dataclasses
import pathlib
import tempfile
import unittest

from scripts.free_ports import free_ports
from tests.docs import runnable
from tests.docs.runnable import Example
from tests.support.paths import ROOT

HEALTHY = "3 of 3 nodes; every shard has a leader and a majority"
SUBSCRIBE = "mosquitto_sub -V 5 -i till -c -x 3600 -q 1 -t orders"
# Node a stands in for the installed service.
LOSE_TWO_NODES = f"""
export TROUPE_NODE__DATA_DIR=$PWD/plant/a/data
start() {{ env -u TROUPE_NODE__DATA_DIR troupe serve --config plant/$1/troupe.toml &>> $1.log & }}
stop() {{ local pid=$(cat plant/$2/data/troupe.lock); kill $1 $pid; wait $pid || true; }}
ready() {{ until troupe ctl --data-dir plant/$1/data status &> /dev/null; do sleep 0.2; done; }}
healthy() {{
  ready a; ready b; ready c
  until [[ $(troupe ctl cluster status) = *'{HEALTHY}'* ]]; do sleep 0.2; done
}}
systemctl() {{ if [ $1 = stop ]; then stop -TERM a; else start a; ready a; fi; }}
runuser() {{ "${{@:4}}"; }}

troupe setup create plant a=127.0.0.1:7881 b=127.0.0.1:7882 c=127.0.0.1:7883 --zones x,y,z
# The brackets keep the runner from replacing the ports that sed looks for.
sed -i 's/:188[3]"/:1883"/; s/:188[4]"/:1884"/; s/:188[5]"/:1885"/; s/:1808[345]"/:0"/' \\
  plant/?/troupe.toml
start a; start b; start c; healthy
{SUBSCRIBE} -p 1883 -E
mosquitto_pub -p 1883 -q 1 -t orders -m 'two coffees'
until troupe ctl cluster verify; do sleep 0.2; done  # Node a has the message too.
stop -KILL b; stop -KILL c
rm -r plant/[bc]/data
"""
START_EMPTY_NODES = """
start b; ready b
troupe ctl cluster join 3 c 127.0.0.1:7883
start c; healthy
"""


def on_this_machine(example: Example) -> Example:
    commands = example.commands.replace("/etc/troupe/", "plant/a/")
    return dataclasses.replace(example,
                               commands=commands.replace("192.0.2.2:7883", "127.0.0.1:7882"))


class Recovery(unittest.TestCase):
    def test_a_stored_message_survives_the_loss_of_two_nodes(self) -> None:
        page = (ROOT / "docs/operating/recovery.md").read_text()
        self.assertIn(HEALTHY, page)
        steps = [on_this_machine(x) for x in runnable.examples(page)]
        self.assertEqual(len(steps), page.count("```sh\n"))
        ports = dict(zip((1883, 1884, 1885, 7881, 7882, 7883), free_ports(6)))
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            runnable.run([Example(LOSE_TWO_NODES), *steps, Example(START_EMPTY_NODES),
                          Example(f"{SUBSCRIBE} -p 1885 -C 1\n", "two coffees")],
                         pathlib.Path(folder), ports, {})


if __name__ == "__main__":
    unittest.main()
