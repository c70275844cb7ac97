"""`./dev bench fleet --only waits`: how long unrelated clients wait beside large operations.

Three nodes have the bank's fleet. The probe uses a follower that stays alive, and watches until the
nodes have finished the work that an operation has left them.
"""

import concurrent.futures
import contextlib
import json
import math
import shutil
import signal
import time
import typing

from bench_bank import api_of, as_run_failure, device_names, leader_and_followers, store_fleet
from bench_brokers import RunFailed
from bench_cluster import Programs
from bench_durable_rows import absolute
from bench_nodes import Nodes, cpu_seconds, prepared, using
from bench_probe import longest_waits
from bench_rows import TROUPE, Figure, Result, Row
from bench_traffic import total_cpu_seconds
from scripts import cluster
from tests.support import placement
from tests.support.bank_fleet import Devices, command_topic, publish_each, register, status_topic
from tests.support.client import Client
from tests.support.packets import SUBACK, subscribe_packet
from tests.support.targets.threaded_server import Answer, Request, web_server
from tests.support.waiting import wait_until

SWEEP_INTERVAL_S = 15  # No metric shows a sweep, so the probe watches a whole interval.
SETTINGS = f'[storage]\nsweep_interval = "{SWEEP_INTERVAL_S}s"\n'
NODE_TIMEOUT_S = 10  # the default of cluster.node_timeout
EXPIRY_S = 8
# This process has all of these connections, within a limit of 20,000 open files.
CONNECTED_MAX, EXPIRING_MAX = 6_000, 12_000
DEADLINE_S = 900
SETTLING_MAX_S = 20
CANCEL = "that job is cancelled"
RETAINED = "/mqtt/retainer/messages"


class Operations(contextlib.ExitStack):
    """Each public method is an operation, or prepares one."""

    def __init__(self, nodes: Nodes, names: list[str]) -> None:
        super().__init__()
        self.nodes, self.names = nodes, names
        self.devices = self.enter_context(contextlib.closing(Devices()))
        self.expiring = [f"visitor-{i}" for i in range(min(EXPIRING_MAX, len(names) // 8))]
        self.calm_cores = math.inf
        self.find_leader()

    def find_leader(self) -> None:
        self.leader, self.probed, self.follower = leader_and_followers(self.nodes)

    def call(self, method: str, path: str, body: typing.Any = None) -> typing.Any:
        with api_of(self.nodes, self.leader) as api:
            api.connection.timeout = DEADLINE_S
            status, answer, _ = api.ask(method, path, body)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer

    def until(self, condition: typing.Callable[[], object]) -> None:
        wait_until(condition, f"it has not ended after {DEADLINE_S} s", DEADLINE_S, interval=0.1)

    def cpu_seconds(self) -> dict[int, float]:
        """By the process ID of each node that runs."""
        return {pid: cpu_seconds(pid) for pid in self.nodes.pids if pid}

    def busy_cores(self, seconds: float) -> float:
        pids = self.nodes.pids
        before = total_cpu_seconds(pids)
        time.sleep(seconds)
        return (total_cpu_seconds(pids) - before) / seconds

    def settle(self, seconds_max: float = SETTLING_MAX_S) -> None:
        deadline = time.monotonic() + seconds_max
        while self.busy_cores(0.5) > self.calm_cores + 0.2 and time.monotonic() < deadline:
            pass

    def connect_a_tenth(self) -> None:
        online = self.names[::10][:CONNECTED_MAX]
        for i, node in enumerate(self.nodes.storing):
            self.devices.resume(node.mqtt_port, online[i::3])
        time.sleep(3)

    def do_nothing(self) -> None:
        self.calm_cores = self.busy_cores(3)

    def subscribe(self, filters: list[str]) -> None:
        """A device's last retained message shows that its earlier search has ended."""
        publish_each(self.leader.mqtt_port, ["searched"], b"x", retain=True)
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Client(self.leader.mqtt_port)).connect("")
                       for _ in filters]
            for client, topic_filter in zip(clients, filters):
                client.socket.settimeout(DEADLINE_S)
                client.send_data(subscribe_packet(5, topic_filter, 1, 1)
                                 + subscribe_packet(5, "searched", 1, 2))
            for client in clients:
                while (received := client.receive()) and received[0] == SUBACK:
                    pass
                assert received, "a subscriber is disconnected"

    def subscribe_with_wildcards(self) -> None:
        self.subscribe([f"site/+/cmd/{name}" for name in self.names[:50]])

    def filter_retained_messages(self) -> None:
        self.call("GET", f"{RETAINED}?topic=site/%2B/none")

    def list_pages(self, *paths: str) -> None:
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            for path in paths:
                list(pool.map(self.call, ["GET"] * 5, [path] * 5))

    def list_subscriptions(self) -> None:
        self.list_pages("/subscriptions?limit=10")

    def list_topics(self) -> None:
        self.list_pages("/topics?limit=10")

    def list_the_rest(self) -> None:
        self.list_pages("/clients?limit=10", "/clients?conn_state=disconnected&limit=10",
                        "/devices?limit=10", f"{RETAINED}?limit=10", "/mqtt/delayed/messages",
                        "/groups", "/fleet/summary")

    def clear_retained_messages(self) -> None:
        self.call("DELETE", RETAINED)
        self.until(lambda: not self.call("GET", f"{RETAINED}?limit=1")["data"])

    def subscribe_to_cleared_topics(self) -> None:
        self.subscribe([status_topic(name) for name in self.names[:200]])

    def let_visitors_leave(self) -> None:
        with api_of(self.nodes, self.leader) as api:
            register(api, self.expiring)
        self.devices.install(self.leader.mqtt_port, self.expiring, EXPIRY_S)
        self.devices.disconnect(self.expiring)
        time.sleep(EXPIRY_S / 2)

    def await_expiry(self) -> None:
        with api_of(self.nodes, self.leader) as api:
            self.until(lambda: api.ask("GET", f"/clients/{self.expiring[-1]}")[0] == 404)

    def store_commands(self) -> None:
        publish_each(self.leader.mqtt_port, map(command_topic, self.names[1::10]), bytes(256))

    def await_sweep(self) -> None:
        time.sleep(SWEEP_INTERVAL_S)

    def queue_job(self) -> None:
        self.call("POST", "/jobs", {"id": "reboot", "target": {"kind": "atm"}, "document": {}})
        self.until(lambda: self.call("GET", "/jobs/reboot")["counts"]["queued"] >= len(self.names))

    def cancel_job(self) -> None:
        self.call("POST", "/jobs/reboot/cancel")
        self.until(lambda: not self.call("GET", "/jobs/reboot")["counts"]["queued"])

    def delete_job(self) -> None:
        self.call("DELETE", "/jobs/reboot")
        self.until(lambda: not self.call("GET", "/jobs")["data"])
        self.settle(DEADLINE_S)  # The executions are erased after the job has left the list.

    def delete_sessions(self) -> None:
        self.call("POST", "/clients/kickout/bulk", self.names[2::10][:1_000])

    def fail_one_record(self) -> Result:
        """@returns how long the readings of the other ATMs have waited for the web service"""
        waits: dict[str, float] = {}

        def answer(request: Request) -> Answer:
            record = json.loads(request.body)
            if record["topic"] == "reading/0":
                return 500, ""
            waits.setdefault(record["topic"] + record["payload"],
                             time.monotonic() - float(record["payload"]))
            return 200, ""

        named = {"type": "http", "name": "web"}
        with web_server(answer) as server:
            self.call("POST", "/connectors", {**named, "url": f"http://127.0.0.1:{server.port}"})
            self.call("POST", "/actions", {**named, "connector": "web", "parameters": {}})
            self.call("POST", "/rules", {"id": "readings", "actions": ["http:web"],
                                         "sql": 'SELECT topic, payload FROM "reading/+"'})
            for second in range(10):
                publish_each(self.leader.mqtt_port,
                             [f"reading/{i}" for i in range(1 if second else 0, 100)],
                             str(time.monotonic()).encode())
                time.sleep(1)
            self.until(lambda: len(waits) == 10 * 99)
            for path in ("/rules/readings", "/actions/http:web", "/connectors/http:web"):
                self.call("DELETE", f"{path}?discard=true")
        return {"note": f"the other readings waited for up to {max(waits.values()):.1f} s"}

    def back_up(self) -> None:
        self.call("POST", "/backups", {"name": "bench"})
        self.until(lambda: self.call("GET", "/backups")["data"][0]["state"] != "running")
        assert self.call("GET", "/backups")["data"][0]["state"] == "done", "the backup has failed"

    def kill(self, node: cluster.Node) -> None:
        """Returns after the others have declared the node dead."""
        cluster.end([node], signal.SIGKILL)
        time.sleep(NODE_TIMEOUT_S + 3)

    def kill_follower(self) -> None:
        self.kill(self.follower)

    def has_three_voters(self) -> bool:
        with using(self.nodes.program):
            return len(placement.voters(cluster.status([self.leader])).get(0, ())) == 3

    def refill_follower(self) -> None:
        shutil.rmtree(self.follower.data_dir)
        with using(self.nodes.program):
            self.follower.start()
        self.until(self.follower.is_ready)
        self.until(self.has_three_voters)

    def kill_leader(self) -> None:
        self.kill(self.leader)


class Step(typing.NamedTuple):
    title: str
    run: typing.Callable[[Operations], Result | None]
    prepare: typing.Callable[[Operations], None] | None = None


STEPS = (
    Step("nothing", Operations.do_nothing, Operations.connect_a_tenth),
    Step("50 wildcard subscriptions without a match", Operations.subscribe_with_wildcards),
    Step("a filter of retained messages in the API", Operations.filter_retained_messages),
    Step("5 pages of subscriptions at once", Operations.list_subscriptions),
    Step("5 pages of topics at once", Operations.list_topics),
    Step("5 pages of each other list at once", Operations.list_the_rest),
    Step("up to 12,000 sessions expire", Operations.await_expiry, Operations.let_visitors_leave),
    Step("a sweep", Operations.await_sweep, Operations.store_commands),
    Step("a job is queued for every device", Operations.queue_job),
    Step(CANCEL, Operations.cancel_job),
    Step("that job is deleted", Operations.delete_job),
    Step("up to 1,000 sessions are deleted at once", Operations.delete_sessions),
    Step("a web service fails one record", Operations.fail_one_record),
    Step("a backup", Operations.back_up),
    Step("a follower dies", Operations.kill_follower),
    Step("that node is refilled from an empty disk", Operations.refill_follower),
    Step("all retained messages are cleared", Operations.clear_retained_messages),
    Step("200 subscriptions to cleared topics", Operations.subscribe_to_cleared_topics),
    Step("the leader dies", Operations.kill_leader))


def chosen_steps(words: list[str]) -> list[Step]:
    """Those whose titles have one of the words, after the first, which measures the calm."""
    return [x for x in STEPS if x is STEPS[0] or not words or any(w in x.title for w in words)]


def measure_step(operations: Operations, step: Step) -> Result:
    """An operation that fails does not end the run, because the probe's waits still count."""
    found: Result = {"ok": True, "note": ""}

    def run() -> None:
        began, before = time.monotonic(), operations.cpu_seconds()
        try:
            with as_run_failure():
                found.update(step.run(operations) or {})
        except RunFailed as error:
            found.update(ok=False, note=f"FAILED: {error}"[:200])
        found["took_s"] = time.monotonic() - began
        operations.settle()
        found["seconds"] = time.monotonic() - began
        found["cpu_s"] = sum(x - before.get(pid, 0) for pid, x in operations.cpu_seconds().items())

    operations.find_leader()
    if step.prepare:
        step.prepare(operations)
    payment_s, connack_s = longest_waits(operations.probed.mqtt_port, run)
    return {**found, "puback_ms": 1e3 * payment_s, "connack_ms": 1e3 * connack_s}


def measure_waits(_: Row, programs: Programs, times: list[str]) -> Result:
    names = device_names(programs)
    steps: Result = {}
    with prepared(programs, settings=SETTINGS) as nodes, as_run_failure():
        store_fleet(nodes, programs, len(names))
        nodes.start()
        print(f"\n{nodes.program}, {len(names):,} devices:\n\n"
              "| beside | longest PUBACK, ms | longest CONNACK, ms | took, s | watched, s "
              "| CPU, s | note |\n" + "|---" * 7 + "|", flush=True)
        with Operations(nodes, names) as operations:
            for step in chosen_steps(programs.get("beside") or []):
                found = steps[step.title] = measure_step(operations, step)
                print(f"| {step.title} | {found['puback_ms']:,.0f} | {found['connack_ms']:,.0f} "
                      f"| {found['took_s']:.1f} | {found['seconds']:.0f} | {found['cpu_s']:.1f} "
                      f"| {found['note']} |", flush=True)
            nodes.close()  # The nodes would otherwise commit the end of every connection.
    return {"steps": steps, "ok": all(x["ok"] for x in steps.values())}


def waits_row() -> Row:
    def figure(title: str, step: str, *keys: str) -> Figure:
        def read(result: Result) -> float:
            return max(result["steps"].get(step, {}).get(key, math.nan) for key in keys)
        # A single longest wait is too noisy to fail a run.
        return absolute(title, read, higher_is_better=False, compared=False, digits=1)

    figures = (*(figure(x.title, x.title, "puback_ms", "connack_ms") for x in STEPS),
               figure("s until that job is cancelled", CANCEL, "took_s"),
               figure("CPU-seconds of all nodes for that", CANCEL, "cpu_s"))
    return Row("waits", "longest wait of a probe, ms", "", figures, brokers=(TROUPE,),
               measure=measure_waits, once=True, on_demand=True, baseline_may_fail=True)
