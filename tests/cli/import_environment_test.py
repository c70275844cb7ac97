#!/usr/bin/env python3
"""`troupe import emqx` with files of variables and Compose files."""

import resource
import subprocess
import unittest

from tests.auth.backends.service import login
from tests.cli.import_case import EXIT_CONFIGURATION, InFolder
from tests.support.broker import IS_SANITIZED, PROGRAM
from tests.support.tiers import long_tier

CLUSTER = """x-shared: &shared
  image: emqx/emqx:${VERSION}
  env_file: [broker.env, {path: absent.env, required: false}]
  volumes:
    - $PWD/conf/main.hocon:/opt/emqx/data/configs/cluster.hocon:ro
    - {type: bind, source: ./conf/rights, target: /opt/emqx/etc/acl.conf}
  environment:
    EMQX_MQTT__MAX_INFLIGHT: ${WINDOW:-7}
    EMQX_LISTENERS__TCP__DEFAULT__MOUNTPOINT: site/$${username}/
    EMQX_DASHBOARD__DEFAULT_PASSWORD: ${NOWHERE}
    EMQX_ALLOW_ANONYMOUS: "true"
services:
  app: {image: shop, environment: [EMQX_MQTT__MAX_INFLIGHT=1]}
  one: {<<: *shared}
  two: *shared
"""


def compose(version: str, *variables: str, more: str = "") -> str:
    return (f"services:\n  mq:\n    image: emqx/emqx:{version}\n    {more}\n    environment:\n"
            + "".join(f"      - {x}\n" for x in variables))


class Environment(InFolder):
    def convert(self, text: str, *options: str, code: int = 0) -> str:
        return self.bring("emqx", self.write("compose.yaml", text), code=code,
                          more=("--replace", *options))

    def test_variables_override_the_files_of_emqx_5(self) -> None:
        conf = self.write("emqx.conf", "mqtt.max_inflight = 5\nauthentication {\n"
                          "mechanism = jwt, algorithm = hmac-based, secret = old }\n")
        said = self.bring("emqx", conf, self.write("variables", "\ufeff" + "\r\n".join([
            "# comment", "export EMQX_MQTT__MAX_INFLIGHT=9 # more", "PATH=/bin",
            "EMQX_AUTHENTICATION=", "EMQX_AUTHENTICATION__1__SECRET=new#$ecret",
            "EMQX_LISTENERS__WS__DEFAULT='{", "enable = false }'", "EMQX_HOST=a"])))
        got = self.settings()
        self.assertEqual(9, got["mqtt"]["max_inflight"])
        self.assertEqual(["new#$ecret"], [x["secret"] for x in got["authentication"]])
        self.assertEqual({"tcp:default"}, set(self.open_listeners()))
        self.assertIn("variables:8: EMQX_HOST", said)

    def test_compose_brings_its_variables_and_mounted_files(self) -> None:
        self.write(".env", "VERSION=5.8.0\nEMQX_MQTT__MAX_TOPIC_ALIAS=1\n")
        self.write("broker.env", "EMQX_MQTT__MAX_INFLIGHT=2\nEMQX_MQTT__MAX_TOPIC_LEVELS=20\n")
        self.write("conf/main.hocon", "mqtt { max_inflight = 3, max_topic_alias = 30 }\n")
        self.write("conf/rights", '{allow, all, publish, ["up/#"]}.\n')
        self.assertIn("EMQX 5 ignores it too", self.convert(CLUSTER))
        got = self.settings()
        self.assertEqual([7, 20, 30], [
            got["mqtt"][x] for x in ("max_inflight", "max_topic_levels", "max_topic_alias")])
        self.assertEqual("site/${username}/", got["listeners"]["tcp"]["default"]["mountpoint"])
        self.assertEqual([["up/#"]], [x["topics"] for x in self.rules()["rule"]])
        self.write("compose.override.yaml",
                   "services: {two: {environment: [EMQX_MQTT__MAX_INFLIGHT=8]}}")
        self.assertIn("--service", self.convert(CLUSTER, code=EXIT_CONFIGURATION))
        self.convert(CLUSTER, "--service", "two")
        self.assertEqual(8, self.settings()["mqtt"]["max_inflight"])

    def test_a_variable_of_emqx_4_replaces_or_unsets_a_line_of_a_plugin(self) -> None:
        text = compose("4.4.19", "EMQX_LOADED_PLUGINS=emqx_recon | emqx_auth_http",
                       "EMQX_AUTH__HTTP__AUTH_REQ__URL=http://127.0.0.1:9/new",
                       "EMQX_AUTH__HTTP__ACL_REQ__URL=")
        self.assertIn("emqx_auth_http.conf", self.convert(text))
        self.assertEqual({"no_match": "deny"}, self.rules())
        self.write("emqx_auth_http.conf", "".join(
            f"auth.http.{x}.url = http://127.0.0.1:9/old\nauth.http.{x}.params = u=%u\n"
            for x in ("auth_req", "acl_req")))
        self.convert(text)
        got = self.settings()
        self.assertEqual(["http://127.0.0.1:9/new"], [x["url"] for x in got["authentication"]])
        self.assertNotIn("sources", got.get("authorization", {}))
        self.assertEqual("allow", self.rules()["no_match"])

    def test_the_note_that_stops_clients_is_first_and_cites_the_variable(self) -> None:
        lines = self.convert(compose("4.4.19", "EMQX_LOADED_PLUGINS=emqx_auth_http")).splitlines()
        self.assertRegex(lines[0], r"compose\.yaml:6: .*nobody may publish")
        self.assertTrue(any(x.startswith("The ACL is incomplete") for x in lines), lines)
        self.assertRegex(self.convert(compose("4.4.19", "EMQX_LOADED_MODULES=own")),
                         r"compose\.yaml:6: all listeners .*: the module own")

    def test_a_port_on_loopback_stays_there(self) -> None:
        for version in ("4.4.19", "5.8.0"):
            said = self.convert(compose(version, more="ports: [1883, '127.0.0.1:8083:8083']"))
            self.assertIn("yaml:4: listeners.ws.default.bind is 127.0.0.1:8083", said)
            self.assertEqual({"tcp:default": "0.0.0.0:1883", "ws:default": "127.0.0.1:8083"},
                             self.open_listeners())

    @long_tier
    def test_each_form_of_ports_decides_about_the_address(self) -> None:
        for more, host in {
                "": "127.0.0.1", "network_mode: host": "0.0.0.0",
                "ports: ['80:8083/tcp']": "0.0.0.0", "ports: ['8083:80', 8083/udp]": "127.0.0.1",
                "ports: ['[::1]::8083']": "[::1]", "ports: [{target: 8083}]": "0.0.0.0",
                "ports: ['${IP:-127.0.0.2}:80-84:8080-8084']": "127.0.0.2",
                "ports: [{target: 8083, published: 80, host_ip: '::1'}]": "[::1]",
                "ports: ['127.0.0.1:80:8083', '81:8083']": "0.0.0.0"}.items():
            self.convert(compose("5.8.0", more=more))
            self.assertEqual(host + ":8083", self.open_listeners()["ws:default"], more)
        for ports in ("!override ['127.0.0.1::8083']", "!reset []"):
            self.write("compose.override.yaml", f"services:\n  mq:\n    ports: {ports}\n")
            self.convert(compose("5.8.0", more="ports: [8083]"))
            self.assertEqual("127.0.0.1:8083", self.open_listeners()["ws:default"], ports)

    @long_tier
    def test_a_new_container_of_emqx_4_has_the_users_of_its_variables(self) -> None:
        variables = ("EMQX_ALLOW_ANONYMOUS=false", "EMQX_LOADED_PLUGINS=emqx_auth_mnesia",
                     "EMQX_AUTH__USER__1__USERNAME=ann", "EMQX_AUTH__USER__1__PASSWORD=right")
        self.convert(compose("latest", *variables))
        with self.serving() as broker:
            self.assertEqual([0, 0x86, 0x87], [
                login(broker.port, *x) for x in (("ann", "right"), ("ann", "x"), (None, None))])
        self.assertIn("import_file", self.settings()["auth"]["users"])
        self.convert(compose("4.4.19", *variables, more="volumes: ['kept:/opt/emqx/data']"))
        self.assertNotIn("import_file", self.settings()["auth"]["users"])

    @long_tier
    def test_the_image_of_emqx_4_has_its_own_connection_limits_and_acl(self) -> None:
        self.write("own.conf", "allow_anonymous = true\nacl_file = etc/acl.conf\n"
                   "listener.tcp.external = 1883\nlistener.ws.external = 8083\n")
        self.convert(compose("4.4.19", "EMQX_LISTENER__WS__EXTERNAL__MAX_CONNECTIONS=7",
                             more="volumes: ['./own.conf:/opt/emqx/etc/emqx.conf']"))
        self.assertEqual([1_024_000, 7], [
            self.settings()["listeners"][x]["default"]["max_connections"] for x in ("tcp", "ws")])
        self.assertIn("$SYS/#", str(self.rules()))
        self.assertNotIn("+/#", str(self.rules()))

    @long_tier
    def test_the_tag_of_the_image_decides_about_defaults(self) -> None:
        for text, expected in {
                compose("5.7.2"): ("30s", "allow"), compose("5.8"): (None, "allow"),
                compose("5.10.3-rc.1"): (None, "allow"), compose("5"): (None, "allow"),
                compose("6.0.0"): (None, "deny"), compose("latest"): (None, "deny"),
                compose("5.0.4", "EMQX_MQTT__RETRY_INTERVAL=9s",
                        "EMQX_AUTHORIZATION__NO_MATCH=deny"): ("9s", "deny"),
                compose("5.8.0", "EMQX_AUTHORIZATION__SOURCES__1__TYPE=mongodb"): (None, "deny"),
                compose("5.8.0", "EMQX_AUTHORIZATION__SOURCES=[]",
                        more="volumes: ['kept:/opt/emqx/data']"): (None, "deny")}.items():
            self.convert(text)
            self.assertEqual(expected, (self.settings()["mqtt"].get("retry_interval"),
                                        self.rules()["no_match"]), text)

    @long_tier
    def test_null_is_the_default_and_a_rate_without_a_time_is_per_second(self) -> None:
        self.bring("emqx", self.write("emqx.conf", """mqtt.response_information = null
            listeners.tcp.default { mountpoint = null, max_conn_rate = 200, bytes_rate = 1MB }
            listeners.ws.default { mountpoint = "null", max_conn_rate = infinity }"""))
        got = self.settings()
        self.assertNotIn("response_information", got["mqtt"])
        self.assertEqual([[None, "200/s", "1MB/s"], ["null", "infinity", None]], [
            [got["listeners"][kind]["default"].get(x)
             for x in ("mountpoint", "max_conn_rate", "bytes_rate")] for kind in ("tcp", "ws")])

    @long_tier
    def test_files_that_cannot_be_seen_close_the_listeners(self) -> None:
        self.convert(compose("5.8.0"))
        self.assertIn("tcp:default", self.open_listeners())
        for more in ("build: .", "volumes: ['kept:/opt/emqx/data']",
                     "volumes: ['./gone.conf:/opt/emqx/etc/emqx.conf']"):
            self.convert(compose("5.8.0", more=more))
            self.assertEqual({}, self.open_listeners(), more)

    @long_tier
    def test_what_is_unclear_is_refused_with_its_place(self) -> None:
        for text, expected in {
                compose("5.8.0", "EMQX_AUTHENTICATION__1__SECRET=hunter2$KEY"): "yaml:6: EMQX_",
                compose("5.8.0", "EMQX_A__B=${hunter2"): "yaml:6: a ${ is not closed",
                compose("5.8.0", more="env_file: gone.env"): "gone.env is missing",
                compose("${TAG}"): "yaml:3: the image needs ${TAG}",
                compose("5.8.0", more="ports: ['$IP:80:8083']"): "yaml:4: the port needs ${IP}",
                compose("5.8.0", more="extends: base"): "docker compose config",
                compose("latest", "EMQX_ACL_NOMATCH=deny", "EMQX_ZONES__A__B=1"): "a version",
                "services: &s {<<: *s, app: {image: shop}}": "the services are app",
                "services: [hunter2": "not valid YAML", "kind: Pod": "no services",
                "[" * 100_000: "brackets"}.items():
            said = self.convert(text, code=EXIT_CONFIGURATION)
            self.assertIn(expected, said)
            self.assertNotIn("hunter2", said)
        self.assertFalse(self.made.exists())


def lines(pattern: str, count: int) -> str:
    return "".join(pattern.replace("@", str(i)) + "\n" for i in range(count))


class Limits(InFolder):
    def convert(self, files: dict[str, str], code: int) -> str:
        """Imports the first file within five seconds of CPU time."""
        first, *_ = (self.write(name, text) for name, text in files.items())
        seconds = 100 if IS_SANITIZED else 5
        done = subprocess.run(
            [PROGRAM, "import", "emqx", first, "--replace", "--output", self.made],
            capture_output=True, text=True,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds)))
        self.assertEqual(code, done.returncode, done.stderr[-1_000:])
        return done.stdout + done.stderr

    def test_what_exceeds_a_limit_is_refused_quickly(self) -> None:
        own, long = compose("5.8.0"), "x" * 100_000
        shared = "x-a: &a\n  environment:\n" + lines("    V@: x", 5_000) + own
        for expected, files in (
                ("x.env: has more than 1 MB", {"x.env": lines("EMQX_A__B@=1", 95_000)}),
                ("x.env:10001: the file has more than 10,000", {"x.env": lines("EMQX_@=", 10_001)}),
                (".env:154: the files have more than 16 MB",
                 {"compose.yaml": own, ".env": f"A={long}\n" + lines("B@=$A", 70_000)}),
                ("16 MB", {"compose.yaml": compose("5.8.0", more="env_file:\n" + lines(
                    "      - a.env", 9_000)), ".env": "", "a.env": f"#{long}"}),
                ("16 MB", {"compose.yaml": f"x: &a {long}\n" + own + lines("      - *a", 9_000)}),
                ("200,000 entries", {"compose.yaml": shared + lines("  s@: *a", 900)}),
                ("1,000 services", {"compose.yaml": own + lines("  s@:", 90_000)}),
                ("anchors", {"compose.yaml": lines("- &a@", 90_000)}),
                ("%TAG", {"compose.yaml": f"%TAG !a! {long}\n---\n" + lines("- !a!b", 90_000)}),
                ("64 MB", {"x.env": f"EMQX_MQTT__{long}=" + "{"
                           + lines("a@=1", 5_000).replace("\n", ",") + "}"})):
            with self.subTest(expected):
                self.assertIn(expected, self.convert(files, EXIT_CONFIGURATION))
        self.assertFalse(self.made.exists())

    @long_tier
    def test_the_time_grows_with_the_number_of_variables_and_not_with_its_square(self) -> None:
        last = "EMQX_MQTT__MAX_INFLIGHT=9"
        keys = lines("a@=1", 90_000).replace("\n", ",")
        items = lines("      - EMQX_LOG__@=1", 35_000)
        for files in ({"compose.yaml": compose("5.8.0", last) + items},
                      {"x.env": "\n" * 700_000 + lines('EMQX_LOG__A@={}', 9_999) + last},
                      {"x.env": f"EMQX_LOG={{{keys}}}\n{last}"},
                      {"x.env": f"EMQX_LOG={{{'a+=1,' * 90_000}}}\n{last}"}):
            with self.subTest(str(files)[:60]):
                self.convert(files, 0)
                self.assertEqual(9, self.settings()["mqtt"]["max_inflight"])


if __name__ == "__main__":
    unittest.main()
