#!/usr/bin/env python3
"""`troupe import` with files whose restrictions are easy to lose, and with secrets in them."""

import hashlib
import json
import unittest

from tests.cli.import_case import EXIT_CONFIGURATION, InFolder, Probe
from tests.support.broker import troupe
from tests.support.client import Client

DATABASE = "{mechanism = password_based, backend = built_in_database}"
OPEN = "authorization { no_match = allow, sources = [] }\n"
REPLACE = ("--replace",)


class EmqxAcl(InFolder):
    def allowed(self, user: str, *filters: str) -> list[str]:
        with self.serving() as broker, Probe(broker.port) as client:
            self.assertTrue(client.logs_in("c", user, None))
            return [x for x in filters if client.may_subscribe(x)]

    def bring_acl(self, text: str) -> str:
        return self.bring("emqx", self.write("acl.conf", text))

    def test_allow_all_includes_dollar_topics(self) -> None:
        self.bring_acl("{allow, all}.\n")
        self.assertEqual(["a", "$SYS/#"], self.allowed("u", "a", "$SYS/#"))

    def test_deny_all_includes_dollar_topics(self) -> None:
        self.bring("emqx", self.write("emqx.conf", (
            'authorization { no_match = allow, sources = [{type = file, rules = """\n'
            '{allow, all, all, ["mine/#"]}.\n{deny, all}.\n"""}] }\n')))
        self.assertEqual(["mine/a"], self.allowed("u", "mine/a", "b", "$SYS/#"))

    def test_a_deny_rule_for_all_topics_is_kept(self) -> None:
        self.bring_acl('{deny, {username, "till"}, subscribe, all}.\n{allow, all}.\n')
        self.assertEqual([], self.allowed("till", "a", "$SYS/#"))
        self.assertEqual(["a"], self.allowed("desk", "a"))

    def test_a_regular_expression_with_alternatives_is_kept(self) -> None:
        self.bring_acl('{allow, {username, {re, "^(east|west)$"}}, all, ["shop/#"]}.\n'
                       "{deny, all}.\n")
        self.assertEqual(["shop/a"], self.allowed("west", "shop/a", "b"))
        self.assertEqual([], self.allowed("western", "shop/a"))

    def test_the_last_default_rule_of_version_6_is_understood(self) -> None:
        said = self.bring_acl('{deny, all, subscribe, ["$SYS/#"]}.\n'
                              "{allow, {security_profile, legacy}}.\n")
        self.assertIn("EMQX_SECURITY_PROFILE", said)
        self.assertEqual(["a"], self.allowed("u", "a", "$SYS/#"))

    def test_a_missing_source_denies_from_its_position_on(self) -> None:
        said = self.bring("emqx", self.write("emqx.conf", (
            "authorization { no_match = allow, sources = [\n"
            '{type = file, rules = "{allow, all, all, [\\"early\\"]}."}\n'
            "{type = built_in_database}\n"
            '{type = file, rules = "{allow, all, all, [\\"late\\"]}."}] }\n')))
        self.assertRegex(said, r"emqx\.conf:3: .*built_in_database")
        self.assertEqual(["early"], self.allowed("u", "early", "late", "other"))
        self.assertIn('# topics = ["late"]', (self.made / "acl.toml").read_text())

    def test_the_outdated_file_does_not_replace_the_one_of_the_dashboard(self) -> None:
        self.write("acl.conf", "{allow, all}.\n")
        self.bring("emqx", self.write("cluster.hocon", (
            'authorization.sources = [{type = file, path = "data/authz/acl.conf"}]\n')))
        self.assertEqual({"no_match": "deny"}, self.rules())

    def test_a_carriage_return_ends_a_comment(self) -> None:
        self.bring_acl('{deny, all, all, ["a"]}. % and\r{deny, all, all, ["b"]}.\n{allow, all}.\n')
        self.assertEqual(["c"], self.allowed("u", "a", "b", "c"))


class EmqxListeners(InFolder):
    def opened(self, text: str) -> set[str]:
        self.bring("emqx", self.write("emqx.conf", OPEN + text), more=REPLACE)
        self.settings()
        return set(self.open_listeners())

    def test_a_deleted_listener_is_not_opened(self) -> None:
        self.assertEqual({"tcp:default"}, self.opened("listeners.ws.default = marked_for_deletion"))
        self.assertEqual({"ws:default"}, self.opened("listeners.tcp.default = marked_for_deletion"))

    def test_a_listener_keeps_its_own_authentication(self) -> None:
        self.assertEqual({"tcp:default", "ws:default"},
                         self.opened(f"listeners.tcp.default.authentication = [{DATABASE}]"))
        with self.serving() as broker, Probe(broker.port) as client:
            self.assertFalse(client.logs_in("c", None, None))

    def test_a_restriction_without_a_counterpart_closes_its_listener(self) -> None:
        troupe("certs", self.folder / "certs", "--name", "localhost")
        tls = ('listeners.ssl.default.ssl_options { certfile = "certs/server.pem", '
               'keyfile = "certs/server.key", password = 123456 }\n')
        self.assertIn("ssl:default", self.opened(tls))
        for setting in ("ssl_options.enable_crl_check = true", "ssl_options.versions = [tlsv1.1]",
                        "ssl_options.verify_peer_ext_key_usage = clientAuth", "enable = ${on}",
                        'access_rules = ["allow 10.0.0.0/8", "deny all"]', "new_gate = on"):
            with self.subTest(setting):
                self.assertEqual({"tcp:default", "ws:default"},
                                 self.opened(f"{tls}listeners.ssl.default.{setting}\n"))

    def test_a_restriction_of_the_broker_closes_all_listeners(self) -> None:
        for setting in ('include "missing.conf"', "allow_anonymous = false",
                        "plugins.states = [{name_vsn = gate, enable = true}]",
                        "mqtt.use_username_as_clientid = true", "authentication = ${chain}"):
            with self.subTest(setting):
                self.assertEqual(set(), self.opened(setting + "\n"))
        self.assertEqual(2, len(self.opened("plugins.states = []\nexhook.servers = []\n")))

    def test_validations_keep_their_order_or_close_all_listeners(self) -> None:
        def validation(name: str, check: str, action: str = "drop") -> str:
            return (f'{{name = {name}, topics = "in/#", strategy = all_pass, checks = [{check}]\n'
                    f" failure_action = {action}, log_failure.level = notice, tags = []}}")

        def opened(*validations: str) -> int:
            return len(self.opened(
                'schema_registry.schemas.s {type = json, source = """{"required":["t"]}"""}\n'
                f"schema_validation.validations = [{', '.join(validations)}]\n"))
        by_schema, far = "{type = json, schema = s}", "{type = external_http, schema = s}"
        for broken in ([validation("a", far)], [validation("a", "{type = json, schema = t}")],
                       2 * [validation("a", by_schema)], ["${validation}"]):
            self.assertEqual(0, opened(*broken), broken)
        self.assertEqual(2, opened(validation("z", by_schema), validation("m", far, "ignore"),
                                   validation("a", '{type = sql, sql = "select * where qos = 1"}')))
        made = self.settings()["schema_validation"]["validations"]
        self.assertEqual({"z": 1, "a": 3}, {name: x["position"] for name, x in made.items()})
        with self.serving() as broker, Probe(broker.port) as client:
            self.assertTrue(client.logs_in("c", None, None))
            self.assertEqual([False, True], [client.may_publish(x) for x in ("in/1", "out/1")])

    def test_authentication_is_found_in_other_files(self) -> None:
        self.write("more.conf", f"authentication.1 = {DATABASE}\n")
        self.opened('include "more.conf"\n')
        self.assertFalse(self.settings()["allow_anonymous"])
        self.write("data/configs/cluster.hocon",
                   f"authentication = [{{mechanism = jwt}}, {DATABASE}]\n")
        self.assertEqual(2, len(self.opened("authentication.1.enable = false\n")))
        self.assertFalse(self.settings()["allow_anonymous"])


class EmqxDefinitions(InFolder):
    def test_connectors_actions_sources_and_rules_are_carried_over(self) -> None:
        said = self.bring("emqx", self.write("cluster.hocon", OPEN + '''
connectors {
  http.erp { url = "http://127.0.0.1:9", enable = false, headers { "x-key" = "k" } }
  pgsql.db { server = "127.0.0.1:9", database = shop, username = u, password = 123456
             enable = false, pool_size = 2 }
  mqtt.up { server = "127.0.0.1:9", enable = false }
  oracle.old { password = hunter2 }
}
actions.http.post { connector = erp, parameters { method = post, path = "/in", body = """~
    {
      "id": "${clientid}"
    }~""" } }
actions.oracle.rows { connector = old }
sources.mqtt.down { connector = up, parameters { topic = "in/#", qos = 1 } }
rule_engine { ignore_sys_message = true, rules {
  out { sql = "SELECT * FROM \\"out/#\\"", actions = ["http:post"], metadata { created_at = 1 } }
  lost { sql = "SELECT * FROM \\"out/#\\"", actions = ["oracle:rows"], enable = true }
  echo { sql = "SELECT payload FROM \\"ask\\"", actions = [{function = republish
         args { topic = answer, payload = "${payload}", qos = 1, retain = false }}] }
} }
'''))
        got = self.settings()
        self.assertEqual({"http", "pgsql", "mqtt"}, set(got["connectors"]), said)
        self.assertEqual("123456", got["connectors"]["pgsql"]["db"]["password"])
        self.assertEqual('{\n  "id": "${clientid}"\n}',
                         got["actions"]["http"]["post"]["parameters"]["body"])
        self.assertEqual("up", got["sources"]["mqtt"]["down"]["connector"])
        self.assertEqual({"out": True, "lost": False, "echo": True}, {
            name: x.get("enable", True) for name, x in got["rule_engine"]["rules"].items()})
        self.assertRegex(said, r"hocon:8: connectors\.oracle\.old is left out")
        self.assertNotIn("hunter2", said)
        self.assertEqual(0, (self.made / "troupe.toml").stat().st_mode & 0o007)
        with self.serving() as broker, Client(broker.port) as client:
            client.connect("c").subscribe("answer")
            client.publish_acked("ask", b"hello")
            self.assertEqual([("answer", b"hello")], client.take(1))

    def test_a_kafka_action_gets_a_note_about_its_partitions(self) -> None:
        said = self.bring("emqx", self.write("cluster.hocon", OPEN + """
connectors.kafka_producer.bus { bootstrap_hosts = "127.0.0.1:9", enable = false }
actions.kafka_producer.out { connector = bus, parameters { topic = readings } }
"""))
        if "built without" in said:
            self.skipTest("this build has no Kafka")
        self.assertIn("out", self.settings()["actions"]["kafka_producer"])
        self.assertIn("kafka_producer.out is carried over, but EMQX chooses partitions", said)

    def test_a_kafka_source_keeps_its_consumer_group(self) -> None:
        said = self.bring("emqx", self.write("cluster.hocon", OPEN + '''
connectors.kafka_consumer.bus {
  bootstrap_hosts = "127.0.0.1:9", enable = false, authentication = none
  socket_opts { nodelay = true }, min_metadata_refresh_interval = "3s"
}
sources.kafka_consumer {
  orders { connector = bus, resource_opts { health_check_interval = "15s" }, parameters {
    topic = orders, key_encoding_mode = none, value_encoding_mode = base64, topic_mapping = []
    max_batch_bytes = "896KB", max_rejoin_attempts = 5, max_wait_time = "1s"
    offset_commit_interval_seconds = "5s", offset_reset_policy = earliest } }
  named { connector = bus, parameters { topic = orders, group_id = billing } }
  twin { connector = bus, parameters { topic = orders, group_id = billing } }
  mapped { connector = bus, parameters {
    topic = orders, topic_mapping = [{kafka_topic = orders, mqtt_topic = t}] } }
}
'''))
        if "built without" in said:
            self.skipTest("this build has no Kafka")
        sources = self.settings()["sources"]["kafka_consumer"]
        self.assertEqual({"orders": "emqx-kafka-consumer-orders", "named": "billing"},
                         {name: x["parameters"]["group_id"] for name, x in sources.items()}, said)
        self.assertRegex(said, r"kafka_consumer\.mapped is left out: .*topic_mapping")
        self.assertRegex(said, r"kafka_consumer\.twin is left out: .*would share")


class Mosquitto(InFolder):
    def opened(self, text: str) -> dict[str, str]:
        self.said = self.bring("mosquitto", self.write("mosquitto.conf", text), more=REPLACE)
        self.settings()
        return self.open_listeners()

    def test_an_empty_password_file_has_no_users(self) -> None:
        passwords = self.write("passwords", "")
        self.opened("listener 1883\nallow_anonymous true\npassword_file passwords\n")
        self.bring("mosquitto", self.folder / "mosquitto.conf", passwords, more=REPLACE)
        with self.serving() as broker, Probe(broker.port) as one, Probe(broker.port) as two:
            self.assertTrue(one.logs_in("one", None, None))
            self.assertFalse(two.logs_in("two", "ann", "x"))

    def test_a_listener_without_an_address_also_serves_ipv6(self) -> None:
        self.opened("listener 1883\nlistener 1884\nsocket_domain ipv4\nallow_anonymous true\n")
        self.assertCountEqual(["0.0.0.0:1883", "[::]:1883", "0.0.0.0:1884"],
                              [x["bind"] for x in self.settings()["listeners"]["tcp"].values()])

    def test_options_without_a_listener_do_not_open_a_port_to_the_network(self) -> None:
        self.assertEqual("127.0.0.1:1883",
                         self.opened("max_connections 10\nallow_anonymous true\n")["tcp:default"])

    def test_an_option_after_include_dir_belongs_to_the_listener_before_it(self) -> None:
        self.write("conf.d/other.conf", "listener 1884 127.0.0.1\n")
        self.write("conf.d/empty.conf", "")
        opened = self.opened("listener 1883 127.0.0.1\ninclude_dir conf.d\n"
                             "require_certificate true # for devices\n")
        self.assertEqual(["127.0.0.1:1884"], list(opened.values()))

    def test_an_unknown_option_closes_all_listeners(self) -> None:
        self.assertEqual({}, self.opened("listener 1883\nallow_anonymous true\nacl_fiel acl\n"))
        self.assertRegex(self.said, r"conf:3: all listeners .*acl_fiel")

    def test_an_acl_file_with_a_malformed_line_allows_nothing(self) -> None:
        self.write("acl", "user ann\ntopic Deny secret/#\ntopic #\n")
        self.opened("listener 1883\nacl_file acl\n")
        self.assertEqual({"no_match": "deny"}, self.rules())

    def test_two_files_of_the_same_name_are_not_taken_for_one(self) -> None:
        self.write("acl", "topic #\n")
        conf = self.write("mosquitto.conf", "per_listener_settings true\nlistener 1883\n"
                          "acl_file /nowhere/a/acl\nlistener 1884\nacl_file /nowhere/b/acl\n")
        self.assertIn("/nowhere/b/acl", self.bring("mosquitto", conf, code=EXIT_CONFIGURATION))


class Users(InFolder):
    def logs_in(self, user: str, password: str) -> bool:
        with self.serving() as broker, Probe(broker.port) as client:
            return client.logs_in("c", user, password)

    def refusal(self, name: str, text: str | bytes) -> str:
        answer = troupe("passwd", "import", self.folder / "users", self.write(name, text))
        self.assertEqual(EXIT_CONFIGURATION, answer.returncode, answer.stderr)
        return str(answer.stdout + answer.stderr)

    def test_a_pbkdf2_hash_may_have_any_length(self) -> None:
        for size in (20, 32, 64):
            conf = self.write("emqx.conf", OPEN + (
                "authentication = [{mechanism = password_based, backend = built_in_database, "
                "password_hash_algorithm {name = pbkdf2, mac_fun = sha512, iterations = 7, "
                f"dk_length = {size}}}}}]\n"))
            digest = hashlib.pbkdf2_hmac("sha512", b"right", b"5a17", 7, size).hex()
            users = self.write("users.csv", f"user_id,password_hash,salt\ntill,{digest},5a17\n")
            self.bring("emqx", conf, users, more=REPLACE)
            self.assertTrue(self.logs_in("till", "right"))
        self.assertFalse(self.logs_in("till", "wrong"))

    def test_a_user_keeps_a_valid_namespace(self) -> None:
        said = self.bring("emqx", self.write(
            "users.csv", "user_id,password,is_superuser,namespace\nann,one,false,\nbob,two,0,t/1\n"
            "cid,three,0,t1\n"))
        self.assertRegex(said, r"users\.csv:3: .*namespace")
        lines = [x.split(":") for x in self.imported_users()]
        self.assertEqual([("ann", ""), ("cid", "namespace=t1")], [(x[0], x[2]) for x in lines])

    def test_lines_may_end_with_a_carriage_return(self) -> None:
        for end in ("\r", "\r\n"):
            answer = troupe("passwd", "import", "--replace", self.folder / "users", self.write(
                "old.csv", "user_id,password,is_superuser\rann,one,false" + end))
            self.assertEqual("1 user imported\n", answer.stdout, answer.stderr)

    def test_the_rest_of_a_field_with_a_line_break_is_no_user(self) -> None:
        said = self.bring("emqx", self.write("users.csv", 'user_id,password\n"ann\nbob",one\n'))
        self.assertRegex(said, r"users\.csv:3: .*line break")
        self.assertIn("0 users", said)

    def test_a_file_in_another_encoding_is_refused_until_that_is_named(self) -> None:
        table = "user_id,password\n安,口令9\n"
        self.assertRegex(self.refusal("gbk.csv", table.encode("gbk")),
                         r"gbk\.csv: line 2 is not valid UTF-8; .*--encoding gb18030")
        answer = troupe("passwd", "import", self.folder / "users", self.folder / "gbk.csv",
                        "--encoding", "gb18030", "--no-scram")
        self.assertEqual(0, answer.returncode, answer.stderr)
        self.assertIn("安:", (self.folder / "users").read_text())

    def test_a_named_encoding_leaves_the_files_in_utf_8_alone(self) -> None:
        files = (self.write("acl.conf", '{allow, {username, "安"}, all, ["#"]}.\n'.encode("gbk")),
                 self.write("users.csv", "user_id,password\n安,one\n"))
        self.assertRegex(self.bring("emqx", *files, code=EXIT_CONFIGURATION),
                         r"acl\.conf: line 1 is not valid UTF-8; .*--encoding gb18030")
        self.bring("emqx", *files, more=("--encoding", "gb18030"))
        for name in "acl.toml", "imported-users":
            self.assertIn("安", (self.made / name).read_text())

    def test_a_null_password_is_called_missing(self) -> None:
        self.assertIn("has no password", self.refusal(
            "null.json", json.dumps([{"user_id": "ann", "password": None}])))

    def test_no_message_about_users_repeats_a_password(self) -> None:
        for text in ("username,hunter2\n", "user_id,password,is_superuser\nann,,hunter2\n",
                     "user_id,password\nann,1.2345E+15\n"):
            self.assertNotRegex(self.refusal("users.csv", text), r"hunter2|2345")

    def test_no_message_about_a_configuration_repeats_a_password(self) -> None:
        for broker, text in (("emqx", "a { password = one,hunter2 }\n"),
                             ("emqx", "listeners.tcp.default.ssl_options.password = hunter2\n"),
                             ("emqx", "retainer.backend.password = hunter2\n"),
                             ("mosquitto", "user_id,password\nann,hunter2\n")):
            answer = troupe("import", broker, self.write("file.conf", text), "-o", self.made,
                            *REPLACE)
            self.assertNotIn("hunter2", answer.stdout + answer.stderr)
        for words in (("--config", self.write("a.toml", "[cluster]\npassword = hunter2\n")),
                      ("--set", "cluster.password hunter2")):
            answer = troupe("config", "check", *words)
            self.assertNotEqual(0, answer.returncode)
            self.assertNotIn("hunter2", answer.stdout + answer.stderr)


if __name__ == "__main__":
    unittest.main()
