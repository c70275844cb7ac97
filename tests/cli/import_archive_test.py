#!/usr/bin/env python3
"""`troupe import emqx` reads the archive of EMQX 5's `emqx ctl data export`."""

import gzip
import hashlib
import json
import os
import pathlib
import subprocess
import tarfile
import unittest
from typing import Any

from tests.cli.emqx5_export import TOP, archive, backup
from tests.cli.import_case import EXIT_CONFIGURATION, EXIT_FAILURE, InFolder, Probe
from tests.support.api import Api, administrator
from tests.support.authority import make
from tests.support.broker import PROGRAM
from tests.support.client import TlsClient
from tests.support.tiers import long_tier

#: Written by Mnesia and erl_tar, with the script beside it.
REAL = pathlib.Path(__file__).with_name("emqx5_export.tar.gz")
BANNED = 0x8A
ANY = [("qos", [0, 1, 2]), ("retain", "all")]


def settings(algorithm: str = "name = sha256, salt_position = suffix", more: str = "",
             sources: str = "{type = built_in_database}") -> str:
    return ("authentication = [{mechanism = password_based, backend = built_in_database, "
            f"password_hash_algorithm {{{algorithm}}}, {more}}}]\n"
            f"authorization {{no_match = deny, sources = [{sources}]}}\n")


def digest(name: str, text: bytes) -> bytes:
    return hashlib.new(name, text).hexdigest().encode()


def users(*rows: tuple[bytes, bytes, bytes]) -> bytes:
    return backup("emqx_authn_mnesia",
                  ((("mqtt:global", name), hashed, salt, "false") for name, hashed, salt in rows))


SEVEN = users((b"atm-7", digest("sha256", b"sevenS"), b"S"))


class Case(InFolder):
    def take(self, content: bytes, *others: pathlib.Path, code: int = 0) -> str:
        return self.bring("emqx", self.write("export.tar.gz", content), *others, code=code,
                          more=("--replace",))

    def logs_in(self, port: int | None, user: str, password: str, client_id: str = "c") -> bool:
        with Probe(port) as probe:
            return probe.logs_in(client_id, user, password)


class Content(Case):
    def test_the_users_rules_and_bans_of_a_real_backup_hold(self) -> None:
        said = self.bring("emqx", REAL)
        self.assertRegex(said, "other chains than mqtt:global are left out: 1")
        self.assertIn("emqx_retainer_message is left out", said)
        self.assertNotIn("emqx_psk", said)
        bans = [json.loads(x) for x in (self.made / "imported-bans.jsonl").read_text().splitlines()]
        self.assertEqual({("clientid", "stolen"), ("username", "thief"), ("peerhost", "192.0.2.7"),
                          ("peerhost", "2001:db8::ab"), ("clientid_re", "^bot-"),
                          ("peerhost_net", "198.51.100.0/24")}, {(x["as"], x["who"]) for x in bans})
        with self.serving(http=True) as broker:
            for user, password, gets_in in (("柜员", "teller", True), ("atm-7", "six", False),
                                            ("guest", "guest", False)):
                self.assertEqual(gets_in, self.logs_in(broker.port, user, password), user)
            for name, code in (("stolen", BANNED), ("bot-1", BANNED), ("forgiven", 0)):
                with Probe(broker.port) as probe:
                    probe.connect(name, user="atm-7", password="seven", code=code)
            with Probe(broker.port).connect("atm", user="atm-7", password="seven") as atm:
                for topic, may in (("atm/7/cash", True), ("atm/8/cash", False), ("own/atm", True),
                                   ("own/b", False), ("public/a", True), ("public/secret", False)):
                    self.assertEqual(may, atm.may_publish(topic), topic)
                self.assertFalse(atm.may_publish("atm/7/cash", retain=True))
                for topic, qos, may in (("news", 0, True), ("news", 1, False),
                                        ("rates/+", 0, True), ("rates/eur", 0, False)):
                    self.assertEqual(may, atm.may_subscribe(topic, qos), topic)
            with Probe(broker.port).connect("kiosk", user="atm-7", password="seven") as kiosk:
                self.assertFalse(kiosk.may_publish("atm/7/cash"))
            with Probe(broker.port).connect("root", user="root", password="all") as root:
                self.assertTrue(root.may_publish("public/secret"))
            with Api(broker, administrator(broker)) as api:
                api.delete("/authentication/password_based:built_in_database/users/atm-7")
            self.assertFalse(self.logs_in(broker.port, "atm-7", "seven"))

    def test_an_acl_file_before_the_database_decides_first(self) -> None:
        rows = backup("emqx_acl", [((1, b"atm-7"), [("allow", ("all", ANY), b"atm/#")])])
        sources = '{type = file, rules = """{deny, all, all, ["atm/safe"]}."""}, '
        self.take(archive(settings(sources=sources + "{type = built_in_database}"),
                          emqx_authn_mnesia=SEVEN, emqx_acl=rows))
        with self.serving() as broker, Probe(broker.port) as atm:
            atm.connect("atm", user="atm-7", password="seven")
            self.assertEqual([True, False], [atm.may_publish(x) for x in ("atm/a", "atm/safe")])

    def check_algorithm(self, algorithm: str, hashed: bytes, salt: bytes = b"S") -> None:
        with self.subTest(algorithm):
            self.take(archive(settings(algorithm), emqx_authn_mnesia=users((b"u", hashed, salt))))
            with self.serving() as broker:
                self.assertEqual([True, False],
                                 [self.logs_in(broker.port, "u", x) for x in ("pw", "Spw")])

    @long_tier
    def test_each_hash_algorithm_keeps_its_passwords(self) -> None:
        self.check_algorithm("name = md5", digest("md5", b"Spw"))
        self.check_algorithm("name = sha, salt_position = suffix", digest("sha1", b"pwS"))
        self.check_algorithm("name = sha512, salt_position = prefix", digest("sha512", b"Spw"))
        self.check_algorithm("name = sha256, salt_position = disable", digest("sha256", b"pw"))
        self.check_algorithm("name = plain, salt_position = prefix", b"Spw")
        self.check_algorithm("name = plain, salt_position = suffix", b"pwS")
        self.check_algorithm("name = pbkdf2, mac_fun = sha256, iterations = 4096",
                             hashlib.pbkdf2_hmac("sha256", b"pw", b"S", 4096).hex().encode())
        bcrypt = b"$2b$05$abcdefghijklmnopqrstuuHIrMEWpUCQe2YqFR3sXwQ75u4od..9q"
        self.check_algorithm("name = bcrypt, salt_rounds = 5", bcrypt, bcrypt[:29])

    def test_users_can_be_client_ids(self) -> None:
        self.take(archive(settings(more="user_id_type = clientid"), emqx_authn_mnesia=SEVEN))
        with self.serving() as broker:
            self.assertTrue(self.logs_in(broker.port, "any", "seven", "atm-7"))
            self.assertFalse(self.logs_in(broker.port, "atm-7", "seven", "other"))

    def test_embedded_certificates_become_files(self) -> None:
        certs = make(self.folder / "certs")
        pem = {x: json.dumps((certs / f"server.{x}").read_text()) for x in ("pem", "key")}
        text = (settings() + 'listeners.ssl.default {bind = "127.0.0.1:8883", ssl_options '
                f'{{certfile = {pem["pem"]}, keyfile = {pem["key"]}}}}}\n')
        content = archive(text, emqx_authn_mnesia=SEVEN)
        self.take(archive(text, emqx_acl=backup("emqx_acl", [(7, [])])), code=EXIT_CONFIGURATION)
        self.assertFalse(self.made.exists())
        said = self.take(content)
        self.assertNotIn("BEGIN", said + (self.made / "troupe.toml").read_text())
        key = self.settings()["listeners"]["ssl"]["default"]["ssl_options"]["keyfile"]
        key = key.replace("${config_dir}", str(self.made))
        self.assertEqual(0o600, os.stat(key).st_mode & 0o777)
        self.bring("emqx", self.folder / "export.tar.gz", code=EXIT_FAILURE)  # without --replace
        with self.serving() as broker, \
                TlsClient(broker.port_of("ssl:default"), certs / "ca.pem") as client:
            client.connect("c", user="atm-7", password="seven")

    def test_emqx_conf_and_a_decompressed_archive_are_read_together(self) -> None:
        plain = gzip.decompress(archive("", emqx_authn_mnesia=SEVEN))
        self.take(plain, self.write("emqx.conf", settings()))
        with self.serving() as broker:
            self.assertTrue(self.logs_in(broker.port, "atm-7", "seven"))

    def test_what_is_missing_or_unknown_grants_nothing(self) -> None:
        self.assertIn("no authenticator was found", self.take(archive("", emqx_authn_mnesia=SEVEN)))
        self.assertEqual({}, self.open_listeners())
        self.assertIn("lacks the table of bans", self.take(archive(settings(), emqx_banned=None)))
        self.assertEqual({}, self.open_listeners())
        unknown = backup("emqx_banned", [(("certificate", b"x"), b"", b"", 0, "infinity")])
        self.take(archive(settings(), emqx_banned=unknown))
        self.assertEqual({}, self.open_listeners())
        self.assertIn("The ACL is incomplete", self.take(archive(settings(), emqx_acl=None)))
        for text in (settings(more="enable = false"), settings("name = whirlpool")):
            said = self.take(archive(text, emqx_authn_mnesia=SEVEN), self.write("emqx.conf", "#"))
            self.assertIn(" 0 users", said)
        rows = [("deny", "all", b"a/${peerhost}"), ("allow", "all", b"#")]
        wide = backup("emqx_acl", [(0, rows)])
        self.take(archive(settings(), emqx_authn_mnesia=SEVEN, emqx_acl=wide))
        with self.serving() as broker, Probe(broker.port) as atm:
            atm.connect("atm", user="atm-7", password="seven")
            self.assertEqual([True, False], [atm.may_publish(x) for x in ("b", "a/127.0.0.1")])

    def peak_bytes(self, count: int) -> int:
        names = [b"device-%07d" % x for x in range(count)]
        self.write("export.tar.gz", archive(
            settings(), emqx_authn_mnesia=users(
                *((x, digest("sha256", x), digest("md5", x)) for x in names)),
            emqx_acl=backup("emqx_acl", (
                ((1, x), [("allow", ("all", ANY), way + x + b"/#") for way in (b"up/", b"down/")])
                for x in names))))
        # A child inherits the peak of its parent, so a fresh interpreter starts it.
        measure = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True); "
                   "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")
        said = subprocess.check_output(
            ["python3", "-c", measure, PROGRAM, "import", "emqx", self.folder / "export.tar.gz",
             "--output", self.made, "--replace"], text=True)
        self.assertIn(f" {count} users, {2 * count} ACL rules", said)
        return int(said.split()[-1]) * 1024

    @long_tier
    def test_a_user_with_two_acl_rules_takes_at_most_500_bytes(self) -> None:
        count = int(os.environ.get("TROUPE_TEST_USERS", 100_000))
        each = (self.peak_bytes(count) - self.peak_bytes(2)) / count
        print(f"{each:.0f} bytes for each of {count} users")
        self.assertLess(each, 500)


def entry(name: str, **more: Any) -> tarfile.TarInfo:
    made = tarfile.TarInfo(name)
    for key, value in more.items():
        setattr(made, key, value)
    return made


class Refusals(Case):
    def refuses(self, reason: str, content: bytes) -> None:
        with self.subTest(reason):
            self.assertRegex(self.take(content, code=EXIT_CONFIGURATION),
                             rf"export\.tar\.gz.*{reason}.*nothing is written")
            self.assertFalse(self.made.exists())

    def test_a_damaged_or_hostile_archive_is_refused(self) -> None:
        good = archive(settings(), emqx_authn_mnesia=SEVEN)
        plain = gzip.decompress(good)
        self.refuses("cut off", good[:-1])
        self.refuses("cut off", good[:len(good) // 2])
        self.refuses("damaged", good[:-8] + bytes(4) + good[-4:])
        self.refuses("cut off", plain[:1024])
        self.refuses("header is damaged", plain[:1030] + b"?" + plain[1031:])
        self.refuses("follows the end", plain + plain)
        self.refuses("lacks META.hocon", gzip.compress(bytes(1024)))
        self.refuses("leaves the archive", archive("", entry(TOP + "../../key")))
        self.refuses("leaves the archive", archive("", entry("/key")))
        for kind in (tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.FIFOTYPE):
            self.refuses("link or a special", archive("", entry("a", type=kind, linkname="b")))
        self.refuses("twice", archive("", entry("other/cluster.hocon")))
        self.refuses("1,000 entries", archive("", *(entry(str(x)) for x in range(1_000))))
        self.refuses("unpacks to more", gzip.compress(entry("bomb", size=65 << 20).tobuf()))
        self.refuses("unpacks to more", good + gzip.compress(bytes(1 << 20)) * 65)
        self.refuses("larger than 16 MB", archive("#" * (17 << 20)))

    def test_a_damaged_or_unknown_table_is_refused(self) -> None:
        def acl(*row: Any) -> bytes:
            return backup("emqx_acl", [row])

        good = acl(0, [("deny", "all", b"a")])
        for reason, table in (
                ("not a complete Mnesia backup", good.replace(b"cXM\x0b", b"\6\7\10\11")),
                ("cut off", good[:-1]),
                ("header of a record", good + b"x"),
                ("schema is missing", good[:8]),
                ("not those of EMQX 5.3", backup("emqx_acl", [], "who rules extra")),
                ("no row of this table", acl(0, [], [])),
                ("row 1: it does not have the form", acl((3, b"x"), [])),
                ("row 1: it does not have the form", acl(0, [("deny", b"a")])),
                ("action must be", acl(0, [("deny", "peek", b"a")])),
                ("an option must be", acl(0, [("allow", ("all", [("zone", b"z")]), b"a")])),
                ("retain must be", acl(0, [("deny", ("all", [("retain", "maybe")]), b"a")])),
                ("32 levels", acl(0, bytearray(b"h\1" * 100_000 + b"j"))),
                ("500,000 parts", acl(0, bytearray(b"l\xff\xff\xff\xff" + b"j" * 600_000))),
                ("unknown type 80", acl(0, bytearray(b"P\xff\xff\xff\xff"))),
                ("larger than 16 MB", good + b"\xff\xff\xff\xffbWLA")):
            self.refuses("emqx_acl.*" + reason, archive(settings(), emqx_acl=table))


class Lifetimes(InFolder):
    """What ended in the other broker also ends here."""

    def test_those_of_emqx_5(self) -> None:
        self.bring("emqx", self.write("emqx.conf", """
            listeners.tcp.default { bind = "127.0.0.1:1883", tcp_options.keepalive = "2,1,3" }
            listeners.tcp.atm { bind = "127.0.0.1:1884", zone = atm, tcp_options.keepalive = none }
            listeners.ws.web { bind = "127.0.0.1:8085", websocket.idle_timeout = 60000 }
            zones.atm.mqtt { session_expiry_interval = 7d, message_expiry_interval = 1h
                             server_keepalive = 60 }
            retainer.msg_expiry_interval = 12h
            durable_sessions { enable = true, message_retention_period = 3d }
            dashboard { token_expired_time = 15m, password_expired_time = 90d }"""))
        made = self.settings()
        tcp, web = made["listeners"]["tcp"], made["listeners"]["ws"]
        self.assertEqual("2,1,3", tcp["default"]["tcp_options"]["keepalive"])
        self.assertEqual(["7d", "1h", 60], [tcp["atm"][x] for x in (
            "session_expiry_interval", "message_expiry_interval", "server_keepalive")])
        self.assertEqual(["2h", "60000ms"],
                         [web[x]["websocket"]["idle_timeout"] for x in ("default", "web")])
        self.assertEqual(("12h", "3d"),
                         (made["retainer"]["msg_expiry_interval"], made["durable"]["max_age"]))
        self.assertEqual({"token_expired_time": "15m", "password_expired_time": "90d"},
                         made["dashboard"])

    def test_no_limit_of_queues_is_written_that_the_source_does_not_name(self) -> None:
        self.bring("emqx", self.write("emqx.conf", """
            listeners.tcp.default.bind = "127.0.0.1:1883"
            durable_sessions.enable = true"""))
        made = self.settings()
        self.assertNotIn("max_age", made.get("durable", {}))
        self.assertFalse({"max_mqueue_len", "max_mqueue_bytes"} & set(made["mqtt"]))

    def test_those_of_emqx_4(self) -> None:
        self.bring("emqx", self.write("emqx.conf", """
            allow_anonymous = true
            acl_nomatch = allow
            listener.tcp.external = 127.0.0.1:1883
            listener.tcp.external.zone = external
            listener.ws.atm = 127.0.0.1:8083
            listener.ws.atm.zone = atm
            listener.ws.atm.idle_timeout = 10m
            zone.external.tcp_keepalive = 240, 30, 5
            zone.external.session_expiry_interval = 2h
            zone.atm.session_expiry_interval = 7d
            zone.atm.server_keepalive = 60
            retainer.expiry_interval = 30m\n"""))
        made = self.settings()
        main, atm = made["listeners"]["tcp"]["default"], made["listeners"]["ws"]["atm"]
        self.assertEqual("240, 30, 5", main["tcp_options"]["keepalive"])
        self.assertNotIn("session_expiry_interval", main)
        self.assertEqual("2h", self.settings()["mqtt"]["session_expiry_interval"])
        self.assertEqual(("7d", 60, "10m"), (atm["session_expiry_interval"],
                                             atm["server_keepalive"],
                                             atm["websocket"]["idle_timeout"]))
        self.assertEqual("30m", made["retainer"]["msg_expiry_interval"])

    def test_those_of_mosquitto(self) -> None:
        self.bring("mosquitto", self.write(
            "mosquitto.conf", "max_keepalive 600\npersistent_client_expiration 2w\n"))
        mqtt = self.settings()["mqtt"]
        self.assertEqual((600, "14d"), (mqtt["max_keepalive"], mqtt["max_session_expiry_interval"]))


if __name__ == "__main__":
    unittest.main()
