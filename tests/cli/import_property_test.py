#!/usr/bin/env python3
"""A broker with an imported configuration allows nothing that the original refuses.

TROUPE_TEST_SEED chooses the first configuration, and TROUPE_TEST_CASES how many are tried.
"""

import collections
import os
import random
import shutil
import unittest

from tests.cli.import_case import InFolder, Probe
from tests.cli.import_models import FILTERS, TOPICS, VISITORS, Emqx, Mosquitto, Visitor

SEED = int(os.environ.get("TROUPE_TEST_SEED", 1))
CASES = int(os.environ.get("TROUPE_TEST_CASES", 20))


class ImportProperty(InFolder):
    def check(self, kind: type[Emqx | Mosquitto]) -> None:
        self.outcomes: collections.Counter[bool] = collections.Counter()
        for seed in range(SEED, SEED + CASES):
            model = kind(random.Random(seed), portable=seed % 4 == 0)
            shutil.rmtree(self.made, ignore_errors=True)
            files = model.files()
            for name, text in files.items():
                self.write(name.removeprefix("beside/"), text)
            said = self.bring(model.name, *(self.folder / x for x in files if "/" not in x))
            with self.subTest(TROUPE_TEST_SEED=seed):
                self.context = "".join(f"\n--- {k}\n{v}" for k, v in files.items()) + said
                self.check_broker(model)
        if CASES >= 10:
            self.assertGreater(min(self.outcomes[True], self.outcomes[False]), 100)

    def check_broker(self, model: Emqx | Mosquitto) -> None:
        ports = {name: int(address.rpartition(":")[2])
                 for name, address in self.open_listeners().items() if name.startswith("tcp:")}
        self.assertLessEqual(set(ports.values()), set(model.ports()), self.context)
        if model.portable:
            self.assertEqual(set(model.ports()), set(ports.values()), self.context)
        if not ports:
            return
        with self.serving("storage.enable=false", "auth.guard.max_failures=infinity",
                          "mqtt.session_owner_check=false", "log.level=error") as broker:
            for name, port in ports.items():
                for who in VISITORS:
                    with Probe(broker.port_of(name), source=who.address) as client:
                        self.check_client(model, port, who, client)

    def check_client(self, model: Emqx | Mosquitto, port: int, who: Visitor,
                     client: Probe) -> None:
        def compare(allowed: bool, before: bool, exact: bool, *what: object) -> None:
            self.outcomes[allowed] += 1
            if allowed != before and (allowed or exact):
                self.fail(f"{'allowed' if allowed else 'refused'} only after the import: "
                          f"{what} by {who} at port {port}{self.context}")

        # An import that refuses everything must not pass.
        exact = model.portable and who.is_ordinary
        admitted = client.logs_in(who.client_id, who.user, who.password)
        compare(admitted, model.admits(port, who), model.portable, "connect")
        if not admitted:
            return
        for topic in TOPICS:
            for retain in (False, True):
                compare(client.may_publish(topic, retain),
                        model.may_publish(port, who, topic, retain), exact,
                        "publish", topic, retain)
        for index, topic_filter in enumerate(FILTERS):
            compare(client.may_subscribe(topic_filter, index % 2),
                    model.may_subscribe(port, who, topic_filter, index % 2), False,
                    "subscribe", topic_filter)

    def test_emqx_configurations_never_allow_more(self) -> None:
        self.check(Emqx)

    def test_mosquitto_configurations_never_allow_more(self) -> None:
        self.check(Mosquitto)


if __name__ == "__main__":
    unittest.main()
