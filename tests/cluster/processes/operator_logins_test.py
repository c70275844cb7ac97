"""TOTP on three real nodes."""

import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.cluster.processes.cluster_case import ClusterCase
from tests.support.api import Api, log_in
from tests.support.operators import PASSWORD, current_step, login, totp_code
from tests.support.waiting import eventually


class Totp(ClusterCase):
    def test_a_code_is_accepted_once_in_the_whole_cluster(self) -> None:
        root = self.enterContext(log_in(self.nodes[0]))
        root.post("/users", {"username": "ann", "password": PASSWORD})
        self.ask(0, "user", "mfa", "ann", "require")
        secret, step = login(self.nodes[0], "ann", 401)["secret"], current_step()
        login(self.nodes[0], "ann", code=totp_code(secret, step))
        for at in range(3):
            eventually(lambda: "totp" in [x["mfa"] for x in self.ask(at, "user", "list")])
        request = {"username": "ann", "password": PASSWORD,
                   "mfa_token": totp_code(secret, step + 1)}

        def send(node: Any) -> Any:
            with Api(node) as api:
                return api.ask("POST", "/login", request)

        with ThreadPoolExecutor(3) as callers:
            answers = sorted(callers.map(send, self.nodes), key=lambda x: int(x[0]))
        self.assertEqual([200, 401, 401], [x[0] for x in answers])
        sessions = [self.enterContext(Api(x, token=answers[0][1]["token"])) for x in self.nodes]
        for session in sessions:
            eventually(lambda: session.ask("GET", "/whoami")[0] == 200)

        self.nodes[0].kill()
        self.assertEqual(401, send(self.nodes[1])[0])
        eventually(lambda: self.ctl(1, "user", "mfa", "ann", "reset").returncode == 0, patience=60)
        eventually(lambda: sessions[2].ask("GET", "/whoami")[0] == 401)

        # A node without a quorum cannot record a code as used, so it accepts none.
        secret = login(self.nodes[2], "ann", 401)["secret"]
        self.nodes[1].kill()
        login(self.nodes[2], "ann", 503, code=totp_code(secret, current_step()))


if __name__ == "__main__":
    unittest.main()
