#!/usr/bin/env python3
"""Users, passwords, rules and bans of a running broker, and their reload."""

import base64
import concurrent.futures
import hashlib
import hmac
import json
import select
import signal
import struct
import time
import unittest

from tests.server.access_case import QUICK, RULE_TEXT, USERS, Access
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.packets import AUTH, CONNACK, DISCONNECT, string
from tests.support.tiers import check_time_limit
from tests.support.waiting import PATIENCE, wait_until

NOT_AUTHORIZED, BANNED, BAD_LOGIN = 0x87, 0x8A, 0x86
ADMINISTRATIVE = 0x98  # what a DISCONNECT says, which may not carry 0x8A


class UsersTest(Access):
    def test_who_knows_the_password_comes_in(self):
        self.start()
        self.add("strong", "argon2id it is", "--memory-kib", "1024")
        self.broker.reload()
        for version in 4, 5:
            self.client(version=version).ping()
        self.client("other", "strong", "argon2id it is").ping()
        row, = [x for x in self.broker.ask("clients", "list")
                if x["username"] == "strong"]
        self.assertEqual("other", row["clientid"])

    def test_others_do_not(self):
        self.start()
        self.client(password="in wonderlanc", code=BAD_LOGIN)
        self.client(user="nobody", code=BAD_LOGIN)
        self.client(password=None, code=BAD_LOGIN)
        self.client(user=None, password=None, code=NOT_AUTHORIZED)
        self.client(user=None, password=None, version=4, code=5)
        self.client(password="wrong", version=4, code=4)
        self.assertEqual(6, self.metric("authentication_failure"))
        self.client().ping()

    def test_a_changed_password_ends_who_had_the_old_one(self):
        self.start()
        alice, bob = self.client("1"), self.client("2", "bob", "builder")
        self.add("alice", "through the glass", "--replace", *QUICK)
        self.broker.reload()
        self.ended(alice, NOT_AUTHORIZED)
        bob.ping()
        self.client("1", code=BAD_LOGIN)
        self.client("1", password="through the glass").ping()
        self.passwd("delete", self.users, "bob")
        self.broker.reload()
        self.ended(bob, NOT_AUTHORIZED)
        self.client("2", "bob", "builder", code=BAD_LOGIN)
        self.assertEqual(2, self.metric("client_ended_account"))

    def test_a_file_with_mistakes_changes_nothing(self):
        self.start()
        alice = self.client()
        before = self.users.read_text()
        self.users.write_text(before + "nonsense\nalso:nonsense\n")
        self.rules.write_text("[[rule]]\npermission = \"perhaps\"\n")
        log = self.broker.reload(good=False)
        for where in ("users:3:", "users:4:", "acl.toml:2:"):
            self.assertIn(where, log)
        alice.ping()
        self.assertEqual(0, alice.publish_acked("own/any/x") & 0x80)
        self.users.unlink()
        self.assertIn("cannot be read", self.broker.reload(good=False))
        self.client("2").ping()

    def test_brute_force_is_locked_out_and_others_are_served(self):
        self.start("[auth.guard]\nmax_failures = 5\nlock = \"1h\"\n")
        for i in range(5):
            self.client(password=f"guess {i}", code=BAD_LOGIN)
        began = time.monotonic()
        for _ in range(20):
            self.client(code=BANNED)  # although it is right
        self.client("other", "bob", "builder").ping()
        check_time_limit(began, 2)
        self.assertEqual(20, self.metric("client_refused_locked"))
        self.assertIn("too many wrong passwords", self.broker.log())

    def test_a_lock_ends_by_itself(self) -> None:
        self.start("[auth.guard]\nmax_failures = 1\nlock = \"2s\"\n")
        self.client(password="guess", code=BAD_LOGIN)
        wait_until(lambda: "too many wrong passwords" in self.broker.log(), self.broker.log)
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                self.client().ping()
                break
            except AssertionError:
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.1)

    def test_nobody_learns_who_there_is(self):
        self.start()
        told = set()
        for name, password in (("alice", "wrong"), ("nobody", "wrong"),
                               ("alice", None), ("nobody", None)):
            with Client(self.broker.port) as it:
                flags = 0x82 | (0x40 if password else 0)
                it.send(0x10, string("MQTT") + bytes([5, flags, 0, 60, 0])
                        + string("c") + string(name)
                        + (string(password) if password else b""))
                told.add(it.expect(CONNACK))
        self.assertEqual(1, len(told), told)
        self.assertEqual(
            {"wrong password", "unknown user", "no password"},
            {x["text"] for x in self.broker.log_objects()
             if x["cause"] == "connect.refused"})

    def test_an_operator_lifts_a_lock(self):
        self.start("[auth.guard]\nmax_failures = 3\nlock = \"1h\"\n")
        for i in range(3):
            self.client(password=f"guess {i}", code=BAD_LOGIN)
        self.client(code=BANNED)
        line, = [x for x in self.broker.log_objects()
                 if x["cause"] == "login.locked"]
        address = line["peer"].rpartition(":")[0]
        words = ("ban", "unlock", address)
        for wrong, code in ((words, 1), ((*words, "--user", "bob"), 1),
                            (("ban", "unlock", "there"), 2)):
            self.assertEqual(code, self.broker.ctl(*wrong).returncode, wrong)
        self.assertEqual(
            {"address": address, "user": "alice", "unlocked": True},
            self.broker.ask(*words, "--user", line["user"]))
        self.client().ping()
        self.assertEqual(
            1, self.broker.ctl(*words, "--user", "alice").returncode)

    def test_a_right_password_comes_in_although_its_address_is_locked(self):
        self.start("[auth.guard]\nmax_failures = 3\nmax_address_failures = 5\n"
                   "lock = \"1h\"\n")
        self.client("lately", "bob", "builder").ping()
        for i in range(5):
            self.client(user=f"guess-{i}", password="x", code=BAD_LOGIN)
        self.client().ping()  # the first login of alice
        for _ in range(2):  # who was right may mistype as ever
            self.client("lately", "bob", "x", code=BAD_LOGIN)
        self.client("lately", "bob", "builder").ping()
        # Other names limited to one attempt, and five in all.
        self.client(user="guess-0", password="y", code=BAD_LOGIN)
        self.client(user="guess-0", password="z", code=BANNED)
        for i in range(1, 5):
            self.client(user=f"guess-{i}", password="y", code=BAD_LOGIN)
        self.client(user="another", password="x", code=BANNED)
        self.client().ping()
        self.assertIn("limited to one attempt", self.broker.log())

        def alarms():
            return [x["message"] for x in self.broker.ask("alarms")
                    if x["name"] == "wrong_passwords"]
        wait_until(alarms, "there is no alarm")
        self.assertIn("127.0.0.1", alarms()[0])
        self.broker.ask("ban", "unlock", "127.0.0.1")
        self.client(user="another", password="x", code=BAD_LOGIN)
        wait_until(lambda: not alarms(), "the alarm does not end")

    def test_a_lock_of_a_shared_user_spares_clients_that_were_right(self):
        self.start("[auth.guard]\nmax_failures = 3\nlock = \"1h\"\n")
        self.client("till-1").ping()
        for i in range(3):
            self.client("till-2", password=f"old {i}", code=BAD_LOGIN)
        self.client("till-2", code=BANNED)
        self.client("till-1").ping()
        self.client("till-1", password="guess", code=BAD_LOGIN)
        self.client("till-1", code=BANNED)  # it was one wrong login
        self.broker.ask("ban", "unlock", "127.0.0.1", "--user", "alice")
        for name in "till-1", "till-2":
            self.client(name).ping()

    def test_locks_are_nothing_to_clients_that_show_no_password(self):
        self.start("allow_anonymous = true\n[auth.guard]\nmax_failures = 1\n"
                   "max_address_failures = 1\nlock = \"1h\"\n"
                   + "[listeners.tcp.open]\nbind = \"127.0.0.1:0\"\n"
                     "enable_authn = false\n")
        for i, code in enumerate((BAD_LOGIN, BAD_LOGIN, BANNED)):
            self.client(user=f"guess-{i}", password="x", code=code)
        self.client(code=BANNED)
        self.client(user=None, password=None).ping()
        with Client(self.broker.port_of("tcp:open")) as it:
            it.connect("any", user="alice", password="of no matter").ping()

    def test_clients_of_unix_sockets_have_a_lock_of_their_own(self):
        self.start("[auth.guard]\nmax_failures = 2\nlock = \"1h\"\n"
                   "[listeners.unix.default]\n")
        path = self.broker.data_dir / "mqtt.sock"

        def connect(password, code=0):
            with Client(path) as it:
                it.connect("u", user="alice", password=password, code=code)
        for i in range(2):
            connect(f"guess {i}", BAD_LOGIN)
        connect("in wonderland", BANNED)
        self.client().ping()
        self.broker.ask("ban", "unlock", "unix", "--user", "alice")
        connect("in wonderland")

    def test_a_flood_of_slow_passwords_is_bounded(self):
        """The threads that hash have a queue with an end."""
        self.start("[auth.guard]\nmax_failures = \"infinity\"\n"
                   "max_address_failures = \"infinity\"\n", "auth.users.hash_queue=4",
                   "auth.timeout=1m")
        self.add("slow", "right", "--memory-kib", "65536", "--passes", "4")
        self.broker.reload()
        flood = []
        for i in range(40):
            one = Client(self.broker.port)
            self.addCleanup(one.socket.close)
            one.send(0x10, string("MQTT") + b"\5\xC2\0\x3C\0"
                     + string(f"flood-{i}") + string("slow") + string("wrong"))
            flood.append(one)
        codes = [x.expect(CONNACK)[1] for x in flood]
        self.assertEqual({BAD_LOGIN, 0x89}, set(codes))
        self.client().ping()

    def test_who_was_right_lately_does_not_wait_for_wrong_passwords(self):
        """Which come from many addresses, so that each has its turn."""
        self.start("", "auth.users.cache_entries=0")
        self.add("slow", "right", "--memory-kib", "32768", "--passes", "3")
        self.broker.reload()
        self.client("known", "slow", "right").ping()
        flood = []
        for i in range(60):
            one = Client(self.broker.port, source=f"127.0.1.{i + 1}")
            self.addCleanup(one.socket.close)
            one.send(0x10, string("MQTT") + b"\5\xC2\0\x3C\0"
                     + string(f"flood-{i}") + string("slow") + string("wrong"))
            flood.append(one.socket)
        self.client("known", "slow", "right").ping()
        answered, _, _ = select.select(flood, [], [], 0)
        self.assertLess(len(answered), 30)  # it was before most of them


class ScramTest(Access):
    def exchange(self, user, password, spoil=False, again=None):
        """@param again  a client that is connected: it re-authenticates
        @returns the last packet of the broker."""
        it = again or Client(self.broker.port)
        self.addCleanup(it.socket.close)
        first = f"n={user},r=fyko+d2lbbFgONRv9qkxdawL"

        def properties(data):
            text = (b"\x15" + string("SCRAM-SHA-256") + b"\x16"
                    + string(data))
            return bytes([len(text)]) + text
        if again:
            it.send(0xF0, b"\x19" + properties("n,," + first))
        else:
            it.send(0x10, string("MQTT") + b"\5\2\0\x3C"
                    + properties("n,," + first) + string("scram-" + user))
        kind, _, body = it.receive()
        if kind != AUTH:
            return it, kind, body
        self.assertEqual((AUTH, 0x18), (kind, body[0]))
        challenge = self.data(body[1:]).decode()
        part = dict(x.split("=", 1) for x in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(),
                                     base64.b64decode(part["s"]),
                                     int(part["i"]))

        def sign(key, what):
            return hmac.new(key, what, "sha256").digest()
        key = sign(salted, b"Client Key")
        last = "c=biws,r=" + part["r"]
        whole = ",".join((first, challenge, last)).encode()
        proof = bytes(a ^ b for a, b in zip(
            key, sign(hashlib.sha256(key).digest(), whole)))
        if spoil:
            proof = bytes([proof[0] ^ 1]) + proof[1:]
        it.send(0xF0, b"\x18" + properties(
            last + ",p=" + base64.b64encode(proof).decode()))
        kind, _, body = it.receive()
        if kind == CONNACK and body[1] == 0:
            self.assertIn(b"v=" + base64.b64encode(
                sign(sign(salted, b"Server Key"), whole)), body)
        return it, kind, body

    @staticmethod
    def data(properties):
        at = properties.index(b"\x16", 1 + 1 + 2 + len("SCRAM-SHA-256"))
        size, = struct.unpack_from(">H", properties, at + 1)
        return properties[at + 3:at + 3 + size]

    def test_both_sides_prove_that_they_know_it(self):
        self.start()
        it, kind, body = self.exchange("alice", "in wonderland")
        self.assertEqual((CONNACK, 0), (kind, body[1]))
        it.ping()
        row, = self.broker.ask("clients", "list")
        self.assertEqual("alice", row["username"])
        # And is the account: it ends with its password.
        self.add("alice", "other", "--replace", *QUICK)
        self.broker.reload()
        self.ended(it, NOT_AUTHORIZED)

    def test_wrong_ones_are_refused(self):
        self.start()
        for user, password, spoil in (("alice", "wrong", False),
                                      ("nobody", "in wonderland", False),
                                      ("alice", "in wonderland", True)):
            with self.subTest(user=user, spoil=spoil):
                _, kind, body = self.exchange(user, password, spoil)
                self.assertEqual(CONNACK, kind)
                self.assertIn(body[1], (BAD_LOGIN, NOT_AUTHORIZED))
        self.assertEqual(3, self.metric("authentication_failure"))

    def test_it_is_locked_out_like_passwords(self):
        self.start("[auth.guard]\nmax_failures = 3\n")
        for _ in range(3):
            self.exchange("alice", "wrong")
        _, kind, body = self.exchange("alice", "in wonderland")
        self.assertEqual((CONNACK, BANNED), (kind, body[1]))

    def test_half_ones_lock_out_who_they_name_and_nobody_else(self):
        self.start("[auth.guard]\nmax_failures = 3\nlock = \"1h\"\n")

        def spoilt(user=None):
            it = Client(self.broker.port)
            self.addCleanup(it.socket.close)
            text = (b"\x15" + string("SCRAM-SHA-256") + b"\x16"
                    + string("bad"))
            name = string(user) if user else b""
            it.send(0x10, string("MQTT") + bytes([5, 0x82 if user else 2])
                    + b"\0\x3C" + bytes([len(text)]) + text + string("half")
                    + name)
            return it.expect(CONNACK)[1]
        for _ in range(5):
            self.assertEqual(NOT_AUTHORIZED, spoilt())
        self.assertEqual(0, self.exchange("alice", "in wonderland")[2][1])
        self.assertEqual([NOT_AUTHORIZED] * 3 + [BANNED],
                         [spoilt("alice") for _ in range(4)])
        line, = [x for x in self.broker.log_objects()
                 if x["cause"] == "login.locked"]
        self.assertEqual("alice", line["user"])
        self.assertIn("SCRAM: ", self.broker.log())
        # Another client that proved to be alice lately goes on to.
        self.assertEqual(0, self.exchange("alice", "in wonderland")[2][1])
        self.assertEqual(0, self.exchange("bob", "builder")[2][1])

    def test_who_tries_to_become_another_locks_out_that_one(self):
        self.start("[auth.guard]\nmax_failures = 2\nlock = \"1h\"\n")
        for _ in range(2):
            it = self.exchange("alice", "in wonderland")[0]
            _, kind, body = self.exchange("bob", "guess", again=it)
            self.assertEqual((DISCONNECT, NOT_AUTHORIZED), (kind, body[0]))
        line, = [x for x in self.broker.log_objects()
                 if x["cause"] == "login.locked"]
        self.assertEqual("bob", line["user"])
        self.assertIn("reauthentication.refused", self.broker.log())
        self.assertEqual(BANNED, self.exchange("bob", "builder")[2][1])
        self.assertEqual(0, self.exchange("alice", "in wonderland")[2][1])

    def test_a_ban_holds_for_the_name_that_it_proves(self):
        self.start()
        self.broker.ask("ban", "add", "username", "alice")
        _, kind, body = self.exchange("alice", "in wonderland")
        self.assertEqual((CONNACK, BANNED), (kind, body[1]))
        self.assertEqual(1, self.metric("client_refused_banned"))
        self.broker.ask("ban", "delete", "username", "alice")
        _, kind, body = self.exchange("alice", "in wonderland")
        self.assertEqual((CONNACK, 0), (kind, body[1]))

    def test_it_can_be_turned_off(self):
        self.start(users="scram = false\n")
        _, kind, body = self.exchange("alice", "in wonderland")
        self.assertEqual((CONNACK, 0x8C), (kind, body[1]))


class RulesTest(Access):
    def test_what_is_allowed_and_what_is_not(self):
        self.start()
        it = self.client("c7")
        for topic, code in (("own/c7/x", 0), ("own/c8/x", NOT_AUTHORIZED),
                            ("mail/alice", 0), ("mail/bob", NOT_AUTHORIZED),
                            ("none/x", NOT_AUTHORIZED),
                            ("elsewhere", NOT_AUTHORIZED)):
            got = it.publish_acked(topic)
            self.assertEqual(code, got & 0x80 and got, topic)
        it.subscribe("own/c7/+", code=0)
        it.subscribe("own/+/x", code=NOT_AUTHORIZED)
        it.subscribe("#", code=NOT_AUTHORIZED)
        it.subscribe("$share/g/all/#", code=0)
        it.ping()
        old = self.client("c8", version=4)
        old.subscribe("own/c8/+", code=0)
        old.subscribe("own/c7/+", code=0x80)
        # MQTT 3.1.1 has no way to say it: it is acknowledged and dropped.
        self.assertEqual(0, old.publish_acked("own/c7/x"))
        it.ping()
        self.assertEqual(5, self.metric("authorization_deny_publish"))
        self.assertEqual(3, self.metric("authorization_deny_subscribe"))

    def test_a_will_that_is_not_allowed(self):
        self.start()
        self.client(will="none/x", code=NOT_AUTHORIZED)
        self.client(will="own/any/gone").ping()

    def test_a_will_is_not_published_once_its_right_is_gone(self):
        """At once, after its delay, and after a crash."""
        data = self.directory / "data"
        self.start(data_dir=data)
        watcher = self.client("watcher", "bob", "builder")
        watcher.subscribe("all/#", 1)
        wills = {"now": 0, "later": 2, "crash": 3_600}
        gone = [self.client(name, will="all/" + name, will_delay=delay,
                            expiry=7_200)
                for name, delay in wills.items()]
        stays = self.client("stays", "bob", "builder", will="all/stays")
        gone[1].socket.close()  # while its Will is allowed still
        self.rules.write_text(
            '''[[rule]]
permission = "deny"
action = "publish"
user = "alice"
topics = ["all/#"]
''' + RULE_TEXT)
        self.broker.reload()
        gone[0].socket.close()
        stays.socket.close()
        self.assertEqual([("all/stays", b"")], watcher.take(1))
        wait_until(lambda: self.metric("authorization_deny_publish") == 2,
                   "the delayed Will is not looked at")
        watcher.ping()
        self.assertEqual(2, self.broker.log().count("will.denied"))

        self.broker.end(signal.SIGKILL)
        self.start(data_dir=data)
        watcher = self.client("watcher", "bob", "builder")
        watcher.subscribe("all/#", 1)
        self.client("crash")  # Clean Start ends the session and its delay
        self.client("last", "bob", "builder").publish("all/last")
        self.assertEqual([("all/last", b"")], watcher.take(1))

    def test_a_setting_ends_who_publishes_it(self):
        self.start()
        it = self.client()
        it.send(0x30, string("none/x") + b"\0")
        it.ping()
        self.broker.reload(self.text + 'deny_action = "disconnect"\n')
        it.send(0x30, string("none/x") + b"\0")
        self.ended(it, NOT_AUTHORIZED)

    def test_denials_are_logged_at_a_limited_rate(self):
        self.start("", "log.rate_limit=5/m")
        it = self.client()
        for _ in range(100):
            it.send(0x30, string("none/x") + b"\0")
        it.ping()
        self.assertEqual(100, self.metric("authorization_deny_publish"))
        self.assertEqual(5, self.broker.log().count("publish.denied"))

    def test_superusers_are_not_asked(self):
        self.start()
        self.add("root", "all of it", "--superuser", *QUICK)
        self.broker.reload()
        it = self.client(user="root", password="all of it")
        it.subscribe("#", code=0)
        self.assertEqual(0, it.publish_acked("none/x"))

    def test_new_rules_hold_for_living_clients(self):
        self.start()
        away = self.client("away", clean=False, expiry=1000)
        away.subscribe("all/state", 1)
        away.socket.close()
        self.broker.wait_until_empty()
        writer, reader = self.client("writer"), self.client("reader")
        free = self.client("free")
        reader.subscribe("all/state")
        free.subscribe("own/free/x")
        self.assertEqual(0, writer.publish_acked("all/state"))
        self.assertEqual(0, writer.publish_acked("own/writer/x") & 0x80)
        self.rules.write_text(RULE_TEXT.replace(', "all/#"', ""))
        self.broker.reload()
        # At once, although it was allowed and kept in its cache before.
        self.assertEqual(NOT_AUTHORIZED, writer.publish_acked("all/state"))
        self.ended(reader, NOT_AUTHORIZED)
        free.ping()
        self.assertEqual(1, self.metric("client_ended_subscription"))
        # Who was away is told when it comes back.
        self.rules.write_text(RULE_TEXT.replace(', "all/#"', "")
                              + '[[rule]]\npermission = "allow"\naction = '
                              '"publish"\ntopics = ["all/#"]\n')
        self.broker.reload()
        back = self.client("away", clean=False, expiry=1000)
        self.ended(back, NOT_AUTHORIZED)
        self.assertNotIn("all/state", [
            x["filter"] for x in self.broker.ask("subscriptions")
            if x["clientid"] == "away"])

    def test_without_a_file_everything_is_allowed_again(self):
        self.start()
        it = self.client()
        self.assertEqual(NOT_AUTHORIZED, it.publish_acked("none/x"))
        self.broker.reload(USERS.format(users=self.users))
        self.assertNotEqual(NOT_AUTHORIZED, it.publish_acked("none/x"))


class BansTest(Access):
    def test_bans_of_the_file_hold_from_the_start(self):
        self.start()
        data = self.broker.data_dir
        self.broker.end()
        (data / "bans.jsonl").write_text(json.dumps(
            {"as": "clientid", "who": "stolen", "by": "alice",
             "reason": "stolen", "at": 0, "until": "infinity"}) + "\n")
        self.broker = ConfiguredBroker(self.text, data_dir=data, http=True)
        self.addCleanup(self.broker.close)
        self.client("stolen", code=BANNED)
        self.client("other").ping()
        self.assertEqual(1, self.metric("client_refused_banned"))

    def test_a_file_with_mistakes_is_named_by_line(self):
        self.start()
        data = self.broker.data_dir
        self.broker.end()
        (data / "bans.jsonl").write_text("{}\nno\n")
        with self.assertRaises(AssertionError) as told:
            ConfiguredBroker(self.text, data_dir=data)
        for line in "bans.jsonl:1", "bans.jsonl:2":
            self.assertIn(line, str(told.exception))
        self.assertEqual(5, self.serve(data).returncode)

    def serve(self, data):
        return troupe("serve", "--config", self.broker.configuration,
                      "--data-dir", data)

    def test_all_files_with_mistakes_are_named_at_the_start(self):
        self.start()
        data = self.broker.data_dir
        self.broker.end()
        self.users.write_text("a line\n")
        self.rules.write_text("[[rule]]\npermission = 1\n")
        done = self.serve(data)
        self.assertEqual(3, done.returncode, done.stderr)
        for place in f"{self.users}:1", f"{self.rules}:2":
            self.assertIn(place, done.stderr)

    def test_it_holds_for_many_while_others_are_banned(self):
        self.start("allow_anonymous = true\n")
        all_of_them = [self.client(f"c{i}", user=None, password=None)
                       for i in range(600)]
        kept = self.client("kept", user=None, password=None)
        port = self.broker.port

        def ban(kind, who):
            self.broker.ask("ban", "add", kind, who)
        with concurrent.futures.ThreadPoolExecutor(4) as at_once:
            for x in [at_once.submit(ban, "clientid", f"x{i}")
                      for i in range(20)] + [
                          at_once.submit(ban, "clientid_re", "^c[0-9]+$")] + [
                              at_once.submit(ban, "clientid", f"y{i}")
                              for i in range(20)]:
                x.result()
        for x in all_of_them:
            self.ended(x, ADMINISTRATIVE)
        kept.ping()
        self.assertEqual(41, len(self.broker.ask("ban", "list")))
        for name in "x0", "y19", "c1":
            with Client(port) as it:
                it.connect(name, code=BANNED)

    def test_who_comes_and_goes_is_banned_for_a_while(self):
        self.start("[flapping_detect]\nenable = true\nmax_count = 3\n")
        for _ in range(3):
            self.client("moth").socket.close()
            self.broker.wait_until_empty()
        self.client("moth", code=BANNED)
        # Nobody suffers from what another did under its client identifier.
        self.client("moth", "bob", "builder").ping()
        self.client("calm").ping()
        row, = self.broker.ask("ban", "list")
        self.assertEqual(("moth", "alice"), (row["who"], row["username"]))
        self.assertEqual(1, self.metric("client_flapping"))
        data = (self.broker.data_dir / "bans.jsonl")
        wait_until(lambda: data.exists() and "moth" in data.read_text(),
                   "the ban is not written")


class AnonymousTest(unittest.TestCase):
    def check(self, *settings):
        words = [y for x in settings for y in ("--set", x)]
        return troupe("config", "check", *words)

    def test_other_machines_are_not_let_in_without_users(self):
        answer = self.check("listeners.tcp.default.bind=0.0.0.0:1883")
        self.assertEqual(3, answer.returncode)
        for part in ("listeners.tcp.default.bind", "allow_anonymous"):
            self.assertIn(part, answer.stderr)

    def test_a_balancer_counts_as_another_machine(self):
        answer = self.check("listeners.tcp.default.proxy_protocol=true")
        self.assertEqual(3, answer.returncode)
        self.assertIn("allow_anonymous", answer.stderr)

    def test_it_can_be_said_to_be_right(self):
        self.assertEqual(0, self.check(
            "listeners.tcp.default.bind=0.0.0.0:1883",
            "allow_anonymous=true").returncode)


if __name__ == "__main__":
    unittest.main()
