"""What every database and directory has to do as an authenticator and as an ACL source."""

import concurrent.futures
import contextlib
import hashlib
import itertools
import json
import pathlib
import socket
import threading
import tomllib
import unittest
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from tests.auth.databases.relay import Relay
from tests.auth.outage import DEVICES, Neighbour, Restart, rules_of
from tests.support.api import Api, administrator
from tests.support.broker import ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.packets import CONNACK, connect_packet
from tests.support.targets.daemon import Daemon, scratch_folder
from tests.support.targets.target import WRONG_PASSWORD, Json
from tests.support.targets.threaded_server import ThreadedServer
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.tls_files import TlsFiles
from tests.support.waiting import PATIENCE, eventually

ACCEPTED, BAD_PASSWORD, NOT_AUTHORIZED, UNAVAILABLE, BANNED = 0, 0x86, 0x87, 0x88, 0x8A
SECRET = "Pa55 wörd'\""
BCRYPT = "$2b$04$abcdefghijklmnopqrstuuXtMfofFXHaxhQu6eX/hV4gALhwtezZm"  # of SECRET
BUILT_IN = {"mechanism": "password_based", "backend": "built_in_database"}
LOCAL_PASSWORD = "of the users file"
NUMBERS = itertools.count()
# Servers repeat only its first line, cut it short, or name its bytes that are not UTF-8.
ECHOED_PASSWORDS = [b"Pa55 first\nPa55 second", b"Pa55" * 200, b"Pa55\xf0Pa5"]
HOSTILE_NAMES = [
    "' OR '1'='1", "'; DROP TABLE mqtt_user; --", '" OR ""="', "back\\slash\\", "%", "_______", "*",
    "victi*", "*)(uid=*", "victim)(|(uid=*", "victim,ou=devices", "#victim", "a+b=c;<d>",
    "victim password_hash", "${username}", "$1 ?", "../victim?x=%76#y", "温度"]


def toml(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {toml(item)}" for key, item in value.items()) + "}"
    return json.dumps(value, ensure_ascii=False)


def table(name: str, definition: Json) -> str:
    return f"[[{name}]]\n" + "".join(f"{key} = {toml(item)}\n" for key, item in definition.items())


def new_name(prefix: str = "atm") -> str:
    """No answer for it is cached. It is no part of another name."""
    return f"{prefix}-{next(NUMBERS):04}"


class Suite(unittest.TestCase):
    """A subclass starts its server in `start_server`, and says how users and rules get there."""

    backend: str
    server: Daemon
    port: int
    tls: TlsFiles
    cleanup: contextlib.ExitStack
    folder: pathlib.Path

    @classmethod
    def start_server(cls) -> None:
        """Sets `server`, `port` and `tls`."""
        raise NotImplementedError

    def connection(self) -> Json:
        """The settings besides `server` that reach the server."""
        raise NotImplementedError

    def tls_connection(self) -> Json:
        """The settings that differ for TLS, besides `ssl`."""
        raise NotImplementedError

    def login_settings(self) -> Json:
        raise NotImplementedError

    def source_settings(self) -> Json:
        raise NotImplementedError

    def add_users(self, names: Sequence[str], password: str = SECRET, superuser: bool = False,
                  tenant: str | None = None) -> None:
        raise NotImplementedError

    def allow(self, name: str, rules: dict[str, str]) -> None:
        """@param rules  the action that is allowed, by topic"""
        raise NotImplementedError

    @classmethod
    def setUpClass(cls) -> None:
        cls.cleanup = contextlib.ExitStack()
        cls.addClassCleanup(cls.cleanup.close)
        cls.folder = pathlib.Path(cls.cleanup.enter_context(scratch_folder()))
        cls.start_server()
        own = pathlib.Path(cls.cleanup.enter_context(scratch_folder()))
        (own / "password").write_text(LOCAL_PASSWORD)
        for name in ("local", "in-both"):
            added = troupe("passwd", "add", own / "users", name, "--password-file",
                           own / "password", "--algorithm=pbkdf2-sha256", "--iterations=1000",
                           "--scram-iterations=4096")
            assert added.returncode == 0, added.stderr
        cls.broker = cls.cleanup.enter_context(ConfiguredBroker(
            "", f"auth.users.file={own / 'users'}", "auth.timeout=2m", "auth.acl.outage_wait=300ms",
            "auth.guard.max_failures=infinity", "auth.guard.max_address_failures=infinity",
            OPEN_HEAD_OFFICE, http=True))
        cls.key = administrator(cls.broker)

    def definition(self, settings: Json) -> Json:
        return {"server": f"127.0.0.1:{self.port}", "pool_size": 2, "connect_timeout": "30s",
                "query_timeout": "30s", **self.connection(), **settings}

    def authenticator(self, **changed: Any) -> Json:
        return {"mechanism": "password_based", "backend": self.backend,
                **self.definition({**self.login_settings(), **changed})}

    def source(self, **changed: Any) -> Json:
        return {"type": self.backend, **self.definition({**self.source_settings(), **changed})}

    def use(self, authenticator: Json | None = None, source: Json | None = None) -> None:
        """The users file is asked after the authenticator."""
        text = table("authentication", authenticator or self.authenticator())
        text += table("authentication", BUILT_IN)
        self.broker.reload(text + (table("authorization.sources", source) if source else ""))

    def import_emqx4(self, plugin: str, settings: Json, no_match: str = "deny") -> None:
        """Puts the back ends in force that `troupe import` makes of a plugin of EMQX 4."""
        folder = pathlib.Path(self.enterContext(scratch_folder()))
        file = folder / f"emqx_auth_{plugin}.conf"
        file.write_text("".join(f"auth.{plugin}.{key} = {x}\n" for key, x in settings.items()))
        done = troupe("import", "emqx", file, "--output", folder)
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertNotIn("cannot", done.stdout)
        made = tomllib.loads((folder / "troupe.toml").read_text())
        self.broker.reload(f'[authorization]\nno_match = "{no_match}"\n'
                           + table("authentication", made["authentication"][0])
                           + table("authorization.sources", made["authorization"]["sources"][0]))

    def log_in(self, name: str, password: str | bytes | None = SECRET, version: int = 5,
               client_id: str = "") -> int:
        """@returns the code of the CONNACK"""
        with Client(self.broker.port, version) as client:
            client.send_data(connect_packet(version, client_id or new_name("id"), user=name,
                                            password=password))
            code: int = client.expect(CONNACK)[1]
            return code

    def connected(self, name: str, client_id: str = "") -> Client:
        client = self.enterContext(Client(self.broker.port))
        client.connect(client_id or new_name("id"), user=name, password=SECRET)
        return client

    def new_user(self, **more: Any) -> str:
        name = new_name()
        self.add_users([name], **more)
        return name

    def api(self) -> Api:
        return self.enterContext(Api(self.broker, self.key))

    def assert_recovers(self, name: str) -> None:
        eventually(lambda: self.log_in(name) == ACCEPTED, self.broker.log)

    def check_lockout(self, definition: Json, spellings: str) -> None:
        """@param spellings  three characters beyond ASCII that the server matches to an `a`"""
        name = self.new_user()
        first, second, third = (letter + name[1:] for letter in spellings)
        self.broker = self.enterContext(ConfiguredBroker(
            table("authentication", definition), "auth.guard.max_failures=2", "auth.timeout=2m"))
        self.assertEqual(ACCEPTED, self.log_in(third))
        self.assertEqual([BAD_PASSWORD] * 2, [self.log_in(x, "wrong") for x in (first, second)])
        for spelling, password in itertools.product((name, third), (SECRET, "wrong")):
            self.assertEqual(BANNED, self.log_in(spelling, password), (spelling, password))
        self.broker.ask("ban", "unlock", "127.0.0.1", "--user", name)
        self.assertEqual(ACCEPTED, self.log_in(third))

    def check_one_attempt(self, relay: Relay, attempts: Callable[[], int]) -> None:
        """@param attempts  counts the logins with a wrong password that have reached the server"""
        definition = self.authenticator(server=relay.address, password=WRONG_PASSWORD, pool_size=8)
        self.use(definition)
        with concurrent.futures.ThreadPoolExecutor(8) as threads:
            self.assertEqual({UNAVAILABLE},
                             set(threads.map(self.log_in, [new_name() for _ in range(16)])))
        self.assertEqual(1, attempts())
        self.assertIn("account is not locked", str(self.status()))
        self.api().post("/authentication/test", definition, 400)
        self.assertEqual(UNAVAILABLE, self.log_in(new_name()))
        # A health check may get in between the validation of the definition and its test.
        self.assertIn(attempts(), (2, 3))

    def check_restart(self, seconds: float) -> None:
        prefix = new_name("fleet") + "."
        names = [prefix + role for role in ("backend", *DEVICES)]
        self.add_users([*names, prefix + "new"])
        for name in names:
            self.allow(name, rules_of(name))
        self.broker = self.enterContext(ConfiguredBroker(
            table("authentication", self.authenticator())
            + table("authorization.sources", self.source())))
        alarms = (f"backend_failing:authentication:password_based:{self.backend}",
                  f"backend_failing:authorization:{self.backend}")
        Restart(Neighbour(
            self.broker, self.server.down, dict.fromkeys(alarms, self.backend),
            lambda: self.assertEqual(UNAVAILABLE, self.log_in(prefix + "new", "wrong")),
            lambda: self.log_in(prefix + "new") == ACCEPTED, SECRET, prefix),
            self.enterContext(contextlib.ExitStack())).run(seconds)

    def status(self) -> Json:
        """Of the authenticator."""
        shown: Json = self.api().get(f"/authentication/password_based:{self.backend}/status")
        return shown

    def assert_no_echo(self, name: str, code: str,
                       passwords: Sequence[bytes] = ECHOED_PASSWORDS) -> None:
        """Each login fails with an error that repeats the password, and has this code."""
        for password in passwords:
            client_id = new_name("id")
            self.assertEqual(UNAVAILABLE, self.log_in(name, password, client_id=client_id))
            eventually(lambda: client_id in self.broker.log(), self.broker.log)
            refusals = str(self.api().get(f"/clients/{client_id}/refusals"))
            self.assertIn(code, refusals)
            self.assertNotRegex(refusals + str(self.status()) + self.broker.log(), "Pa5|0x50")

    def assert_refused_setting(self, setting: str, **changed: Any) -> None:
        status, answer, _ = self.api().ask("POST", "/authentication/test",
                                           self.authenticator(**changed))
        self.assertEqual(400, status, answer)
        self.assertIn(setting + ":", answer["message"])

    def test_the_right_password_is_accepted_and_a_wrong_one_is_refused(self) -> None:
        self.use()
        name = self.new_user()
        self.assertEqual(ACCEPTED, self.log_in(name))
        for wrong in (SECRET + "x", SECRET.upper(), SECRET + "\0", "", b"\xff\x00", None):
            self.assertEqual(BAD_PASSWORD, self.log_in(name, wrong), wrong)
        self.assertEqual(ACCEPTED, self.log_in(name, version=4))
        self.assertNotIn("Pa55", self.broker.log())

    def test_an_unknown_user_goes_to_the_next_link_and_a_wrong_password_does_not(self) -> None:
        self.use()
        self.add_users(["in-both"])
        self.assertEqual(ACCEPTED, self.log_in("local", LOCAL_PASSWORD))
        self.assertEqual(BAD_PASSWORD, self.log_in("in-both", LOCAL_PASSWORD))
        self.assertEqual(BAD_PASSWORD, self.log_in("nobody"))
        self.assertEqual(BAD_PASSWORD, self.log_in(""))

    def test_a_client_without_a_password_is_ignored(self) -> None:
        self.use()
        name, before = self.new_user(), self.status()["metrics"]
        self.assertEqual(BAD_PASSWORD, self.log_in(name, None))
        after = self.status()["metrics"]
        self.assertEqual((before["nomatch"] + 1, before["failed"]),
                         (after["nomatch"], after["failed"]))

    def test_user_names_with_syntax_stay_text(self) -> None:
        self.use()
        self.add_users(["victim"])
        for name in HOSTILE_NAMES:
            self.assertEqual(BAD_PASSWORD, self.log_in(name), name)
        self.add_users(HOSTILE_NAMES, "their own")
        for name in HOSTILE_NAMES:
            self.assertEqual(ACCEPTED, self.log_in(name, "their own"), name)
        self.assertEqual(ACCEPTED, self.log_in("victim"))

    def test_acl_rules_allow_their_topics_and_a_superuser_needs_none(self) -> None:
        self.use(source=self.source())
        name = self.new_user()
        self.allow(name, {"up/${username}/#": "publish", "down/+": "subscribe", "both": "all"})
        client = self.connected(name)
        for topic in (f"up/{name}/cash", "both"):
            self.assertLess(client.publish_acked(topic), 0x80, topic)
        for topic in ("up/other/cash", "down/x", "elsewhere"):
            self.assertEqual(NOT_AUTHORIZED, client.publish_acked(topic), topic)
        client.subscribe("down/x")
        client.subscribe("both")
        client.subscribe(f"up/{name}/cash", code=NOT_AUTHORIZED)
        self.assertEqual(NOT_AUTHORIZED, self.connected(self.new_user()).publish_acked("both"))
        self.assertLess(self.connected(self.new_user(superuser=True)).publish_acked("any"), 0x80)

    @long_tier
    def test_tns_names_the_tenant(self) -> None:
        self.use()
        self.api().expect(204, "POST", "/mt/ns/north")
        client_id = new_name("id")
        self.connected(self.new_user(tenant="north"), client_id)
        self.assertEqual("north", self.api().get(f"/clients/{client_id}")["namespace"])
        self.assertGreaterEqual(self.log_in(self.new_user(tenant="unknown")), 0x80)
        self.assertEqual(ACCEPTED, self.log_in(self.new_user(tenant="@head-office")))
        # A column or field is NULL then, while an entry merely lacks the attribute.
        self.assertEqual(ACCEPTED if self.backend == "ldap" else 0x87, self.log_in(self.new_user()))
        self.api().expect(204, "DELETE", "/mt/ns/north")

    @long_tier
    def test_tls_verifies_the_server(self) -> None:
        name = self.new_user()
        stranger = TlsFiles(self.folder / "stranger")
        for authority, code in ((stranger, UNAVAILABLE), (self.tls, ACCEPTED)):
            self.use(self.authenticator(**self.tls_connection(),
                                        ssl={"enable": True, "cacertfile": str(authority.ca)}))
            self.assertEqual(code, self.log_in(name))

    def test_a_refused_account_of_the_broker_is_a_failure_without_its_password(self) -> None:
        definition = self.authenticator(password=WRONG_PASSWORD)
        self.use(definition)
        self.assertEqual(UNAVAILABLE, self.log_in(self.new_user()))
        status, answer, _ = self.api().ask("POST", "/authentication/test", definition)
        self.assertGreaterEqual(status, 400)
        self.assertNotIn(WRONG_PASSWORD, str(answer) + self.broker.log())
        self.assertLess(self.api().ask("POST", "/authentication/test", self.authenticator())[0],
                        300)

    @long_tier
    def test_logins_share_at_most_pool_size_connections(self) -> None:
        names = [new_name() for _ in range(30)]
        self.add_users(names)
        with Relay(self.port) as relay, concurrent.futures.ThreadPoolExecutor(30) as threads:
            self.use(self.authenticator(server=relay.address, pool_size=3))
            self.assertEqual([ACCEPTED] * 30, list(threads.map(self.log_in, names)))
            self.assertIn(relay.accepted, (1, 2, 3))

    @long_tier
    def test_an_answer_that_is_cut_or_nonsense_is_a_failure(self) -> None:
        spoilers = [lambda broker, answer: broker.sendall(answer[:len(answer) // 2]),
                    lambda broker, _: broker.sendall(b"HTTP/1.1 200 OK\r\n\r\n" + b"\xff" * 300)]
        for spoiler in spoilers:
            with Relay(self.port) as relay:
                name = self.new_user()
                relay.spoilers[name.encode()] = spoiler
                self.use(self.authenticator(server=relay.address))
                self.assertEqual(UNAVAILABLE, self.log_in(name))
                relay.spoilers.clear()
                self.assert_recovers(name)  # The failure was not cached.

    def test_devices_stay_through_a_restart_of_two_seconds(self) -> None:
        self.check_restart(2)

    @long_tier
    def test_devices_stay_through_an_outage_of_a_minute(self) -> None:
        self.check_restart(60)

    def test_a_source_that_keeps_failing_ends_the_connection_unacknowledged(self) -> None:
        name = self.new_user()
        self.allow(name, {"up": "publish"})
        with ThreadedServer(lambda line: line.sendall(b"SSH-2.0-nonsense\r\n" * 20)) as stand_in:
            self.use(source=self.source(server=f"127.0.0.1:{stand_in.port}"))
            self.assertIsNone(self.connected(name).publish_acked("up"))

    def test_a_server_that_is_down_is_a_failure_until_it_returns(self) -> None:
        self.use()
        before, during = self.new_user(), self.new_user()
        client = self.connected(before)
        with self.server.down():
            self.assertEqual(UNAVAILABLE, self.log_in(during))
            self.assertEqual(3, self.log_in(during, version=4))
            self.assertEqual(UNAVAILABLE, self.log_in("local", LOCAL_PASSWORD))
            client.ping()
            self.assertEqual("disconnected", self.status()["status"])
            self.use(self.authenticator(on_error="ignore"))
            self.assertEqual(ACCEPTED, self.log_in("local", LOCAL_PASSWORD))
            self.assertEqual(UNAVAILABLE, self.log_in(during))
        self.assert_recovers(during)
        self.assertEqual("connected", self.status()["status"])

    @long_tier
    def test_a_slow_answer_counts_and_delays_no_connected_client(self) -> None:
        before, slow = self.new_user(), self.new_user()
        asked, released = threading.Event(), threading.Event()

        def hold() -> None:
            asked.set()
            released.wait(PATIENCE)

        with Relay(self.port) as relay, concurrent.futures.ThreadPoolExecutor(1) as threads:
            relay.delays[slow.encode()] = hold
            self.use(self.authenticator(server=relay.address, pool_size=1))
            client = self.connected(before)
            code = threads.submit(self.log_in, slow)
            self.assertTrue(asked.wait(PATIENCE))
            self.assertLess(client.publish_acked("meanwhile"), 0x80)
            self.assertFalse(code.done())
            released.set()
            self.assertEqual(ACCEPTED, code.result())

    @long_tier
    def test_a_connection_that_timed_out_is_closed_and_its_answer_reaches_nobody(self) -> None:
        late, other = self.new_user(), self.new_user(password="another")
        closed = threading.Event()

        def hold(broker: socket.socket, _: bytes) -> None:
            with contextlib.suppress(ConnectionError):
                while broker.recv(1 << 16):
                    pass
            closed.set()

        with Relay(self.port) as relay:
            relay.spoilers[late.encode()] = hold
            self.use(self.authenticator(server=relay.address, pool_size=1, query_timeout="1s"))
            self.assertEqual(UNAVAILABLE, self.log_in(late))
            self.assertTrue(closed.wait(PATIENCE))
            eventually(lambda: self.log_in(other, "another") == ACCEPTED)
            self.assertEqual(BAD_PASSWORD, self.log_in(other))


def hashes() -> Iterator[tuple[Json, str, str]]:
    """Each `password_hash_algorithm`, with a hash of SECRET and its salt."""
    salt = "73616c74"  # It looks hexadecimal, and must not be decoded.
    salted = {"prefix": salt + SECRET, "suffix": SECRET + salt, "disable": SECRET}
    for position, text in salted.items():
        yield {"name": "plain", "salt_position": position}, text, salt
        for name in ("md5", "sha", "sha256", "sha512", "sm3"):
            digest = hashlib.new("sha1" if name == "sha" else name, text.encode()).hexdigest()
            yield ({"name": name, "salt_position": position},
                   digest.upper() if position == "suffix" else digest, salt)
    for name in ("sha", "sha224", "sha256", "sha384", "sha512", "sm3"):
        settings = {"name": "pbkdf2", "mac_fun": name, "iterations": 7}
        arguments = ("sha1" if name == "sha" else name, SECRET.encode(), salt.encode(), 7)
        yield settings, hashlib.pbkdf2_hmac(*arguments).hex(), salt
    yield {**settings, "dk_length": 70}, hashlib.pbkdf2_hmac(*arguments, 70).hex(), salt
    yield {"name": "bcrypt", "salt_rounds": 10}, BCRYPT, "ignored"


class HashSuite(Suite):
    """For the databases, which store a hash and a salt."""

    def store(self, users: dict[str, dict[str, str]]) -> None:
        """@param users  the columns or fields, by user name"""
        raise NotImplementedError

    def add_users(self, names: Sequence[str], password: str = SECRET, superuser: bool = False,
                  tenant: str | None = None) -> None:
        fields = {"password_hash": hashlib.sha256(f"salt{password}".encode()).hexdigest(),
                  "salt": "salt", "is_superuser": str(int(superuser)),
                  **({"tns": tenant} if tenant else {})}
        self.store(dict.fromkeys(names, fields))

    def check_every_hash(self) -> None:
        cases = {new_name(): case for case in hashes()}
        self.store({name: {"password_hash": stored, "salt": salt}
                    for name, (_, stored, salt) in cases.items()})
        for name, (algorithm, _, _) in cases.items():
            with self.subTest(algorithm):
                self.use(self.authenticator(password_hash_algorithm=algorithm))
                self.assertEqual(ACCEPTED, self.log_in(name))
                self.assertEqual(BAD_PASSWORD, self.log_in(name, SECRET.lower()))

    @long_tier
    def test_a_user_without_a_usable_hash_is_denied(self) -> None:
        users = {new_name(): {"salt": "salt"}, new_name(): {"password_hash": ""}}
        self.store(users)
        for algorithm in ("plain", "bcrypt", "sha256"):
            self.use(self.authenticator(password_hash_algorithm={"name": algorithm}))
            for name in users:
                self.assertEqual(NOT_AUTHORIZED, self.log_in(name, ""))
        cut = new_name()
        self.store({cut: {"password_hash": hashlib.sha256(SECRET.encode()).hexdigest()[:32]}})
        self.assertEqual(NOT_AUTHORIZED, self.log_in(cut))

    def test_pbkdf2_needs_its_parameters(self) -> None:
        self.assert_refused_setting("password_hash_algorithm",
                                    password_hash_algorithm={"name": "pbkdf2"})
