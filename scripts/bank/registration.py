"""Registers the simulated bank through the HTTP API, and starts its first rollout."""

import base64
import contextlib
import hashlib
import http.client
import json
import pathlib
import random
import secrets
import shlex
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

from scripts.bank.fleet import KINDS, PREFIX, Plan, sheet_of
from scripts.cluster import PROGRAM

TIMEOUT_S = 300
FIRMWARE_VERSION = "2.4"
ROLLOUT = f"{PREFIX}-atm-2-4"
CHANGED_SCREENS_MAX = 200
STREAM = f"{PREFIX}-readings"
#: The broker is reached directly, whatever proxy the environment names.
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Failed(Exception):
    """What to tell the user."""


def ctl_line(data_dir: pathlib.Path) -> str:
    return shlex.join([PROGRAM, "ctl", "--data-dir", str(data_dir)])


def ctl(data_dir: pathlib.Path, *words: str) -> str:
    try:
        done = subprocess.run([PROGRAM, "ctl", "--data-dir", str(data_dir), *words],
                              capture_output=True, text=True, check=False)
    except OSError as error:
        raise Failed(f"{PROGRAM} cannot be run ({error.strerror}): start a broker with "
                     "./dev run first, or use --key") from None
    if done.returncode != 0:
        raise Failed(f"{done.stderr.strip()}\nThe bank needs a running broker, such as that of "
                     "./dev run; see --help for others.")
    return done.stdout


def local_addresses(data_dir: pathlib.Path) -> dict[str, str]:
    """The address of each listener, by its ID."""
    listeners = json.loads(ctl(data_dir, "--json", "status"))["listeners"]
    return {x["id"]: x["address"].replace("0.0.0.0:", "127.0.0.1:").replace("[::]:", "[::1]:")
            for x in listeners}


@contextlib.contextmanager
def temporary_key(data_dir: pathlib.Path) -> Iterator[str]:
    """A key that stayed would make a new broker's dashboard ask for a login."""
    name = f"{PREFIX}-{secrets.token_hex(4)}"
    key = ctl(data_dir, "api-key", "create", name).strip()
    try:
        yield key
    finally:
        ctl(data_dir, "api-key", "delete", name)


class Api:
    def __init__(self, url: str, key: str) -> None:
        self.url = url
        self.authorization = "Basic " + base64.b64encode(key.encode()).decode()

    def ask(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """Sends bytes as they are, and any other body as JSON."""
        is_raw = isinstance(body, bytes)
        request = urllib.request.Request(
            f"{self.url}/api/v5{path}", method=method,
            data=body if body is None or isinstance(body, bytes) else json.dumps(body).encode(),
            headers={"Authorization": self.authorization,
                     "Content-Type": "application/octet-stream" if is_raw else "application/json"})
        try:
            try:
                response = OPENER.open(request, timeout=TIMEOUT_S)
            except urllib.error.HTTPError as refusal:
                response = refusal
            with response:
                return response.status, json.loads(response.read() or "null")
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise Failed(f"the HTTP API at {self.url} does not answer ({error}): "
                         "name it with --api") from None

    def call(self, method: str, path: str, body: object = None) -> Any:
        status, answer = self.ask(method, path, body)
        if status >= 300:
            raise Failed(f"{method} {path} was refused with status {status}: {answer['message']}")
        return answer

    def has(self, path: str) -> bool:
        return self.ask("GET", path)[0] == 200


def await_key(api: Api) -> None:
    """A new key takes a moment to reach the node's HTTP thread."""
    deadline = time.monotonic() + 3
    while not api.has("/whoami") and time.monotonic() < deadline:
        time.sleep(0.05)


def start_rollout(api: Api) -> None:
    if api.has(f"/jobs/{ROLLOUT}"):
        return
    image = random.Random(1).randbytes(300_000)
    if not api.has(f"/files/{ROLLOUT}"):
        api.call("PUT", f"/files/{ROLLOUT}", image)
    document = {"operation": "install", "version": FIRMWARE_VERSION}
    download = {"url": f"${{file:{ROLLOUT}}}", "sha256": hashlib.sha256(image).hexdigest()}
    job = {"id": ROLLOUT, "description": f"Firmware {FIRMWARE_VERSION} for the ATMs",
           "target": {"group": PREFIX, "kind": "atm"}, "document": document | download,
           "stages": [{"percent": 10}, {"percent": 50}, {"percent": 100}], "advance_percent": 70,
           "per_minute": 120, "abort": {"failed_percent": 30, "min_ended": 20},
           "timeout": "1m", "retries": 1}
    status, answer = api.ask("POST", "/jobs", job)
    if status != 201:
        print(f"The rollout has no download, because the broker says: {answer['message']}")
        job["document"] = document
        api.call("POST", "/jobs", job)
    print(f"The job {ROLLOUT} updates the ATMs in three stages.")


def keep_readings(api: Api) -> None:
    if not api.has(f"/stream/{STREAM}"):
        api.call("POST", "/streams", {"name": STREAM, "topic_filter": f"{PREFIX}/+/readings",
                                      "data_retention_period": "1d"})


def send_commands(api: Api, atms: list[Plan]) -> None:
    for atm in atms:
        api.call("POST", "/publish", {"topic": atm.command_topic, "qos": 1, "receipt_for": atm.name,
                                      "payload": '{"command": "close the day"}'})
    print(f"Sent a command with a receipt to {len(atms):,} ATMs.")


def register(api: Api, plans: list[Plan]) -> None:
    await_key(api)
    for kind in KINDS:
        if not api.has(f"/device_kinds/{kind.name}"):
            api.call("POST", "/device_kinds", {
                "name": kind.name, "description": kind.description, "missing_after": "2m"})
    report = api.call("POST", "/devices/import", sheet_of(plans))
    if report["failed"] or report["state"] != "done":
        raise Failed("the devices were not imported: "
                     + (report["error"] or report["errors"][0]["message"]))
    print(f"Registered {len(plans):,} devices in {len({x.group for x in plans}):,} outlets.")
    # The screens that are away or hang keep a delta, which their pages show.
    for screen in [x for x in plans if x.kind.name == "screen"][:CHANGED_SCREENS_MAX]:
        api.call("POST", f"/devices/{screen.name}/shadow",
                 {"state": {"desired": {"playlist": "spring"}}})
    keep_readings(api)
    start_rollout(api)
