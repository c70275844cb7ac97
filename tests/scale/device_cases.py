"""The routes and commands for the registry, shadows, jobs, files and tenants."""

import json
from typing import Any

from tests.scale.caller import REGISTRY_SCAN, WHOLE_FLEET, Caller
from tests.support.api import Api, log_in
from tests.support.bank_fleet import SECRET
from tests.support.operators import PASSWORD
from tests.support.waiting import eventually

REBOOT = {"document": {"operation": "reboot"}}


def job_has(x: Caller, job: str, **expected: Any) -> bool:
    found = x.api.get(f"/jobs/{job}")
    return bool(expected.items() <= {**found, **found["counts"]}.items())


def is_gone(x: Caller, path: str) -> bool:
    return bool(x.api.ask("GET", path)[0] == 404)


def kinds_and_groups(x: Caller) -> None:
    x.post("/device_kinds", {"name": "till"})
    x.put("/device_kinds/atm", {"description": x.unique("cash")})
    x.get_each("/device_kinds", "/device_kinds/atm")
    x.delete("/device_kinds/till")
    x.ctl_each("device-kind create till", "device-kind set atm --missing-after 30d",
               "device-kind list", "device-kind show atm", "device-kind delete till")
    x.post("/device_groups", {"path": "west"})
    x.get_each("/device_groups", "/device_groups/east")
    x.put("/device_groups/east", {"name": "orient"})
    x.delete("/device_groups/west")
    x.ctl_each("device-group set orient --name east", "device-group create west",
               "device-group list", "device-group delete west")


def single_devices(x: Caller) -> None:
    x.post("/devices", {"name": "added", "kind": "atm", "group": "east"})
    x.delete("/devices/added")
    x.ctl_each("device create added atm east", "device delete added")
    name = x.stored_device()
    device = f"/devices/{name}"
    x.put(device, {"attributes": {"floor": "2"}})
    x.get_each(device, f"{device}/credentials", f"{device}/events")
    x.delete(f"{device}/credentials/{x.post(f'{device}/credentials', {})['id']}")
    credential = json.loads(x.ctl(f"device add-credential {name} --json"))["id"]
    x.ctl_each(f"device delete-credential {name} {credential}", f"device show {name}",
               f"device events {name}", f"device set {name} --group east",
               f"device disable {name}", f"device enable {name}")
    update = {"state": {"desired": {"on": True}}}
    x.post(f"{device}/shadow", update)
    x.get_each(f"{device}/shadow", f"{device}/shadows")
    x.delete(f"{device}/shadow")
    x.ctl(f"shadow update {name}", json.dumps(update))
    x.ctl_each(f"shadow show {name}", f"shadow list {name}", f"shadow delete {name}")
    x.delete(device)


def device_lists(x: Caller) -> None:
    name = x.stored_device()
    for query in ("", "&group=east/outlet-3", "&kind=atm", "&status=online", "&name=atm"):
        x.page(f"/devices?limit=10{query}", 10)
    x.get_each("/devices?limit=10&status=missing", "/devices?limit=10&enabled=false",
               "/device_counts", "/fleet/summary", "/fleet/search?text=atm")
    with x.allowing(REGISTRY_SCAN):
        x.get_each("/devices?limit=10&where=attributes.floor%3D%279%27",
                   f"/fleet/search?text={name}")
        assert x.get("/devices/export").count(b"\n") > 0.9 * x.size
        assert x.ctl("device export").count("\n") > 0.9 * x.size
    x.ctl_each("device list --limit 10", "device counts")
    table = f"name,kind,group,secret\n{x.unique('imported')},atm,east,{SECRET}\n"
    report = x.post("/devices/import", table.encode())["id"]
    x.get_each("/device_imports", f"/device_imports/{report}")
    x.delete(f"/device_imports/{report}")
    x.ctl("device import", x.file(table))


def files(x: Caller) -> None:
    x.put("/files/firmware", b"2.4")
    x.get_each("/files", "/files/firmware", "/files/firmware/download")
    x.ctl_each("file list", "file show firmware")
    x.delete("/files/firmware")
    x.api.put("/files/other", b"2.5", 201)
    x.ctl("file delete other")


def job_for_the_fleet(x: Caller) -> None:
    job = x.unique("fleet")
    definition = {"id": job, "target": {"kind": "atm"}, **REBOOT}
    total = x.api.get("/device_counts")["counts"]["total"]
    x.post("/job_preview?limit=10", {"target": definition["target"]})
    x.ctl("job preview", x.file(definition))
    with x.allowing(WHOLE_FLEET):
        x.post("/jobs", definition, until=lambda: job_has(x, job, queued=total))
    x.page(f"/jobs/{job}/executions?limit=10", 10)
    x.page(f"/devices/{x.stored_device()}/jobs", 1)
    x.get_each("/jobs", f"/jobs/{job}", f"/jobs/{job}/preview?limit=10",
               f"/jobs/{job}/executions?status=FAILED")
    x.put(f"/jobs/{job}", {"description": "changed"})
    x.ctl_each("job list", f"job show {job}", f"job executions {job} --limit 10",
               f"job devices {job}", f"device jobs {x.stored_device()}")
    with x.allowing(WHOLE_FLEET):
        x.post(f"/jobs/{job}/pause")
        x.post(f"/jobs/{job}/resume")
        x.post(f"/jobs/{job}/cancel", until=lambda: job_has(x, job, canceled=total))
        x.delete(f"/jobs/{job}", until=lambda: is_gone(x, f"/jobs/{job}"))


def jobs_for_a_few_devices(x: Caller) -> None:
    job, pilot = x.unique("few"), x.unique("pilot")
    names = [x.stored_device() for _ in range(3)]
    for stage, name in enumerate(names):
        x.api.post("/device_groups", {"path": f"{pilot}/{stage}"}, 201)
        x.api.put(f"/devices/{name}", {"group": f"{pilot}/{stage}"})
    x.ctl("job create", x.file({
        "id": job, "target": {"group": pilot}, "advance_percent": None, **REBOOT,
        "stages": [{"groups": [f"{pilot}/{stage}"]} for stage in range(3)]}),
        until=lambda: job_has(x, job, queued=1))
    x.post(f"/jobs/{job}/advance", until=lambda: job_has(x, job, queued=2))
    x.ctl(f"job advance {job}", until=lambda: job_has(x, job, queued=3))
    x.ctl(f"job set {job}", json.dumps({"per_minute": 600}))
    x.ctl_each(f"job pause {job}", f"job resume {job}")
    x.ctl(f"job cancel {job}", until=lambda: job_has(x, job, canceled=3))
    x.ctl(f"job delete {job}", until=lambda: is_gone(x, f"/jobs/{job}"))


def confirm_approver(x: Caller, author: Any, approver: Any) -> None:
    """A user whom the author has created needs the confirmation of a third person."""
    def logged_in(name: str, password: str) -> Any:
        token = x.api.post("/login", {"username": name, "password": password})["token"]
        return x.cleanup.enter_context(Api(x.node, token=token))

    for name in ("by-api", "by-ctl"):
        author.post("/users", {"username": name, "password": PASSWORD, "role": "administrator"})
        logged_in(name, PASSWORD).post(f"/users/{name}/change_pwd",
                                       {"old_pwd": PASSWORD, "new_pwd": PASSWORD + "2"}, 204)
        code, = (row["confirmation_code"] for row in logged_in(name, PASSWORD + "2").get("/users")
                 if row["username"] == name)
        if name == "by-ctl":
            x.ctl(f"user confirm {name} {code}")
        else:
            x.post(f"/users/{name}/confirm", {"code": code}, by=approver)
        x.api.delete(f"/users/{name}")


def approvals(x: Caller) -> None:
    author, approver = (x.cleanup.enter_context(log_in(x.node, x.unique(name)))
                        for name in ("author", "approver"))
    x.put("/job_approval", {"max_devices": 0}, by=author)
    x.get("/job_approval")
    confirm_approver(x, author, approver)
    for through_ctl in (False, True):
        job = x.unique("by-ctl" if through_ctl else "by-api")
        author.post("/jobs", {"id": job, "target": {"devices": [x.stored_device()]},
                              "per_minute": 600, **REBOOT}, 201)
        eventually(lambda: job_has(x, job, status="awaiting_approval"))
        code = x.api.get(f"/jobs/{job}")["approval"]["code"]
        alarm = f"job_waiting:{job}"
        if not through_ctl:
            eventually(lambda: alarm in (row["name"] for row in x.api.get("/alarms")["data"]))
            x.post("/alarms/force_deactivate", {"name": alarm})
        if through_ctl:
            x.ctl_each(f"job approve {job} {code}", f"job roster {job}", "job approval")
        else:
            x.post(f"/jobs/{job}/approve", {"code": code}, by=approver)
            x.page(f"/jobs/{job}/roster", 1)
        author.put(f"/jobs/{job}", {"per_minute": 6_000}, 202)
        if through_ctl:
            x.ctl(f"job reject {job}")
        else:
            x.post(f"/jobs/{job}/reject", by=approver)
        x.api.post(f"/jobs/{job}/cancel")
    author.put("/job_approval", {"max_devices": None})
    x.ctl("job require-approval off")


def tenants(x: Caller) -> None:
    """The tenant is empty, and the fleet belongs to the head office."""
    name = x.unique("branch")
    x.post(f"/mt/ns/{name}")
    x.put(f"/mt/ns/{name}/config", {"session": {"max_sessions": 10}})
    x.get_each("/mt/managed_ns_list", f"/clients?namespace={name}",
               *(f"/mt/ns/{name}/{part}" for part in ("config", "client_count", "metrics")))
    x.ctl_each("tenant list", f"tenant show {name}", f"tenant set {name} --max-sessions 20")
    x.delete(f"/mt/ns/{name}", until=lambda: is_gone(x, f"/mt/ns/{name}/config"))
    x.ctl_each(f"tenant create {name}b", f"tenant delete {name}b")


CASES = (kinds_and_groups, single_devices, device_lists, files, job_for_the_fleet,
         jobs_for_a_few_devices, approvals, tenants)
