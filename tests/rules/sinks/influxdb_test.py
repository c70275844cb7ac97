"""Sinks into InfluxDB 1; a gateway before it has TLS and the write call of API 2."""

import contextlib
import http.client
import json
import pathlib
import unittest
import urllib.parse
from collections.abc import Iterator
from typing import Any

from scripts.free_ports import free_port
from tests.rules.sinks import suite
from tests.rules.sinks.web_target import basic
from tests.support.targets.daemon import Daemon
from tests.support.targets.target import PASSWORD, WRONG_PASSWORD, Arrival, Fault, Json, Target
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import PATIENCE, eventually

CONFIGURATION = """
reporting-enabled = false
bind-address = "127.0.0.1:0"
[meta]
dir = "{folder}/meta"
[data]
dir = "{folder}/data"
wal-dir = "{folder}/wal"
[monitor]
store-enabled = false
[http]
bind-address = "127.0.0.1:{port}"
auth-enabled = true
log-enabled = false
"""


class InfluxDB(Target):
    type = "influxdb"
    exactly_once = True  # a repeat overwrites
    keeps_order = False
    last_request = b"reading-"
    fields = ("SELECT payload.n AS n, "  # see `rejected_text`
              "CASE payload.text WHEN '42' THEN 42 ELSE payload.text END AS text")

    def start(self) -> None:
        self.port = free_port()
        file = self.folder / "influxdb.conf"
        file.write_text(CONFIGURATION.format(folder=self.folder, port=self.port))
        self.server = self.cleanup.enter_context(Daemon(
            ["influxd", "-config", file], self.folder, lambda: self.post("/query")))
        quoted = PASSWORD.replace("\\", "\\\\").replace("'", "\\'")
        self.query(f"CREATE USER chief WITH PASSWORD '{quoted}' WITH ALL PRIVILEGES")
        self.query(f"CREATE DATABASE plant; CREATE USER writer WITH PASSWORD '{quoted}';"
                   "GRANT WRITE ON plant TO writer")
        self.gateway = self.cleanup.enter_context(web_server(self.as_api_2, self.tls))
        self.network.lead_to(self.port)

    def post(self, target: str, body: bytes = b"") -> Answer:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, PATIENCE)) as to:
            to.request("POST", target, body, {"Authorization": basic("chief")})
            answer = to.getresponse()
            return answer.status, answer.read().decode()

    def query(self, statements: str) -> list[Any]:
        status, text = self.post(f"/query?db=plant&q={urllib.parse.quote(statements)}")
        assert status == 200 and '"error":' not in text, text
        series = json.loads(text)["results"][0].get("series", [])
        return [row for x in series for row in x["values"]]

    def as_api_2(self, request: Request) -> Answer:
        assert request.target == "/api/v2/write?bucket=plant&org=R%26D"
        assert request.headers["authorization"] == f"Token {PASSWORD}"
        return self.post("/write?db=plant", request.body)

    def connector(self, **changed: str) -> Json:
        return {"server": self.network.address, "parameters": {
            "influxdb_type": "influxdb_api_v1", "database": "plant", "username": "writer",
            "password": PASSWORD, **changed}}

    def refused_connector(self) -> Json:
        return self.connector(password=WRONG_PASSWORD)

    def tls_connector(self, ca: pathlib.Path) -> Json:
        return {"server": f"127.0.0.1:{self.gateway.port}", **self.mutual_tls(ca),
                "parameters": {"org": "R&D", "bucket": "plant", "token": PASSWORD}}

    def prepare(self, place: str) -> Json:
        """One series, which gets many points in the same millisecond."""
        return {"write_syntax": place + " n=${n}i,text=${text}"}

    def arrived(self, place: str) -> list[Arrival]:
        """InfluxDB stores the fields of a point one by one, so a query may see only some."""
        rows = self.query(f"SELECT n, text FROM {place}")
        return [Arrival(n, text) for _, n, text in rows if n is not None and text is not None]

    def down(self, place: str) -> Fault:
        return self.server.down()

    @contextlib.contextmanager
    def full(self, place: str) -> Iterator[None]:
        limit = "INFLUXDB_DATA_CACHE_MAX_MEMORY_SIZE"
        with self.server.down():
            self.server.env[limit] = "1"
        try:
            yield
        finally:
            with self.server.down():
                del self.server.env[limit]

    @contextlib.contextmanager
    def wrong(self, place: str) -> Iterator[None]:
        self.query("REVOKE WRITE ON plant FROM writer")
        try:
            yield
        finally:
            self.query("GRANT WRITE ON plant TO writer")

    @contextlib.contextmanager
    def rejecting(self, place: str) -> Iterator[None]:
        """The answer of InfluxDB 3 while its write-ahead log is full."""
        with web_server(lambda _: (400, '{"error": "wal buffer is full"}')) as full:
            self.network.lead_to(full.port)
            self.network.call(self.network.proxy.reset)
            try:
                yield
            finally:
                self.network.lead_to(self.port)
                self.network.call(self.network.proxy.reset)

    def rejected_text(self, place: str) -> str:
        return "42"  # a number, in a field of texts


class Tests(suite.Suite):
    target_class = InfluxDB
    target: InfluxDB

    def test_hostile_text_stays_within_its_tag(self) -> None:
        with self.flow("in_tag", {"write_syntax": "in_tag,text=${text} n=${n}i"}) as (sink, source):
            for text in ('a,b=c n=0i "', "back\\slash", "温度"):
                source.say(text)
            self.rejects(sink, source, "a n=0i\nin_tag,text=b")

    def test_a_string_of_digits_stays_a_string_and_a_raw_payload_may_be_a_number(self) -> None:
        parameters = {"write_syntax": "cards card=${payload.card},raw=${payload}"}
        with self.sink("cards", parameters, fields="SELECT *") as sink:
            sink.publish(b"21.5")
            eventually(lambda: self.target.query("SELECT raw FROM cards"), sink.state)
        self.assertEqual(self.target.query("SELECT raw FROM cards")[0][1], 21.5)
        parameters = {"write_syntax": "cards card=${payload.card}"}
        with self.sink("cards", parameters, fields="SELECT *") as sink:
            sink.publish({"card": "6222020200112233445"})
            rows = eventually(lambda: self.target.query("SELECT card FROM cards"), sink.state)
        self.assertEqual(rows[0][1], "6222020200112233445")

    def test_a_probe_finds_that_there_is_no_such_database(self) -> None:
        self.assertIn("database not found", self.refusal_of(self.target.connector(database="no")))


if __name__ == "__main__":
    unittest.main()
