"""Kubernetes' real API server, scheduler and controller manager, with etcd.

The process moves into mounts and a network of its own, which has only a bridge for the pods.
"""

import contextlib
import http.client
import json
import pathlib
import secrets
import ssl
import subprocess
from typing import Any

from scripts.testing.fetchers import HELM, KUBERNETES
from tests.packaging import machine
from tests.packaging.debian import run
from tests.support.waiting import PATIENCE, eventually

BRIDGE = "pods"
HOST = "10.244.0.1"  # of the API server and the DNS, on the bridge
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
# The controller of the nodes' life cycle would miss the heartbeats of kubelets.
CONTROLLERS = ("statefulset,disruption,endpointslice,persistentvolume-binder,garbagecollector,"
               "serviceaccount,root-ca-cert-publisher")
#: Ends a program with the thread that has started it, however the test ends.
MORTAL = ("setpriv", "--pdeathsig=KILL")


class ApiError(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"status {status}: {text}")
        self.status = status


class ControlPlane(contextlib.ExitStack):
    def start(self) -> None:
        machine.separate()
        #: The root file system of containers. Its folder `at` is in memory.
        self.image = self.enter_context(contextlib.closing(machine.Machine()))
        self.home = self.image.at
        run("sh", "-ec", f"ip link add name {BRIDGE} type bridge; ip link set {BRIDGE} up;"
            f"ip address add {HOST}/16 dev {BRIDGE}", env={"PATH": PATH})
        self.write_credentials()
        self.launch("etcd", "--data-dir=etcd", "--listen-client-urls=http://127.0.0.1:2379",
                    "--advertise-client-urls=http://127.0.0.1:2379",
                    "--listen-peer-urls=http://127.0.0.1:2380")
        self.launch(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={HOST}",
            f"--advertise-address={HOST}", "--secure-port=443", "--tls-cert-file=api.pem",
            "--tls-private-key-file=api.key", "--token-auth-file=tokens",
            "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
            "--service-account-issuer=https://kubernetes.default.svc",
            "--service-account-key-file=api.key", "--service-account-signing-key-file=api.key",
            "--disable-admission-plugins=TaintNodesByCondition")
        eventually(self.is_ready, lambda: self.log("kube-apiserver"), 5 * PATIENCE)
        common = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
        self.launch("kube-scheduler", *common)
        self.launch("kube-controller-manager", *common, f"--controllers={CONTROLLERS}",
                    "--root-ca-file=api.pem", "--pvclaimbinder-sync-period=2s")

    def write_credentials(self) -> None:
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api",
            "-addext", "keyUsage=critical,digitalSignature,keyCertSign",
            "-addext", f"subjectAltName=IP:{HOST},DNS:kubernetes.default.svc",
            "-keyout", "api.key", "-out", "api.pem", cwd=self.home)
        self.tls = ssl.create_default_context(cafile=self.home / "api.pem")
        self.token = secrets.token_hex()
        (self.home / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        (self.home / "kubeconfig").touch(0o600)
        (self.home / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://{HOST}", "certificate-authority": f"{self.home}/api.pem"}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def launch(self, program: str, *arguments: str) -> None:
        with (self.home / f"{program}.log").open("w") as log:
            process = self.enter_context(subprocess.Popen(
                [*MORTAL, str(KUBERNETES.folder() / "bin" / program), *arguments],
                cwd=self.home, env={"PATH": PATH}, stdout=log, stderr=log))
        self.callback(process.kill)

    def log(self, program: str) -> str:
        return (self.home / f"{program}.log").read_text()[-4000:]

    def is_ready(self) -> bool:
        try:
            return bool(self.request("GET", "/readyz") == "ok")
        except (OSError, ApiError):
            return False

    def request(self, method: str, path: str, body: object = None) -> Any:
        kind = "merge-patch+json" if method == "PATCH" else "json"
        with contextlib.closing(http.client.HTTPSConnection(
                HOST, timeout=2 * PATIENCE, context=self.tls)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), {
                "Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise ApiError(response.status, text)
        return json.loads(text) if text.startswith("{") else text

    def shell(self, namespace: str, folder: pathlib.Path, script: str) -> str:
        """Runs commands as an operator would type them, and returns their output."""
        programs = f"{HELM.folder()}/bin:{KUBERNETES.folder()}/bin"
        script = (f'kubectl() {{ command kubectl --namespace={namespace} "$@"; }}\n'
                  f"set -e -o pipefail\n{script}")
        return str(run("bash", "-c", script, cwd=folder, env={
            "PATH": f"{folder}:{programs}:{PATH}", "HOME": str(self.home),
            "KUBECONFIG": str(self.home / "kubeconfig"), "HELM_NAMESPACE": namespace}).stdout)
