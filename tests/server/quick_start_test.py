#!/usr/bin/env python3
"""README.md, typed in its order: the first broker, then the secure one."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from scripts.free_ports import free_port
from tests.support.broker import PROGRAM
from tests.support.waiting import wait_until

README = pathlib.Path(os.environ["TROUPE_SOURCE_DIR"]) / "README.md"


def blocks(title: str) -> list[str]:
    """What is to be typed in a section."""
    text = README.read_text()
    begin = text.index(f"\n## {title}\n")
    text = text[begin:text.index("\n## ", begin + 1)]
    return re.findall(r"^```sh\n(.*?)^```$", text, re.M | re.S)


class QuickStartTest(unittest.TestCase):
    """In a clone that has only its program, with the first broker running."""

    def setUp(self) -> None:
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-quick-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        programs = self.directory / "build" / "release" / "bin"
        programs.mkdir(parents=True)
        (programs / "troupe").symlink_to(PROGRAM)
        self.secure_port = free_port()
        self.first_port, self.first_http = free_port(), free_port()
        self.processes = 0
        self.way, *_ = blocks("Try it")
        self.run_first()

    def prepare(self, text: str) -> str:
        """Other ports: those of the document may be in use."""
        text = text.replace("0.0.0.0:8883", f"127.0.0.1:{self.secure_port}")
        text = text.replace("-p 8883", f"-p {self.secure_port}")
        text = re.sub(r"(mosquitto_\w+)(?!.* -p )", rf"\1 -p {self.first_port}",
                      text)
        return text.replace("troupe serve", "exec troupe serve")

    def type(self, text: str) -> tuple[subprocess.Popen, pathlib.Path]:
        """@returns the process and where its output is."""
        self.processes += 1
        output = self.directory / f"output-{self.processes}"
        # The two defaults that a document cannot have to itself here.
        ports = {
            "TROUPE_LISTENERS__TCP__DEFAULT__BIND":
                f"127.0.0.1:{self.first_port}",
            "TROUPE_HTTP__BIND": f"127.0.0.1:{self.first_http}"}
        with open(output, "wb") as to:
            process = subprocess.Popen(
                ["bash", "-euc", self.prepare(self.way + text)],
                cwd=self.directory, stdin=subprocess.DEVNULL, stdout=to,
                stderr=to, start_new_session=True,
                env={**os.environ, **ports, "HOME": str(self.directory)})

        def end() -> None:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)
            process.wait(20)
        self.addCleanup(end)
        return process, output

    def run_to_end(self, text: str) -> tuple[int, str]:
        process, output = self.type(text)
        return process.wait(20), output.read_text()

    def wait_for(self, text: str, output: pathlib.Path) -> None:
        wait_until(lambda: text in output.read_text(),
                   lambda: f"no {text!r}: {output.read_text()}")

    def run_first(self) -> None:
        """As ./dev run does."""
        self.first, output = self.type(
            "troupe serve --data-dir build/run-data\n")
        self.wait_for("ready\n", output)

    def test_the_first_broker_can_be_tried(self) -> None:
        _, talk, durable = blocks("Try it")
        subscribe, publish, *ask = [x for x in talk.splitlines() if x]
        _, heard = self.type(subscribe.replace(
            "mosquitto_sub", "exec stdbuf -oL mosquitto_sub -d"))
        self.wait_for("SUBACK", heard)
        self.assertEqual((0, ""), self.run_to_end(publish))
        self.wait_for("plant/7/temperature 21.5", heard)
        code, said = self.run_to_end("\n".join(ask))
        self.assertEqual(0, code, said)
        self.assertIn("is running", said)

        before, after = re.split(r"(?<=run again\n)", durable)
        code, said = self.run_to_end(before)
        self.assertEqual(0, code, said)
        self.first.wait(20)
        self.run_first()
        self.assertEqual((0, "two coffees\n"), self.run_to_end(after))

    def test_a_secure_one_can_be_started_beside_it(self) -> None:
        serve, subscribe, publish = (
            text if i == 0 else "cd ~/troupe-secure\n" + text
            for i, text in enumerate(blocks("Secure quick start")))
        _, output = self.type(serve)
        self.wait_for("ready\n", output)
        _, heard = self.type(subscribe.replace(
            "mosquitto_sub", "exec stdbuf -oL mosquitto_sub -d"))
        self.wait_for("SUBACK", heard)
        self.assertEqual((0, ""), self.run_to_end(publish))
        self.wait_for("plant/machine-7/temperature 21.5", heard)
        # What the text below says: a wrong password, another's topic.
        code, said = self.run_to_end(publish.replace("7 secret", "7 guess"))
        self.assertNotEqual(0, code)
        self.assertIn("bad user name or password", said)
        code, said = self.run_to_end(
            publish.replace("mosquitto_pub", "mosquitto_pub -V 5 -q 1")
            .replace("plant/machine-7", "plant/machine-8"))
        self.assertIn("Not authorized", said)
        self.assertNotIn("machine-8", heard.read_text())
        # And without TLS's authority nobody is believed.
        code, said = self.run_to_end(publish.replace(
            "--cafile certs/ca.pem", "--capath /nonexistent"))
        self.assertNotEqual(0, code)
        code, said = self.run_to_end("cd ~/troupe-secure\n"
                                     "troupe ctl --data-dir data reload\n")
        self.assertEqual(0, code, said)

    def test_programs_use_it_over_http(self) -> None:
        text = blocks("Over HTTP")[0].replace("curl ", "curl -sS ").replace(
            "127.0.0.1:18083", f"127.0.0.1:{self.first_http}")
        before, after = text.split("done &\n")
        code, said = self.run_to_end(
            f"{before}done &\nsleep 1{after}\nkill -- -$$\n")
        for answer in ('{"data":[]}', '"payload":"7 notes left"',
                       '"payload":"40.00"'):
            self.assertIn(answer, said, f"exit code {code}")

    def test_all_addresses_that_are_taken_are_named_at_once(self) -> None:
        code, said = self.run_to_end("troupe serve --data-dir second\n")
        self.assertEqual(4, code)
        for port in (self.first_port, self.first_http):
            self.assertIn(f"cannot listen on 127.0.0.1:{port}", said)

    def test_it_is_short(self) -> None:
        lines = [x for x in blocks("Secure quick start")[0].splitlines()
                 if x.strip() not in ("", "END")]
        self.assertLessEqual(len(lines), 13)


if __name__ == "__main__":
    unittest.main()
