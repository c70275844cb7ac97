#!/usr/bin/env python3
"""The image, and what starts it with Compose and in Kubernetes."""

import json
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import tomllib
import unittest
import urllib.parse
import yaml

from tests.packaging import machine
from tests.packaging.debian import make_package, run
from tests.support.broker import PROGRAM, Broker, troupe
from tests.support.client import Client
from tests.support.waiting import PATIENCE, wait_until

SOURCE = pathlib.Path(os.environ["TROUPE_SOURCE_DIR"])
IMAGE = SOURCE / "packaging" / "container"
CONFIG = "/etc/troupe/troupe.toml"


def instructions() -> list[tuple[str, str]]:
    """Of the Containerfile: first word and rest, lines put together."""
    text = re.sub(r"^#.*\n", "", (IMAGE / "Containerfile").read_text(),
                  flags=re.M).replace("\\\n", " ")
    return [(x.split(" ", 1)[0], " ".join(x.split(" ", 1)[1].split()))
            for x in text.splitlines() if x.strip()]


def instruction(name: str) -> str:
    found = [rest for word, rest in instructions() if word == name]
    assert len(found) == 1, found
    return found[0]


class InFolder(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        run(os.environ["TROUPE_PROGRAM"], "passwd", "add",
            self.folder / "users", "machine-7", "--generate")

    def check(self, config: str, variables: dict[str, str],
              places: dict[str, pathlib.Path]) -> str:
        """The configuration as it is in the container, whose files are here.

        @returns what `config check` says of a sound one"""
        for inside, outside in places.items():
            config = config.replace(inside, str(outside))
            variables = {x: y.replace(inside, str(outside))
                         for x, y in variables.items()}
        file = self.folder / "troupe.toml"
        file.write_text(config)
        answer = troupe("config", "check", "--config", file, env=variables)
        said: str = answer.stdout + answer.stderr
        self.assertEqual(0, answer.returncode, said)
        return said


class Image(InFolder):
    def test_nobody_gets_in_until_somebody_says_who(self) -> None:
        file = IMAGE / "troupe.toml"
        answer = troupe("config", "check", "--config", file)
        self.assertNotEqual(0, answer.returncode)
        self.assertIn("no client could authenticate", answer.stderr)
        self.check(file.read_text(), {"TROUPE_ALLOW_ANONYMOUS": "true"}, {})

    def test_the_image_sends_a_copy_for_each_subscription(self) -> None:
        config = tomllib.loads((IMAGE / "troupe.toml").read_text())
        self.assertEqual("all", config["mqtt"]["copy_per_subscription"])

    def test_ports_and_directories_are_those_of_the_configuration(self) -> None:
        config = tomllib.loads((IMAGE / "troupe.toml").read_text())
        binds = (config["listeners"]["tcp"]["default"], config["http"])
        self.assertEqual([x["bind"].rpartition(":")[2] for x in binds],
                         instruction("EXPOSE").split())
        self.assertEqual(config["node"]["data_dir"], instruction("VOLUME"))
        made = str(pathlib.PurePath(config["ctl"]["socket"]).parent)
        self.assertTrue(any(x.endswith(made) for word, x in instructions()
                            if word == "RUN"))
        self.assertIn(CONFIG, instruction("CMD"))

    def test_compose_starts_it_with_a_file_of_users(self) -> None:
        told = yaml.safe_load((IMAGE / "compose.yaml").read_text())
        service = told["services"]["troupe"]
        self.assertEqual("unless-stopped", service["restart"])
        self.assertEqual({"data"}, set(told["volumes"]))
        mounts = dict(x.split(":")[:2][::-1] for x in service["volumes"])
        self.assertEqual({instruction("VOLUME"): "data",
                          "/etc/troupe/auth": "./auth"}, mounts)
        for x in service["ports"]:
            self.assertIn(x.rpartition(":")[2], instruction("EXPOSE").split())
        self.check((IMAGE / "troupe.toml").read_text(), service["environment"],
                   {"/etc/troupe/auth": self.folder})


class Kubernetes(InFolder):
    """The storing nodes."""

    FILE = SOURCE / "packaging" / "kubernetes" / "troupe.yaml"
    NAME = "troupe"
    ROLE = "storage"

    def setUp(self) -> None:
        super().setUp()
        self.all = {(x["kind"], x["metadata"]["name"]): x for x in
                    yaml.safe_load_all(self.FILE.read_text())}
        self.nodes = self.all["StatefulSet", self.NAME]["spec"]
        self.pod = self.nodes["template"]["spec"]
        self.container, = self.pod["containers"]
        self.config = self.all["ConfigMap", "troupe"]["data"]["troupe.toml"]

    def variables_of(self, pod: str, zone: str) -> dict[str, str]:
        fields = {"metadata.name": pod, "metadata.labels['topology.kubernetes.io/zone']": zone}
        made: dict[str, str] = {}
        for x in self.container["env"]:
            value = x.get("value") or fields[x["valueFrom"]["fieldRef"]["fieldPath"]]
            made[x["name"]] = re.sub(r"\$\((\w+)\)",
                                     lambda of: made[of[1]], value)
        return made

    def follow_the_steps(self) -> None:
        """Runs the commands at the top of the manifest, with a kubectl that only notes its
        arguments. Sets the files of each secret, and the pods' names after scaling."""
        steps = re.findall(r"^#   (.*)$", self.FILE.read_text(), re.M)
        self.work = self.folder / "work"
        self.work.mkdir()
        run("bash", "-ec", "\n".join([
            'cd "$1"', 'troupe() { "$0" "$@"; }', 'kubectl() { echo "$*" >>kubectl.log; }',
            *steps]), PROGRAM, self.work)
        log = (self.work / "kubectl.log").read_text()
        self.secrets = {
            name: [self.work / x for x in re.findall(r"--from-file=(\S+)", rest)]
            for name, rest in re.findall(r"^create secret generic (\S+) (.*)$", log, re.M)}
        replicas, = re.findall(rf"^scale statefulset {self.NAME} --replicas (\d+)$", log, re.M)
        self.assertGreater(int(replicas), self.nodes["replicas"])
        self.names = [f"{self.NAME}-{i}" for i in range(int(replicas))]

    def files_of(self, pod: str) -> dict[str, pathlib.Path]:
        """The files that a pod gets from secrets, by their paths in its container."""
        secrets = {x["name"]: self.secrets[x["secret"]["secretName"]]
                   for x in self.pod["volumes"] if "secret" in x}
        files = {}
        for mount in self.container["volumeMounts"]:
            content = {x.name: x for x in secrets.get(mount["name"], ())}
            if "subPathExpr" in mount:
                variables = self.variables_of(pod, "")
                name = re.sub(r"\$\((\w+)\)", lambda x: variables[x[1]], mount["subPathExpr"])
                files[mount["mountPath"]] = content[name]
            else:
                files |= {f"{mount['mountPath']}/{name}": x for name, x in content.items()}
        return files

    def test_a_pod_has_no_key_of_another_node_and_the_key_of_the_ca_is_kept(self) -> None:
        self.follow_the_steps()
        for name in self.names:
            self.assertEqual({f"{name}.key", "server.key"}, {
                x.name for x in self.files_of(name).values() if "PRIVATE KEY" in x.read_text()})
        self.assertFalse(self.pod["automountServiceAccountToken"])
        key = self.work / "certs" / "ca.key"
        self.assertTrue(key.exists())
        self.assertNotIn(key, [x for files in self.secrets.values() for x in files])

    def test_the_service_has_a_port_for_each_listener_of_devices(self) -> None:
        config = tomllib.loads(self.config)
        listeners = {"mqtt": config["listeners"]["tcp"]["default"],
                     "mqtts": config["listeners"]["ssl"]["default"],
                     "firmware": config["devices"]["files"]}
        ports = {x["name"]: x["containerPort"] for x in self.container["ports"]}
        service = {x["name"]: x for x in self.all["Service", "mqtt"]["spec"]["ports"]}
        self.assertEqual({name: x["bind"] for name, x in listeners.items()},
                         {name: f"0.0.0.0:{ports[x['targetPort']]}" for name, x in service.items()})
        self.assertEqual(f"https://mqtt:{service['firmware']['port']}",
                         listeners["firmware"]["public_url"])

    def test_devices_verify_mqtt_and_firmware_under_the_name_of_the_service(self) -> None:
        self.follow_the_steps()
        config = self.config.replace("/run/troupe", str(self.folder))
        for inside, outside in self.files_of(self.names[0]).items():
            config = config.replace(inside, str(outside))
        file = self.folder / "troupe.toml"
        file.write_text(re.sub(r"0\.0\.0\.0:\d+", "127.0.0.1:0", config))
        url = urllib.parse.urlsplit(tomllib.loads(config)["devices"]["files"]["public_url"])
        context = ssl.create_default_context(cafile=self.work / "certs" / "ca.pem")
        with Broker("cluster.enable=false", words=("--config", file)) as broker:
            for listener in ("ssl:default", "files"):
                address = ("127.0.0.1", broker.port_of(listener))
                with socket.create_connection(address, PATIENCE) as connection:
                    context.wrap_socket(connection, server_hostname=url.hostname).close()

    def test_each_node_has_a_sound_configuration(self) -> None:
        self.follow_the_steps()
        # The first pod has no label with its zone, as with an older Kubernetes.
        for name, zone in zip(self.names, ("", "eu-central-1b", "eu-central-1c", "eu-central-1a")):
            variables = self.variables_of(name, zone)
            self.assertEqual((self.ROLE, zone if self.ROLE == "storage" else ""),
                             (variables.get("TROUPE_CLUSTER__ROLE", "storage"),
                              variables.get("TROUPE_CLUSTER__ZONE", "")))
            self.assertNotIn("warning", self.check(self.config, variables, self.files_of(name)))
        cluster = tomllib.loads(self.config)["cluster"]
        self.assertEqual(self.all["StatefulSet", "troupe"]["spec"]["replicas"],
                         cluster["discovery_nodes"])

    def test_the_nodes_find_each_other_by_the_headless_service(self) -> None:
        service = self.all["Service", self.nodes["serviceName"]]["spec"]
        self.assertEqual("None", service["clusterIP"])
        self.assertTrue(service["publishNotReadyAddresses"])
        self.assertEqual("Parallel", self.nodes["podManagementPolicy"])
        port, = service["ports"]
        cluster = tomllib.loads(self.config)["cluster"]
        self.assertEqual(f"_{port['name']}._tcp.{self.nodes['serviceName']}",
                         cluster["discovery"])
        self.assertIn({"name": "cluster", "containerPort": port["port"]},
                      self.container["ports"])
        default = re.search(r'^bind = ".*:(\d+)"$', troupe(
            "config", "show").stdout.partition("[cluster]")[2], re.M)
        assert default
        self.assertEqual(int(default[1]), port["port"])

    def test_what_refers_to_something_finds_it(self) -> None:
        labels = self.nodes["template"]["metadata"]["labels"]
        self.assertEqual(labels, self.nodes["selector"]["matchLabels"])
        self.assertEqual(labels, self.all["PodDisruptionBudget", self.NAME]["spec"]["selector"][
            "matchLabels"])
        # Discovery lists only the storing nodes, and clients reach only the edge nodes.
        self.assertEqual(["troupe", "troupe-api"] if self.ROLE == "storage" else ["mqtt"], [
            name for (kind, name), x in self.all.items()
            if kind == "Service" and x["spec"]["selector"].items() <= labels.items()])
        volumes = {x["name"]: x for x in self.pod["volumes"]}
        claimed = {x["metadata"]["name"]
                   for x in self.nodes.get("volumeClaimTemplates", ())}
        self.assertEqual({*volumes, *claimed}, {
            x["name"] for container in (self.container, *self.pod.get("initContainers", ()))
            for x in container["volumeMounts"]})
        self.assertIn(("ConfigMap", volumes["config"]["configMap"]["name"]),
                      self.all)
        user = self.pod["securityContext"]
        self.assertEqual(f"{user['runAsUser']}:{user['runAsGroup']}",
                         instruction("USER"))

    def test_the_image_that_was_built_is_taken_and_not_pulled(self) -> None:
        self.assertEqual("IfNotPresent", self.container.get("imagePullPolicy"))

    def test_the_probe_asks_for_a_page_that_is_there(self) -> None:
        probe = self.container["readinessProbe"]["httpGet"]
        with Broker(http=True) as broker:
            self.assertIn("is ready", broker.get(probe["path"]))

    def test_a_pod_drains_within_its_grace_period(self) -> None:
        program, ctl, *words = self.container["lifecycle"]["preStop"]["exec"]["command"]
        self.assertEqual(("troupe", "ctl"), (program, ctl))
        self.assertGreater(self.pod["terminationGracePeriodSeconds"],
                           int(words[words.index("--timeout") + 1]) + 15)
        probe = self.container["readinessProbe"]
        wait = re.search(r'^drain_wait = "(\d+)s"$', troupe("config", "show").stdout, re.M)
        assert wait
        self.assertLess(probe["periodSeconds"] * probe["failureThreshold"], int(wait[1]))
        with Broker() as broker:
            self.assertIn("not in a cluster", broker.ctl(*words).stderr)


class KubernetesEdges(Kubernetes):
    NAME = "troupe-edge"
    ROLE = "edge"

    def test_the_nodes_find_each_other_by_the_headless_service(self) -> None:
        """Edge nodes use the storing nodes' discovery name, and keep no volume."""
        self.assertNotIn("TROUPE_CLUSTER__DISCOVERY", self.variables_of("troupe-edge-0", ""))
        self.assertNotIn("volumeClaimTemplates", self.nodes)


class Started(unittest.TestCase):
    """The steps of the Containerfile on a root file system of the test's own.

    What it fetches is there already: the root is this machine's."""

    def setUp(self) -> None:
        try:
            machine.separate()
            self.on = machine.Machine()
        except machine.Unavailable as why:
            self.skipTest(f"a machine of the test's own cannot be made: {why}")
        self.addCleanup(self.on.close)

    def build(self) -> None:
        self.on.run("userdel", "troupe", check=False)
        self.on.run("groupdel", "troupe", check=False)
        with tempfile.TemporaryDirectory() as folder:
            shutil.copy(make_package(folder, "0.1.0"), self.on.path("/tmp"))
        for word, rest in instructions():
            if word == "RUN":
                steps = re.sub(r"apt-get update && ", "", rest)
                steps = re.sub(r"apt-get install [^&]*?(/tmp/\S+)",
                               r"dpkg --install \1", steps)
                self.assertNotIn("apt-get", steps)
                self.on.run("sh", "-ec", steps)
            elif word == "COPY" and ".deb" not in rest:
                source, target = rest.split()
                shutil.copy(IMAGE / source, self.on.path(target))

    def command(self, *words: str) -> list[str]:
        user, group = instruction("USER").split(":")
        return ["chroot", str(self.on.root), "setpriv", f"--reuid={user}",
                f"--regid={group}", "--clear-groups", *words]

    def test_it_serves_clients_and_ends_in_order(self) -> None:
        self.build()
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        files = min(most, 1 << 16)
        process = subprocess.Popen(
            self.command(*json.loads(instruction("ENTRYPOINT")),
                         *json.loads(instruction("CMD"))),
            env={"PATH": "/usr/bin:/bin:/usr/sbin",
                 "TROUPE_ALLOW_ANONYMOUS": "true"},
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            preexec_fn=lambda: resource.setrlimit(
                resource.RLIMIT_NOFILE, (files, most)))
        try:
            health = json.loads(instruction("HEALTHCHECK").partition("CMD ")[2])

            def is_healthy() -> bool:
                if process.poll() is not None:
                    assert process.stderr is not None
                    self.fail(f"it has ended with {process.returncode}: {process.stderr.read()}")
                return run(*self.command(*health), check=False).returncode == 0

            wait_until(is_healthy, "it does not become healthy")
            with Client(1883) as client:
                client.connect("a").subscribe("b")
        finally:
            process.send_signal(signal.SIGTERM)
            _, said = process.communicate(timeout=60)
        self.assertEqual(0, process.returncode, said)


if __name__ == "__main__":
    unittest.main()
