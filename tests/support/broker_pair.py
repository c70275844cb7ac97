"""The broker from which a fleet moves, and the settings of `[move]` that link Troupe to it.

The other broker is a second Troupe. To use a running EMQX 4 on this machine instead, which admits
anonymous clients, set `TROUPE_TEST_EMQX=MQTT_PORT,LINK_PORT,API_PORT,ID:SECRET`. The link uses the
second listener, whose zone has no limits. The tests end all sessions of that EMQX.
"""

import json
import os
import signal
import urllib.parse
from collections.abc import Sequence
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.waiting import eventually

EMQX = os.environ.get("TROUPE_TEST_EMQX", "")
#: The ID of the link's connector, action and source.
LINK = "mqtt:troupe-move"


class ApiV4(Api):
    base = "/api/v4"

    def data(self, path: str) -> Any:
        answer = self.get(path)
        assert answer["code"] == 0, f"GET {path}: {answer}"
        return answer["data"]


class OtherBroker:
    """@param settings  of the second Troupe
    @param is_troupe  for a test that stops the broker, which it cannot do to EMQX"""

    def __init__(self, *settings: str, is_troupe: bool = False) -> None:
        self.settings = ("mqtt.session_owner_check=false", *settings)
        self.troupe: Any = None
        if EMQX and not is_troupe:
            *ports, self.key = EMQX.split(",", 3)
            self.port, self.link_port, self.http_port = map(int, ports)
            self.end_sessions()
        else:
            self.troupe = Broker(*self.settings, http=True)
            self.port = self.link_port = self.troupe.port
            self.http_port = self.troupe.http_port
            self.key = administrator(self.troupe)

    def api(self) -> ApiV4:
        return ApiV4(self, self.key)

    def link_settings(self, topics: Sequence[str] = ("cmd/#",), **more: object) -> list[str]:
        """The section `[move]`, as arguments of `Broker` or `Cluster`."""
        section: dict[str, object] = {
            "server": f"127.0.0.1:{self.link_port}", "topics": ",".join(topics),
            "api": f"http://127.0.0.1:{self.http_port}", "api_key": self.key, **more}
        return [f"move.{name}={value if isinstance(value, str) else json.dumps(value)}"
                for name, value in section.items()]

    def end_sessions(self) -> None:
        with self.api() as api:
            for row in api.data("/clients"):
                api.delete("/clients/" + urllib.parse.quote(row["clientid"], safe=""), 200)

    def kill(self) -> None:
        self.troupe.end(signal.SIGKILL)

    def restart(self) -> None:
        """Starts the second Troupe again, with its data and its ports."""
        self.troupe.end()
        self.troupe = Broker(*self.settings, f"listeners.tcp.default.bind=127.0.0.1:{self.port}",
                             f"http.bind=127.0.0.1:{self.http_port}",
                             directory=self.troupe.directory, http=True)

    def wait_for_link(self, topic_filter: str = "cmd/#") -> None:
        """Waits until the link's source is connected, and has subscribed to this filter."""
        with self.api() as api:
            def has_subscribed() -> bool:
                return any(row["topic"] == topic_filter
                           for client in api.data("/clients?_like_clientid=troupe-move-")
                           if client["connected"]
                           for row in api.data("/subscriptions/" + client["clientid"]))
            eventually(has_subscribed, "the link does not subscribe at the other broker")

    def __enter__(self) -> "OtherBroker":
        return self

    def __exit__(self, *_: object) -> None:
        if self.troupe:
            self.troupe.close()
        else:
            self.end_sessions()


def linked_broker(other: OtherBroker, *settings: str, topics: Sequence[str] = ("cmd/#",),
                  **more: Any) -> Broker:
    """Starts a Troupe with `[move]`, and returns when its link is up."""
    broker = Broker(*other.link_settings(topics), *settings, http=True, **more)
    try:
        other.wait_for_link(topics[0])
    except BaseException:
        broker.close()
        raise
    return broker
