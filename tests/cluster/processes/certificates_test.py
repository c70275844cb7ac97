#!/usr/bin/env python3
"""Node certificates and their CA are revoked and replaced while messages flow."""

import pathlib
import shutil
import unittest

from tests.cluster.processes.counting import wait_for_acks
from tests.cluster.processes.replacement_case import ReplacementCase
from tests.support.broker import troupe
from tests.support.cluster import Node
from tests.support.waiting import eventually, wait_until


class Certificates(ReplacementCase):
    def setUp(self) -> None:
        super().setUp()
        self.certs = self.cluster.directory / "certs"
        # A client on a node shows that the node has served without a break.
        self.witnesses = [self.connected_client(x) for x in (self.a, self.b)]

    def make(self, directory: pathlib.Path, *words: str) -> None:
        made = troupe("certs", directory, *words)
        self.assertEqual(made.returncode, 0, made.stderr)

    def reload(self, *nodes: Node) -> None:
        for node in nodes:
            answer = node.ctl("reload")
            self.assertEqual(answer.returncode, 0, answer.stdout + answer.stderr)

    def check_reload_is_refused(self, node: Node, text: str) -> None:
        answer = node.ctl("reload")
        self.assertNotEqual(answer.returncode, 0)
        self.assertIn(text, answer.stdout + answer.stderr)

    def turn_revocation_on(self) -> None:
        for node in self.nodes:
            node.configuration.write_text(node.configuration.read_text().replace(
                "[cluster]\n", f'[cluster]\ncrlfile = "{self.certs}/crl.pem"\n'))
        self.reload(*self.nodes)

    def check_all_serve(self) -> None:
        for node in self.nodes:
            eventually(lambda: "3 of 3 nodes; every" in node.ctl("cluster", "status").stdout)
        for client in self.witnesses:
            self.assertLess(client.publish_acked("count/witness", b"x"), 0x80)

    def test_a_revoked_node_is_cut_off_until_it_has_a_new_certificate(self) -> None:
        self.turn_revocation_on()
        self.make(self.certs, "--revoke", "c")
        self.check_reload_is_refused(self.c, "is revoked by")
        self.reload(self.a, self.b)
        for node in (self.a, self.b):
            wait_until(lambda: 'certificate with which node 3 "c" connected: certificate revoked'
                       in node.log(), "the open links stay")
            wait_until(lambda: "is refused: certificate revoked" in node.log(),
                       "new links are not refused")
        wait_until(lambda: "certificate because it is revoked" in self.c.log(), "c is not told")
        eventually(lambda: "2 of 3" in self.a.ctl("cluster", "status").stdout)
        wait_for_acks([self.publisher], 10)
        for suffix in ("pem", "key"):
            (self.certs / f"c.{suffix}").unlink()
        self.make(self.certs, "--node", "c")
        self.reload(self.c)
        self.check_all_serve()
        self.check_nothing_is_lost(self.b)

    def test_the_ca_is_replaced_and_a_node_with_a_new_disk_still_joins(self) -> None:
        self.turn_revocation_on()
        new = self.cluster.directory / "new"
        self.make(new, "--node", "a", "--node", "b", "--node", "c")

        def append(name: str) -> None:
            (self.certs / name).write_text((self.certs / name).read_text()
                                           + (new / name).read_text())

        append("ca.pem")
        self.check_reload_is_refused(self.a, "append the list of each CA")
        append("crl.pem")
        self.reload(*self.nodes)
        for node in self.nodes:
            for suffix in ("pem", "key"):
                shutil.copy(new / f"{node.name}.{suffix}", self.certs)
        self.reload(*self.nodes)
        self.assertNotIn("no longer accepts", self.cluster.log())
        for name in ("ca.pem", "crl.pem"):
            shutil.copy(new / name, self.certs)
        self.reload(*self.nodes)
        wait_until(lambda: "no longer accepts" in self.a.log(), "links of the old CA stay")
        wait_for_acks([self.publisher], 10)
        self.check_all_serve()
        self.replace_disk(self.c)
        self.check_nothing_is_lost(self.c)


if __name__ == "__main__":
    unittest.main(verbosity=2)
