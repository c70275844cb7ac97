"""S3-compatible storage: SeaweedFS, from the installation in TROUPE_SEAWEEDFS_DIR."""

import contextlib
import hashlib
import hmac
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Iterator
from xml.etree import ElementTree

from scripts.free_ports import free_ports
from scripts.testing.fetchers import SEAWEEDFS
from tests.support.targets.daemon import Daemon, is_open_to_others, scratch_folder
from tests.support.targets.threaded_server import ThreadedServer
from tests.support.waiting import PATIENCE

BUCKET, ACCESS_KEY, SECRET = "backups", "troupe-test", "the-secret-of-the-tests"
SERVERS = ("master", "volume", "filer", "s3")


def s3_section(port: int, prefix: str, secret: str = SECRET) -> str:
    return (f'[backup.s3]\nurl = "http://127.0.0.1:{port}"\nbucket = "{BUCKET}"\n'
            f'prefix = "{prefix}"\naccess_key_id = "{ACCESS_KEY}"\n'
            f'secret_access_key = "{secret}"\n')


class Bucket:
    """A client that shares no code with the broker's."""

    server: Daemon  # set by `seaweedfs`

    def __init__(self, port: int) -> None:
        self.port = port

    def signed_headers(self, method: str, path: str, query: str, body: bytes) -> dict[str, str]:
        moment = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        digest = hashlib.sha256(body).hexdigest()
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": digest,
                   "x-amz-date": moment}
        names, scope = ";".join(headers), f"{moment[:8]}/us-east-1/s3/aws4_request"
        request = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in headers.items()),
                             "", names, digest])
        text = "\n".join(["AWS4-HMAC-SHA256", moment, scope,
                          hashlib.sha256(request.encode()).hexdigest()])
        signature = f"AWS4{SECRET}".encode()
        for part in (*scope.split("/"), text):
            signature = hmac.digest(signature, part.encode(), "sha256")
        return headers | {"authorization": f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, "
                          f"SignedHeaders={names}, Signature={signature.hex()}"}

    def ask(self, method: str, key: str = "", body: bytes = b"",
            parameters: dict[str, str] | None = None) -> bytes:
        """@raises OSError  unless the request succeeds"""
        path = f"/{BUCKET}/{key}".removesuffix("/")
        query = urllib.parse.urlencode(sorted((parameters or {}).items()))
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request(method, f"{path}?{query}" if query else path, body,
                               self.signed_headers(method, path, query, body))
            response = connection.getresponse()
            content = response.read()
        if response.status // 100 != 2:
            raise OSError(f"{method} {path}: {response.status} {content!r}")
        return content

    def listed(self, parameters: dict[str, str]) -> set[str]:
        page = ElementTree.fromstring(self.ask("GET", parameters=parameters))
        keys = (x.text or "/" for x in page.findall("./*/{*}Key"))
        return {x for x in keys if not x.endswith("/")}

    def keys(self, prefix: str) -> set[str]:
        return self.listed({"list-type": "2", "prefix": f"{prefix}/"})

    def folders(self, prefix: str) -> set[str]:
        return {x.removeprefix(f"{prefix}/").split("/")[0] for x in self.keys(prefix)}

    def unfinished_uploads(self, prefix: str) -> set[str]:
        return self.listed({"prefix": f"{prefix}/", "uploads": ""})

    def takes_objects(self) -> bool:
        with contextlib.suppress(OSError):  # An earlier call may have created the bucket.
            self.ask("PUT")
        self.ask("PUT", "probe", bytes(100_000))
        return True


@contextlib.contextmanager
def seaweedfs() -> Iterator[Bucket]:
    program = SEAWEEDFS.folder() / "bin" / "weed"
    with scratch_folder() as name:
        folder = pathlib.Path(name)
        if os.geteuid() == 0 and not is_open_to_others(program.parent):
            program = pathlib.Path(shutil.copy(program, folder))
        (folder / "s3.json").write_text(json.dumps({"identities": [{
            "name": "tests", "actions": ["Admin", "Read", "Write", "List"],
            "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET}]}]}))
        ports = dict(zip([f"{x}.port{kind}" for x in SERVERS for kind in ("", ".grpc")],
                         free_ports(2 * len(SERVERS))))
        # Some versions open further fixed ports.
        usage = subprocess.run([program, "server", "-h"], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, timeout=PATIENCE).stdout
        optional = {"s3.port.iceberg": "0", "s3.port.lance": "0"}
        command = [
            program, f"-logdir={folder}", "server", "-s3", f"-dir={folder}",
            "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
            "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024",
            "-volume.max=50", f"-s3.config={folder}/s3.json",
            f"-filer.localSocket={folder}/filer.sock", f"-s3.localSocket={folder}/s3.sock",
            *(f"-{flag}={port}" for flag, port in ports.items()),
            *(f"-{flag}={value}" for flag, value in optional.items() if flag in usage)]
        bucket = Bucket(ports["s3.port"])
        try:
            with Daemon(command, folder, bucket.takes_objects) as bucket.server:
                yield bucket
        finally:  # No option moves these sockets.
            for server in SERVERS:
                port = ports[f"{server}.port.grpc"]
                pathlib.Path(f"/tmp/seaweedfs-{server}-grpc-{port}.sock").unlink(missing_ok=True)


class UploadGate(ThreadedServer):
    """A proxy that can cut or hold each connection once it has uploaded 4 MiB."""

    def __init__(self, target_port: int) -> None:
        self.target_port = target_port
        self.cuts_left = 0
        self.is_open = threading.Event()
        self.is_open.set()
        self.held = 0  # connections that have had to wait
        super().__init__(self.relay)

    @staticmethod
    def pass_responses(server: socket.socket, client: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := server.recv(1 << 16):
                client.sendall(data)
            client.shutdown(socket.SHUT_RDWR)

    def pass_requests(self, client: socket.socket, server: socket.socket) -> None:
        sent = 0
        while data := client.recv(1 << 16):
            sent += len(data)
            if sent > 4 << 20 and self.cuts_left:
                self.cuts_left -= 1
                return
            if sent > 4 << 20 and not self.is_open.is_set():
                self.held += 1
                self.is_open.wait()
            server.sendall(data)

    def relay(self, client: socket.socket) -> None:
        with socket.create_connection(("127.0.0.1", self.target_port)) as server:
            threading.Thread(target=self.pass_responses, args=(server, client),
                             daemon=True).start()
            try:
                self.pass_requests(client, server)
            finally:
                server.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_: object) -> None:
        self.is_open.set()
        super().__exit__()
