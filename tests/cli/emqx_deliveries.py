#!/usr/bin/env python3
"""Deliveries that EMQX 4.4 makes, as cases for any broker on a loopback port.

import_deliveries_test.py runs them against an import of FILES, and expects the results in
emqx_deliveries.json. To record those from EMQX itself:

1. python3 -m tests.cli.emqx_deliveries files DIR --port PORT
2. Give EMQX the acl.conf and loaded_modules of DIR and the settings of its emqx.conf, and start it.
3. python3 -m tests.cli.emqx_deliveries record "EMQX 4.4.19" --port PORT
"""

import argparse
import concurrent.futures
import functools
import json
import pathlib
import time
import uuid
from collections.abc import Callable

from tests.support.observer import Observer, subscribe_and_leave
from tests.support.packets import PUBLISH, PUBREC, PUBREL, acknowledgement, publish_packet

EXPECTED = pathlib.Path(__file__).with_suffix(".json")
FILES = {
    "etc/emqx.conf": """allow_anonymous = true
acl_nomatch = allow
acl_file = etc/acl.conf
mqtt.ignore_loop_deliver = false
listener.tcp.external = 127.0.0.1:PORT
listener.tcp.external.zone = external
zone.external.enable_acl = on
zone.external.retry_interval = 1s
zone.external.mqueue_store_qos0 = true
module.presence.qos = 1
module.subscription.1.topic = down/%c
module.subscription.1.qos = 1
module.subscription.2.topic = user/%u/#
module.subscription.2.qos = 0
module.subscription.3.topic = plain/%c
""",
    "etc/acl.conf": """{deny, all, subscribe, ["down/#"]}.
{deny, all, publish, ["locked/#", "$delayed/1/prompt/#"]}.
{allow, all}.
""",
    "data/loaded_modules": "".join(f"{{emqx_mod_{name}, true}}.\n" for name in (
        "acl_internal", "presence", "subscription", "delayed")),
    "data/loaded_plugins": "{emqx_retainer, true}.\n",
}


def write_files(folder: pathlib.Path, port: int = 1883) -> pathlib.Path:
    """@returns the path of emqx.conf"""
    for name, text in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text.replace("PORT", str(port)))
    return folder / "etc/emqx.conf"


# Each case gets the port, a name for its client and topics, and a connected publisher.

def unanswered_publish(qos: int, port: int, name: str, backend: Observer) -> object:
    with Observer(port, name) as device:
        device.subscribe(name, qos)
        began = time.monotonic()
        backend.send_data(publish_packet(4, name, b"open", qos))
        first, second = device.message(), device.message()
        return {"dup": [first.dup, second.dup], "qos": second.qos,
                "is_same": (first.identifier, first.payload) == (second.identifier, second.payload),
                "has_waited": time.monotonic() - began > 0.9}


def unanswered_pubrel(port: int, name: str, backend: Observer) -> object:
    with Observer(port, name, clean=False) as device:
        device.subscribe(name, 2)
        backend.send_data(publish_packet(4, name, b"open", 2))
        device.send_data(acknowledgement(PUBREC, device.message().identifier))
        while (first := device.receive())[0] == PUBLISH:
            pass
        return {"is_pubrel": first[0] == PUBREL, "is_repeated": device.receive() == first}


def offline_session(qos: int, levels: str, port: int, name: str, backend: Observer) -> object:
    subscribe_and_leave(port, name, f"{name}/{levels}", qos)
    visits = []
    for visit in "12":
        backend.publish(f"{name}/t", f"a{visit}".encode())
        backend.publish_acked(f"{name}/t", f"b{visit}".encode())
        backend.publish(f"{name}/t", f"c{visit}".encode())
        backend.publish_acked(f"{name}/t", f"d{visit}".encode())
        with Observer(port, name, clean=False) as device:
            backend.publish_acked(f"{name}/t", b"live")
            visits.append(device.until("live"))
            device.leave()
    return visits


def presence_during_a_restart(port: int, name: str, witness: Observer) -> object:
    events = f"$SYS/brokers/+/clients/{name}/+"
    subscribe_and_leave(port, name + "-watcher", events, 1)
    witness.subscribe(events)
    Observer(port, name).leave()
    witness.take(2)
    with Observer(port, name + "-watcher", clean=False) as watcher:
        came, left = watcher.accept(), watcher.accept()
    return {"events": [f"{x.topic.split('/')[-1]}@{x.qos}" for x in (came, left)],
            "connack": json.loads(came.payload).get("connack"),
            "reason": json.loads(left.payload).get("reason")}


def automatic_subscription(topic: str, port: int, name: str, backend: Observer) -> object:
    with Observer(port, name, user="u" + name) as device:
        device.ping()  # EMQX subscribes just after its CONNACK.
        backend.publish_acked(topic.format(name), b"open")
        return device.until("open")


def automatic_subscription_while_offline(port: int, name: str, backend: Observer) -> object:
    with Observer(port, name, clean=False) as device:
        device.subscribe(f"down/{name}", 1, code=0x80)
        device.leave()
    backend.publish_acked(f"down/{name}", b"missed")
    with Observer(port, name, clean=False) as device:
        backend.publish_acked(f"down/{name}", b"live")
        return device.until("live")


def delayed_message(port: int, name: str, backend: Observer) -> object:
    with Observer(port, name) as device:
        device.ping()
        backend.publish_acked(f"$delayed/1/down/{name}", b"late")
        message = device.accept()
        return [message.topic.replace(name, "ID"), message.payload.decode(), message.qos]


def acl_of_a_delayed_message(level: str, port: int, name: str, backend: Observer) -> object:
    with Observer(port, name) as device:
        device.subscribe(f"{level}/{name}", 1)
        backend.publish_acked(f"$delayed/1/{level}/{name}", b"first")
        backend.publish_acked(f"$delayed/2/{level}/{name}", b"second")
        return device.until("second")


case = functools.partial
CASES: dict[str, Callable[[int, str, Observer], object]] = {
    "an unanswered PUBLISH at QoS 1": case(unanswered_publish, 1),
    "an unanswered PUBLISH at QoS 2": case(unanswered_publish, 2),
    "an unanswered PUBREL": unanswered_pubrel,
    "an offline subscription at QoS 0": case(offline_session, 0, "t"),
    "an offline subscription at QoS 1": case(offline_session, 1, "t"),
    "an offline wildcard at QoS 0": case(offline_session, 0, "#"),
    "presence during a restart": presence_during_a_restart,
    "automatic by client ID, against the ACL": case(automatic_subscription, "down/{}"),
    "automatic by user name": case(automatic_subscription, "user/u{}/x"),
    "automatic with the default QoS": case(automatic_subscription, "plain/{}"),
    "automatic while offline": automatic_subscription_while_offline,
    "a delayed message": delayed_message,
    "a delay that the ACL denies": case(acl_of_a_delayed_message, "prompt"),
    "a delay to a denied topic": case(acl_of_a_delayed_message, "locked"),
}


def run_cases(port: int) -> dict[str, object]:
    """Runs all cases at once, because most of their time is waiting."""
    def run(title: str) -> object:
        name = uuid.uuid4().hex[:12]
        with Observer(port, name + "-backend") as backend:
            try:
                return CASES[title](port, name, backend)
            except TimeoutError:
                return "nothing arrives"

    with concurrent.futures.ThreadPoolExecutor(len(CASES)) as pool:
        return dict(zip(CASES, pool.map(run, CASES)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=("files", "record"))
    parser.add_argument("name", help="the directory to write, or the broker's name and version")
    parser.add_argument("--port", type=int, required=True, help="the broker's port on 127.0.0.1")
    options = parser.parse_args()
    if options.action == "files":
        write_files(pathlib.Path(options.name), options.port)
    else:
        recorded = {"source": f"recorded from {options.name}", "results": run_cases(options.port)}
        EXPECTED.write_text(json.dumps(recorded, indent=1) + "\n")


if __name__ == "__main__":
    main()
