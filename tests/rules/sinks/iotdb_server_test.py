"""Sinks into Apache IoTDB itself. iotdb_test.py has TLS and the answers of other servers."""

import contextlib
import pathlib
import unittest
from collections.abc import Iterator

from tests.rules.sinks import iotdb_server, iotdb_times
from tests.rules.sinks.iotdb_server import ask, execute
from tests.support.isolation import isolate_network
from tests.support.targets.target import WRONG_PASSWORD, Arrival, Fault, Json, Target
from tests.support.waiting import eventually

PASSWORD = "s3cret_of_tests"  # IoTDB allows no spaces


def setUpModule() -> None:
    iotdb_server.JAVA.class_path  # Maven needs the machine's network.
    isolate_network()


@contextlib.contextmanager
def between(first: str, last: str) -> Iterator[None]:
    execute(first)
    try:
        yield
    finally:
        execute(last)


def rows(statement: str) -> list[tuple[object, ...]]:
    """Empty while the server cannot answer, as after a restart."""
    return list(zip(*ask("query", statement).get("values", ())))


class IoTDB(Target):
    """A place has the device `d`, and a message's number is its time there."""

    type = "iotdb"
    keeps_order = False
    fields = (Target.fields + ","
              " CASE WHEN payload.text = 'poison' THEN 'text' ELSE 'int64' END AS n_type,"
              " CASE WHEN payload.text = 'indigestible' THEN 'time' ELSE 'n' END AS n_name")

    def start(self) -> None:
        self.node = iotdb_server.start(self.folder, self.cleanup)
        execute("create database root.sinks")
        execute(f"create user troupe '{PASSWORD}'")
        self.network.lead_to(iotdb_server.REST_PORT)

    def connector(self) -> Json:
        return {"base_url": f"http://{self.network.address}",
                "authentication": {"username": "troupe", "password": PASSWORD}}

    def refused_connector(self) -> Json:
        return {**self.connector(),
                "authentication": {"username": "troupe", "password": WRONG_PASSWORD}}

    def prepare(self, place: str) -> Json:
        execute(f"grant WRITE_DATA, WRITE_SCHEMA on root.sinks.{place}.** to user troupe")
        return {"device_id": f"root.sinks.{place}.d", "data": [
            {"measurement": "${n_name}", "data_type": "${n_type}", "value": "${n}",
             "timestamp": "${n}"},
            {"measurement": "said", "data_type": "text", "value": "${text}", "timestamp": "${n}"}]}

    def arrived(self, place: str) -> list[Arrival]:
        # IoTDB keeps the other values of a row whose `n` it rejects.
        return [Arrival(n, str(text)) for n, text in rows(
            f"select n, said from root.sinks.{place}.d") if isinstance(n, int)]

    def tls_connector(self, ca: pathlib.Path) -> Json:
        raise unittest.SkipTest("IoTDB serves either HTTP or HTTPS; iotdb_test.py covers TLS")

    def down(self, place: str) -> Fault:
        return self.node.down()

    def full(self, place: str) -> Fault:
        """IoTDB enters this state when its disk is full."""
        return between("set system to readonly", "set system to running")

    def wrong(self, place: str) -> Fault:
        return self.without("WRITE_DATA", place)

    def without(self, right: str, place: str) -> Fault:
        on = f"{right} on root.sinks.{place}.**"
        return between(f"revoke {on} from user troupe", f"grant {on} to user troupe")

    def rejected_text(self, place: str) -> str:
        return "poison"

    def rejecting(self, place: str) -> Fault:
        return between(f"set ttl to root.sinks.{place}.** 1000",
                       f"unset ttl from root.sinks.{place}.**")

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        yield "indigestible"


class Tests(iotdb_times.Suite):
    target_class = IoTDB
    target: IoTDB

    def values_of(self, place: str) -> list[object]:
        return [n for n, in rows(f"select n from root.sinks.{place}.d")]

    def test_each_type_arrives_with_its_value(self) -> None:
        values = {"boolean": True, "int32": -2**31, "int64": 2**63 - 1, "float": 0.5,
                  "double": 1.23456789e-7, "text": "a\0b"}
        parameters = {**self.target.prepare("types"), "is_aligned": True, "data": [
            {"measurement": f"a_{x}", "data_type": x, "value": f"${{payload.{x}}}"}
            for x in values]}
        with self.sink("types", parameters, fields="SELECT payload") as sink:
            sink.publish(values)
            statement = f"select {', '.join(f'a_{x}' for x in values)} from root.sinks.types.d"
            self.assertEqual(eventually(lambda: rows(statement), sink.state),
                             [tuple(values.values())])

    def test_any_name_is_one_level_and_an_impossible_path_is_a_dead_letter(self) -> None:
        names = ["7", "1d", "true", "NaN", "1e5", "a.b", "a`b", "**", "a b", "a\\", "温度",
                 "select"]
        parameters = {**self.target.prepare("names"), "device_id": "root.sinks.names.${name}",
                      "data": [{"measurement": "n", "data_type": "int32", "value": "${n}"}]}
        execute("create timeseries root.sinks.names.series with datatype=INT32")
        with self.sink("names", parameters, fields="SELECT payload.name AS name, payload.n AS n",
                       resource_opts={"dead_letter_after": "1h"}) as sink:
            sink.publish(*({"name": x, "n": 1} for x in (names[-1], "series", "Root", *names)))
            reasons = str([x["reason"] for x in sink.dead_letters(2)])
            self.assertIn("already exist", reasons)
            self.assertIn("cannot be a level", reasons)
            eventually(lambda: len(rows("show devices root.sinks.names.*")) == len(names),
                       sink.state)
            # A second batch finds the times of the first, whatever the device is called.
            sink.enable("false")
            self.operator.expect(200, "PUT", "/rules/names", {
                "sql": 'FOREACH payload.all DO item AS name, 2 AS n FROM "sinks/names/#"'})
            sink.publish({"all": names * 2})
            self.operator.expect(200, "PUT", f"/actions/{sink.id}", {
                "connector": "names", "parameters": parameters, "enable": True,
                "resource_opts": {"batch_size": len(names)}})
            eventually(lambda: len(rows("select n from root.sinks.names.* where n = 2 "
                                        "align by device")) == 2 * len(names), sink.state)

    def test_a_missing_right_to_create_series_raises_the_alarm_at_once(self) -> None:
        with self.sink("no_schema", self.target.prepare("no_schema")) as sink:
            with self.target.without("WRITE_SCHEMA", sink.place):
                sink.publish({"n": 1, "text": "first"})
                # An outage would raise it after a minute.
                eventually(lambda: "WRITE_SCHEMA" in str(
                    self.operator.expect(200, "GET", "/alarms?activated=true")), sink.state, 50)
            eventually(lambda: self.target.arrived(sink.place) == [(1, "first")], sink.state)


if __name__ == "__main__":
    unittest.main()
