"""OceanBase's engine, as seekdb from the vendor's PyPI package, with the client of MariaDB."""

import os
import pathlib
import shutil
import subprocess

from scripts.free_ports import free_port
from tests.support.isolation import isolate_network
from tests.support.paths import ROOT
from tests.support.targets.daemon import PATH, Daemon, is_open_to_others
from tests.support.targets.mariadb import PACKET_MAX, SET_UP, Mariadb

PARAMETERS = ("memory_budget=1G", "log_disk_size=2G", "cpu_count=2",
              "ssl_client_authentication=true")


def isolate_with_mac_address() -> None:
    """The server listens on all addresses, and does not start without a MAC address.

    It sees only interfaces with an IP address. Both ends of the pair stay in this process's own
    network, which leads nowhere. Call it before any thread starts.
    """
    isolate_network()
    subprocess.run(["ip", "-batch", "-"], text=True, check=True, env={"PATH": PATH}, input="""
        link add name eth0 type veth peer name eth1
        address add 192.0.2.1/32 dev eth0
        link set eth0 up
        """)


class OceanBase(Mariadb):
    def start(self) -> None:
        home = ROOT / "build/oceanbase/pylibseekdb"
        if os.geteuid() == 0 and not is_open_to_others(home):
            home = pathlib.Path(shutil.copytree(home, self.folder / "program"))
        wallet = self.folder / "wallet"
        wallet.mkdir()
        for file, name in ((self.tls.ca, "ca"), (self.tls.certificate, "server-cert"),
                           (self.tls.key, "server-key")):
            shutil.copy(file, wallet / f"{name}.pem")
        self.port = free_port()
        command = [home / "bin/seekdb", "--nodaemon", f"--port={self.port}", "--log-level=ERROR",
                   f"--base-dir={self.folder}", f"--variable=max_allowed_packet={PACKET_MAX}",
                   *(f"--parameter={x}" for x in PARAMETERS)]
        self.server = self.cleanup.enter_context(Daemon(
            command, self.folder, lambda: self.sql("SELECT 1", "mysql"),
            {"TELEMETRY_ENABLED": "false"}))
        self.sql(SET_UP, "mysql")
        self.network.lead_to(self.port)
