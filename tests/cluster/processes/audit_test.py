"""The audit log and login locks on three real nodes."""

import shutil
import time
import unittest

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.waiting import eventually


class Audit(ClusterCase):
    def test_entries_survive_the_loss_of_a_disk_and_an_unlock_reaches_every_node(self) -> None:
        apis = self.apis()
        self.ask(0, "user", "create", "ann")
        eventually(lambda: self.ask(2, "user", "list"))
        guess = {"username": "ann", "password": "a guess"}
        self.assertEqual([401] * 5 + [429],
                         [apis[2].ask("POST", "/login", guess)[0] for _ in range(6)])
        self.ask(0, "user", "unlock", "ann")
        eventually(lambda: apis[2].ask("POST", "/login", guess)[0] == 401)

        def ban_is_audited() -> bool:
            """A response waits for the replication of its audit entry, but only for a second."""
            began = time.monotonic()
            apis[2].post("/banned", {"as": "clientid", "who": f"thief-{began}"})
            return time.monotonic() - began < 1

        eventually(ban_is_audited)
        self.nodes[2].kill()
        shutil.rmtree(self.nodes[2].data_dir)
        for api in apis[:2]:
            eventually(lambda: {("change", "/banned"), ("login_failed", "/login")} == {
                (x["kind"], x["path"]) for x in api.get("/audit?node=c")["data"]}, patience=30)


if __name__ == "__main__":
    unittest.main()
