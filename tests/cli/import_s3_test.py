#!/usr/bin/env python3
"""`troupe import emqx` with the S3 connectors and actions of EMQX 5."""

import gzip
import json
import unittest

from tests.cli.import_case import InFolder, Probe
from tests.support.targets.s3_stand_in import S3StandIn
from tests.support.targets.seaweedfs import BUCKET
from tests.support.waiting import wait_until


class Archives(InFolder):
    def test_actions_of_both_modes_become_archives_that_work(self) -> None:
        storage = self.enterContext(S3StandIn())
        connector = {
            "host": "127.0.0.1", "port": storage.port, "access_key_id": "id",
            "secret_access_key": "123456", "access_method": "path",
            "transport_options": {"pool_size": 8, "max_retries": 2, "request_timeout": "30s",
                                  "ssl": {"enable": False, "verify": "verify_none"}}}
        actions = {
            "many": {"connector": "c", "resource_opts": {"batch_size": 100}, "parameters": {
                "mode": "aggregated", "bucket": BUCKET, "acl": "bucket_owner_read",
                "key": "iot/${action}/${datetime.rfc3339}/${node}/N${sequence}.csv",
                "container": {"type": "csv", "column_order": ["a"]}, "min_part_size": "5mb",
                "headers": {"content-type": "text/csv", "x-amz-storage-class": "GLACIER_IR"},
                "aggregation": {"time_interval": 3600, "max_records": 1}}},
            "single": {"connector": "c", "parameters": {
                "bucket": BUCKET, "key": "raw/${clientid}/${timestamp}", "content": "${payload}"}},
            "lost": {"connector": "c", "parameters": {"bucket": "${clientid}", "key": "a"}}}
        said = self.bring("emqx", self.write("cluster.hocon", f"""
            authorization {{ no_match = allow, sources = [] }}
            connectors.s3.c = {json.dumps(connector)}
            actions.s3 = {json.dumps(actions)}
            rule_engine.rules.r {{ sql = "SELECT topic FROM 't'", actions = ["s3:many"] }}\n"""))
        got = self.settings()["actions"]["s3"]
        self.assertEqual({"many": "iot/${action}/${datetime.rfc3339utc}/", "single": "raw/"},
                         {name: x["parameters"]["key"] for name, x in got.items()}, said)
        many = got["many"]["parameters"]
        self.assertEqual({"time_interval": "3600s", "max_records": 1}, many["aggregation"])
        self.assertEqual({"x-amz-storage-class": "GLACIER_IR", "x-amz-acl": "bucket-owner-read"},
                         many["headers"])
        for words in ("EMQX wrote csv", "EMQX wrote an object for each message",
                      "actions.s3.lost is left out: parameters.bucket"):
            self.assertIn(words, " ".join(said.split()))
        self.assertNotIn("123456", said)
        with self.serving() as broker, Probe(broker.port) as device:
            device.connect("device")
            device.publish_acked("t", b"1")
            wait_until(lambda: storage.objects, broker.log)
        (key, content), = storage.objects.items()
        self.assertRegex(key, r"^iot/many/\d{4}-\d\d-\d\dT\d\d:00:00Z/.*\.jsonl\.gz$")
        self.assertEqual(b'{"topic":"t"}\n', gzip.decompress(content))


if __name__ == "__main__":
    unittest.main()
