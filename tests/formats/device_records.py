"""What cluster version 8 added to the fixtures: devices with shadows, a job and a file."""

from typing import Any

from tests.support.api import Api, administrator
from tests.support.api_access import response_of
from tests.support.devices import Device, Registry
from tests.support.waiting import eventually

FIRMWARE = bytes(range(256)) * 1_100  # two parts
STATE = {"desired": {"volume": 3, "ratio": 0.1}, "reported": {"volume": 2, "slots": [1, "b"]}}
SCHEMA = '{"properties": {"volume": {"type": "integer"}}}'


def create(node: Any) -> dict[str, Any]:
    """Leaves every kind of device row and command behind. @returns what `check` needs"""
    key = administrator(node, "devices")
    with Api(node, key) as api:
        api.post("/schema_registry", {"name": "screen", "type": "json", "source": SCHEMA}, 201)
        registry = Registry(api)
        registry.kind("screen", missing_after="1s", schemas={"reported": "screen"})
        for name in ("screen-1", "screen-2", "screen-3"):
            registry.device(name, "screen", attributes={"floor": "2"})
        api.put("/files/firmware", FIRMWARE, 201)
        api.post("/jobs", {"id": "fw", "target": {"kind": "screen"}, "retries": 1,
                           "document": {"operation": "install"}}, 201)
        eventually(lambda: api.get("/jobs/fw")["counts"]["queued"] == 3)
        api.delete("/devices/screen-3")
        api.post("/devices/screen-1/shadow", {"state": {"desired": STATE["desired"]}})
        with registry.connect(node.port, "screen-1") as screen:
            screen.accepted("shadow/update", {"state": {"reported": STATE["reported"]}})
            screen.rejected("shadow/update", {"state": {"reported": {"volume": "loud"}}})
            screen.accepted("shadow/name/deleted/update", {"state": {"reported": {"n": 1}}})
            screen.accepted("shadow/name/deleted/delete")
            screen.accepted("jobs/fw/update", {"status": "FAILED"})
            screen.accepted("jobs/start-next", {"statusDetails": {"step": "download"}})
        eventually(lambda: registry.show("screen-1")["missing"])
    return {"key": key, "secret": registry.secrets["screen-1"]}


def check(node: Any, owed: dict[str, Any]) -> None:
    with Api(node, owed["key"]) as api:
        eventually(lambda: api.ask("GET", "/device_counts")[0] == 200)
        counts = api.get("/device_counts?group=east")["counts"]
        wanted = {"total": 2, "online": 0, "offline": 1, "never": 1, "missing": 1}
        assert {x: counts[x] for x in wanted} == wanted, counts
        assert api.get("/devices/screen-2")["attributes"] == {"floor": "2"}
        counts = api.get("/jobs/fw")["counts"]
        assert [counts[x] for x in ("queued", "in_progress", "removed")] == [1, 1, 1], counts
        with response_of(api, "GET", "/files/firmware/download") as response:
            assert response.read() == FIRMWARE
    with Device(node.port, "screen-1").log_in(owed["secret"]) as screen:
        shadow = screen.accepted("shadow/get")
        assert shadow["state"] == {**STATE, "delta": STATE["desired"]}, shadow
        assert shadow["version"] == 2, shadow
        screen.rejected("shadow/update", {"state": {"reported": {"volume": "loud"}}})
        assert screen.accepted("shadow/name/deleted/update",
                               {"state": {"reported": {"n": 2}}})["version"] == 2
        execution = screen.accepted("jobs/$next/get")["execution"]
        assert [execution[x] for x in ("executionNumber", "status", "statusDetails")] == [
            2, "IN_PROGRESS", {"step": "download"}], execution
