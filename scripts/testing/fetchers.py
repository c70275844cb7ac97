"""How the needs of tests are fetched from each registry, or found on the machine."""

import dataclasses
import os
import pathlib
import platform
import resource
import shutil
import subprocess
import sys
from collections.abc import Sequence

from scripts import private_librdkafka as librdkafka

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Unavailable(Exception):
    """Says why a need cannot be had."""


def run(command: Sequence[object], failure: str, folder: pathlib.Path = ROOT) -> None:
    try:
        subprocess.run(list(map(str, command)), cwd=folder, stdout=sys.stderr, check=True)
    except FileNotFoundError as error:
        raise Unavailable(f"{command[0]} is not installed") from error
    except (OSError, subprocess.CalledProcessError) as error:
        raise Unavailable(failure) from error


def is_copy_of(file: pathlib.Path, original: pathlib.Path) -> bool:
    return file.exists() and file.read_bytes() == original.read_bytes()


def from_debian(packages: Sequence[str]) -> None:
    run([ROOT / "scripts/install_packages.sh", *packages],
        f"apt-get cannot install {' '.join(packages).replace('VERSION', '*')}")


def from_pypi(requirements: str, folder: str) -> None:
    """Installs exactly the listed packages into a folder of their own."""
    stamp, pip = ROOT / folder / "installed.txt", [sys.executable, "-m", "pip"]
    if is_copy_of(stamp, ROOT / requirements):
        return
    shutil.rmtree(stamp.parent, ignore_errors=True)
    run([*pip, "install", "--quiet", "--no-deps", "--only-binary", ":all:", "--target", folder,
         "--root-user-action", "ignore", "--requirement", requirements],
        f"pip cannot fetch {requirements} from PyPI")
    shutil.copy(ROOT / requirements, stamp)


def from_npm(project: str, folder: str) -> None:
    stamp, lock = ROOT / folder / "installed.json", ROOT / project / "package-lock.json"
    if is_copy_of(stamp, lock):
        return
    stamp.parent.mkdir(parents=True, exist_ok=True)
    for file in (lock, lock.with_name("package.json")):
        shutil.copy(file, stamp.parent)
    run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"],
        f"npm cannot fetch the packages of {project}", stamp.parent)
    shutil.copy(lock, stamp)


def from_maven(project: str) -> None:
    run([sys.executable, "-m", "tests.support.java", project],
        f"Maven cannot fetch the libraries of {project} from Maven Central")


def from_go_proxy(project: str) -> None:
    run(["go", "mod", "download"], f"Go cannot fetch the modules of {project}", ROOT / project)


@dataclasses.dataclass(frozen=True)
class CondaServer:
    """A server or tool from conda-forge, unless the environment variable names an installation."""

    package: str
    version: str
    program: str
    variable: str
    #: Further packages for the same folder, as NAME=VERSION.
    companions: tuple[str, ...] = ()

    def folder(self) -> pathlib.Path:
        default = ROOT / "build" / f"{self.package}-{self.version}"
        return pathlib.Path(os.environ.get(self.variable) or default).resolve()

    def fetch(self) -> None:
        if (self.folder() / "bin" / self.program).exists():
            return
        if os.environ.get(self.variable):
            raise Unavailable(f"{self.variable} names a folder without bin/{self.program}")
        if not shutil.which("micromamba"):
            raise Unavailable(f"micromamba is not installed, and {self.variable} is not set")
        run(["micromamba", "create", "-q", "-y", "-p", self.folder(), "-c", "conda-forge",
             f"{self.package}={self.version}", *self.companions],
            f"micromamba cannot fetch {self.package}")


HELM = CondaServer("kubernetes-helm", "4.2.0", "helm", "TROUPE_HELM_DIR")
KUBERNETES = CondaServer("kubernetes-server", "1.34.3", "kube-apiserver", "TROUPE_KUBERNETES_DIR",
                         ("kubernetes-client=1.34.3", "etcd=3.4.16"))
MYSQL = CondaServer("mysql-server", "8.4.2", "mysqld", "TROUPE_MYSQL_DIR")
SEAWEEDFS = CondaServer("seaweedfs", "4.18", "weed", "TROUPE_SEAWEEDFS_DIR")
VAULT = CondaServer("vault", "2.0.1", "vault", "TROUPE_VAULT_DIR")


def aws_sdks() -> None:
    from_pypi("tests/devices/aws_sdk/requirements.txt", "build/aws-sdk/python")
    from_npm("tests/devices/aws_sdk", "build/aws-sdk")


def private_librdkafka(build: pathlib.Path) -> None:
    run([sys.executable, "-m", "scripts.private_librdkafka", build],
        f"micromamba is missing or cannot fetch librdkafka {librdkafka.VERSION}")


def arm64_programs() -> None:
    if platform.machine() != "x86_64":
        raise Unavailable("this machine is not x86-64")
    failure = "the programs for ARM64 cannot be built"
    run([ROOT / "dev", "package", "--portable", "--arch", "arm64"], failure)
    run(["ninja", "-C", "build/package-arm64", "troupe_with_test_method"], failure)


def check_toolchain(programs: Sequence[str]) -> None:
    run([ROOT / "scripts/check_toolchain.sh", *programs],
        f"{' or '.join(programs)} is missing or too old")


def check_root() -> None:
    if os.geteuid() != 0:
        raise Unavailable("the user is not root")
    # The mount is private to the new namespace, and ends with it.
    run(["unshare", "--mount", "--net", "mount", "-n", "-t", "tmpfs", "none", "/tmp"],
        "this process may not create namespaces and mount a file system")


def check_open_files(count: int) -> None:
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if limit != resource.RLIM_INFINITY and limit < count:
        raise Unavailable(f"ulimit -Hn allows {limit} open files, but {count} are needed")
