"""Keycloak from its distribution, with the realm `bank` of keycloak/realm.json.

Its build and its first start take a minute, so build/java/ keeps their results.
"""

import json
import pathlib
import shutil
import signal
import socket
import tarfile
import urllib.parse
import urllib.request
from typing import Any

from tests.support.java import SHORT_LIVED, JavaDaemon, JavaProject, refresh, run_tool
from tests.support.operators import PASSWORD
from tests.support.waiting import PATIENCE

JAVA = JavaProject("tests/admin/dashboard/keycloak")
REALM = JAVA.folder / "realm.json"


def command(program: pathlib.Path, home: pathlib.Path, *arguments: str) -> list[str]:
    """What bin/kc.sh runs, without the shell, which a signal would end in Keycloak's place."""
    # Keycloak looks for SSSD on the machine's D-Bus.
    return ["env", f"DBUS_SYSTEM_BUS_ADDRESS=unix:path={home}/no-bus",
            "java", "-Xmx768m", "-XX:-UsePerfData", *SHORT_LIVED, f"-Dkc.home.dir={home}",
            f"-Djava.io.tmpdir={home}", f"-Djboss.server.config.dir={home}/conf",
            "-Djava.util.logging.manager=org.jboss.logmanager.LogManager",
            "-Djava.util.concurrent.ForkJoinPool.common.threadFactory="
            "io.quarkus.bootstrap.forkjoin.QuarkusForkJoinWorkerThreadFactory",
            "--add-opens=java.base/java.lang=ALL-UNNAMED",
            "-cp", f"{program}/lib/quarkus-run.jar",
            "io.quarkus.bootstrap.runner.QuarkusEntryPoint", *arguments]


def install(into: pathlib.Path) -> None:
    with tarfile.open(next((JAVA.output / "lib").glob("*.tar.gz"))) as archive:
        archive.extractall(into, filter=lambda member, _: tarfile.data_filter(
            member.replace(name=member.name.partition("/")[2] or "."), str(into)))
    run_tool(command(into, into, "build", "--db=dev-file"), "see above")


def create_database(program: pathlib.Path, home: pathlib.Path) -> None:
    (home / "lib").symlink_to(program / "lib")
    run_tool(command(program, home, "import", "--optimized", f"--file={REALM}"), "see above")


class Keycloak(JavaDaemon):
    start_patience = 600.0  # It needs half a minute of CPU time, which other tests may compete for.

    def __init__(self, folder: pathlib.Path) -> None:
        JAVA.libraries  # fetches the archive
        program = refresh(JAVA.output / "program", [JAVA.pom], install)
        home = refresh(JAVA.output / "home", [JAVA.pom, REALM],
                       lambda into: create_database(program, into))
        shutil.copytree(home, folder, symlinks=True, dirs_exist_ok=True)
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        self.url = f"http://127.0.0.1:{port}"
        self.issuer = self.url + "/realms/bank"
        super().__init__(
            command(program, folder, "start", "--optimized", "--cache=local",
                    "--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}",
                    f"--hostname={self.url}"),
            folder, lambda: self.fetch("/realms/bank/.well-known/openid-configuration"),
            ended_by=signal.SIGTERM)

    def fetch(self, path: str, body: bytes | None = None, method: str | None = None,
              headers: dict[str, str] | None = None) -> Any:
        request = urllib.request.Request(self.url + path, body, headers or {}, method=method)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(request, timeout=PATIENCE) as answer:
            return json.loads(answer.read() or "null")

    def administer(self, method: str, path: str, body: object) -> None:
        """Sends a request of the admin API for the realm `bank`."""
        token = self.fetch("/realms/bank/protocol/openid-connect/token", urllib.parse.urlencode({
            "grant_type": "password", "client_id": "admin-cli", "username": "keeper",
            "password": PASSWORD}).encode())["access_token"]
        self.fetch("/admin/realms/bank" + path, json.dumps(body).encode(), method,
                   {"Authorization": "Bearer " + token, "Content-Type": "application/json"})
