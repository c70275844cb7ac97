"""Sinks into a stand-in for the REST interface of Apache IoTDB.

iotdb_server_test.py runs the same suite against the real server, in the tier long.
"""

import collections
import json
import re
import unittest

from tests.rules.sinks import iotdb_times
from tests.rules.sinks.web_target import WebTarget, basic
from tests.support.targets.target import Arrival, Json
from tests.support.targets.threaded_server import Answer, Request


def status(code: int, text: str) -> Answer:
    return 200, json.dumps({"code": code, "message": text})


class IoTDB(WebTarget):
    type = "iotdb"
    when_taken = status(200, "SUCCESS_STATUS")
    when_full = status(611, "DISK_SPACE_INSUFFICIENT")
    when_wrong = status(500, "DATABASE_NOT_EXIST")
    when_rejected = status(614, "DATA_TYPE_MISMATCH")
    when_rejecting = status(607, "OUT_OF_TTL")
    when_failing = status(701, "SEMANTIC_ERROR")

    def start(self) -> None:
        self.rows: dict[str, dict[int, Json]] = collections.defaultdict(dict)  # by device and time
        super().start()

    def settings(self, url: str, password: str) -> Json:
        return {"base_url": f"{url}/", "iotdb_version": "v1.3.x",
                "authentication": {"username": "root", "password": password}}

    def prepare(self, place: str) -> Json:
        return {"device_id": f"root.{place}.${{topic}}", "data": [
            {"measurement": "n", "data_type": "int64", "value": "${n}"},
            {"measurement": "said", "data_type": "text", "value": "${text}"}]}

    def answer(self, request: Request) -> Answer:
        if request.headers["authorization"] != basic("root"):
            return 401, status(801, "WRONG_LOGIN_PASSWORD")[1]
        body = json.loads(request.body)
        if request.target == "/rest/v2/query":
            return 200, json.dumps(self.query(body["sql"]))
        assert request.target == "/rest/v2/insertRecords"
        rows = [(device.replace("`", ""), time, dict(zip(names, values, strict=True)))
                for device, time, names, values in zip(
                    body["devices"], body["timestamps"], body["measurements_list"],
                    body["values_list"], strict=True)]
        types = {"n": "INT64", "said": "TEXT", "troupe_id": "INT64"}
        assert body["data_types_list"] == [[types[x] for x in row] for *_, row in rows]
        answer = self.take_rows([(device.split(".")[1], Arrival(row["n"], row.get("said", "")))
                                 for device, _, row in rows])
        for device, time, row in rows if answer == self.when_taken else ():
            self.rows[device][time] = row
        return answer

    def query(self, statement: str) -> Json:
        if statement == "count databases":
            return {"column_names": ["count"], "values": [[1]]}
        asked = re.fullmatch(r"select troupe_id from (.+) where time >= (\d+) and time <= (\d+) "
                             "align by device", statement)
        assert asked, statement
        assert int(asked[3]) - int(asked[2]) < 10**11, "IoTDB would run out of memory"
        found = [(time, device, row["troupe_id"]) for device in asked[1].replace("`", "").split(",")
                 for time, row in self.rows[device].copy().items()
                 if int(asked[2]) <= time <= int(asked[3]) and "troupe_id" in row]
        times, *values = zip(*found) if found else (None,)
        return {"timestamps": times, "values": values}


class Tests(iotdb_times.Suite):
    target_class = IoTDB
    target: IoTDB

    def values_of(self, place: str) -> list[object]:
        return [row["n"] for _, row in sorted(self.target.rows[f"root.sinks.{place}.d"].items())]

    def test_times_in_different_precisions_are_not_in_one_query(self) -> None:
        with self.sink("units", self.untimed("units", timestamp="${payload.at}")) as sink:
            sink.enable("false")
            sink.publish({"n": 0}, {"n": 2, "at": "now_ns"}, {"n": 1})
            sink.enable("true")
            self.wait_until_sent(sink, 3)
            self.assertEqual((self.values_of("units"), sink.metrics()["retried"]), ([0, 1, 2], 0))

    def test_a_page_of_another_server_is_no_acknowledgement(self) -> None:
        self.stands_still_during("other_server", lambda x: self.target.answering(x, (200, "<p>")))

    def test_a_record_with_a_multiple_error_does_not_block_its_shards(self) -> None:
        self.target.when_failing = status(302, "MULTIPLE_ERROR")
        self.addCleanup(delattr, self.target, "when_failing")
        self.isolates("multiple_error", self.target.failing)

    def test_a_path_that_cannot_be_created_is_rejected(self) -> None:
        self.target.when_rejected = status(
            507, "TSStatus(code:506, message:Path [root.p.a.n] already exist)")
        self.addCleanup(delattr, self.target, "when_rejected")
        with self.flow("bad_path", resource_opts={"dead_letter_after": "1h"}) as (sink, publisher):
            self.rejects(sink, publisher, self.target.rejected_text(sink.place))

    def test_a_code_that_is_no_number_is_no_acknowledgement(self) -> None:
        answer = 200, '{"code": "LOGIN_REQUIRED"}'
        self.stands_still_during("gateway", lambda x: self.target.answering(x, answer))


if __name__ == "__main__":
    unittest.main()
