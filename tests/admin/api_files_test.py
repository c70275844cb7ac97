#!/usr/bin/env python3
"""Firmware files: their upload through the API, and their download by devices."""

import contextlib
import hashlib
import http.client
import itertools
import json
import pathlib
import random
import signal
import socket
import ssl
import tempfile
import time
import unittest
import urllib.parse
from collections.abc import Iterator
from typing import Any

from tests.support import authority
from tests.support.api import Api, administrator
from tests.support.api_access import api_with_key, response_of
from tests.support.broker import Broker, troupe
from tests.support.client import tls_context
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.devices import Registry
from tests.support.disk_faults import CLOCK_AHEAD_S, DiskFaults
from tests.support.paths import ROOT
from tests.support.tenants import OPEN_HEAD_OFFICE
from tests.support.tiers import long_tier
from tests.support.waiting import PATIENCE, eventually, wait_until

PART = 256 << 10
MB = 1 << 20
IMAGE = random.Random(1).randbytes(2 * PART + 1_000)
LISTENER = ("shards.count=4", "devices.files.enable=true", "devices.files.bind=127.0.0.1:0")
NUMBERS = itertools.count(1)


def signed_url(api: Any, mqtt_port: int, file: str) -> tuple[str, str]:
    """Creates a device that starts a job with the file. @returns the URL and the device"""
    name = f"atm-{next(NUMBERS)}"
    registry = Registry(api)
    registry.device(name)
    api.post("/jobs", {"id": name, "target": {"devices": [name]},
                       "document": {"url": f"${{file:{file}}}"}}, 201)
    with registry.connect(mqtt_port, name) as device:
        execution = eventually(lambda: device.request("jobs/start-next")[1].get("execution"))
    return execution["jobDocument"]["url"], name


def end_job(api: Any, name: str) -> None:
    api.post(f"/jobs/{name}/cancel?force=true")
    eventually(lambda: api.get(f"/jobs/{name}")["ended_at"])


def content_of(api: Any, name: str) -> bytes:
    with response_of(api, "GET", f"/files/{name}/download") as response:
        assert response.status == 200, response.read()
        return response.read()


class Downloads:
    """One connection to a listener on loopback, whichever host a URL names."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.connection = (
            http.client.HTTPSConnection("localhost", port, timeout=PATIENCE, context=tls) if tls
            else http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE))

    def __enter__(self) -> "Downloads":
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def ask(self, url: str, headers: dict[str, str] | None = None,
            method: str = "GET") -> tuple[int, bytes, Any]:
        target = urllib.parse.urlsplit(url)._replace(scheme="", netloc="").geturl()
        self.connection.request(method, target, headers=headers or {})
        response = self.connection.getresponse()
        return response.status, response.read(), response.headers


@contextlib.contextmanager
def announced_upload(api: Any, name: str, framing: str) -> Iterator[socket.socket]:
    """Sends only the header, as curl does for a large file."""
    with socket.create_connection(("127.0.0.1", api.port), PATIENCE) as connection:
        connection.sendall(
            f"PUT /api/v5/files/{name} HTTP/1.1\r\nHost: localhost\r\n{framing}\r\n"
            f"Authorization: {api.headers['Authorization']}\r\n"
            "Expect: 100-continue\r\n\r\n".encode())
        yield connection


@contextlib.contextmanager
def begun_upload(api: Any, name: str, framing: str) -> Iterator[socket.socket]:
    """Yields when the broker has recorded the upload, and waits for its body."""
    with announced_upload(api, name, framing) as connection:
        expected = b"HTTP/1.1 100 Continue\r\n\r\n"
        received = b""
        while len(received) < len(expected) and (byte := connection.recv(1)):
            received += byte
        assert received == expected, received + connection.recv(1_000)
        yield connection


def outcome_of(connection: socket.socket) -> tuple[int, Any]:
    with contextlib.closing(http.client.HTTPResponse(connection)) as response:
        response.begin()
        return response.status, json.loads(response.read())


class OneNode(unittest.TestCase):
    broker: Any
    key: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = cls.enterClassContext(Broker(*LISTENER, OPEN_HEAD_OFFICE, http=True))
        cls.key = administrator(cls.broker)

    def setUp(self) -> None:
        self.api = self.enterContext(Api(self.broker, self.key))
        wait_until(lambda: self.api.ask("GET", "/files")[0] == 200)
        self.downloads = self.enterContext(Downloads(self.broker.port_of("files")))

    def test_a_file_is_stored_listed_and_deleted(self) -> None:
        sha256 = hashlib.sha256(IMAGE).hexdigest()
        file = self.api.put(f"/files/atm-2.4?sha256={sha256.upper()}", IMAGE, 201)
        self.assertEqual(
            {"name": "atm-2.4", "namespace": "", "size": len(IMAGE), "sha256": sha256,
             "sm3": hashlib.new("sm3", IMAGE).hexdigest(), "created_at": file["created_at"]}, file)
        self.assertEqual(file, self.api.get("/files/atm-2.4"))
        self.assertIn(file, self.api.get("/files")["data"])
        self.assertEqual(file, self.broker.ask("file", "show", "atm-2.4"))
        self.assertRegex(self.broker.ctl("file", "list").stdout, r"(?m)^atm-2\.4 ")
        self.assertEqual(IMAGE, content_of(self.api, "atm-2.4"))
        self.assertIn("replace=true", self.api.put("/files/atm-2.4", b"new", 409)["message"])
        self.assertIn("was deleted", self.broker.ctl("file", "delete", "atm-2.4").stdout)
        for path in ("/files/atm-2.4", "/files/atm-2.4/download"):
            self.api.get(path, 404)
        self.api.delete("/files/atm-2.4", 404)
        self.api.put("/files/atm-2.4", b"new", 201)
        self.assertEqual(b"new", content_of(self.api, "atm-2.4"))

    def test_a_file_may_exceed_the_body_limit_and_come_in_chunks(self) -> None:
        image = random.Random(2).randbytes(17 * PART)
        chunks = (image[at:at + 100_001] for at in range(0, len(image), 100_001))
        self.api.connection.request("PUT", "/api/v5/files/chunked", chunks, self.api.headers)
        response = self.api.connection.getresponse()
        self.assertEqual((201, len(image)), (response.status, json.load(response)["size"]))
        self.assertFalse(response.will_close)
        self.assertEqual(image, content_of(self.api, "chunked"))

    def test_bad_uploads_are_refused_and_leave_no_file(self) -> None:
        for target, body, words in (
                (".hidden", b"x", "128 bytes"), ("a%20b", b"x", "128 bytes"),
                ("bad", b"", "is empty"), ("bad?sha256=" + "z" * 64, b"x", "hexadecimal"),
                ("bad?sha256=" + "0" * 64, IMAGE, hashlib.sha256(IMAGE).hexdigest())):
            self.assertIn(words, self.api.put(f"/files/{target}", body, 400)["message"])
        status, refusal, _ = self.api.ask("PUT", "/files/bad", b"--x",
                                          {"Content-Type": "multipart/form-data; boundary=x"})
        self.assertEqual(400, status)
        self.assertIn("not a form", refusal["message"])
        for size in (256 * MB + 1, 1 << 60):
            with announced_upload(self.api, "bad", f"Content-Length: {size}") as connection:
                status, refusal = outcome_of(connection)
            self.assertEqual((400, "EXCEED_LIMIT"), (status, refusal["code"]))
        for chunks in (b"1\r\nx\r\nnot a size\r\n", b"1;" + b"x" * 20_000):
            with begun_upload(self.api, "bad", "Transfer-Encoding: chunked") as connection:
                connection.sendall(chunks)
                self.assertEqual(400, outcome_of(connection)[0])
        self.api.get("/files/bad", 404)

    def test_a_file_exists_only_when_it_is_complete(self) -> None:
        length = f"Content-Length: {len(IMAGE)}"
        with begun_upload(self.api, "partial", length) as connection:
            connection.sendall(IMAGE[:-1])
            self.api.get("/files/partial", 404)
            Registry(self.api).device("early")
            refusal = self.api.post("/jobs", {"id": "early", "target": {"devices": ["early"]},
                                              "document": {"url": "${file:partial}"}}, 400)
            self.assertIn('"partial"', refusal["message"])
        # The connection is cut, and a later upload supersedes one that has stalled.
        with begun_upload(self.api, "partial", length) as stalled:
            self.api.put("/files/partial", b"the later one", 201)
            stalled.sendall(IMAGE)
            self.assertEqual(409, outcome_of(stalled)[0])
        self.assertEqual(b"the later one", content_of(self.api, "partial"))

    def test_a_file_keeps_its_chinese_name(self) -> None:
        name = "固件-2.5.bin"
        escaped = urllib.parse.quote(name)
        self.assertEqual(name, self.api.put(f"/files/{escaped}", IMAGE, 201)["name"])
        status, body, headers = self.downloads.ask(signed_url(self.api, self.broker.port, name)[0])
        self.assertEqual((200, IMAGE, f"attachment; filename*=UTF-8''{escaped}"),
                         (status, body, headers["Content-Disposition"]))

    def test_a_device_downloads_the_file_or_a_range(self) -> None:
        file = self.api.put("/files/ranges", IMAGE, 201)
        url, _ = signed_url(self.api, self.broker.port, "ranges")
        self.assertTrue(url.startswith(f"http://127.0.0.1:{self.broker.port_of('files')}/"), url)
        expires, = urllib.parse.parse_qs(urllib.parse.urlsplit(url).query)["expires"]
        self.assertAlmostEqual(time.time() + 3_600, int(expires), delta=2 * PATIENCE)
        sent = self.broker.metric("troupe_devices_file_bytes_sent")
        status, body, headers = self.downloads.ask(url)
        self.assertEqual((200, IMAGE, "bytes"), (status, body, headers["Accept-Ranges"]))
        self.assertEqual(sent + len(IMAGE), self.broker.metric("troupe_devices_file_bytes_sent"))
        self.assertEqual(f'"{file["sha256"]}"', headers["ETag"])
        kept = self.downloads.connection.sock
        size = len(IMAGE)
        for asked, first, last in (("0-0", 0, 0), (f"{PART - 1}-{2 * PART}", PART - 1, 2 * PART),
                                   (f"{PART}-", PART, size - 1), ("-10", size - 10, size - 1)):
            status, body, answer = self.downloads.ask(
                url, {"Range": f"bytes={asked}", "If-Range": headers["ETag"]})
            self.assertEqual((206, f"bytes {first}-{last}/{size}", IMAGE[first:last + 1]),
                             (status, answer["Content-Range"], body))
        status, _, answer = self.downloads.ask(url, {"Range": f"bytes={size}-"})
        self.assertEqual((416, f"bytes */{size}"), (status, answer["Content-Range"]))
        self.assertEqual((200, IMAGE), self.downloads.ask(
            url, {"Range": "bytes=5-", "If-Range": '"an older file"'})[:2])
        status, body, answer = self.downloads.ask(url, method="HEAD")
        self.assertEqual((200, b"", str(size)), (status, body, answer["Content-Length"]))
        self.assertIs(kept, self.downloads.connection.sock)

    def test_only_a_signed_url_of_an_enabled_device_works(self) -> None:
        self.api.put("/files/guarded", b"firmware", 201)
        self.api.put("/files/unrelated", b"other firmware", 201)
        url, device = signed_url(self.api, self.broker.port, "guarded")
        other = signed_url(self.api, self.broker.port, "guarded")[1]
        refused = self.broker.metric("troupe_devices_file_downloads_refused")
        wrong = [url.partition("?")[0], url[:-1], url.replace("guarded", "unrelated"),
                 url.replace("guarded", "missing"), url.replace("expires=", "expires=9"),
                 url.replace(f"device={device}", f"device={other}"), "/api/v5/files", "/metrics"]
        for target in wrong:
            self.assertEqual(403, self.downloads.ask(target, self.api.headers)[0], target)
        self.assertEqual(refused + len(wrong),
                         self.broker.metric("troupe_devices_file_downloads_refused"))
        self.assertEqual(405, self.downloads.ask(url, method="DELETE")[0])
        for enabled, status in ((False, 403), (True, 200)):
            self.api.put(f"/devices/{device}", {"enabled": enabled})
            self.assertEqual(status, self.downloads.ask(url)[0])
        self.api.delete(f"/devices/{device}")
        self.assertEqual(403, self.downloads.ask(url)[0])

    def test_a_job_keeps_its_file_and_a_replacement_revokes_the_urls(self) -> None:
        self.api.put("/files/in-use", b"first", 201)
        url, job = signed_url(self.api, self.broker.port, "in-use")
        self.assertIn("a job refers", self.api.delete("/files/in-use", 409)["message"])
        self.api.put("/files/in-use?replace=true", b"second", 409)
        self.assertEqual((200, b"first"), self.downloads.ask(url)[:2])
        end_job(self.api, job)
        eventually(lambda: self.api.ask("PUT", "/files/in-use?replace=true", b"second")[0] == 201)
        self.assertEqual(403, self.downloads.ask(url)[0])
        self.assertEqual(b"second", content_of(self.api, "in-use"))

    def test_a_tenant_has_only_its_own_files_until_it_is_deleted(self) -> None:
        self.api.post("/mt/ns/north", status=204)
        north = self.enterContext(
            api_with_key(self.broker, "north", "--role", "ns:north::administrator"))
        self.api.put("/files/of-the-office", b"office", 201)
        self.assertEqual("north", north.put("/files/of-north", b"north", 201)["namespace"])
        self.api.put("/files/for-north?namespace=north", b"north", 201)
        self.api.put("/files/for-nobody?namespace=south", b"south", 404)
        north.put("/files/for-south?namespace=south", b"south", 404)
        north.put("/files/of-the-office?replace=true", b"north", 409)
        for listing in (north.get("/files"), self.api.get("/files?namespace=north")):
            self.assertEqual(["for-north", "of-north"], [x["name"] for x in listing["data"]])
        registry = Registry(self.api)
        registry.group("north", namespace="north")
        registry.device("north-1", group="north")
        for file, status in (("of-the-office", 400), ("of-north", 201)):
            north.post("/jobs", {"id": file, "target": {"devices": ["north-1"]},
                                 "document": {"url": f"${{file:{file}}}"}}, status)
        with begun_upload(north, "one", "Content-Length: 9999"), \
                begun_upload(north, "two", "Content-Length: 9999"):
            self.assertIn("at once", north.put("/files/three", b"north", 503)["message"])
            self.api.put("/files/three", b"office", 201)
        eventually(lambda: north.ask("PUT", "/files/four", b"north")[0] == 201)
        self.api.delete("/mt/ns/north")
        self.assertEqual([], self.api.get("/files?namespace=north")["data"])
        self.assertEqual(b"office", content_of(self.api, "of-the-office"))


class OwnBrokers(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(
            tempfile.TemporaryDirectory(prefix="troupe-test-")))

    def start(self, *settings: str, **options: Any) -> tuple[Any, Any]:
        broker = self.enterContext(Broker(*LISTENER, *settings, http=True, **options))
        return broker, self.enterContext(api_with_key(broker, f"key-{next(NUMBERS)}"))

    def test_wrong_settings_are_explained(self) -> None:
        for setting, words in (
                ("devices.files.bind=0.0.0.0:18080", "devices.files.public_url"),
                ("devices.files.public_url=firmware.example", "is not a URL"),
                ("devices.files.public_url=http://a/?b", "is not a URL"),
                ("devices.files.tls=true", "https.ssl_options.certfile")):
            checked = troupe("config", "check", "--set", "devices.files.enable=true",
                             "--set", setting)
            self.assertNotEqual(0, checked.returncode, setting)
            self.assertIn(words, checked.stdout + checked.stderr)

    def test_https_serves_files_without_opening_the_api(self) -> None:
        certs = self.folder / "certs"
        authority.make(certs)
        broker, api = self.start("devices.files.tls=true",
                                 f"https.ssl_options.certfile={certs}/server.pem",
                                 f"https.ssl_options.keyfile={certs}/server.key")
        self.assertIsNone(broker.port_of("https"))
        api.put("/files/secure", IMAGE, 201)
        url, _ = signed_url(api, broker.port, "secure")
        self.assertTrue(url.startswith("https://127.0.0.1:"), url)
        with Downloads(broker.port_of("files"), tls_context(certs / "ca.pem")) as downloads:
            self.assertEqual((200, IMAGE), downloads.ask(url)[:2])
            self.assertEqual((206, IMAGE[7:]), downloads.ask(url, {"Range": "bytes=7-"})[:2])

    def test_uploads_obey_the_rate_and_the_total_size_and_do_not_delay_a_shutdown(self) -> None:
        broker, api = self.start("devices.files.upload_rate=1MB",
                                 "devices.files.max_total_size=1MB")
        began = time.monotonic()
        api.put("/files/first", IMAGE, 201)
        self.assertGreater(time.monotonic() - began, 0.45)  # The third part waits for two.
        with announced_upload(api, "second", f"Content-Length: {len(IMAGE)}") as connection:
            self.assertIn("devices.files.max_total_size", outcome_of(connection)[1]["message"])
        with begun_upload(api, "second", "Transfer-Encoding: chunked") as connection:
            connection.sendall(b"%x\r\n%s\r\n0\r\n\r\n" % (len(IMAGE), IMAGE))
            self.assertIn("devices.files.max_total_size", outcome_of(connection)[1]["message"])
        api.delete("/files/first")
        api.put("/files/second", IMAGE, 201)
        with begun_upload(api, "stalled", "Content-Length: 10000"):
            self.assertEqual(0, broker.end())

    @long_tier
    def test_a_url_expires_and_each_answer_has_a_new_one(self) -> None:
        broker, api = self.start("devices.files.url_lifetime=2s")
        api.put("/files/brief", b"firmware", 201)
        url, name = signed_url(api, broker.port, "brief")
        downloads = self.enterContext(Downloads(broker.port_of("files")))
        eventually(lambda: b"has expired" in downloads.ask(url)[1])
        registry = Registry(api)
        registry.secrets[name] = api.post(f"/devices/{name}/credentials", {}, 201)["secret"]
        with registry.connect(broker.port, name) as device:
            eventually(lambda: downloads.ask(
                device.accepted("jobs/$next/get")["execution"]["jobDocument"]["url"])[0] == 200)

    @long_tier
    def test_files_survive_a_crash_encrypted_and_an_abandoned_upload_is_given_up(self) -> None:
        data = self.folder / "data"
        keys = self.folder / "keys"
        keys.write_bytes((ROOT / "tests/support/keys/aes.keys").read_bytes())
        keys.chmod(0o600)
        settings = ("devices.files.max_total_size=2MB", f"storage.encryption_key_file={keys}")
        broker, api = self.start(*settings, data_dir=data)
        api.put("/files/kept", IMAGE, 201)
        with begun_upload(api, "abandoned", f"Content-Length: {MB}") as connection:
            connection.sendall(IMAGE)
            broker.end(signal.SIGKILL)
        for file in data.rglob("*"):
            self.assertFalse(file.is_file() and IMAGE[:64] in file.read_bytes(), file)
        faults = self.enterContext(contextlib.closing(DiskFaults(self.folder / "faults")))
        broker, api = self.start(*settings, data_dir=data, env=faults.env)
        self.assertEqual(IMAGE, content_of(api, "kept"))
        api.get("/files/abandoned", 404)
        self.assertEqual("EXCEED_LIMIT", api.put("/files/next", IMAGE, 400)["code"])
        faults.set(CLOCK_AHEAD_S, 360)
        eventually(lambda: api.ask("PUT", "/files/next", IMAGE)[0] == 201)
        broker.end(signal.SIGKILL)

    @long_tier
    def test_the_largest_file_is_sent_only_as_fast_as_the_device_reads(self) -> None:
        broker, api = self.start("devices.files.upload_rate=1024MB")
        block = random.Random(3).randbytes(MB)
        digest = hashlib.sha256()
        with begun_upload(api, "largest", f"Content-Length: {256 * MB}") as connection:
            for _ in range(256):
                connection.sendall(block)
                digest.update(block)
            status, file = outcome_of(connection)
        self.assertEqual((201, digest.hexdigest()), (status, file.get("sha256")), file)
        url, _ = signed_url(api, broker.port, "largest")
        with Downloads(broker.port_of("files")) as downloads:
            self.assertEqual(block[-5:], downloads.ask(url, {"Range": "bytes=-5"})[1])
            sent = broker.metric("troupe_devices_file_bytes_sent")
            downloads.connection.request("GET", url[url.index("/files/"):])
            response = downloads.connection.getresponse()
            self.assertEqual(block, response.read(MB))
            # The broker reads only as far ahead as the sockets' buffers reach.
            self.assertLess(broker.metric("troupe_devices_file_bytes_sent") - sent, 128 * MB)
            for _ in range(255):
                self.assertTrue(block == response.read(MB))


@long_tier
class InCluster(unittest.TestCase):
    def test_a_file_outlives_a_node_is_backed_up_and_is_erased(self) -> None:
        image = random.Random(4).randbytes(2 * MB)
        cluster = self.enterContext(Cluster(
            *LISTENER, TOLERATE_SLOW_DISKS, "devices.files.public_url=http://firmware.invalid/fw/",
            edges=1, http=True))
        edge, = cluster.edges
        api = self.enterContext(api_with_key(edge, "tests"))
        eventually(lambda: api.ask("GET", "/files")[0] == 200)
        victim = cluster.node(eventually(lambda: cluster.leaders().get(0)))
        with begun_upload(api, "fleet", f"Content-Length: {len(image)}") as connection:
            connection.sendall(image[:MB])
            victim.kill()
            eventually(lambda: cluster.leaders().get(0) not in (None, victim.name))
            connection.sendall(image[MB:])
            self.assertEqual(201, outcome_of(connection)[0])
        url, job = signed_url(api, edge.port, "fleet")
        self.assertTrue(url.startswith("http://firmware.invalid/fw/files/fleet?"), url)
        for node in cluster.nodes:
            if node.runs():
                with Downloads(node.port_of("files")) as downloads:
                    self.assertEqual((200, image), downloads.ask(url)[:2], node.name)
        cluster.start(victim)

        def backed_up_bytes() -> tuple[int, pathlib.Path]:
            folder = cluster.directory / f"backup-{next(NUMBERS)}"
            return cluster.running_member().ask("backup", folder)["bytes_total"], folder

        size, backup = backed_up_bytes()
        self.assertGreater(size, len(image))
        end_job(api, job)
        eventually(lambda: api.ask("DELETE", "/files/fleet")[0] == 204)
        eventually(lambda: backed_up_bytes()[0] < PART, "the parts are not erased")
        cluster.end()
        restored = troupe("restore", backup, "--data-dir", cluster.directory / "restored")
        self.assertEqual(0, restored.returncode, restored.stderr)
        with Broker(*LISTENER, data_dir=cluster.directory / "restored", http=True) as broker, \
                Downloads(broker.port_of("files")) as downloads:
            self.assertEqual((200, image), downloads.ask(url)[:2])


if __name__ == "__main__":
    unittest.main()
