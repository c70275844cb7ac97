"""A rule whose action is paused, and the messages and events that wait for it."""

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.client import Client

NAMED = {"type": "mqtt", "name": "itself"}


def make(broker: Broker) -> None:
    with Api(broker, administrator(broker, "maker")) as api:
        api.post("/connectors", {**NAMED, "server": f"127.0.0.1:{broker.port}", "enable": False},
                 201)
        api.post("/actions", {**NAMED, "connector": "itself", "parameters": {
            "topic": "ruled", "qos": 1, "payload": "${event} ${clientid}"}}, 201)
        api.post("/rules", {"actions": ["mqtt:itself"], "sql": (
            'SELECT event, clientid FROM "rule/#", "$events/client/ping" '
            "WHERE clientid =~ 'rule/+'")}, 201)


def feed(broker: Broker, part: str) -> list[str]:
    """@returns the outputs that this leads to"""
    name = f"rule/{part}"  # of client and topic: the event is in the same shard, and before
    with Client(broker.port).connect(name) as client:
        client.ping()
        client.publish_acked(name)
    return [f"client.ping {name}", f"message.publish {name}"]


def take(broker: Broker, count: int) -> list[str]:
    with Client(broker.port).connect("ruled") as reader:
        reader.subscribe("ruled", 1)
        with Api(broker, administrator(broker)) as api:
            api.put("/connectors/mqtt:itself", {"server": f"127.0.0.1:{broker.port}"})
        return [payload.decode() for _, payload in reader.take(count)]
