"""The head office: it calls the HTTP API, runs `troupe ctl`, and registers the bank."""

import asyncio
import concurrent.futures
import dataclasses
import hashlib
import http.client
import json
import random
import secrets
import subprocess
import time
from typing import Any

from scripts.bank import fleet
from tests.crash.scene import RECOVERY
from tests.soak.installation import RETENTION, Installation, Server
from tests.soak.plan import TENANTS
from tests.soak.record import Record
from tests.support import processes
from tests.support.api import Api
from tests.support.broker import troupe

#: The stream, the rule, its actions, the table, the Kafka topic and the hook server have this name.
READINGS = "readings"
READINGS_FILTER = "+/readings/+"  # The first level is the tenant.
FIRMWARE = random.Random(1).randbytes(30_000)
FIRMWARE_JOB = {"operation": "install", "url": "${file:firmware}",
                "sha256": hashlib.sha256(FIRMWARE).hexdigest()}
DEVICE_ACL = [{"permission": "allow", "action": "publish", "topic": "readings/${clientid}"},
              {"permission": "allow", "action": "subscribe", "topic": "cmd/${clientid}/#"}]
BACKEND = fleet.Kind("backend", "Programs of the head office", 0, (), {}, ("", 0, 0))
UNAVAILABLE = 503
ANSWER_S = 2 * RECOVERY  # for a call with all its attempts
COMMAND_S = 300


class ApiError(processes.Failed):
    """A call was refused, or no node answered it in time."""


def tenant_of(device: fleet.Plan) -> str:
    return device.group.partition("/")[0]


def plan_devices(count: int) -> list[fleet.Plan]:
    """The simulated bank without faulty devices. The branches take turns, and are the tenants."""
    outlets = -(-count // (TENANTS * fleet.OUTLET_SIZE))
    bank = fleet.plan_bank(TENANTS, outlets, 0, lambda: secrets.token_hex(16))
    per_branch = outlets * fleet.OUTLET_SIZE
    return [dataclasses.replace(x, group=x.group.removeprefix(f"{fleet.PREFIX}/"))
            for i in range(per_branch) for x in bank[i::per_branch]][:count]


def plan_backend(name: str) -> fleet.Plan:
    return fleet.Plan(name, BACKEND, "head-office", "server", secrets.token_hex(16))


class Office:
    def __init__(self, installation: Installation, record: Record) -> None:
        self.installation = installation
        self.health = record.health
        self.journal = record.journal
        self.keys: dict[str, str] = {}  # by tenant, and "" for the head office
        # Calls that wait for a faulty node must not hold up the driver's other threads.
        self.threads = concurrent.futures.ThreadPoolExecutor(24)

    def close(self) -> None:
        self.threads.shutdown(wait=False, cancel_futures=True)

    # ---- calls and commands -------------------------------------------------

    def healthy_nodes(self) -> list[Server]:
        return [x for x in self.installation.nodes if x.name not in self.health.faulty]

    async def call(self, method: str, path: str, body: object = None, *, tenant: str = "",
                   good: tuple[int, ...] = (200,), headers: dict[str, str] | None = None,
                   at: Server | None = None, again: tuple[int, ...] = (UNAVAILABLE,)) -> Any:
        """Asks any healthy node, and repeats the call while it gets no answer, as a backend does.

        @param again  the statuses that are no answer
        """
        def ask(node: Server) -> tuple[int, Any, float]:
            began = time.monotonic()
            try:
                with Api(node, self.keys[tenant]) as api:
                    status, answer, _ = api.ask(method, path, body, headers)
            except (OSError, http.client.HTTPException) as error:
                status, answer = UNAVAILABLE, repr(error)
            return status, answer, time.monotonic() - began

        spent = 0.0  # without the time in the driver's own queue
        while True:
            node = at or random.choice(self.healthy_nodes())
            status, answer, seconds = await asyncio.get_running_loop().run_in_executor(
                self.threads, ask, node)
            if status in good:
                return answer
            spent += seconds + 0.5
            if status not in again or spent > ANSWER_S:
                raise ApiError(f"{method} {path} at node {node.name}: {status} {answer}")
            await asyncio.sleep(0.5)

    async def run(self, *words: object) -> subprocess.CompletedProcess[str]:
        scratch = {"TMPDIR": str(self.installation.scratch)}
        try:
            return await asyncio.to_thread(troupe, *words, env=scratch, timeout=COMMAND_S)
        except subprocess.TimeoutExpired as error:
            raise processes.Failed(str(error)) from None

    async def ctl(self, node: Server, *words: object) -> str:
        """Repeats a refused command, because a fault may still have effects."""
        until = time.monotonic() + RECOVERY
        while (answer := await self.run("ctl", "--data-dir", node.data, *words)).returncode != 0:
            failure = (f"troupe ctl {' '.join(map(str, words))} at node {node.name}: exit code "
                       f"{answer.returncode}: {(answer.stderr or answer.stdout).strip()}")
            if time.monotonic() > until:
                raise processes.Failed(failure)
            self.journal.note(failure)
            await asyncio.sleep(1)
        return answer.stdout

    async def ask(self, node: Server, *words: object) -> Any:
        return json.loads(await self.ctl(node, "--json", *words))

    # ---- setting the bank up ------------------------------------------------

    async def create_key(self, name: str, role: str) -> str:
        return (await self.ctl(self.installation.spared, "api-key", "create", name,
                               "--role", role)).strip()

    async def set_up(self, method: str, path: str, body: object, status: int) -> Any:
        """One node gets all these calls, so each finds what the earlier ones have created."""
        return await self.call(method, path, body, good=(status,), at=self.installation.spared)

    async def await_key(self, node: Server) -> None:
        await self.call("GET", "/whoami", at=node, again=(UNAVAILABLE, 401))

    async def register(self, devices: list[fleet.Plan], backends: list[fleet.Plan]) -> None:
        self.keys[""] = await self.create_key("installer", "administrator")
        await self.await_key(self.installation.spared)
        await self.set_up("POST", "/device_kinds", {"name": BACKEND.name}, 201)
        for kind in fleet.KINDS:
            await self.set_up("POST", "/device_kinds", {
                "name": kind.name, "description": kind.description, "acl": DEVICE_ACL}, 201)
        await self.import_devices(backends, "")
        for tenant in dict.fromkeys(map(tenant_of, devices)):
            await self.set_up("POST", f"/mt/ns/{tenant}", None, 204)
            await self.set_up("POST", "/device_groups", {"path": tenant, "namespace": tenant}, 201)
            await self.import_devices([x for x in devices if tenant_of(x) == tenant],
                                      f"?namespace={tenant}")
            await self.set_up("PUT", f"/files/firmware?namespace={tenant}", FIRMWARE, 201)
            self.keys[tenant] = await self.create_key(tenant, f"ns:{tenant}::administrator")
        self.journal.note(f"{len(devices):,} devices of {len(self.keys) - 1} tenants are known")
        await self.create_destinations()
        # A node that has this key has all earlier metadata too.
        self.keys[""] = await self.create_key("head-office", "administrator")
        for node in self.installation.nodes:
            await self.await_key(node)

    async def import_devices(self, devices: list[fleet.Plan], query: str) -> None:
        report = await self.set_up("POST", f"/devices/import{query}", fleet.sheet_of(devices), 200)
        if report["state"] != "done" or report["failed"]:
            raise ApiError(f"the import{query} has failed: {str(report)[:1000]}")

    async def create_destinations(self) -> None:
        postgres, kafka = self.installation.postgres, self.installation.kafka
        await self.set_up("POST", "/streams", {
            "name": READINGS, "topic_filter": READINGS_FILTER, "data_retention_period": RETENTION,
            "limits": {"max_shard_message_bytes": "1024MB"}}, 200)
        await asyncio.to_thread(kafka.tool.create, READINGS)
        await self.create_action(
            "pgsql", {**postgres.connector(), "server": f"127.0.0.1:{postgres.port}"},
            await asyncio.to_thread(postgres.prepare, READINGS))
        await self.create_action(
            "kafka_producer", {"bootstrap_hosts": kafka.address()},
            {"topic": READINGS, "message": {"value": "${payload}"}, "exactly_once": True})
        await self.set_up("POST", "/rules", {
            "id": READINGS, "sql": f'{postgres.fields} FROM "{READINGS_FILTER}"',
            "actions": [f"pgsql:{READINGS}", f"kafka_producer:{READINGS}"]}, 201)

    async def create_hook(self, url: str) -> None:
        """A node asks a server about all topics until that has named its own, so this waits."""
        await self.set_up("POST", "/exhooks", {"name": READINGS, "url": url}, 200)
        until = time.monotonic() + RECOVERY
        while [x["status"] for x in (await self.set_up("GET", f"/exhooks/{READINGS}", None, 200))
               ["node_status"]] != ["connected"] * len(self.installation.nodes):
            if time.monotonic() > until:
                raise ApiError(f"after {RECOVERY:.0f} s, not all nodes reach the hook server")
            await asyncio.sleep(0.2)

    async def create_action(self, kind: str, connector: dict[str, Any],
                            parameters: dict[str, Any]) -> None:
        named = {"type": kind, "name": READINGS}
        await self.set_up("POST", "/connectors", {**named, **connector}, 201)
        # The targets share the cores with the nodes, and each batch of a shard is a transaction.
        await self.set_up("POST", "/actions", {
            **named, "connector": READINGS, "parameters": parameters,
            "resource_opts": {"batch_time": "500ms"}}, 201)
