"""Sinks into a stand-in for TDengine, made after the documentation of its REST interface."""

import json
import re
import unittest

from tests.rules.sinks import suite
from tests.rules.sinks.web_target import WebTarget, basic
from tests.support.targets.target import Arrival, Json
from tests.support.targets.threaded_server import Answer, Request

ROW = re.compile(
    r" t_(\w+) USING s TAGS \(1\) VALUES \((\d+), (\d+), '((?:[^'\\]|\\['\"\\])*)'\)")


def error(code: int, text: str) -> Answer:
    return 200, json.dumps({"code": code, "desc": text})


class TDengine(WebTarget):
    type = "tdengine"
    when_taken = 200, '{"code": 0, "data": [[1]], "rows": 1}'
    when_full = error(0x012A, "No enough disk space")
    when_wrong = error(0x2603, "Table does not exist")
    when_rejected = error(0x0224, "Value out of range")
    when_rejecting = error(0x0216, "syntax error near 'VALUE'")
    when_failing = error(0x0200, "Invalid operation")

    def start(self) -> None:
        self.times: set[tuple[str, int, int]] = set()  # with the place and the number of each row
        super().start()

    def settings(self, url: str, password: str) -> Json:
        return {"server": url.split("//")[1], "password": password}

    def prepare(self, place: str) -> Json:
        return {"database": "plant", "sql": f"insert into t_{place} USING s TAGS (1) "
                                            "VALUES (${unique_ns}, ${n}, '${text}');"}

    def answer(self, request: Request) -> Answer:
        if request.headers["authorization"] != basic("root"):
            return error(0x0357, "Authentication failure")
        statement = request.body.decode()
        if statement.startswith(("SELECT ", "SHOW ")):
            return self.when_taken
        if ROW.sub("", statement) != "INSERT INTO":
            return error(0x2600, f"syntax error in {statement}")
        assert request.target == "/rest/sql/plant"
        rows = ROW.findall(statement)
        self.times.update((place, int(n), int(time_ns)) for place, time_ns, n, _ in rows)
        return self.take_rows([(place, Arrival(int(n), re.sub(r"\\(.)", r"\1", text)))
                               for place, _, n, text in rows])


class Tests(suite.Suite):
    target_class = TDengine
    target: TDengine

    def test_each_reading_has_a_timestamp_of_its_own_which_a_retry_keeps(self) -> None:
        with self.flow("times") as (sink, publisher):
            self.target.cut(sink.place)
            self.assertEqual([], self.operator.expect(200, "GET", "/rules/times")["warnings"])
        times = [time_ns for place, _, time_ns in self.target.times if place == "times"]
        self.assertEqual([len(publisher.texts)] * 2, [len(times), len(set(times))])

    def test_a_page_of_another_server_is_no_acknowledgement(self) -> None:
        self.stands_still_during("other_server", lambda x: self.target.answering(x, (200, "<p>")))


if __name__ == "__main__":
    unittest.main()
