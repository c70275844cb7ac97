"""Registers a simulated bank with a running broker, and runs its devices until Ctrl-C.

The devices report their state and readings, apply desired settings and carry out jobs. They fail
each job whose document has "fail": true. The ATMs get a command, which the missing ones never
acknowledge. What ./dev bank registers stays, so use a broker for trials.
"""

import argparse
import asyncio
import contextlib
import pathlib
import resource
import secrets
import signal
import sys

from scripts.bank import fleet, registration
from scripts.bank.device import Address, SimulatedDevice, Statistics, open_session
from scripts.bank.registration import Failed
from scripts.cluster import ROOT

SPARE_FILES = 100
CONNECTS_PER_S = 500
REPORT_INTERVAL_S = 10
COMMANDS_MAX = 300


def address(text: str) -> Address:
    host, _, port = text.rpartition(":")
    if not host or not port.isdecimal() or not 0 < int(port) < 65_536:
        raise argparse.ArgumentTypeError(f"{text!r} is not HOST:PORT, such as 127.0.0.1:1883")
    return host.strip("[]"), int(port)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bank", description=__doc__)
    parser.add_argument("--branches", type=int, default=6, metavar="N", help="6 by default")
    parser.add_argument("--outlets", type=int, default=20, metavar="N",
                        help=f"of each branch, with {fleet.OUTLET_SIZE} devices each; "
                        "20 by default")
    parser.add_argument("--faulty", type=float, default=5, metavar="PERCENT",
                        help="of the devices, while a third as many percent of the outlets go "
                        "dark; 5 by default")
    parser.add_argument("--data-dir", type=pathlib.Path, default=ROOT / "build" / "run-data",
                        metavar="DIR", help="of a broker on this machine, whose addresses and a "
                        "temporary API key come from troupe ctl; by default that of ./dev run")
    parser.add_argument("--key", metavar="KEY:SECRET",
                        help="an administrator's API key, in place of --data-dir")
    parser.add_argument("--api", metavar="URL",
                        help="of the HTTP API; with --key, http://127.0.0.1:18083 by default")
    parser.add_argument("--mqtt", type=address, action="append", metavar="HOST:PORT",
                        help="a TCP listener, which may be repeated for a cluster; with --key, "
                        "127.0.0.1:1883 by default")
    arguments = parser.parse_args()
    if not 1 <= arguments.branches <= 100 or not 1 <= arguments.outlets <= 1_000:
        parser.error("--branches has to be from 1 to 100, and --outlets from 1 to 1000")
    if not 0 <= arguments.faulty <= 100:
        parser.error(f"--faulty has to be from 0 to 100, not {arguments.faulty:g}")
    if arguments.api and not arguments.api.startswith(("http://", "https://")):
        parser.error(f"--api has to begin with http:// or https://, not {arguments.api!r}")
    return arguments


def allow_connections(count: int) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if count + SPARE_FILES > most:
        raise Failed(f"{count} devices need more than the limit of {most} open files: choose "
                     "fewer --branches or --outlets, or raise ulimit -Hn")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


async def simulate(plans: list[fleet.Plan], gone: set[str], listeners: list[Address]) -> None:
    stopped = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, stopped.set)
    statistics = Statistics()

    async def report() -> None:
        while True:
            await asyncio.sleep(REPORT_INTERVAL_S)
            print(statistics.summary(len(plans)), flush=True)

    tasks = [asyncio.create_task(SimulatedDevice(plan, listeners, statistics)
                                 .run(delay_s=i / CONNECTS_PER_S))
             for i, plan in enumerate(plans) if plan.name not in gone]
    tasks.append(asyncio.create_task(report()))
    print("The devices are connecting. Ctrl-C disconnects them.", flush=True)
    await stopped.wait()
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


async def open_sessions(atms: list[fleet.Plan], listeners: list[Address]) -> None:
    try:
        await asyncio.gather(*(open_session(x, listeners[0]) for x in atms))
    except OSError as error:
        raise Failed(f"the ATMs cannot connect ({str(error) or 'a timeout'}): name a listener "
                     "with --mqtt") from None


def register(arguments: argparse.Namespace, plans: list[fleet.Plan],
             commanded: list[fleet.Plan]) -> list[Address]:
    """@returns the MQTT listeners"""
    with contextlib.ExitStack() as stack:
        key, addresses = arguments.key, {"http": "127.0.0.1:18083",
                                         "tcp:default": "127.0.0.1:1883"}
        if not key:
            addresses = registration.local_addresses(arguments.data_dir)
            for listener, option in (("http", "api"), ("tcp:default", "mqtt")):
                if listener not in addresses and not getattr(arguments, option):
                    raise Failed(f"the broker has no listener {listener}: name one with --{option}")
            key = stack.enter_context(registration.temporary_key(arguments.data_dir))
        url = (arguments.api or f"http://{addresses['http']}").rstrip("/")
        listeners: list[Address] = arguments.mqtt or [address(addresses["tcp:default"])]
        api = registration.Api(url, key)
        registration.register(api, plans)
        asyncio.run(open_sessions(commanded, listeners))
        registration.send_commands(api, commanded)
    print(f"The dashboard is at {url}/.")
    if not arguments.key:
        print("To log in, see shadows and start jobs, create a user:\n  "
              f"{registration.ctl_line(arguments.data_dir)} user create admin --role administrator")
    return listeners


def main() -> int:
    arguments = parse_arguments()
    try:
        allow_connections(arguments.branches * arguments.outlets * fleet.OUTLET_SIZE)
        plans = fleet.plan_bank(arguments.branches, arguments.outlets, arguments.faulty,
                                lambda: secrets.token_hex(16))
        commanded = [x for x in plans if x.takes_commands
                     and x.fault is not fleet.Fault.NEVER_CONNECTS][:COMMANDS_MAX]
        listeners = register(arguments, plans, commanded)
        # These have had their one connection.
        gone = {x.name for x in commanded if x.fault is fleet.Fault.GOES_MISSING}
        asyncio.run(simulate(plans, gone, listeners))
    except Failed as error:
        print(f"bank: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
