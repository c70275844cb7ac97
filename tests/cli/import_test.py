#!/usr/bin/env python3
"""`troupe import`: over from Mosquitto and EMQX, with files as people have."""

import pathlib
import re
import subprocess
import unittest

from tests.cli.import_case import EXIT_CONFIGURATION, EXIT_FAILURE, InFolder
from tests.support.broker import troupe
from tests.support.client import Client

BAD_LOGIN = 0x86

MAIN = """\
pid_file /run/mosquitto/mosquitto.pid
persistence true
include_dir /etc/mosquitto/conf.d
"""
PART = """\
allow_anonymous false
password_file /etc/mosquitto/passwd
acl_file /etc/mosquitto/acl
max_inflight_messages 0
max_queued_messages 5000
persistent_client_expiration 2w
sys_interval 10
set_tcp_nodelay true
listener 1883 localhost
max_connections -1
listener 8883 # for devices
cafile /etc/mosquitto/certs/ca.pem
certfile /etc/mosquitto/certs/server.pem
keyfile /etc/mosquitto/certs/server.key
require_certificate true
use_identity_as_username true
connection cloud
address mqtt.example.com:8883
topic # out 1
"""
# The password of both is "secret".
ALICE = ("alice:$7$101$S3JPmVYfRX1kITtB$KcbStaHOhXHGxaEneNkUSpVK8AJQ3KrpZqhkdd"
         "m/+/dKZa4jGA2EnKQ5EYZ8SSayA2JleasYZq8GrKNzufFPIA==\n")
BOB = ("bob:$6$YNDTtnQYSwUu6NPZ$Qu4uE0FsuBm5Abip7KA8u4MnsGdKDvNejZiK8pfkR50z81"
       "LOIaPOAds4levxtWFhNTE+hzEeyrt5TR7fzltetQ==\n")
ACL = """\
# for those without a name
topic read $SYS/#

user alice
topic readwrite plant/#
topic deny plant/secret/#
user bob
topic read plant/+/state
pattern write devices/%c/up
pattern deny devices/%u/x
"""

EMQX = """\
## NOTE: as the package has it
node {
  name = "emqx@127.0.0.1"
  cookie = "emqxsecretcookie"
}
listeners.tcp.default { bind = "0.0.0.0:1883", max_connections = 1024000 }
listeners.ssl.default {
  bind = 8883
  ssl_options { certfile = "${EMQX_ETC_DIR}/certs/none.pem", keyfile = "x" }
}
mqtt { max_packet_size = 10MB, max_mqueue_len = infinity, retry_interval = 30s }
"""
CLUSTER = """\
mqtt.max_packet_size = 1MB
authentication = [
  { backend = built_in_database, mechanism = password_based
    password_hash_algorithm { name = sha256, salt_position = suffix } }
  { mechanism = password_based, backend = mongodb }
]
authorization {
  no_match = deny, deny_action = disconnect
  sources = [ { enable = true, path = "data/authz/acl.conf", type = file } ]
}
rule_engine.rules.r1 { sql = \"\"\"~
  SELECT * FROM "t/#"
~\"\"\" }
"""
ERLANG = """\
%% the first that fits
{allow, {username, {re, "^dashboard$"}}, subscribe, ["$SYS/#"]}.
{deny, all, subscribe, ["$SYS/#", {eq, "#"}]}.
{deny, {username, {re, "^test[0-9]+$"}}, publish, ["x/#"]}.
{allow, {username, {re, "^[ab]"}}, all, ["secret"]}.
{allow, {'and', [{clientid, {re, "^dev-"}}, {ipaddr, "127.0.0.0/8"}]},
 {publish, [{qos, [0, 1]}, {retain, false}]}, ["up/${clientid}/#"]}.
{deny, {zone, "a"}, all, ["zoned"]}.
"""
CSV = ("user_id,password_hash,salt,is_superuser\n"
       "u1,b6c743545a7817ae8c8f624371d5f5f0373234bb0ff36b8ffbf19bce0e06ab75,"
       "de1024f462fb83910fd13151bd4bd235,true\n"
       "u2,5f4dcc3b5aa765d61d8327deb882cf99,x,false\n")


class Mosquitto(InFolder):
    def copy_of_etc(self) -> pathlib.Path:
        """As somebody has it who copied /etc/mosquitto from elsewhere."""
        self.write("etc/conf.d/default.conf", PART)
        self.write("etc/passwd", ALICE + BOB + "carol:secret\n")
        self.write("etc/acl", ACL)
        made = troupe("certs", self.folder / "etc/certs", "--name", "localhost")
        self.assertEqual(0, made.returncode, made.stderr)
        return self.write("etc/mosquitto.conf", MAIN)

    def test_duplicate_messages_give_mqtt_3_clients_separate_copies_too(self) -> None:
        said = self.bring("mosquitto", self.write("m.conf", "allow_duplicate_messages true\n"))
        self.assertEqual("all", self.settings()["mqtt"]["copy_per_subscription"])
        self.assertNotIn("allow_duplicate_messages", said)

    def test_a_packet_size_that_no_cluster_carries_is_lowered_with_a_note(self) -> None:
        for line, size in (("persistence true", "256MB"), ("max_packet_size 0", "256MB"),
                           ("message_size_limit 104857600", "100MB")):
            said = self.bring("mosquitto", self.write("m.conf", line + "\n"), more=("--replace",))
            self.assertEqual("8MB", self.settings()["mqtt"]["max_packet_size"])
            self.assertIn(f"mqtt.max_packet_size is written as 8MB instead of {size}", said)

    def test_sessions_get_no_expiry_that_the_file_does_not_name(self) -> None:
        self.bring("mosquitto", self.write("m.conf", "persistence true\n"))
        self.assertNotIn("session_expiry_interval", self.settings()["mqtt"])

    def test_all_that_the_main_file_names_comes_with_it(self) -> None:
        said = self.bring("mosquitto", self.copy_of_etc())
        got = self.settings()
        self.assertFalse(got["allow_anonymous"])
        self.assertEqual({"max_inflight": 65535, "max_mqueue_len": 5000, "max_topic_levels": 201,
                          "max_packet_size": "8MB", "copy_per_subscription": "mqtt5",
                          "session_expiry_interval": "14d", "max_session_expiry_interval": "14d"},
                         got["mqtt"])
        tcp, ssl = (got["listeners"][x]["default"] for x in ("tcp", "ssl"))
        self.assertEqual({"bind": "127.0.0.1:1883", "lenient": True}, tcp)
        self.assertEqual("0.0.0.0:8883", ssl["bind"])
        self.assertEqual("cn", ssl["ssl_options"]["peer_cert_as_username"])
        self.assertTrue(ssl["ssl_options"]["fail_if_no_peer_cert"])
        for place, text in (
                (r"mosquitto\.conf:1", "pid_file"),
                (r"default\.conf:8", "set_tcp_nodelay is left out"),
                (r"default\.conf:17", "bridge cloud"),
                (r"passwd:3", "this is not a"),
                (r"acl:2", "without a user name"),
                (r"acl", "accepts every subscription")):
            self.assertRegex(said, rf"(?m){place}: .*{text}")
        self.assertIn("2 users", said)

    def test_rules_decide_as_before(self) -> None:
        self.bring("mosquitto", self.copy_of_etc())
        self.settings()
        rules = [(x["permission"], x.get("action"), x.get("user"),
                  x.get("user_pattern"), x.get("topics"))
                 for x in self.rules()["rule"]]
        self.assertEqual([
            ("deny", None, "alice", None, ["plant/secret/#"]),
            ("allow", None, "alice", None, ["plant/#"]),
            ("allow", "subscribe", "bob", None, ["plant/+/state"]),
            ("deny", None, None, None, None),  # user names with wildcards
            ("deny", None, None, None, None),  # client identifiers with wildcards
            ("deny", None, None, "*", ["devices/${username}/x"]),
            ("allow", "publish", None, None, ["devices/${clientid}/up"])],
            rules)

    def test_a_broker_with_the_result_knows_the_users(self) -> None:
        self.bring("mosquitto", self.copy_of_etc())
        with self.serving() as it:
            for name, password, code in (("alice", "secret", 0),
                                         ("bob", "secret", 0),
                                         ("alice", "wrong", BAD_LOGIN),
                                         ("carol", "secret", BAD_LOGIN)):
                with Client(it.port) as client:
                    client.connect(name, user=name, password=password,
                                   code=code)

    def test_anonymous_rules_are_for_those_without_a_name(self) -> None:
        conf = self.write("mosquitto.conf", "listener 1883 127.0.0.1\n"
                          "allow_anonymous true\nacl_file acl\n"
                          "password_file passwd\n")
        self.write("passwd", ALICE)
        self.write("acl", "topic read news/#\nuser alice\ntopic write a\n")
        self.bring("mosquitto", conf)
        self.assertTrue(self.settings()["allow_anonymous"])
        rules = self.rules()["rule"]
        self.assertEqual(["alice", None, None], [x.get("user") for x in rules])
        self.assertEqual(("deny", "*", True), tuple(
            rules[1][x] for x in ("permission", "user_pattern", "all_topics")))
        self.assertEqual(["news/#"], rules[2]["topics"])

    def test_rules_see_topics_without_the_mount_point(self) -> None:
        conf = self.write("mosquitto.conf", "allow_anonymous true\n"
                          "acl_file acl\nlistener 1883 127.0.0.1\n"
                          "listener 1884 127.0.0.1\nmount_point site/7/\n")
        self.write("acl", "topic site/+/a\ntopic other/#\ntopic read #\n")
        self.bring("mosquitto", conf)
        self.settings()
        by_listener: dict[str, list[str]] = {}
        for x in self.rules()["rule"]:
            by_listener.setdefault(x["listener"], []).extend(x.get("topics", ["all"]))
        self.assertEqual({"tcp:default": ["all", "site/+/a", "other/#", "#"],
                          "tcp:port-1884": ["all", "a", "#"]}, by_listener)

    def test_each_listener_keeps_its_own_doors(self) -> None:
        conf = self.write("mosquitto.conf", "per_listener_settings true\n"
                          "listener 1883 127.0.0.1\nallow_anonymous true\n"
                          "listener 1884\npassword_file passwd\nacl_file acl\n")
        self.write("passwd", ALICE)
        self.write("acl", "user alice\ntopic a\n")
        self.bring("mosquitto", conf)
        got = self.settings()
        self.assertFalse(got["allow_anonymous"])
        one, two = (got["listeners"]["tcp"][x] for x in ("default",
                                                         "port-1884"))
        self.assertEqual((False, False),
                         (one["enable_authn"], one["enable_authz"]))
        self.assertNotIn("enable_authn", two)
        self.assertEqual(["tcp:port-1884", "tcp:port-1884-ipv6"],
                         self.rules()["rule"][0]["listener"])

    def test_what_is_missing_lets_nobody_in(self) -> None:
        conf = self.write("mosquitto.conf", "listener 1883\n"
                          "password_file /nowhere/p\nacl_file /nowhere/a\n"
                          "listener 8883\ncertfile /nowhere/c\nkeyfile k\n")
        said = self.bring("mosquitto", conf)
        got = self.settings()
        self.assertFalse(got["listeners"]["ssl"]["default"]["enable"])
        self.assertEqual("# no users\n", (self.made / "users").read_text())
        self.assertEqual({"no_match": "deny"}, self.rules())
        for line, text in ((2, "nobody can log in"), (3, "nobody may publish"),
                           (4, "cannot be read")):
            self.assertRegex(said, rf"mosquitto\.conf:{line}: .*{text}")

    def test_files_are_read_however_they_were_saved(self) -> None:
        plain = {"mosquitto.conf": PART, "passwd": ALICE, "acl": ACL}

        def result(change) -> tuple[str, ...]:
            files = [self.write(x, change(y)) for x, y in plain.items()]
            self.bring("mosquitto", *files, more=("--replace",))
            return tuple((self.made / x).read_text()
                         for x in ("troupe.toml", "users", "acl.toml"))

        expected = result(str.encode)
        self.assertIn("alice", expected[1])
        for change in (
                lambda x: b"\xef\xbb\xbf" + x.encode(),
                lambda x: x.encode("utf-16"),
                lambda x: x.replace("\n", "\r\n").encode(),
                lambda x: x.replace("\n", "\r").encode(),
                lambda x: x.rstrip("\n").encode(),
                lambda x: ("\n\n" + x.replace("\n", "  \n")).encode(),
                lambda x: re.sub(r"(?m)^max_", "MAX_", x).encode()):
            got = [re.sub(r"#.*", "", x) for x in result(change)]
            self.assertEqual([re.sub(r"#.*", "", x) for x in expected], got)
        wide = self.write("wide.conf", PART.encode("utf-16le"))
        self.assertIn("line 1 has a zero byte", self.bring(
            "mosquitto", wide, code=EXIT_CONFIGURATION, more=("--replace",)))


class Emqx(InFolder):
    def files(self) -> list[pathlib.Path]:
        return [self.write(x, y) for x, y in (
            ("acl.conf", ERLANG), ("users.csv", CSV), ("cluster.hocon", CLUSTER),
            ("emqx.conf", EMQX))]

    def test_files_are_put_together(self) -> None:
        said = self.bring("emqx", *self.files())
        got = self.settings()
        self.assertEqual({"max_packet_size": "8MB", "session_owner_check": False,
                          "retry_interval": "30s", "offline_qos0": True,
                          "copy_per_subscription": "all",
                          "max_mqueue_len": "infinity"}, got["mqtt"])
        self.assertIn("mqtt.max_packet_size is written as 8MB instead of 10MB", said)
        listeners = got["listeners"]
        self.assertEqual({"bind": "0.0.0.0:1883", "max_connections": 1024000, "lenient": True},
                         listeners["tcp"]["default"])
        self.assertFalse(listeners["ssl"]["default"]["enable"])
        self.assertEqual("0.0.0.0:8083", listeners["ws"]["default"]["bind"])
        self.assertEqual("emqx@127.0.0.1", got["node"]["name"])
        self.assertEqual({"r1": {"sql": 'SELECT * FROM "t/#"\n'}}, got["rule_engine"]["rules"])
        self.assertEqual("disconnect", got["auth"]["acl"]["deny_action"])
        self.assertRegex("\n".join(self.imported_users()),
                         r"\Au1:\$sha256\$suffix\$.*:superuser\Z")
        for place, text in (
                (r"emqx\.conf:4", "node.cookie"),
                (r"emqx\.conf:8", "enable = false: .*cannot be read"),
                (r"emqx\.conf:11", "retry_interval applies only to MQTT 3"),
                (r"cluster\.hocon:5", "authenticator password_based:mongodb"),
                (r"users\.csv:3", "too short to be safe")):
            self.assertRegex(said, rf"(?m){place}: .*{text}")

    def test_programs_keep_their_keys(self) -> None:
        conf = self.write("emqx.conf", 'api_key { bootstrap_file = '
                                       '"etc/default_api_key.conf" }')
        said = self.bring("emqx", conf)
        self.assertRegex(said, r"emqx\.conf:1: api_key.*default_api_key\.conf")
        self.assertNotIn("api_key", self.settings())
        keys = self.write("default_api_key.conf", "shop:c2hvcA:viewer\n")
        self.bring("emqx", conf, more=("--replace",))
        self.assertNotIn("api_key", self.settings())
        self.assertEqual(1, len(self.imported_users("key")))
        keys.write_text("shop\n")
        self.assertIn("default_api_key.conf:1", self.bring("emqx", conf, more=("--replace",)))

    def test_rules_never_allow_more_than_before(self) -> None:
        said = self.bring("emqx", *self.files())
        self.settings()
        rules = self.rules()
        self.assertEqual("deny", rules["no_match"])
        self.assertEqual([
            {"permission": "allow", "action": "subscribe", "user": "dashboard",
             "topics": ["$SYS/#"]},
            {"permission": "deny", "action": "subscribe",
             "topics": ["$SYS/#", {"eq": "#"}]},
            {"permission": "deny", "action": "publish",
             "user_regex": "(?m)^test[0-9]+$", "topics": ["x/#"]},
            {"permission": "allow", "user_regex": "^[ab]", "topics": ["secret"]},
            {"permission": "allow", "action": "publish", "qos": [0, 1],
             "retain": False, "client_regex": "^dev-",
             "address": "127.0.0.0/8", "topics": ["up/${clientid}/#"]},
            {"permission": "deny", "topics": ["zoned"]}], rules["rule"])
        self.assertRegex(said, r"acl\.conf:8: .*zone.*denies more")

    def test_passwords_in_the_clear_are_hashed(self) -> None:
        users = self.write("users.json", '[{"user_id": "a", "password": "b c", '
                                         '"is_superuser": false}]')
        self.bring("emqx", users)
        [text] = self.imported_users()
        self.assertTrue(text.startswith("a:$argon2id$"), text)
        self.assertNotIn("b c", text)
        self.settings()

    def test_an_export_without_users_is_told(self) -> None:
        users = self.write("users.csv", CSV.partition("\n")[0])
        self.assertRegex(self.bring("emqx", users), r"users\.csv: .*no user")
        self.settings()

    def test_a_mistake_is_told_with_its_line_and_writes_nothing(self) -> None:
        for name, text, says in (
                ("emqx.conf", "a = 1\nb { c\n", r"emqx\.conf:2: "),
                ("acl.conf", "{allow, all}.\n{deny, all\n", r"acl\.conf:3: ")):
            said = self.bring("emqx", self.write(name, text),
                              code=EXIT_CONFIGURATION)
            self.assertRegex(said, says)
            self.assertFalse(self.made.exists())


class Output(InFolder):
    def test_nothing_is_replaced_without_being_told(self) -> None:
        conf = self.write("mosquitto.conf", "max_queued_messages 7\n")
        self.bring("mosquitto", conf)
        file = self.made / "troupe.toml"
        file.write_text("mine")
        self.assertIn("--replace", self.bring("mosquitto", conf,
                                              code=EXIT_FAILURE))
        self.assertEqual("mine", file.read_text())
        file.write_text('node.data_dir = "/x"\nmqtt.max_inflight = 5\n')
        self.bring("mosquitto", conf, more=("--replace",))
        self.assertEqual(7, self.settings()["mqtt"]["max_mqueue_len"])
        self.assertNotIn("max_inflight", self.settings()["mqtt"])
        self.assertEqual({"data_dir": "/x"}, self.settings()["node"])

    def test_files_that_are_none_are_refused(self) -> None:
        for path, says in ((self.folder / "none", "No such file"),
                           (self.write("empty", "\n"), "is empty"),
                           (self.folder, "directory")):
            said = self.bring("mosquitto", path, code=EXIT_CONFIGURATION)
            self.assertIn(says, said)


class Mosquittos(InFolder):
    """Its own program writes the passwords, where it is installed."""

    def test_passwords_of_mosquitto_passwd(self) -> None:
        file = self.folder / "passwd"
        try:
            subprocess.run(["mosquitto_passwd", "-c", "-b", file, "dora", "x"],
                           check=True, capture_output=True)
        except FileNotFoundError:
            self.skipTest("there is no mosquitto_passwd: install mosquitto")
        self.assertIn("1 user", self.bring("mosquitto", file))
        self.settings()


if __name__ == "__main__":
    unittest.main()
