"""The cases of MQTT packets. A call's name begins with the kind of its packet."""

from typing import Any

from tests.scale.caller import EVERY_CONNECTION, WHOLE_FLEET, Caller
from tests.support.bank_fleet import NOTICES, SECRET, device_connect, lose_line, status_topic
from tests.support.client import Client
from tests.support.devices import Device
from tests.support.packets import (AUTH, CONNACK, DISCONNECT, PUBACK, PUBCOMP, PUBLISH, PUBREC,
                                   PUBREL, UNSUBACK, UNSUBSCRIBE, acknowledgement, publish_packet,
                                   read_publish, string)
from tests.support.waiting import eventually

DURABLE = {"clean": False, "expiry": 600}


def resume(x: Caller, name: str) -> Any:
    client = x.cleanup.enter_context(Client(x.node.port))
    client.send_data(device_connect(name))
    assert client.expect(CONNACK)[:2] == b"\1\0"
    return client


def wait_until_offline(x: Caller, name: str) -> None:
    eventually(lambda: x.api.get(f"/devices/{name}")["status"] == "offline")


def unsubscribe(client: Any, topic_filter: str) -> None:
    client.send(UNSUBSCRIBE << 4 | 2, b"\0\1\0" + string(topic_filter))
    assert client.expect(UNSUBACK)[-1] == 0


def subscribe(x: Caller, client: Any, topic_filter: str, matches: int) -> None:
    """The retained message of a second subscription shows that the search has ended."""
    x.bank.retain(["searched"], b"x")
    with x.measure(f"SUBSCRIBE {topic_filter}"):
        client.subscribe(topic_filter, 1)
        client.take(matches)
        client.subscribe("searched", 1)
        assert client.take(1) == [("searched", b"x")], f"{topic_filter} has further matches"
    unsubscribe(client, "searched")


def connections(x: Caller) -> None:
    with x.measure("CONNECT of a transient session"):
        transient = x.client()
    with x.measure("PINGREQ"):
        transient.ping()
    with x.measure("AUTH that is refused, because the broker offers no method"):
        transient.send(AUTH << 4)
        transient.expect(DISCONNECT)
    with x.measure("CONNECT of a new durable session with a Will"):
        x.client(x.unique("new"), will="lost", **DURABLE)
    with x.measure("CONNECT of MQTT 3.1.1"):
        x.client(x.unique("old"), 4, clean=False)
    name = x.stored_device()
    with x.measure("CONNECT of a returning device"):
        resume(x, name)
    with x.measure("CONNECT that takes over"):
        device = resume(x, name)
    with x.measure("DISCONNECT"):
        device.send(DISCONNECT << 4)
        wait_until_offline(x, name)
    device = resume(x, name := x.stored_device())
    eventually(lambda: x.api.get(f"/devices/{name}")["status"] == "online")
    with x.measure("DISCONNECT by a lost line"):
        lose_line(device)
        wait_until_offline(x, name)
    name = x.stored_device()
    with x.measure("CONNECT with Clean Start"):
        x.client(name, user=name, password=SECRET)
    name = x.stored_device()
    with x.measure("CONNECT with a wrong password"):
        x.client(name, user=name, password="wrong", code=0x86)


def subscriptions(x: Caller) -> None:
    for options in ({}, DURABLE):
        name = x.stored_device()
        client = x.client(x.unique("subscriber") if options else "", **options)
        for topic_filter, matches in (
                (status_topic(name), 1), ("site/none/state", 0), (f"site/{name}/#", 1),
                (f"site/{name}/+", 1), (f"+/{name}/state", 1), (f"+/{name}/#", 1),
                (f"site/+/cmd/{name}", 0), ("site/+/none", 0), ("+/+/none", 0), ("+/+/+/+", 0),
                ("none/#", 0), (NOTICES, 0), ("$share/workers/site/+/state", 0)):
            subscribe(x, client, topic_filter, matches)
        for topic_filter in (NOTICES, "site/+/none", "$share/workers/site/+/state"):
            with x.measure(f"UNSUBSCRIBE {topic_filter}"):
                unsubscribe(client, topic_filter)


def subscription_to_every_status(x: Caller) -> None:
    client = x.client()
    with x.allowing(WHOLE_FLEET), x.measure("SUBSCRIBE site/+/state"):
        client.subscribe("site/+/state", 1)
        client.take(x.size)
    lose_line(client)


def publications(x: Caller) -> None:
    sender, name = x.client(x.unique("sender"), **DURABLE), x.stored_device()
    with x.measure("PUBLISH at QoS 0"):
        sender.publish("nobody/listens")
        sender.flush()
    for what, topic, payload, retain in (
            ("to a stored session", f"cmd/{name}", b"x", False),
            ("to a stored wildcard filter", f"config/{name}/volume", b"x", False),
            ("that clears a status", status_topic(name), b"", True),
            ("of a status", status_topic(name), b"in service", True),
            ("with a delay", "$delayed/86400/later", b"x", False)):
        with x.measure(f"PUBLISH {what}"):
            assert sender.publish_acked(topic, payload, retain) in (0, 0x10)
    with x.measure("CONNECT of a device with stored messages"):
        device = resume(x, name)
        messages = [read_publish(5, *device.receive()[1:]) for _ in range(2)]
    with x.measure("PUBACK"):
        device.send_data(b"".join(acknowledgement(PUBACK, m.identifier) for m in messages))
        device.flush()

    device.subscribe(f"payment/{name}", 2)
    with x.measure("PUBLISH at QoS 2"):
        sender.send_data(publish_packet(5, f"payment/{name}", b"x", 2))
        sender.expect(PUBREC)
    with x.measure("PUBREL"):
        sender.send_data(acknowledgement(PUBREL, 1))
        sender.expect(PUBCOMP)
    identifier = read_publish(5, PUBLISH << 4 | 4, device.expect(PUBLISH)).identifier
    with x.measure("PUBREC"):
        device.send_data(acknowledgement(PUBREC, identifier))
        device.expect(PUBREL)
    with x.measure("PUBCOMP"):
        device.send_data(acknowledgement(PUBCOMP, identifier))
        device.flush()


def shadow_and_job_requests(x: Caller) -> None:
    name = x.stored_device()
    device = x.cleanup.enter_context(Device(x.node.port, name).log_in(SECRET))
    for suffix, request in (("shadow/update", {"state": {"reported": {"on": True}}}),
                            ("shadow/get", {}), ("jobs/get", {}), ("jobs/start-next", {})):
        with x.measure(f"PUBLISH to {suffix}"):
            device.accepted(suffix, request)


def notice_to_every_device(x: Caller) -> None:
    sender = x.client()
    with x.allowing(EVERY_CONNECTION), x.measure("PUBLISH to every device"):
        sender.publish(NOTICES, b"x")
        sender.flush()


def packets_after_clearing(x: Caller) -> None:
    """Deleted rows, as many as the fleet has devices, follow the topics that are looked up."""
    cleared = [f"cleared/{name}" for name in x.names]
    for payload in (b"x", b""):
        x.bank.retain(cleared, payload)
        x.bank.wait_until_written()
    client = x.client()
    for topic_filter in (cleared[0], "cleared", "clear/#", "cleared/+"):
        subscribe(x, client, topic_filter, 0)
    x.page("/mqtt/retainer/messages?limit=10", 10)
    with x.measure("CONNECT of a returning device"):
        resume(x, x.stored_device())


CASES = (connections, subscriptions, subscription_to_every_status, publications,
         shadow_and_job_requests, notice_to_every_device, packets_after_clearing)
