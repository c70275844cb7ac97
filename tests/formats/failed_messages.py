"""A rule's dead letters, messages that a consumer has returned, and a deleted delayed message."""

from typing import Any

from tests.support.api import Api, administrator
from tests.support.broker import Broker
from tests.support.waiting import eventually

QUEUE = "/dead_letters/republish"


def republish(topic: str) -> dict[str, Any]:
    return {"actions": [{"function": "republish", "args": {"topic": topic, "qos": 1}}]}


def fetch(api: Api, part: str, wait: int = 30) -> list[dict[str, Any]]:
    return list(api.post(f"/groups/{part}/fetch", {"topic": f"job/{part}", "wait": wait})["data"])


def make(broker: Broker, part: str) -> None:
    with Api(broker, administrator(broker, f"failing-{part}")) as api:
        # The payload is a wildcard, so the rule's output has an invalid topic.
        api.post("/rules", {"id": part, "sql": f'SELECT payload FROM "bad/{part}"',
                            **republish("out/${payload}")}, 201)
        api.post("/publish", {"topic": f"bad/{part}", "payload": "#", "qos": 1})
        eventually(lambda: f"bad/{part}" in str(api.ask("GET", QUEUE)[1]))

        fetch(api, part, wait=0)
        api.post("/publish", {"topic": f"job/{part}", "payload": part, "qos": 1})
        api.post(f"/groups/{part}/return", {"ids": [fetch(api, part)[0]["id"]]})
        assert fetch(api, part)[0]["delivery_count"] == 2

        api.ask("POST", "/publish", {"topic": "$delayed/999999/gone", "payload": "", "qos": 1})
        api.delete("/mqtt/delayed/messages/gone")


def check(broker: Broker, parts: list[str]) -> None:
    with Api(broker, administrator(broker, "failed")) as api:
        letters = {(x["topic"], x["payload"]) for x in api.get(QUEUE)["data"]}
        assert letters == {(f"bad/{part}", "#") for part in parts}, letters
        for part in parts:
            api.put(f"/rules/{part}", republish("out"))
            message, = fetch(api, part)
            assert (message["payload"], message["delivery_count"]) == (part, 2), message
        assert api.post(f"{QUEUE}/replay", {})["replayed"] == len(parts)
