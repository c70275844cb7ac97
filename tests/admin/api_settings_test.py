"""Settings that are changed over HTTP, and how they live beside the file."""

import signal
import socket
import unittest
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker, ConfiguredBroker
from tests.support.client import Client, TlsClient
from tests.support.tls_files import TlsFiles

ANY_PORT = "127.0.0.1:0"
FILE = f'[listeners.tcp.old]\nbind = "{ANY_PORT}"\nmax_connections = 7\n'


class Settings(unittest.TestCase):
    def setUp(self) -> None:
        self.broker: Any = ConfiguredBroker(FILE, http=True)
        self.file = self.broker.configuration
        self.key = administrator(self.broker)
        self.enter()

    def enter(self) -> None:
        self.addCleanup(self.broker.close)
        self.api = self.enterContext(Api(self.broker, self.key))

    def crash(self) -> None:
        self.broker.end(signal.SIGKILL)
        self.broker = Broker(directory=self.broker.directory, http=True,
                             words=("--config", str(self.file)))
        self.enter()

    def ports(self) -> dict[str, int]:
        return {x["id"]: int(x["address"].split(":")[1])
                for x in self.broker.ask("listeners", "list") if x["running"]}

    def create(self, status: int = 200, **settings: Any) -> Any:
        return self.api.post(
            "/listeners", {"type": "tcp", "name": "new", "bind": ANY_PORT, **settings}, status)

    def retains(self, payload: str) -> bool:
        self.api.post("/publish", {"topic": payload, "payload": payload, "qos": 1,
                                   "retain": True}, 202)
        return bool(self.api.ask("GET", f"/mqtt/retainer/message/{payload}")[0] == 200)

    def test_limits_of_retained_messages_last_until_they_are_reset(self) -> None:
        shown = self.api.get("/mqtt/retainer")
        self.api.put("/mqtt/retainer", {**shown, "max_payload_size": 4})
        self.assertEqual("256MB", self.api.get("/audit")["data"][0]["before"]["max_payload_size"])
        for event in (lambda: None, self.broker.reload, self.crash):
            event()
            self.assertEqual((True, False), (self.retains("tiny"), self.retains("too-long")))
        self.assertEqual({"retainer": {"is": "changed", "values": {"max_payload_size": 4}}},
                         self.api.get("/configs_changed")["sections"])
        self.assertEqual({}, self.api.post("/configs_reset/retainer")["sections"])
        self.assertTrue(self.retains("too-long"))

    def test_a_listener_is_made_changed_and_removed(self) -> None:
        made = self.create(tcp_options={"backlog": 64})
        self.assertEqual(("tcp:new", 64), (made["id"], made["tcp_options"]["backlog"]))
        self.assertEqual("ALREADY_EXISTS", self.create(400)["code"])
        self.api.put("/listeners/tcp%3Anew", {**made, "mountpoint": "site/"})
        self.crash()
        with Client(self.ports()["tcp:new"]).connect("c") as client:
            self.assertEqual("site/", self.api.get("/clients/c")["mountpoint"])
            tcp, = self.api.get("/listeners_status")
            self.assertEqual((["tcp:default", "tcp:new", "tcp:old"], 1),
                             (tcp["ids"], tcp["status"]["current_connections"]))
            self.api.delete("/listeners/tcp:new")
            self.assertEqual(14, client.receive()[0])
        self.api.delete("/listeners/tcp:new", 404)
        self.assertEqual({}, self.api.get("/configs_changed")["sections"])

    def test_a_listener_can_be_created_from_a_copy_with_its_defaults(self) -> None:
        made = self.create(namespace="", zone="default")
        changed = self.api.put("/listeners/tcp:new", {**made, "mountpoint": "site/"})
        self.assertEqual(("", "site/"), (changed["namespace"], changed["mountpoint"]))

    def test_a_change_wins_over_the_file_which_has_the_rest(self) -> None:
        self.api.put("/listeners/tcp:old", {"max_connections": 9})
        said = self.broker.reload(FILE + 'mountpoint = "m/"\n')
        self.assertIn("listeners.tcp.old.max_connections: differs from the configuration", said)
        now = self.api.get("/listeners/tcp:old")
        self.assertEqual((9, "m/"), (now["max_connections"], now["mountpoint"]))
        self.broker.reload("# none\n")
        self.api.get("/listeners/tcp:old", 404)

    def test_a_listener_of_the_file_stays_removed(self) -> None:
        self.api.delete("/listeners/tcp:old")
        self.crash()
        self.assertEqual(["tcp:default"], list(self.ports()))
        self.assertEqual("infinity", self.create(name="old")["max_connections"])
        self.api.post("/configs_reset/listeners.tcp.old")
        self.assertEqual(7, self.api.get("/listeners/tcp:old")["max_connections"])

    def test_other_listeners_stay_as_they_are(self) -> None:
        self.api.post("/listeners/tcp:old/stop")
        with Client(self.broker.port).connect("stays") as client:
            self.assertFalse(self.create(enable=False)["status"]["running"])
            self.api.put("/listeners/tcp:new", {"enable": True})
            self.assertEqual({"tcp:default", "tcp:new"}, set(self.ports()))
            client.ping()

    def test_who_starts_a_disabled_listener_is_told_how(self) -> None:
        self.create(enable=False)
        said = self.api.post("/listeners/tcp:new/start", status=400)
        self.assertIn('{"enable":true}', said["message"])

    def test_an_object_is_no_size(self) -> None:
        self.api.put("/mqtt/retainer", {"max_payload_size": {"MB": 1}}, 400)

    def test_mistakes_are_named_and_change_nothing(self) -> None:
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        cases: list[tuple[dict[str, Any], str]] = [
            ({"max_conections": 1}, "did you mean max_connections?"),
            ({"max_connections": "many"}, "max_connections: expected an integer"),
            ({"max_connections": [1]}, "found an array"),
            ({"name": "a.b"}, "lower-case letters"),
            ({"type": "quic"}, "type has to be"),
            ({"type": "ssl"}, "certfile"),
            ({"mountpoint": "x" * 300_000}, "256KB"),
            ({"bind": f"127.0.0.1:{taken.getsockname()[1]}"}, "cannot listen")]
        for settings, words in cases:
            self.assertIn(words, self.create(400, **settings)["message"])
        self.api.post("/listeners", [], 400)
        self.api.put("/listeners/tcp:none", {}, 404)
        self.api.put("/listeners/tcp:old", {"name": "other"}, 400)
        self.api.put("/mqtt/retainer", {"max_payload_size": "1TB"}, 400)
        self.api.post("/configs_reset/mqt", None, 400)
        self.assertEqual({}, self.api.get("/configs_changed")["sections"])
        self.assertEqual({"tcp:default", "tcp:old"}, set(self.ports()))

    def test_changes_that_cannot_be_in_force_open_no_door(self) -> None:
        tls = TlsFiles(self.broker.directory / "tls")
        made = self.create(type="ssl", ssl_options={
            "certfile": str(tls.certificate), "keyfile": str(tls.key), "password": "hush"})
        self.api.delete("/listeners/tcp:old")
        for shown in (made, self.api.get("/configs_changed"), self.api.get("/audit")):
            self.assertNotIn("hush", str(shown))
        aside = tls.key.rename(tls.directory / "aside")
        self.crash()
        self.assertEqual(["tcp:default"], list(self.ports()))
        node, = self.api.get("/configs_changed")["nodes"]
        self.assertIn("server.key", node["problems"][0])
        aside.rename(tls.key)
        self.broker.ask("reload")
        self.assertEqual({"tcp:default", "ssl:new"}, set(self.ports()))
        with TlsClient(self.ports()["ssl:new"], tls.ca) as client:
            client.connect("secure")


if __name__ == "__main__":
    unittest.main()
