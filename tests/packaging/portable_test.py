#!/usr/bin/env python3
"""What is in the portable archive, and that it needs nothing else."""

import contextlib
import errno
import hashlib
import json
import os
import pathlib
import shutil
import signal
import socket
import sys
import unittest

from tests.packaging import machine
from tests.packaging.debian import run
from tests.packaging.empty_root import empty_root
from tests.packaging.unit_file import Unit
from tests.structure.documents import broken_links
from tests.support.api import Api, administrator
from tests.support.broker import PROGRAM, Broker
from tests.support.client import Client, TlsClient
from tests.support.cluster import TOLERATE_SLOW_DISKS, Cluster
from tests.support.devices import Registry
from tests.support.dns import A, Dns
from tests.support.old_kernel import refuse_newer_calls
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.kafka import has_private_library
from tests.support.targets.kafka_cluster import USER
from tests.support.targets.kerberos import Realm
from tests.support.targets.mariadb import Mariadb
from tests.support.targets.mysql import Mysql
from tests.support.targets.postgres import Postgres
from tests.support.targets.target import PASSWORD
from tests.support.targets.threaded_server import web_server
from tests.support.tiers import long_tier
from tests.support.tls_files import TlsFiles
from tests.support.waiting import eventually

CA_FILES = {"Ubuntu": "/etc/ssl/certs/ca-certificates.crt",
            "RHEL, openEuler and Kylin": "/etc/pki/tls/certs/ca-bundle.crt"}
#: The modules other than files and dns are not in the archive.
NAME_SERVICES = {"RHEL, openEuler and Kylin": "files dns myhostname",
                 "Ubuntu": "files mdns4_minimal [NOTFOUND=return] resolve [!UNAVAIL=return] dns"}


def pack(program, into, *options):
    return run(sys.executable, "-m", "scripts.portable_archive", program, into, *options,
               check=False)


def setUpModule():
    global folder, archive, unpacked
    folder = pathlib.Path(unittest.enterModuleContext(scratch_folder()))
    folder.chmod(0o755)  # The database servers run as another user.
    packed = pack(PROGRAM, folder, "--for-tests")
    assert packed.returncode == 0, packed.stderr
    archive = pathlib.Path(packed.stdout.strip())
    run("tar", "-xf", archive, "-C", folder)
    unpacked = folder / archive.name.removesuffix(".tar.gz")


class Content(unittest.TestCase):
    def test_planted_faults_are_refused_and_cannot_be_hidden_by_stripping(self):
        for program, reason in ((PROGRAM, "-DTROUPE_PLANTED_FAULTS=OFF"),
                                (unpacked / "libexec/troupe", "stripped")):
            answer = pack(program, folder / "refused")
            self.assertEqual(1, answer.returncode)
            self.assertIn(reason, answer.stderr)
        self.assertEqual([], list(folder.glob("refused/*")))

    def test_the_sbom_has_each_library_with_its_version_checksum_and_license(self):
        components = json.loads((unpacked / "sbom.cdx.json").read_text())["components"]
        libraries = {str(x.relative_to(unpacked)): hashlib.sha256(x.read_bytes()).hexdigest()
                     for x in (unpacked / "lib").rglob("*")
                     if x.is_file() and "troupe" not in x.name}
        self.assertEqual(libraries, {file["name"]: file["hashes"][0]["content"]
                                     for x in components for file in x.get("components", [])})
        versions = {x["name"]: x["version"] for x in components}
        for name in ("libc6", "libcli11-dev"):
            self.assertEqual(run("dpkg-query", "-W", "-f", "${Version}", name).stdout,
                             versions[name])
        self.assertEqual(run("c++", "-dumpfullversion").stdout.strip(), versions["gcc"])
        if (unpacked / "lib/libtroupe_raft.so").exists():
            self.assertRegex(versions["go.etcd.io/raft/v3"], r"^v3\.")
        for x in components:
            if x["purl"].startswith("pkg:deb/"):
                self.assertTrue((unpacked / "share/doc/troupe/licenses" / x["name"]).read_bytes())

    def test_the_manual_has_no_dead_link(self):
        manual = unpacked / "share/doc/troupe"
        self.assertEqual([], broken_links(manual))
        self.assertIn("](../../examples/haproxy.cfg)",
                      (manual / "docs/operating/load-balancer.md").read_text())
        self.assertIn("`shard/log.capnp` in the source tree",
                      (manual / "docs/formats/log.md").read_text())

    def test_the_unit_differs_from_debians_only_in_the_error_of_forbidden_calls(self):
        self.assertEqual({**Unit().values, "SystemCallErrorNumber": ["ENOSYS"]},
                         Unit(unpacked / "share/troupe/troupe.service").values)

    def test_it_loads_no_library_of_the_host_and_keeps_its_name(self):
        with Broker(program=unpacked / "bin/troupe") as broker:
            process = pathlib.Path(f"/proc/{broker.pid}")
            self.assertEqual("troupe\n", (process / "comm").read_text())
            code = [x for x in (process / "maps").read_text().splitlines() if ".so" in x]
        self.assertTrue(code)
        self.assertEqual([], [x for x in code if str(unpacked) not in x])

    def test_its_version_does_not_claim_the_hosts_openssl(self):
        self.assertRegex(run(unpacked / "bin/troupe", "--version").stdout, "OpenSSL .*, private")

    def test_the_launcher_says_what_is_wrong_with_its_place(self):
        for place, reason in (("alone", "unpack the whole archive"), ("a:b", "has a colon")):
            (folder / place / "bin").mkdir(parents=True)
            answer = run(shutil.copy(unpacked / "bin/troupe", folder / place / "bin"), check=False)
            self.assertEqual(4, answer.returncode)
            self.assertIn(reason, answer.stderr)


@long_tier
class InAnEmptyRoot(unittest.TestCase):
    """The calls that Linux 4.19 lacks fail as under the archive's unit and an older systemd."""

    @classmethod
    def setUpClass(cls):
        machine.separate()
        cls.root = cls.enterClassContext(empty_root(archive, folder))
        unit = Unit(unpacked / "share/troupe/troupe.service")
        refuse_newer_calls(getattr(errno, unit["SystemCallErrorNumber"]))
        cls.tls = TlsFiles(folder / "shared/tls")

    def setUp(self):
        self.addCleanup(shutil.rmtree, self.root.path / "etc", ignore_errors=True)

    @contextlib.contextmanager
    def broker_api(self):
        with Broker(http=True) as broker, Api(broker, administrator(broker)) as api:
            yield api

    def start_database(self, kind):
        cleanup = self.enterContext(contextlib.ExitStack())
        home = folder / f"{self._testMethodName}-{kind.__name__}"[-40:]
        home.mkdir()
        database = kind(home, cleanup)
        shutil.copytree(self.tls.directory, database.tls.directory, dirs_exist_ok=True)
        database.start()
        return database

    def probe(self, api, kind, connector, status=204):
        return api.post("/connectors_probe", {"type": kind, "name": "probe", **connector}, status)

    def test_a_cluster_serves_over_tls_and_a_node_restarts_itself(self):
        cluster = self.enterContext(Cluster(TOLERATE_SLOW_DISKS, "cluster.node_timeout=8s",
                                            *self.tls.settings("ssl.default")))
        a, b, c = cluster.nodes
        with Client(a.port).connect("reader", clean=False, expiry=600) as reader:
            reader.subscribe("orders", 1)
        with TlsClient(b.port_of("ssl:default"), self.tls.ca) as writer:
            self.assertEqual(0, writer.connect("writer").publish_acked("orders", b"two coffees"))
        c.process.send_signal(signal.SIGSTOP)
        eventually(lambda: "node 3 is declared dead" in a.log() + b.log(), cluster.log)
        c.process.send_signal(signal.SIGCONT)
        eventually(lambda: c.out.read_text().count("ready\n") == 2, cluster.log)
        with Client(c.port).connect("reader", clean=False, expiry=600) as reader:
            self.assertEqual([("orders", b"two coffees")], reader.take(1))

    def test_names_are_resolved_by_the_hosts_files_and_dns(self):
        dns = self.enterContext(contextlib.closing(Dns(port=53)))  # in this test's own network
        dns.records["in-dns.troupe.test", A] = [socket.inet_aton("127.0.0.1")]
        self.root.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.root.write("/etc/hosts", "127.0.0.1 in-hosts.troupe.test\n")
        target = self.enterContext(Broker())
        for system, services in NAME_SERVICES.items():
            self.root.write("/etc/nsswitch.conf", f"hosts: {services}\n")
            with self.subTest(system), self.broker_api() as api:
                for name, status in (("in-dns", 204), ("in-hosts", 204), ("unknown", 400)):
                    self.probe(api, "mqtt", {"server": f"{name}.troupe.test:{target.port}"}, status)

    def test_each_client_library_trusts_the_hosts_cas(self):
        target = self.enterContext(Broker(*self.tls.settings("ssl.default")))
        web = self.enterContext(web_server(lambda _: (200, ""), self.tls))
        connectors = {
            "mqtt": {"server": f"127.0.0.1:{target.port_of('ssl:default')}",
                     "ssl": {"enable": True}},
            "http": {"url": f"https://127.0.0.1:{web.port}",
                     "ssl": {"enable": True, "certfile": str(self.tls.ca),
                             "keyfile": str(self.tls.directory / "ca.key")}},
            **{x.type: {**x.tls_connector(self.tls.ca), "ssl": {"enable": True}}
               for x in map(self.start_database, (Mariadb, Postgres))}}
        other = TlsFiles(folder / "other-ca")
        for system, path in CA_FILES.items():
            for ca, status in ((self.tls.ca, 204), (other.ca, 400)):
                file = self.root.write(path, ca.read_text())
                with self.broker_api() as api:
                    for kind, connector in connectors.items():
                        with self.subTest(system=system, kind=kind, status=status):
                            self.probe(api, kind, connector, status)
                file.unlink()

    def test_kafka_accepts_plain_and_scram_over_tls_and_kerberos(self):
        if not has_private_library(PROGRAM):
            self.skipTest("this build uses Debian's librdkafka")
        home = pathlib.Path(self.enterContext(scratch_folder()))
        realm = Realm(home)
        self.enterContext(realm.kdc)
        kafka = self.enterContext(realm.kafka(home))
        self.root.write("/etc/krb5.conf", realm.file.read_text())
        self.root.write(CA_FILES["Ubuntu"], kafka.tls.ca.read_text())
        common = {"connect_timeout": "30s", "bootstrap_hosts": kafka.address("tls")}
        ssl = {"enable": True, "certfile": str(kafka.tls.ca),
               "keyfile": str(kafka.tls.directory / "ca.key")}
        with self.broker_api() as api:
            kerberos = realm.add("troupe")
            for kind in ("kafka_producer", "kafka_consumer"):
                for name in ("plain", "scram_sha_256", "scram_sha_512"):
                    self.probe(api, kind, {**common, "ssl": ssl, "authentication": {
                        "mechanism": name, "username": USER, "password": PASSWORD}})
                self.probe(api, kind, {**common, "bootstrap_hosts": kafka.address("sasl"),
                                       "authentication": kerberos})

    def test_devices_are_imported_from_gb18030(self):
        with self.broker_api() as api:
            Registry(api).kind("atm")
            api.post("/devices/import?encoding=gb18030",
                     "name,kind,attr.city\natm-1,atm,南京\n".encode("gb18030"))
            self.assertEqual({"city": "南京"}, api.get("/devices/atm-1")["attributes"])

    def test_mysql_accepts_a_login_with_caching_sha2_password(self):
        with self.broker_api() as api:
            self.probe(api, "mysql", self.start_database(Mysql).connector())

    def test_mariadb_accepts_a_login_with_ed25519(self):
        database = self.start_database(Mariadb)
        database.sql("INSTALL SONAME 'auth_ed25519';"
                     "ALTER USER plain IDENTIFIED VIA ed25519 USING PASSWORD('curve')")
        with self.broker_api() as api:
            self.probe(api, "mysql", {**database.connector(), "password": "curve"})

    @unittest.skipIf(os.environ.get("TROUPE_TEST_JQ") == "0", "built without jq")
    def test_jq_runs_in_its_own_process(self):
        with self.broker_api() as api:
            self.assertEqual({"x": [3]}, api.post("/rule_test", {
                "sql": "SELECT jq('add', payload) AS x FROM 't'",
                "context": {"topic": "t", "payload": "[1,2]"}}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
