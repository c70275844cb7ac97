"""A search of one million audit entries by user, device or time takes under a second."""

import time
import unittest

from tests.support.api import Api, administrator, log_in
from tests.support.audit import send_commands
from tests.support.broker import Broker
from tests.support.waiting import wait_until

TOTAL, BULK, DEVICES, USERS, TENANTS = 1_000_000, 5_000, 50_000, 10, 5


class Figures(unittest.TestCase):
    def fill(self, broker: Broker, api: Api) -> str:
        """Returns the time of an entry in the middle."""
        for i in range(TENANTS):
            api.post(f"/mt/ns/branch-{i}", status=204)
        users = [log_in(broker, f"clerk-{i}", f"ns:branch-{i % TENANTS}::administrator")
                 for i in range(USERS)]
        with log_in(broker, "rare") as rare:
            send_commands(rare, range(3))
        began, middle = time.monotonic(), ""
        for done in range(0, TOTAL, BULK):
            with users[done // BULK % USERS] as user:
                send_commands(user, range(done % DEVICES, done % DEVICES + BULK))
            wait_until(lambda: api.get("/audit/status")["waiting"] == 0)
            if done == TOTAL // 2:
                middle = api.get("/audit?limit=1")["data"][0]["at"]
        print(f"{TOTAL / (time.monotonic() - began):,.0f} entries a second, "
              f"{broker.resident() >> 20} MB of memory")
        return middle

    def test_a_search_of_a_million_entries_takes_under_a_second(self) -> None:
        first = self.enterContext(Broker(http=True))
        key = administrator(first)
        middle = self.fill(first, self.enterContext(Api(first, key)))
        self.assertEqual(0, first.end())

        # After a restart, the broker's caches are empty.
        broker = self.enterContext(Broker(http=True, data_dir=first.data_dir))
        api = self.enterContext(Api(broker, key))
        chains = api.get("/audit/status")["chains"]
        self.assertEqual(TOTAL, sum(x["entries"] for x in chains if "/change" in x["name"]))
        print(f"{sum(x['bytes'] for x in chains) / TOTAL:.0f} bytes of quota for each entry")
        for query, count, fits in (
                ("who=rare&kind=command", 3, lambda x: x["who"] == "user rare"),
                ("who=clerk-3", 100, lambda x: x["who"] == "user clerk-3"),
                ("who=nobody", 0, bool),
                ("device=atm-4711", TOTAL // DEVICES, lambda x: x["detail"].endswith("/atm-4711")),
                (f"until={middle}", 100, lambda x: x["at"] <= middle),
                (f"since={middle}&until={middle}&limit=1", 1, lambda x: x["at"] == middle),
                ("page=200", 100, lambda x: x["at"] > middle)):
            began = time.monotonic()
            rows = api.get(f"/audit?{query}")["data"]
            took = time.monotonic() - began
            print(f"{query}: {took * 1000:.0f} ms")
            self.assertEqual([True] * count, [fits(x) for x in rows], query)
            self.assertEqual(sorted(rows, key=lambda x: x["id"], reverse=True), rows)
            self.assertLess(took, 1.0, query)
        self.assertIn("meta.cursor", api.get("/audit?page=2000", 400)["message"])


if __name__ == "__main__":
    unittest.main()
