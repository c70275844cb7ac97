"""The routes and commands for clients, subscriptions and messages."""

import urllib.parse

from tests.scale.caller import WHOLE_FLEET, Caller
from tests.support.answering_device import Device
from tests.support.api_access import api_with_key, response_of
from tests.support.bank_fleet import NOTICES, status_topic
from tests.support.streams import SMALL
from tests.support.waiting import eventually

RETAINED = "/mqtt/retainer/messages"


def quote(text: str) -> str:
    return urllib.parse.quote(text, safe="")


def client_lists(x: Caller) -> None:
    stored, connected = x.stored_device(), x.connected_device()
    for route in ("/clients", "/clients_v2"):
        for query, rows in (("", 10), ("&conn_state=connected", 10),
                            ("&conn_state=disconnected", 10), ("&like_clientid=atm", 10),
                            (f"&clientid={stored}", 1), (f"&username={connected}", 1),
                            (f"&like_clientid={connected}", 1)):
            x.page(f"{route}?limit=10{query}", rows)
    x.page("/clients?limit=10&page=3", 10)
    cursor = x.api.get("/clients_v2?limit=10")["meta"]["cursor"]
    x.page(f"/clients_v2?limit=10&cursor={quote(cursor)}", 10)
    x.get_each("/sessions_count", "/troubles", "/fleet/backlogs")
    x.ctl_each("clients list --limit 10", f"clients list --like {connected}", "backlog", "slow",
               "top --once")


def subscription_lists(x: Caller) -> None:
    name = x.stored_device()
    for query, rows in (("", 10), ("&page=3", 10), ("&durable=true", 10), ("&qos=1", 10),
                        (f"&clientid={name}", 3), (f"&topic=cmd/{name}", 1),
                        (f"&topic={NOTICES}", 10), (f"&match_topic=config/{name}/a", 1),
                        ("&share_group=none", 0)):
        x.page(f"/subscriptions?limit=10{query}", rows)
    x.page("/topics?limit=10", 10)
    x.page(f"/topics?topic=cmd/{name}", 1)
    x.get_each(f"/topics/{quote('cmd/' + name)}", f"/topics/{quote(NOTICES)}")
    x.ctl_each("subscriptions --limit 10", f"subscriptions --client {name}",
               f"subscriptions --match cmd/{name}", f"subscriptions --topic {NOTICES} --limit 10",
               "topics --limit 10", f"topics --like {name}")


def single_clients(x: Caller) -> None:
    for name in (x.stored_device(), x.connected_device()):
        x.api.post("/publish", {"topic": f"cmd/{name}", "payload": "x", "qos": 1})
        x.get_each(*(f"/clients/{name}{part}" for part in (
            "", "/subscriptions", "/mqueue_messages", "/inflight_messages", "/refusals",
            "/denials")))
        x.ctl(f"clients show {name}")
    client = f"/clients/{name}"
    x.post(f"{client}/subscribe", {"topic": f"site/+/cmd/{name}", "qos": 1})
    x.post(f"{client}/unsubscribe", {"topic": f"site/+/cmd/{name}"})
    x.post(f"{client}/subscribe/bulk", [{"topic": "extra", "qos": 1}])
    x.post(f"{client}/unsubscribe/bulk", [{"topic": "extra"}])
    x.delete(f"{client}/authorization/cache")
    x.ctl_each(f"clients subscribe {name} extra", f"clients unsubscribe {name} extra",
               f"clients kick {name}", f"clients disconnect {x.stored_device()} --discard")
    x.delete(f"/clients/{x.stored_device()}")
    x.post(f"/clients/{x.connected_device()}/disconnect")
    x.post("/clients/kickout/bulk", [x.stored_device(), x.connected_device()])


def publishing(x: Caller) -> None:
    name = x.stored_device()
    message = {"topic": f"cmd/{name}", "payload": "x", "qos": 1}
    receipt = x.post("/publish", {**message, "receipt_for": name})["id"]
    x.post("/publish/bulk", [message, message])
    x.page(f"/receipts?clientid={name}", 1)
    x.get(f"/receipts/{receipt}")
    x.ctl_each(f"publish cmd/{name} --qos 1", f"receipt show {receipt}", f"receipt list {name}")
    with Device(x.node.port, "answering", "question"):
        x.post("/clients/answering/request", {"topic": "question", "payload": "x", "qos": 1})
    for path in ("/messages/stream?topic=site/%2B/none", "/log/stream"):
        with x.measure(f"GET /api/v5{path}"), response_of(x.api, "GET", path) as response:
            assert response.status == 200


def retained_messages(x: Caller) -> None:
    name = x.stored_device()
    topic = status_topic(name)
    cursor = x.page(f"{RETAINED}?limit=10", 10)["meta"]["cursor"]
    for query, rows in ((f"cursor={quote(cursor)}", 10), ("page=3", 10),
                        ("topic=site/%2B/state", 10), ("topic=site/%2B/none", 0),
                        (f"topic=%2B/{name}/%23", 1), (f"topic={topic}", 1)):
        x.page(f"{RETAINED}?limit=10&{query}", rows)
    x.get(f"/mqtt/retainer/message/{quote(topic)}")
    x.ctl_each("retained list --limit 10", "retained list site/+/none", f"retained show {topic}",
               "retained clean site/+/none")
    for remove in (lambda: x.delete(f"/mqtt/retainer/message/{quote(topic)}"),
                   lambda: x.ctl(f"retained delete {topic}"),
                   lambda: x.ctl(f"retained clean +/{name}/#")):
        remove()
        x.api.get(f"/mqtt/retainer/message/{quote(topic)}", 404)
        x.bank.retain([topic], b"in service")


def previews(x: Caller) -> None:
    name = x.connected_device()
    x.post("/preview", {"command": "listeners stop", "arguments": {"id": "tcp:default"}})
    x.ctl_each(*(f"{line} --dry-run" for line in (
        "retained clean #", "retained clean site/+/none", "ban add clientid_re atm",
        f"clients disconnect {name} --discard", f"device delete {name}")))


def clearing_all_retained_messages(x: Caller) -> None:
    last = f"/mqtt/retainer/message/{quote(status_topic(x.names[-1]))}"
    with x.allowing(WHOLE_FLEET):
        x.delete(RETAINED, until=lambda: x.api.ask("GET", last)[0] == 404)
    x.restore_statuses()


def delayed_messages(x: Caller) -> None:
    """The stored Wills are timers, as delayed messages are."""
    for topic in ("first", "second"):
        x.api.ask("POST", "/publish", {"topic": f"$delayed/86400/{topic}", "payload": "x"})
    rows = x.get("/mqtt/delayed/messages?limit=10")["data"]
    message = next(row for row in rows if row["topic"] == "first")
    path = f"/mqtt/delayed/messages/{x.node_name}/{message['msgid']}"
    x.get(path)
    x.delete(path)
    x.delete("/mqtt/delayed/messages/second")


def shared_groups(x: Caller) -> None:
    group = x.unique("billing")
    x.ctl(f"groups create {group} work/#")
    for _ in range(4):
        x.api.post("/publish", {"topic": "work/1", "payload": "x", "qos": 1})
    request = {"topic": "work/#", "limit": 1, "wait": 30, "lease": 600}
    ids = [x.post(f"/groups/{group}/fetch", request)["data"][0]["id"] for _ in range(3)]
    x.post(f"/groups/{group}/extend", {"ids": ids, "lease": 600})
    x.post(f"/groups/{group}/ack", {"ids": ids[:1]})
    x.post(f"/groups/{group}/return", {"ids": ids[1:2]})
    x.get("/groups?limit=10")
    assert x.get(f"/subscriptions?share_group={group}")["data"]
    x.ctl_each(f"groups settle {ids[2]}", "groups list", f"groups delete {group} work/#")
    x.post(f"/groups/{group}", {"topic": "idle"})
    x.delete(f"/groups/{group}?topic=idle")


def streams(x: Caller) -> None:
    x.post("/streams", {"name": "states", "topic_filter": "site/+/log", **SMALL})
    x.api.post("/publish", {"topic": "site/1/log", "payload": "x", "qos": 1})
    x.page("/stream/states/messages", 1)
    x.get_each("/streams", "/stream/states")
    x.put("/stream/states", {"data_retention_period": "1h"})
    x.ctl_each("stream list", "stream show states", "stream read states",
               "stream set states --retention 2h")
    x.delete("/stream/states")
    x.ctl_each("stream create other site/+/log --max-shard-bytes 1MB", "stream delete other")


def emqx_4(x: Caller) -> None:
    key = x.cleanup.enter_context(api_with_key(x.node, x.unique("v4-")))
    name, stored, node = x.connected_device(), x.stored_device(), f"/nodes/{x.node_name}"
    message = {"topic": f"cmd/{stored}", "payload": "x", "qos": 1}
    subscription = {"clientid": name, "topic": "extra"}
    for action, body in (("publish", message), ("subscribe", subscription),
                         ("unsubscribe", subscription)):
        x.v4("POST", f"/mqtt/{action}", body, by=key)
        x.v4("POST", f"/mqtt/{action}_batch", [body], by=key)
    for prefix in ("", node):
        for path in ("/clients?_limit=10", f"/clients/{name}", f"/clients/username/{name}",
                     "/subscriptions?_limit=10", f"/subscriptions/{name}", "/stats", "/metrics"):
            assert x.v4("GET", prefix + path, by=key)["data"], prefix + path
    for path in (f"/subscriptions?_limit=10&_match_topic={quote('+/' + name)}",
                 "/routes?_limit=10", f"/routes/{quote('cmd/' + name)}", "/nodes", node,
                 "/brokers", f"/brokers/{x.node_name}", "/"):
        assert x.v4("GET", path, by=key)["data"], path
    for path in ("/emqx_prometheus", "/monitor/current_metrics", "/resources", "/rules", "/banned"):
        x.v4("GET", path, by=key)
    x.v4("POST", "/banned", {"as": "clientid", "who": "thief"}, by=key)
    x.v4("DELETE", "/banned/clientid/thief", by=key)
    x.v4("DELETE", f"/clients/{name}", by=key)
    eventually(lambda: x.api.ask("GET", f"/clients/{name}")[0] == 404)


CASES = (client_lists, subscription_lists, single_clients, publishing, retained_messages,
         previews, clearing_all_retained_messages, delayed_messages, shared_groups, streams, emqx_4)
