"""A running broker, for tests in Python."""

import ctypes
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import urllib.error
import urllib.request

from tests.support.waiting import LATE_NODE, LATE_NODE_ATTEMPTS, PATIENCE, wait_until

PROGRAM = os.environ.get("TROUPE_PROGRAM", "troupe")
#: AddressSanitizer keeps freed memory, so the size of a process proves nothing.
IS_SANITIZED = os.environ.get("TROUPE_TEST_SANITIZED") == "1"
#: The setting of a test whose subject needs several shards. New data has one by default.
SIXTEEN_SHARDS = "shards.count=16"
#: No test sends these signals, so each is a fault of the program, also during a shutdown.
CRASH_CODES = {-x for x in (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL,
                            signal.SIGSEGV)}


def troupe(*words, env=None, timeout=2 * PATIENCE) -> subprocess.CompletedProcess[str]:
    """Runs the program to its end."""
    ended = subprocess.run([PROGRAM, *map(str, words)], capture_output=True,
                           text=True, timeout=timeout,
                           env={**os.environ, **(env or {})})
    assert ended.returncode not in CRASH_CODES, f"the program has crashed: {ended}"
    return ended


def _die_with_parent():
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def _obey_permissions():
    """Even if this is root's: without CAP_DAC_OVERRIDE, _DAC_READ_SEARCH."""
    _die_with_parent()
    for capability in (1, 2):
        ctypes.CDLL(None).prctl(24, capability)  # PR_CAPBSET_DROP


class Broker:
    """`troupe serve` on free ports, in a directory of its own."""

    def __init__(self, *settings, directory=None, data_dir=None, http=False,
                 words=(), wait=True, env=None, obedient=False,
                 before=None, program=None):
        """@param before  called in the new process, before the program
        @param program  another build than TROUPE_PROGRAM"""
        self.directory = pathlib.Path(
            directory or tempfile.mkdtemp(prefix="troupe-test-"))
        self.data_dir = pathlib.Path(data_dir or self.directory / "data")
        self.out = self.directory / "out"
        self.err = self.directory / "err"
        chosen = ["listeners.tcp.default.bind=127.0.0.1:0",
                  "http.bind=127.0.0.1:0" if http else "http.enable=false",
                  *settings]
        command = [program or PROGRAM, "serve", "--data-dir", str(self.data_dir)]
        for x in chosen:
            command += ["--set", x]

        def prepare():
            _obey_permissions() if obedient else _die_with_parent()
            if before:
                before()

        with open(self.out, "wb") as out, open(self.err, "wb") as err:
            self.process = subprocess.Popen(
                [*command, *words], stdin=subprocess.DEVNULL, stdout=out,
                stderr=err, preexec_fn=prepare,
                env={**os.environ, **(env or {})})
        self.pid = self.process.pid
        self.port = self.http_port = None
        if wait:
            self.wait_until_ready()

    def is_ready(self):
        """Fails if the broker has ended without having been ready."""
        code = self.process.poll()
        ready = "ready\n" in self.out.read_text()
        assert ready or code is None, f"the broker ends with code {code}:\n{self.last_words()}"
        return ready

    def last_words(self):
        return self.out.read_text() + self.log()

    def wait_until_ready(self):
        try:
            wait_until(self.is_ready, lambda: "the broker is not ready:\n" + self.last_words())
        except AssertionError:
            self.close()
            raise
        self.port = self.port_of("tcp:default")
        self.http_port = self.port_of("http")

    def port_of(self, listener):
        found = re.search(rf"^listening on {listener} .*:(\d+)$",
                          self.out.read_text(), re.M)
        return int(found[1]) if found else None

    def ctl(self, *words):
        return troupe("ctl", "--data-dir", self.data_dir, *words)

    def ctl_with_retries(self, *words: object) -> "subprocess.CompletedProcess[str]":
        """Repeats the command if it fails because another node replies late."""
        for _ in range(LATE_NODE_ATTEMPTS):
            answer: subprocess.CompletedProcess[str] = self.ctl(*words)
            if answer.returncode == 0 or not LATE_NODE.search(answer.stderr):
                break
        return answer

    def ask_whole(self, *words):
        """The answer as a program gets it."""
        answer = self.ctl_with_retries("--json", *words)
        assert answer.returncode == 0, answer.stderr
        return json.loads(answer.stdout)

    def ask(self, *words):
        """Likewise; of a list the rows alone."""
        got = self.ask_whole(*words)
        is_list = isinstance(got, dict) and {"data", "meta"} <= set(got)
        return got["data"] if is_list else got

    def wait_until_empty(self):
        """Until it knows that all clients are gone."""
        wait_until(lambda: not self.ask("clients", "list"),
                   "clients do not go")

    def get(self, target, headers=None):
        url = urllib.request.Request(f"http://127.0.0.1:{self.http_port}{target}",
                                     headers=headers or {})
        with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
            return answer.read().decode()

    def readiness(self) -> tuple[int, str]:
        """Returns the status and the text of /ready."""
        try:
            return 200, self.get("/ready")
        except urllib.error.HTTPError as refusal:
            with refusal:
                return refusal.code, refusal.read().decode()

    def resident(self):
        """Bytes of memory."""
        with open(f"/proc/{self.pid}/statm") as file:
            return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")

    def metric(self, name):
        found = re.search(rf"^{name} (\S+)$", self.get("/metrics"), re.M)
        assert found, f"no metric {name}"
        return float(found[1])

    def log(self):
        return self.err.read_text()

    def log_objects(self):
        return [json.loads(x) for x in self.log().split("\n") if x]

    def end(self, number=signal.SIGTERM):
        """@returns the exit code; minus the signal if one ended it."""
        if self.process.poll() is None:
            self.process.send_signal(number)
        try:
            code = self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise
        assert code not in CRASH_CODES, f"the broker has crashed ({code}):\n{self.log()[-4000:]}"
        self.check_for_undefined_behaviour()
        return code

    def check_for_undefined_behaviour(self) -> None:
        """GCC's UBSan writes its stack trace only to the log, which the test deletes."""
        if IS_SANITIZED and self.err.exists():
            _, found, trace = self.log().partition("runtime error: ")
            assert not found, f"the broker has undefined behaviour: {trace[:4000]}"

    def close(self):
        try:
            self.end()
        finally:
            shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class ConfiguredBroker(Broker):
    """One with a configuration file that changes while it runs."""

    def __init__(self, text, *settings, **more):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-test-"))
        self.configuration = self.directory / "troupe.toml"
        self.configuration.write_text(text or "\n")  # none is refused
        if not any("log.rate_limit" in x for x in settings):
            settings += ("log.rate_limit=infinity",)
        super().__init__("log.format=json", *settings, directory=self.directory,
                         words=("--config", str(self.configuration)), **more)

    def reload(self, text=None, good=True):
        """By SIGHUP. @returns what it logged about it."""
        if text is not None:
            self.configuration.write_text(text or "\n")
        before = len(self.log())
        self.process.send_signal(signal.SIGHUP)
        end = "were read again" if good else "nothing was changed"
        other = "nothing was changed" if good else "were read again"

        def done():
            log = self.log()[before:]
            assert other not in log, log
            return end in log and log.endswith("\n")
        wait_until(done, "it is not reloaded: " + self.log()[before:])
        return self.log()[before:]
