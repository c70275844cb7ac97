#!/usr/bin/env python3
"""Files as people save, lose and misplace them, as a broker reads them."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import stat
import subprocess
import tempfile
import unittest

from tests.support.broker import IS_SANITIZED, PROGRAM, ConfiguredBroker, troupe
from tests.support.client import Client

EXIT_CONFIGURATION, EXIT_UNAVAILABLE = 3, 4
BANNED, NOT_AUTHORIZED = 0x8A, 0x87
CHEAP = ("--memory-kib=64", "--passes=1", "--no-scram")
MARK = "\ufeff"
CONFIGURATION = """
[auth]
users.file = "{users}"
acl.file = "{rules}"
"""
RULES = '[[rule]]\npermission = "allow"\ntopics = ["#"]\n'


class Files(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="troupe-test-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.users = self.folder / "users"
        self.rules = self.folder / "acl.toml"
        self.rules.write_text(RULES)
        self.text = CONFIGURATION.format(users=self.users, rules=self.rules)

    def passwd(self, *words: object, stdin: str = "") -> str:
        done = subprocess.run([PROGRAM, "passwd", *map(str, words)],
                              input=stdin, capture_output=True, text=True,
                              timeout=60)
        self.assertEqual(0, done.returncode, done.stderr)
        return done.stdout

    def add(self, name: str, password: str = "secret") -> None:
        self.passwd("add", self.users, name, "--password-file=-", *CHEAP,
                    stdin=password + "\n")

    def start(self, **more: object) -> ConfiguredBroker:
        broker = ConfiguredBroker(self.text, **more)
        self.addCleanup(broker.close)
        return broker

    def check(self, text: str | None = None,
              *words: object) -> subprocess.CompletedProcess[str]:
        file = self.folder / "troupe.toml"
        file.write_text(self.text if text is None else text)
        return troupe("config", "check", "--config", file, *words)

    def login(self, broker: ConfiguredBroker, user: str,
              password: str = "secret", code: int = 0) -> Client:
        made = Client(broker.port, 5)
        self.addCleanup(made.socket.close)
        return made.connect(user, user=user, password=password, code=code)


class TextTest(Files):
    def test_a_mark_hides_no_user_and_is_no_part_of_a_password(self) -> None:
        self.add("first", MARK + "secret")
        self.add("second")
        text = self.users.read_text()
        self.users.write_bytes(
            (MARK + text.replace("\n", "\r\n")).encode())
        broker = self.start()
        for name in "first", "second":
            self.login(broker, name).ping()

    def test_a_mark_decides_and_other_bytes_are_refused_in_every_file(self) -> None:
        self.add("alice")
        keys, bans, settings = (self.folder / x for x in ("keys", "bans", "own.toml"))
        keys.write_text("backend:a long enough secret\n")
        bans.write_text('{"as":"clientid","who":"a"}\n')
        settings.write_text(
            f'{self.text}bans_file = "{bans}"\n[api_key]\nbootstrap_file = "{keys}"\n')
        for file in self.users, self.rules, keys, bans, settings:
            text = file.read_text()
            file.write_bytes((text + "# 总行\n").encode("gb18030"))
            done = troupe("config", "check", "--config", settings)
            self.assertEqual(EXIT_CONFIGURATION, done.returncode, file)
            self.assertIn(f"{file}: line {text.count('\n') + 1} is not valid UTF-8", done.stderr)
            self.assertIn("iconv -f GB18030", done.stderr)
            file.write_bytes(text.encode("utf-16"))
            done = troupe("config", "check", "--config", settings)
            self.assertEqual(0, done.returncode, done.stderr)

    def test_a_file_of_another_broker_is_refused_with_its_line(self) -> None:
        done = self.check("# Mosquitto\nlistener 1883\n")
        self.assertEqual(EXIT_CONFIGURATION, done.returncode)
        self.assertRegex(done.stderr, r"troupe\.toml:2:.*the file must be TOML")


class LossesTest(Files):
    def test_an_empty_file_drops_nobody(self) -> None:
        self.add("alice")
        broker = self.start()
        alice = self.login(broker, "alice")
        for file, way_out in ((self.users, "# no users"),
                              (self.rules, 'no_match = "deny"')):
            text = file.read_text()
            file.write_text("# a comment\n")
            for done in broker.ctl("reload"), self.check():
                self.assertEqual(EXIT_CONFIGURATION, done.returncode)
                self.assertIn(str(file), done.stderr)
                self.assertIn(way_out, done.stderr)
            alice.ping()
            file.write_text(way_out + "\n")
            self.assertEqual(0, self.check().returncode)
            file.write_text(text)
        text = broker.configuration.read_text()
        broker.configuration.write_text("")
        self.assertIn("is empty", broker.ctl("reload").stderr)
        alice.ping()
        broker.configuration.write_text(text)
        self.assertEqual(0, broker.ctl("reload").returncode)

    def test_a_broker_does_not_start_with_an_empty_file(self) -> None:
        self.users.write_text("")
        (self.folder / "troupe.toml").write_text(self.text)
        done = troupe("serve", "--config", self.folder / "troupe.toml",
                      "--data-dir", self.folder / "data",
                      "--set", "listeners.tcp.default.bind=127.0.0.1:0",
                      "--set", "http.enable=false")
        self.assertEqual(EXIT_CONFIGURATION, done.returncode, done.stderr)
        self.assertIn("contains no user", done.stderr)

    def test_an_import_without_users_is_refused(self) -> None:
        empty = self.folder / "empty.csv"
        for text in "", "user_id,password\n", "[]":
            empty.write_text(text)
            done = troupe("passwd", "import", self.users, empty)
            self.assertEqual(EXIT_CONFIGURATION, done.returncode)
            self.assertIn("contains no user", done.stderr)
            self.assertFalse(self.users.exists())

    def test_who_deletes_the_last_user_means_it(self) -> None:
        self.add("alice")
        self.passwd("delete", self.users, "alice")
        self.assertEqual("# no users\n", self.users.read_text())
        self.assertEqual(0, self.check().returncode)
        self.add("bob")
        self.assertNotIn("# no users", self.users.read_text())

    def test_a_reload_says_who_is_dropped_and_why(self) -> None:
        for name in "alice", "bob", "carol":
            self.add(name)
        broker = self.start()
        alice, bob, carol = (self.login(broker, x)
                             for x in ("alice", "bob", "carol"))
        self.passwd("delete", self.users, "alice")
        self.passwd("add", self.users, "bob", "--password-file=-", "--replace",
                    *CHEAP, stdin="other\n")
        done = broker.ctl("reload")
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertRegex(done.stdout, "1 user can no longer log in, .*: alice\n")
        self.assertRegex(done.stdout, r"1 user changed \(.*: bob\n")
        for x in alice, bob:
            self.assertEqual(NOT_AUTHORIZED, x.receive()[2][0])
        carol.ping()
        self.assertIn("alice", broker.log())


class BansTest(Files):
    def ban(self, broker: ConfiguredBroker, name: str) -> None:
        broker.ask("ban", "add", "clientid", name)

    def import_(self, broker: ConfiguredBroker,
                *bans: dict[str, object]) -> subprocess.CompletedProcess[str]:
        file = self.folder / "import"
        file.write_text(MARK + "".join(json.dumps(x) + "\n" for x in bans))
        return broker.ctl("ban", "import", file)

    def test_many_come_from_a_file_and_one_more_is_one_line_more(self) -> None:
        self.text = ""
        broker = self.start()
        done = self.import_(broker, *(
            {"as": "clientid", "who": f"x{i}"} for i in range(5000)))
        self.assertEqual((0, "bans added: 5000\n"),
                         (done.returncode, done.stdout), done.stderr)
        file = broker.data_dir / "bans.jsonl"
        before, size = file.stat().st_ino, file.stat().st_size
        for i in range(3):
            self.ban(broker, f"y{i}")
        broker.ask("ban", "delete", "clientid", "y1")
        broker.ask("ban", "delete", "clientid", "x1")
        self.assertEqual(before, file.stat().st_ino)
        self.assertLess(file.stat().st_size, size + 1000)
        broker.end(signal.SIGKILL)
        with file.open("ab") as tail:  # It ends within a character.
            tail.write('{"as":"clientid","who":"半'.encode()[:-1] + bytes(8))
        again = self.start(data_dir=broker.data_dir)
        self.assertIn("which a crash cut off", again.log())
        whole = again.ask_whole("ban", "list", "--limit", "1")
        self.assertEqual(5001, whole["meta"]["count"])
        for name, code in (("y0", BANNED), ("y1", 0), ("x1", 0), ("x2", BANNED)):
            with Client(again.port, 5) as it:
                it.connect(name, code=code)

    def test_the_encoding_of_an_import_can_be_named(self) -> None:
        self.text = ""
        broker = self.start()
        file = self.folder / "import"
        file.write_bytes('\n{"as":"clientid","who":"柜员机"}\n'.encode("gb18030"))
        self.assertRegex(broker.ctl("ban", "import", file).stderr,
                         "line 2 is not valid UTF-8; .*--encoding gb18030")
        broker.ask("ban", "import", file, "--encoding", "gb18030")
        self.assertEqual(["柜员机"], [x["who"] for x in broker.ask("ban", "list")])

    def test_an_import_is_whole_or_nothing(self) -> None:
        self.text = ""
        broker = self.start()
        done = self.import_(broker, {"as": "clientid", "who": "a"},
                            {"as": "clientid", "who": "b", "until": 3600})
        self.assertEqual(EXIT_CONFIGURATION, done.returncode)
        self.assertIn(":2:1: \"until\" must be a time", done.stderr)
        self.assertEqual([], broker.ask("ban", "list"))
        done = self.import_(broker,
                            {"as": "clientid", "who": "a", "until": 4102444800},
                            {"as": "clientid", "who": "b", "until": 1500000000})
        self.assertIn("bans added: 1; skipped", done.stdout)
        row, = broker.ask("ban", "list")
        self.assertEqual(("a", "2100-01-01T00:00:00Z"),
                         (row["who"], row["until"]))


class WarningsTest(Files):
    def test_names_that_nobody_verifies_are_warned_of(self) -> None:
        self.add("alice")
        self.rules.write_text('[[rule]]\npermission = "allow"\n'
                              'topics = ["${username}/#"]\n')
        trusts = "relies on user names"
        done = self.check()
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertNotIn(trusts, done.stdout)
        open_ = "listeners.tcp.default.enable_authn=false"
        done = self.check(None, "--set", open_)
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertIn(trusts, done.stdout)
        self.assertIn("enable_authn = true", done.stdout)
        self.assertNotIn(trusts, self.check(
            None, "--set", open_,
            "--set", "listeners.tcp.default.enable_authz=false").stdout)

    def test_a_mountpoint_without_a_slash_is_warned_of(self) -> None:
        point = "listeners.tcp.default.mountpoint="
        for value, warned in (("dev-${clientid}", True),
                              ("dev/${clientid}/", False), ("floor", False)):
            done = self.check("# defaults", "--set", point + value)
            self.assertEqual(0, done.returncode, done.stderr)
            self.assertEqual(warned, "does not end with a slash" in done.stdout)


class MachineTest(Files):
    @unittest.skipIf(IS_SANITIZED, "a sanitizer takes more than that for itself")
    def test_too_little_memory_is_named(self) -> None:
        def limited(megabytes: int, *words: object) -> subprocess.CompletedProcess[str]:
            return subprocess.run(
                ["bash", "-c", f'ulimit -v {megabytes * 1024}; exec "$@"', "bash", PROGRAM,
                 *map(str, words)], capture_output=True, text=True, timeout=60)
        # A stack has 8 MB, so each limit refuses another thread.
        limits = [x for x in range(122, 155, 8) if limited(x, "--version").returncode == 0]
        if not limits:
            self.skipTest("the program cannot even be loaded within these limits")
        for limit in limits:
            done = limited(limit, "serve", "--data-dir", self.folder / f"data{limit}",
                           "--set", "listeners.tcp.default.bind=127.0.0.1:0",
                           "--set", "http.enable=false")
            self.assertEqual(EXIT_UNAVAILABLE, done.returncode, f"{limit} MB: {done.stderr}")
            self.assertIn(f"{limit} MB of address space (ulimit -v)", done.stderr)

    def test_an_address_may_have_a_zone(self) -> None:
        broker = self.start_with("[::1%lo]:0")
        self.assertIn("tcp:zone [::1", broker.log())
        with self.assertRaises(AssertionError) as told:
            self.start_with("[fe80::1%none]:0")
        self.assertIn("no network interface", str(told.exception))

    def start_with(self, bind: str) -> ConfiguredBroker:
        self.text = f'[listeners.tcp.zone]\nbind = "{bind}"\n'
        if "fe80" in bind:
            self.text = "allow_anonymous = true\n" + self.text
        return self.start()

    @unittest.skipUnless(os.geteuid() == 0, "only root makes files for others")
    def test_what_root_makes_is_for_the_service(self) -> None:
        service = 65534  # nobody, a user that every system has
        configuration, data = self.folder / "etc", self.folder / "data"
        for path in configuration, data:
            path.mkdir()
        self.folder.chmod(0o755)
        os.chown(configuration, 0, service)
        configuration.chmod(0o750)
        os.chown(data, service, service)
        self.users = configuration / "users"
        self.add("alice")
        about = self.users.stat()
        self.assertEqual((0, service, 0o640),
                         (about.st_uid, about.st_gid,
                          stat.S_IMODE(about.st_mode)))
        certs = configuration / "certs"
        self.assertEqual(0, troupe("certs", certs).returncode)
        self.assertEqual(service, (certs / "server.key").stat().st_gid)
        self.text = f'[auth]\nusers.file = "{self.users}"\n'
        words = "--data-dir", data
        self.assertEqual(0, self.check(None, *words).returncode)
        self.users.chmod(0o600)
        done = self.check(None, *words)
        self.assertEqual(EXIT_CONFIGURATION, done.returncode)
        self.assertIn(f"{self.users}: cannot be read: Permission denied",
                      done.stderr)
        self.assertIn("read as the user nobody", done.stderr)

    @unittest.skipUnless(os.geteuid() == 0, "only root looks at others' data")
    def test_a_look_at_the_data_leaves_it_to_the_service(self) -> None:
        service = 65534
        self.folder.chmod(0o755)
        data = self.folder / "data"
        self.text = "# the defaults"
        self.start(data_dir=data).close()
        for path in (data, *data.rglob("*")):
            os.chown(path, service, service)
        for what in "check", "show":
            done = troupe("data", what, "--data-dir", data)
            self.assertEqual(0, done.returncode, done.stderr)
        self.assertEqual({service},
                         {x.stat().st_uid for x in data.rglob("*")})

    def test_an_empty_configuration_is_a_copy_that_failed(self) -> None:
        done = self.check("")
        self.assertEqual(EXIT_CONFIGURATION, done.returncode)
        self.assertIn("is empty, which would put the defaults", done.stderr)
        self.assertEqual(0, self.check("# the defaults").returncode)

    def test_an_import_of_bans_also_lifts_them(self) -> None:
        self.text = "# the defaults"
        broker = self.start()
        for name in "a", "b", "c":
            broker.ctl("ban", "add", "clientid", name)
        file = self.folder / "bans.jsonl"
        file.write_text(
            '{"as":"clientid","who":"a","deleted":true}\n'
            '{"as":"clientid","who":"b","deleted":true}\n'
            '{"as":"clientid","who":"b","reason":"again"}\n')
        done = broker.ctl("ban", "import", file)
        self.assertIn("bans added: 1; lifted: 2", done.stdout)
        self.assertEqual([("b", "again"), ("c", "")],
                         sorted((x["who"], x["reason"])
                                for x in broker.ask("ban", "list")))

    def test_a_value_that_a_script_lacks_is_refused(self) -> None:
        self.text = "# the defaults"
        broker = self.start()
        for words in (("ban", "add", "clientid", "x", "--for", ""),
                      ("publish", "t", "--retain", "--payload-file", ""),
                      ("clients", "list", "--node", ""),
                      ("clients", "list", "--limit", "")):
            done = broker.ctl(*words)
            self.assertEqual(2, done.returncode, words)
            self.assertIn("is empty: leave it out", done.stderr)
        self.assertEqual([], broker.ask("ban", "list"))

    def test_an_empty_filter_of_a_list_matches_everything(self) -> None:
        self.text = "# the defaults"
        broker = self.start()
        with Client(broker.port) as client:
            client.connect("x").subscribe("plant/#", 1)
            for command, *options in (
                    ("clients list", "--like", "--user", "--listener"),
                    ("subscriptions", "--client", "--topic", "--match"),
                    ("topics", "--like"), ("metrics", "--filter")):
                words = command.split()
                for x in options:
                    with self.subTest(command, option=x):
                        done = broker.ctl(*words, "--json", x, "")
                        self.assertEqual((0, ""),
                                         (done.returncode, done.stderr))
                        rows = json.loads(done.stdout)
                        rows = rows if isinstance(rows, list) else rows["data"]
                        whole = broker.ask(*words)
                        self.assertGreater(len(rows), 0)
                        self.assertEqual(len(whole), len(rows))


if __name__ == "__main__":
    unittest.main()
