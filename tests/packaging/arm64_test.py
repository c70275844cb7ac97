#!/usr/bin/env python3
"""The portable archive for ARM64 under qemu-user, with pages of 64 KB.

The emulator keeps this machine's memory order, which is stronger than ARM's.
"""

import json
import math
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from tests.docs import runnable
from tests.packaging.debian import run
from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client
from tests.support.cluster import TOLERATE_SLOW_DISKS, TOLERATE_STALLS, Cluster
from tests.support.paths import ROOT
from tests.support.waiting import eventually

PAGE_BYTES = 65_536
QEMU = ("qemu-aarch64", "-p", PAGE_BYTES)
ELF_MACHINE_AARCH64 = 183


def write_script(file, *command):
    file.unlink(missing_ok=True)
    file.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
    file.chmod(0o755)


def elf_files():
    return [x for x in unpacked.rglob("*") if x.is_file() and x.read_bytes()[:4] == b"\x7fELF"]


def setUpModule():
    global folder, archive, unpacked, emulated
    folder = pathlib.Path(
        unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
    version = run(PROGRAM, "--version").stdout.split()[1]
    archive = ROOT / f"build/release/troupe-{version}-linux-aarch64.tar.gz"
    run("tar", "-xf", archive, "-C", folder)
    unpacked = folder / archive.name.removesuffix(".tar.gz")
    with_method = shutil.copy(ROOT / "build/package-arm64/bin/troupe_with_test_method",
                              unpacked / "libexec")
    for file in elf_files():
        # A kernel fills a file's last page with zeros, but qemu maps only its first 4 KB pages.
        os.truncate(file, math.ceil(file.stat().st_size / PAGE_BYTES) * PAGE_BYTES)
    # The launcher executes this link to the loader, which the kernel could not start.
    loader = unpacked / "lib/troupe"
    write_script(loader, *QEMU, loader.resolve(strict=True))
    emulated = folder / "troupe"
    write_script(emulated, *QEMU, unpacked / "bin/troupe")
    write_script(folder / "troupe_with_test_method", loader, "--library-path", unpacked / "lib",
                 with_method)


class Content(unittest.TestCase):
    def test_each_elf_file_is_for_arm64_and_can_be_mapped_in_pages_of_64_kb(self):
        files = elf_files()
        self.assertLessEqual({"troupe", "libtroupe_raft.so", "libc.so.6", "GB18030.so"},
                             {x.name for x in files})
        for file in files:
            with self.subTest(file.name):
                self.assertEqual(ELF_MACHINE_AARCH64, file.read_bytes()[18])
                listed = run("readelf", "--segments", "--wide", file).stdout
                segments = re.findall(r"LOAD +(\S+) (\S+) \S+ \S+ (\S+) ", listed)
                self.assertTrue(segments)
                last_page = -1
                for offset, address, size in ([int(x, 16) for x in one] for one in segments):
                    self.assertEqual(offset % PAGE_BYTES, address % PAGE_BYTES)
                    self.assertGreater(address // PAGE_BYTES, last_page)
                    last_page = (address + size - 1) // PAGE_BYTES

    def test_the_emulator_has_pages_of_64_kb(self):
        listed = run(unpacked / "lib/troupe", "--list-diagnostics").stdout
        self.assertIn(f"dl_pagesize={PAGE_BYTES:#x}\n", listed)

    def test_the_sbom_names_the_packages_of_arm64(self):
        components = json.loads((unpacked / "sbom.cdx.json").read_text())["components"]
        purls = {x["name"]: x["purl"] for x in components}
        self.assertIn("arch=arm64", purls["libc6"])
        self.assertEqual([], [x for x in purls.values() if "amd64" in x])

    def test_its_rpm_is_for_arm64(self):
        made = run(sys.executable, "-m", "scripts.rpm_package", archive, folder).stdout.strip()
        self.assertEqual("aarch64", run("rpm", "--dbpath", folder, "-qp", "--queryformat",
                                        "%{ARCH}", made).stdout)


class Serving(unittest.TestCase):
    def check_suite(self, *command, **environment):
        self.assertEqual(0, subprocess.call([*map(str, command)], env=os.environ | environment))

    def test_the_readmes_example_works(self):
        examples = runnable.examples((ROOT / "README.md").read_text())
        self.assertTrue(examples)
        with Broker(http=True, program=emulated) as broker, \
                mock.patch.object(runnable, "PROGRAM", emulated):
            runnable.run(examples, broker.directory, {1883: broker.port, 18083: broker.http_port},
                         {"TROUPE_NODE__DATA_DIR": str(broker.data_dir)})

    def test_it_conforms_to_mqtt(self):
        self.check_suite(pathlib.Path(os.environ["TROUPE_BUILD_DIR"], "bin/conformance_test"),
                         "--color_output=no", "--report_level=short",
                         TROUPE_TEST_PROGRAMS=str(folder))

    def test_it_opens_the_data_that_single_nodes_wrote_on_x86_64(self):
        self.check_suite(sys.executable, ROOT / "tests/formats/fixture_test.py",
                         TROUPE_PROGRAM=str(emulated))

    def test_it_opens_the_data_that_clusters_wrote_on_x86_64(self):
        self.check_suite(sys.executable, ROOT / "tests/formats/cluster_fixture_test.py",
                         TROUPE_PROGRAM=str(emulated))

    def test_it_serves_with_two_x86_64_nodes_through_a_kill_of_either_kind(self):
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, TOLERATE_STALLS, start=False))
        arm, x86, other = cluster.nodes
        programs = {arm: emulated, x86: PROGRAM, other: PROGRAM}
        for node, program in programs.items():
            node.start(program=program)
        for node in programs:
            node.wait_until_ready()
        with Client(x86.port).connect("读者", clean=False, expiry=600) as reader:
            reader.subscribe("订单/#", 1)
        sent = []

        def publish_on(node):
            with Client(node.port).connect(f"writer-{len(sent)}") as writer:
                for _ in range(50):
                    sent.append((f"订单/é{len(sent)}", bytes(range(256))))
                    self.assertEqual(0, writer.publish_acked(*sent[-1]))

        # While a node of x86-64 is down, each commit needs the node of ARM64.
        for victim, survivor in ((x86, arm), (arm, other)):
            publish_on(victim)
            victim.kill()
            publish_on(survivor)
            victim.start(program=programs[victim])
            victim.wait_until_ready()
        with Client(arm.port).connect("读者", clean=False, expiry=600) as reader:
            self.assertCountEqual(sent, reader.take(len(sent)))

        def are_replicas_equal():
            answer = x86.ctl("cluster", "verify")
            self.assertNotEqual(1, answer.returncode, answer.stdout + answer.stderr)
            return answer.returncode == 0

        eventually(are_replicas_equal, cluster.log)


if __name__ == "__main__":
    unittest.main(verbosity=2)
