"""The history of `GET /monitor` does not change when a node dies or restarts."""

import unittest

from tests.support.api import Api, administrator
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.waiting import eventually


class History(unittest.TestCase):
    def test_the_clients_of_a_dead_node_stay_in_the_past(self) -> None:
        cluster = self.enterContext(Cluster(http=True))
        a, _, c = cluster.nodes
        key = administrator(a)
        for n, node in enumerate([*cluster.nodes, c, c]):
            self.enterContext(Client(node.port)).connect(f"device-{n}")

        def history(node) -> dict[int, int]:
            with Api(node, key) as api:
                return {x["time_stamp"]: x["live_connections"] for x in api.get("/monitor")}

        def samples_with_all_clients() -> list[int]:
            return [at for at, clients in history(a).items() if clients == 5]
        # The nodes have collected the first sample by the time of the second.
        eventually(lambda: len(samples_with_all_clients()) >= 2, lambda: history(a))
        first = samples_with_all_clients()[0]
        c.kill()
        self.assertEqual(5, history(a)[first])
        cluster.start(c)
        self.assertEqual(5, history(c)[first])


if __name__ == "__main__":
    unittest.main()
