"""A broker with the clients of a small bank: most are well, some need somebody.

`python3 fleet.py FOLDER` serves the pages of that folder before such a broker to whoever
works on them, and prints where, and who may log in.
"""

from __future__ import annotations

import pathlib
import socket
import sys
import threading
import time
from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client
from tests.support.waiting import wait_until

#: What would harm a page that took it for markup.
MARKUP = "<img src=x onerror=\"document.title='taken'\">&amp;"
LONG = "cn-north/beijing/outlet-0017/cashbox/7f3e9a52-1c6d-4b8e-a90f-2d5c1e7b4a66/firmware-2.14.3"
CHINESE = "北京分行-0017-自助终端"

USERS = "/authentication/password_based:built_in_database/users"
RULES = "/authorization/sources/built_in_database/rules"
BAD_LOGIN = 0x86
SLOW = 0.2  # seconds
#: Troubles show within seconds, and clients without a name may come.
SETTINGS = ("allow_anonymous=true", "log.rate_limit=infinity", "storage.sweep_interval=1s",
            "mqtt.max_mqueue_len=400",
            "slow_subs.enable=true", f"slow_subs.threshold={SLOW * 1000:.0f}ms",
            "flapping_detect.enable=true", "flapping_detect.max_count=5",
            "listeners.tcp.spare.bind=127.0.0.1:0",
            # An alarm: it has more than a tenth of this.
            "alarms.memory_high=0.1", "overload.memory_limit=600MB")


class Fleet:
    """Clients on the nodes of `ports`, in turn."""

    def __init__(self, api: Api, ports: list[int]) -> None:
        self.api, self.ports = api, ports
        self.clients: dict[str, Any] = {}
        self.deaf = socket.socket()  # has a port, and refuses who connects

    def join(self, name: str, **how: Any) -> Any:
        port = self.ports[len(self.clients) % len(self.ports)]
        client = self.clients[name] = Client(port).connect(name, keep_alive=0, **how)
        return client

    def send(self, topic: str, count: int = 1, payload: str = "21.5 °C") -> None:
        self.api.post("/publish/bulk", [
            {"topic": topic, "payload": payload, "qos": 1}] * count)

    def well(self, count: int) -> None:
        self.api.post(USERS, {"user_id": "outlet-17", "password": "secret"}, 201)
        for port in self.ports:
            wait_until(lambda: knows_users(port), "a node has no users")
        for name in [*(f"till-{n:04}" for n in range(1, count + 1)), MARKUP, LONG, CHINESE]:
            one = self.join(name, user="outlet-17", password="secret")
            one.subscribe("prices/#", 1)

    def away(self, name: str = "atm-0031", waiting: int = 130) -> None:
        """With messages that wait for it."""
        one = self.join(name, clean=False, expiry=7200)
        one.subscribe(f"{name}/set", 1)
        one.socket.close()
        wait_until(lambda: not self.api.get(f"/clients/{name}")["connected"], "it stays")
        self.send(f"{name}/set", waiting)

    def behind(self, name: str = "atm-0012", waiting: int = 180) -> None:
        """Connected, and acknowledges nothing; with 400 messages its queue is full."""
        self.join(name, receive_maximum=1).subscribe(f"{name}/set", 1)
        self.send(f"{name}/set", waiting)

    def slow(self, name: str = "scale-0007") -> None:
        """Acknowledges later than it should."""
        client = self.join(name, user="outlet-17", password="secret")
        client.subscribe(f"{name}/set", 1)
        self.clients["till-0001"].publish_acked(f"{name}/set")
        time.sleep(2 * SLOW)
        client.take(1)

    def flapping(self, name: str = "till-0666") -> None:
        """Comes and goes until it is banned."""
        while not self.api.get(f"/banned?clientid={name}")["data"]:
            with Client(self.ports[0]) as one:
                one.send(0x10, b"\0\4MQTT\5\2\0\x3c\0" + b"\0\x09" + name.encode())
                one.receive()

    def groups(self) -> None:
        self.join("billing-1").subscribe("$share/billing/orders/+/new", 1)
        archive = self.join("archive-1", clean=False, expiry=7200)
        archive.subscribe("$share/archive/plant/#", 1)
        archive.socket.close()

    def data_rule(self) -> None:
        """Whose target is away."""
        self.deaf.bind(("127.0.0.1", 0))
        named = {"type": "mqtt", "name": "branch", "description": MARKUP}
        self.api.post("/connectors", {
            **named, "server": f"127.0.0.1:{self.deaf.getsockname()[1]}"}, 201)
        self.api.post("/actions", {
            **named, "connector": "branch", "parameters": {"topic": "up/${topic}"}}, 201)
        self.api.post("/rules", {"id": "to-branch", "sql": 'SELECT * FROM "branch/#"',
                                 "actions": ["mqtt:branch"], "description": CHINESE}, 201)

    def close(self) -> None:
        self.deaf.close()
        for client in self.clients.values():
            client.socket.close()


def knows_users(port: int) -> bool:
    """A node without any takes everybody, until it has them."""
    with Client(port) as client:
        try:
            client.connect("nobody", user="outlet-17", password="wrong", code=BAD_LOGIN)
        except AssertionError:
            return False
        return True


def everybody(api: Api, ports: list[int]) -> Fleet:
    made = Fleet(api, ports)
    made.well(24)
    made.away()
    made.behind()
    made.behind("screen-0004", 450)
    made.slow()
    made.flapping()
    made.groups()
    made.data_rule()
    api.put("/authorization/settings", {"no_match": "allow"})
    api.post(f"{RULES}/users", [{"username": "outlet-17", "rules": [
        {"topic": "outlet/17/#", "permission": "allow", "action": "all"},
        {"topic": "outlet/#", "permission": "deny", "action": "subscribe"}]}], 204)
    api.post(f"{RULES}/all", {"rules": [
        {"topic": "$SYS/#", "permission": "deny", "action": "subscribe"}]}, 204)
    for number in range(3):
        api.post("/publish", {"topic": f"plant/{number}/state", "qos": 1, "retain": True,
                              "payload": '{"temp":21.5,"door":"closed"}'}, 200)
    return made


def main() -> None:
    with Broker(*SETTINGS, f"dashboard.root={pathlib.Path(sys.argv[1]).resolve()}",
                http=True) as broker:
        fleet = everybody(Api(broker, administrator(broker)), [broker.port])
        said = broker.ctl("user", "create", "ann", "--role", "administrator").stdout
        print(f"http://127.0.0.1:{broker.http_port}/ as ann: {said}", flush=True)
        try:
            threading.Event().wait()
        except KeyboardInterrupt:
            fleet.close()


if __name__ == "__main__":
    main()
