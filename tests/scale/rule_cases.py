"""The routes and commands of the rule engine. Its targets are servers of the test."""

from collections.abc import Callable
from typing import Any

from tests.scale.caller import Caller
from tests.support.client import Client
from tests.support.packets import PUBLISH
from tests.support.targets.threaded_server import web_server
from tests.support.waiting import eventually

SQL = 'SELECT * FROM "site/+/reading"'


def web_connector(x: Caller, status: Callable[[], int] = lambda: 200) -> dict[str, Any]:
    server = x.cleanup.enter_context(web_server(lambda _: (status(), "")))
    return {"type": "http", "name": "web", "url": f"http://127.0.0.1:{server.port}"}


def create_and_use(x: Caller, kind: str, definition: dict[str, Any]) -> str:
    """Calls the routes that connectors, actions and sources share. @returns the object's path"""
    path = f"/{kind}s/{definition['type']}:{definition['name']}"
    x.post(f"/{kind}s_probe", definition)
    x.post(f"/{kind}s", definition)
    x.put(path, {**definition, "description": "changed"})
    x.put(f"{path}/enable/true")
    x.post(f"{path}/start")
    x.get_each(f"/{kind}s", path, f"/{kind}_types")
    if kind != "connector":
        x.get_each(f"/{kind}s_summary", f"{path}/metrics")
        x.put(f"{path}/metrics/reset")
    return path


def rules_and_actions(x: Caller) -> None:
    connector = create_and_use(x, "connector", web_connector(x))
    action = create_and_use(x, "action", {"type": "http", "name": "web", "connector": "web",
                                          "parameters": {}})
    rule = {"id": "readings", "sql": SQL, "actions": ["http:web"]}
    x.post("/rule_check", {"sql": SQL})
    x.post("/rule_test", {"sql": SQL, "context": {"topic": "site/1/reading"}})
    x.post("/rules", rule)
    x.put("/rules/readings", {**rule, "description": "changed"})
    x.get_each("/rules", "/rules/readings", "/rules/readings/metrics", "/rule_events", "/bridges",
               "/bridges/http:web", "/bridges/http:web/metrics")
    x.put("/rules/readings/metrics/reset")
    x.ctl_each("rules list", "rules reset rule readings")
    for path in ("/rules/readings", action, connector):
        x.delete(path)


def sources(x: Caller) -> None:
    """The source reads from the broker itself."""
    named = {"type": "mqtt", "name": "in"}
    x.api.post("/connectors", {**named, "server": f"127.0.0.1:{x.node.port}"}, 201)
    x.delete(create_and_use(x, "source", {**named, "connector": "in",
                                          "parameters": {"topic": "far/#"}}))
    x.api.delete("/connectors/mqtt:in")


def dead_letters(x: Caller) -> None:
    status = 500
    x.api.post("/connectors", web_connector(x, lambda: status), 201)
    x.api.post("/actions", {"type": "http", "name": "failing", "connector": "web",
                            "parameters": {}}, 201)
    x.api.post("/rules", {"id": "failing", "sql": SQL, "actions": ["http:failing"]}, 201)
    action, queue = "/actions/http:failing", "/dead_letters/http:failing"

    def fail_a_record() -> None:
        before = x.api.get(f"{action}/metrics")["metrics"]["retried"]
        x.api.post("/publish", {"topic": "site/1/reading", "payload": "x", "qos": 1})
        eventually(lambda: x.api.get(f"{action}/metrics")["metrics"]["retried"] > before)

    def has_letters() -> bool:
        return bool(x.api.get("/dead_letters")["data"])

    fail_a_record()
    x.post(f"{action}/skip", until=has_letters)
    x.page("/dead_letters", 1)
    x.page(queue, 1)
    x.ctl_each("dead-letters list", "dead-letters show http:failing")
    x.delete(queue)
    fail_a_record()
    x.ctl("rules skip http:failing", until=has_letters)
    x.post(f"{queue}/replay")
    x.ctl("dead-letters purge http:failing")
    fail_a_record()
    x.api.post(f"{action}/skip")
    eventually(has_letters)
    status = 200
    x.ctl("dead-letters replay http:failing")
    for path in ("/rules/failing", action, "/connectors/http:web"):
        x.api.delete(f"{path}?discard=true")


def failing_receiver(x: Caller) -> None:
    name = x.unique("failing")

    def connect() -> Any:
        return Client(x.node.port).connect(name, clean=False, expiry=600)

    def fail_once() -> list[str]:
        with connect() as receiver:
            receiver.expect(PUBLISH)
        return [alarm["details"]["message_id"] for alarm in x.node.ask("alarms")
                if alarm["name"] == f"receiver_failing:{name}"]

    with connect() as receiver:
        receiver.subscribe(name, 1)
    x.api.post("/publish", {"topic": name, "payload": "x", "qos": 1})
    eventually(fail_once)
    x.ctl("dead-letters add", *fail_once())
    with connect():
        eventually(lambda: x.api.get("/dead_letters")["data"])
    x.api.delete("/dead_letters/sessions", 200)
    x.api.delete(f"/clients/{name}")


def schemas(x: Caller) -> None:
    url = web_connector(x)["url"]
    for route, path, definition in (
            ("/schema_registry", "/schema_registry/s", {"type": "json", "source": "{}"}),
            ("/schema_registry_external", "/schema_registry_external/registry/s",
             {"type": "confluent", "url": url})):
        x.post(route, {"name": "s", **definition})
        x.put(path, definition)
        x.get_each(route, path)
        x.delete(path)


def validations(x: Caller) -> None:
    validation = {"name": "v", "topics": ["site/+/checked"],
                  "checks": [{"type": "sql", "sql": "SELECT *"}]}
    path = "/schema_validations/validation/v"
    x.post("/schema_validations", validation)
    x.put("/schema_validations", validation)
    x.post("/schema_validations/reorder", {"order": ["v"]})
    x.post(f"{path}/enable/true")
    x.post(f"{path}/metrics/reset")
    x.get_each("/schema_validations", path, f"{path}/metrics")
    x.delete(path)
    x.ctl("validation set", x.file(validation))
    x.ctl_each("validation list", *(f"validation {action} v" for action in (
        "show", "disable", "enable", "delete")))


CASES = (rules_and_actions, sources, dead_letters, failing_receiver, schemas, validations)
