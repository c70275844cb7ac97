"""One instance of the bank's hook server. Debian's interpreter runs it, since that has grpcio.

usage: python3 -m tests.soak.hook_server PORT FILTER...
"""

import json
import signal
import sys
from typing import Any

from tests.auth.hooks.provider import PUBLISH_HOOK, Answer, Provider, changed

GRACE_S = 5


class SenderProvider(Provider):
    """Writes the sender into each reading, so that a reading which has missed the hook shows."""

    def start(self) -> None:
        self.answers[PUBLISH_HOOK] = self.add_sender
        super().start()

    def add_sender(self, request: Any) -> Answer:
        self.calls.clear()  # They would fill the memory.
        reading = dict(json.loads(request.message.payload), text=request.message.sender)
        return changed(request, payload=json.dumps(reading).encode())


def main(port: str, *filters: str) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    provider = SenderProvider(PUBLISH_HOOK, topics=filters, address=f"127.0.0.1:{port}")
    signal.sigwait([signal.SIGTERM])
    provider.server.stop(GRACE_S).wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
