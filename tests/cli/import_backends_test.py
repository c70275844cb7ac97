#!/usr/bin/env python3
"""`troupe import emqx` with authenticators and ACL sources on other servers."""

import contextlib
import hashlib
import json
import pathlib
import tempfile
import unittest

from tests.auth.backends.service import Request, Service, response
from tests.cli.import_case import InFolder, Probe
from tests.support.access_service import TOKEN, AccessService
from tests.support.targets.postgres import Postgres
from tests.support.targets.target import PASSWORD

JWT = "{mechanism = jwt, algorithm = hmac-based, secret = 123456, use_jwks = false}"
MONGODB = "{mechanism = password_based, backend = mongodb, password = hunter2}"
DATABASE = "{mechanism = password_based, backend = built_in_database}"
# As the dashboard of EMQX 5 writes it, with its tuning fields.
CLUSTER_HOCON = """
authentication = [
  {
    backend = postgresql
    database = plant
    disable_prepared_statements = false
    enable = true
    mechanism = password_based
    password = PASSWORD
    password_hash_algorithm {name = sha256, salt_position = suffix}
    pool_size = 2
    query = "SELECT password_hash, salt FROM mqtt_user where username = ${username} LIMIT 1"
    server = "SERVER"
    ssl {ciphers = [], depth = 10, enable = false, hibernate_after = 5s, log_level = notice
         reuse_sessions = true, secure_renegotiate = true, verify = verify_peer
         versions = [tlsv1.3, tlsv1.2]}
    username = plain
  }
]
authorization {
  cache {enable = true, excludes = [], max_size = 64, ttl = 2m}
  deny_action = ignore
  no_match = deny
  sources = [
    {
      body {topic = "${topic}", username = "${username}"}
      connect_timeout = 15s
      enable = true
      enable_pipelining = 100
      headers {authorization = "TOKEN", content-type = "application/json"}
      method = post
      pool_size = 8
      request_timeout = 30s
      ssl {enable = false}
      type = http
      url = "URL/acl"
    }
    {type = file, rules = \"""{allow, all, all, ["ann/secret", "site/${client_attrs.site}"]}.\"""}
  ]
}
mqtt.client_attrs_init = [{expression = "nth(1, tokens(clientid, '.'))", set_as_attr = site}]
"""
# Forms that the schemas of EMQX 5 accept, and that its releases have written.
USUAL_FORMS = """
authentication = [
  {mechanism = jwt, algorithm = "hmac-based", secret = s, secret_base64_encoded = false
   use_jwks = false, from = password, acl_claim_name = acl, verify_claims = ""
   disconnect_after_expire = true, precondition = ""}
  {mechanism = password_based, backend = mysql, server = "127.0.0.1:3306", database = mqtt
   password = 123456, auto_reconnect = true, query_timeout = 5s, pool_size = 512
   password_hash_algorithm {name = bcrypt, salt_rounds = 10}
   query = "SELECT password_hash FROM mqtt_user WHERE username = ${username} LIMIT 1"}
  {mechanism = password_based, backend = redis, redis_type = single, server = "127.0.0.1:6379"
   database = 0, password = "", cmd = "HMGET mqtt_user:${username} password_hash salt"
   password_hash_algorithm {name = pbkdf2, mac_fun = sha256, iterations = 4096}
   ssl {enable = true, password = "", ciphers = "", server_name_indication = disable}}
  {mechanism = password_based, backend = ldap, server = "127.0.0.1:389", username = "cn=root"
   password = p, base_dn = "uid=${username},dc=example", request_timeout = 10s
   password_attribute = secret, is_superuser_attribute = isSuperuser}
  {mechanism = password_based, backend = http, method = get, url = "http://127.0.0.1/login"
   body {user = "${username}"}, max_inactive = 10s, max_retries = 5, retry_interval = 1s
   headers {accept = "application/json", "cache-control" = "no-cache", connection = "keep-alive"
            "keep-alive" = "timeout=30, max=1000"}
   ssl {enable = true, cacertfile = "${EMQX_ETC_DIR}/certs/cacert.pem"}}
]
authorization.sources = [
  {type = postgresql, server = "127.0.0.1", database = mqtt, username = u, prepare_statement {}
   query = "SELECT action, permission, topic FROM mqtt_acl where username = ${username}"}
  {type = http, method = post, url = "https://127.0.0.1/acl", headers = ""
   body {password = "${password}", access = "${access}"}
   ssl {enable = true, verify = verify_none, middlebox_comp_mode = true, partial_chain = true}}
  {type = redis, redis_type = single, server = "127.0.0.1", cmd = "HGETALL acl:${username}"}
]
"""
HOMES = """
listeners.tcp.default { mountpoint = "${client_attrs.home}", zone = outside }
mqtt.client_attrs_init = [{expression = clientid, set_as_attr = home}]
authentication = [{mechanism = password_based, backend = http, url = "URL/login"
  body {user = "${.username}", zone = "${zone}", unknown = "${nothing}"}}]
authorization.sources = [{type = http, url = "URL/acl"
  body {mountpoint = "${mountpoint}", protocol = "${proto_name}", zone = "${zone}"}}]
"""
LEFTOVERS = """
authentication = [
  {mechanism = password_based, backend = redis, redis_type = sentinel, sentinel = main
   servers = ["127.0.0.1:26379", "127.0.0.1:26380"], cmd = "HGET user:${username} password_hash"}
  {mechanism = jwt, use_jwks = true, endpoint = "http://127.0.0.1:9/", max_fail_count = 5}
  {mechanism = password_based, backend = http, url = "https://127.0.0.1:9/${username}"
   allowed_hosts = [], hostname_resolution = static, ssl.verify_peer_ext_key_usage = ""}
]
authorization.sources = [
  {type = ldap, server = "127.0.0.1:3890", username = "cn=broker", password = example
   base_dn = "dc=bank", filter = "(uid=${username})", acl_rule_attribute = mqttAclRule}
  {type = redis, redis_type = cluster, servers = "127.0.0.1:7000", server = "127.0.0.1:6379"
   database = 1, compatibility_mode = disabled, cmd = "HGETALL acl:${username}"}
]
connectors.redis.cache.parameters { redis_type = cluster, servers = "127.0.0.1:7000" }
"""


class EmqxBackends(InFolder):
    def bring_text(self, text: str, *files: pathlib.Path) -> str:
        return self.bring("emqx", self.write("cluster.hocon", text), *files, more=("--replace",))

    def chain(self) -> list[str]:
        return [x.get("backend", "jwt") for x in self.settings().get("authentication", [])]

    def check_nothing_is_lost(self, said: str) -> None:
        """Except for the TLS listeners with EMQX's sample certificates."""
        self.assertNotRegex(said, "left out(?!, because it uses sample)|(cannot be|not) carried")
        self.assertEqual({"tcp:default", "ws:default"}, set(self.open_listeners()))

    def test_a_postgresql_login_and_an_http_acl_serve_the_old_users(self) -> None:
        cleanup = self.enterContext(contextlib.ExitStack())
        folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        database = Postgres(pathlib.Path(folder), cleanup)
        database.start()
        digest = hashlib.sha256(b"old passwordpepper").hexdigest()
        database.sql("CREATE TABLE mqtt_user (username TEXT, password_hash TEXT, salt TEXT);"
                     f"INSERT INTO mqtt_user VALUES ('ann', '{digest}', 'pepper')")
        service = self.enterContext(AccessService())
        service.denied_topics.add("ann/secret")
        said = self.bring_text(
            CLUSTER_HOCON.replace("PASSWORD", json.dumps(PASSWORD)).replace("TOKEN", TOKEN)
            .replace("SERVER", f"127.0.0.1:{database.port}").replace("URL", service.url))
        self.check_nothing_is_lost(said)
        self.assertIn("ACL sources in troupe.toml: 3.", said)
        self.assertEqual({"cache_ttl": "2m"}, self.settings()["auth"]["cache"])
        self.assertEqual(64, self.settings()["auth"]["acl"]["cache_entries"])
        with self.serving() as broker:
            for user, password in (("ann", "wrong"), ("eve", "old password"), (None, None)):
                with Probe(broker.port) as client:
                    self.assertFalse(client.logs_in("c", user, password))
            with Probe(broker.port) as client:
                self.assertTrue(client.logs_in("north.7", "ann", "old password"))
                topics = ("ann/a", "ann/secret", "site/north", "site/south", "other")
                self.assertEqual(["ann/a", "site/north"],
                                 [x for x in topics if client.may_publish(x)])

    def test_the_usual_forms_of_emqx_5_are_accepted(self) -> None:
        said = self.bring_text(USUAL_FORMS)
        self.check_nothing_is_lost(said)
        self.assertEqual(1, said.count("verifies the back end's certificate"), said)
        settings = self.settings()
        _, mysql, _, ldap, http = settings["authentication"]
        self.assertEqual(("root", "123456"), (mysql["username"], mysql["password"]))
        self.assertEqual({"password_attribute": "secret", "is_superuser_attribute": "isSuperuser"},
                         ldap["method"])
        self.assertNotIn("ssl", http)
        sources = settings["authorization"]["sources"]
        self.assertEqual(["postgresql", "http", "redis"], [x["type"] for x in sources])
        self.assertEqual("${$}{password}", sources[1]["body"]["password"])

    def test_a_cache_that_is_turned_off_stays_off(self) -> None:
        for section, key in (("authentication_settings", "authentication"),
                             ("authorization", "authorization")):
            self.bring_text(f"authentication = [{JWT}]\n{section}.node_cache.enable = false")
            self.assertEqual({key: False}, self.settings()["auth"]["cache"])

    def test_the_chain_ends_before_an_unsupported_authenticator(self) -> None:
        users = self.write("users.json", '[{"user_id": "a", "password": "b"}]')
        said = self.bring_text(f"authentication = [{JWT}, {MONGODB}, {DATABASE}]", users)
        self.assertRegex(said, "password_based:mongodb is left out.*not supported")
        self.assertNotIn("hunter2", said)
        self.assertEqual(["jwt"], self.chain())
        self.assertNotIn("users", self.settings()["auth"])
        self.bring_text(f"authentication = [{JWT}, {DATABASE}]", users)
        self.assertEqual(["jwt", "built_in_database"], self.chain())
        self.assertEqual("123456", self.settings()["authentication"][0]["secret"])

    def test_a_token_back_end_shows_which_claims_it_does_not_check(self) -> None:
        for claims, expected in (("", ["any", "any"]), ("aud = mqtt", ["any", None]),
                                 ('sub = "${username}"', [None, "any"])):
            self.bring_text(f"authentication = [{JWT[:-1]}, verify_claims {{{claims}}}}}]")
            made, = self.settings()["authentication"]
            self.assertEqual(expected, [made.get("name_claim"), made.get("audience")])

    def test_listeners_close_if_their_first_authenticator_is_left_out(self) -> None:
        for text, opened in (
                (f"authentication = [{MONGODB}, {JWT}]", set()),
                (f'authentication = [{JWT[:-1]}, precondition = "false"}}]', set()),
                (f"authentication = [{JWT}]\nlisteners.ws.default.authentication = [{DATABASE}]",
                 {"tcp:default"}),
                ("mqtt.client_attrs_init = [{expression = username, set_as_attr = tns}]", set()),
                ('mqtt.client_attrs_init = [{expression = "no_such(cn)", set_as_attr = a}]',
                 set())):
            with self.subTest(text):
                self.bring_text(text)
                self.assertEqual(opened, set(self.open_listeners()))
                self.settings()

    def test_a_service_gets_all_placeholders_and_chooses_the_mountpoint(self) -> None:
        homes = {"east": "bank/east/", "office": "", "open": "bank/east", "long": "x" * 2000}

        def answer(request: Request) -> bytes:
            home = homes.get(json.loads(request.body).get("user"))
            return response(200, {"result": "allow", "client_attrs": {"home": home}})

        service = self.enterContext(Service(answer))
        self.check_nothing_is_lost(self.bring_text(HOMES.replace("URL", service.url)))
        with self.serving() as broker, Probe(broker.port) as office, Probe(broker.port) as east:
            for user in ("open", "long", "homeless"):
                with Probe(broker.port) as client:
                    self.assertFalse(client.logs_in("bank/east/", user, "x"), user)
            self.assertTrue(office.logs_in("office", "office", "x") and office.may_subscribe("#"))
            self.assertTrue(east.logs_in("east", "east", "x") and east.may_publish("cash"))
            self.assertEqual("bank/east/cash", office.take(1)[0][0])
        self.assertEqual([{"user": "east", "zone": "outside", "unknown": "${nothing}"},
                          {"mountpoint": "bank/east/", "protocol": "mqtt", "zone": "outside"}],
                         [json.loads(x.body) for x in service.requests[-2:]])

    def test_highly_available_redis_and_leftover_settings_are_accepted(self) -> None:
        self.check_nothing_is_lost(self.bring_text(LEFTOVERS))
        settings = self.settings()
        self.assertEqual("127.0.0.1:26379,127.0.0.1:26380",
                         settings["authentication"][0]["servers"])
        self.assertEqual(["ldap", "redis"],
                         [x["type"] for x in settings["authorization"]["sources"]])
        self.assertIn("cache", settings["connectors"]["redis"])

    def test_an_acl_file_may_have_only_comments(self) -> None:
        acl = self.write("acl.conf", "%% All rules are in the database.\n%% {allow, all}.\n")
        self.bring("emqx", acl)
        self.assertEqual({"no_match": "deny"}, self.rules())
        self.bring_text('authorization { no_match = allow, sources = [{type = file}] }', acl)
        self.assertEqual({"no_match": "allow"}, self.rules())

    def test_no_source_is_kept_after_an_unsupported_one(self) -> None:
        self.bring_text("authorization { no_match = allow, sources = [{type = mongodb}, "
                        '{type = http, url = "http://127.0.0.1:9/"}] }')
        self.assertNotIn("authorization", self.settings())
        self.assertEqual({"no_match": "deny"}, self.rules())


if __name__ == "__main__":
    unittest.main()
