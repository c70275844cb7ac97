"""Finds the origin of other people's code in the portable archive, and lists it in CycloneDX."""

import dataclasses
import email
import hashlib
import json
import pathlib
import subprocess
import urllib.parse
from collections.abc import Iterable, Mapping
from typing import Any

SOURCE = pathlib.Path(__file__).resolve().parents[1]
HOST = pathlib.Path("/")
DATABASE = "var/lib/dpkg"
Json = dict[str, Any]


class Failed(Exception):
    """The message says why there is no archive, and what to do."""


@dataclasses.dataclass(frozen=True, order=True)
class Package:
    """An installed Debian package."""

    name: str
    version: str
    architecture: str
    source: str
    source_version: str
    #: This machine, or a folder of scripts/sysroot.py.
    root: pathlib.Path


def output_of(*command: object) -> str:
    done = subprocess.run([*map(str, command)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"{command[0]} has failed: {(done.stderr or done.stdout).strip()}")
    return done.stdout


def find_owners(patterns: Iterable[str], root: pathlib.Path) -> dict[str, Package]:
    """Maps each installed path that matches one of the patterns to its package."""
    query = ("dpkg-query", f"--admindir={root / DATABASE}")
    # dpkg-query fails if one pattern matches nothing, and still prints the other matches.
    found = subprocess.run([*query, "--search", *patterns], capture_output=True, text=True,
                           check=False).stdout
    lines = [line.partition(": ") for line in found.splitlines()]
    # A line with a space before its colon is a diversion, or a directory of several packages.
    names = {path: name for name, _, path in lines if " " not in name}
    if not names:
        return {}
    fields = ("binary:Package", "Package", "Version", "Architecture", "source:Package",
              "source:Version")
    shown = output_of(*query, "--show", "--showformat",
                      " ".join(f"${{{field}}}" for field in fields) + "\n", *set(names.values()))
    packages = {x[0]: Package(x[1], x[2], x[3], x[4], x[5], root)
                for x in map(str.split, shown.splitlines())}
    return {path: packages[name] for path, name in names.items()}


def group_by_package(copies: Mapping[str, pathlib.Path],
                     root: pathlib.Path) -> dict[Package, list[str]]:
    """Takes the original of each path in the archive, and returns the paths of each package."""
    def spellings(file: pathlib.Path) -> tuple[str, str]:
        """dpkg knows some files of /usr/lib by their path in /lib."""
        path = f"/{file.resolve().relative_to(root)}"
        return path, path.removeprefix("/usr")

    owners = find_owners({path for file in copies.values() for path in spellings(file)}, root)
    groups: dict[Package, list[str]] = {}
    for copy, file in sorted(copies.items()):
        package = next((owners[path] for path in spellings(file) if path in owners), None)
        if package is None:
            raise Failed(f"{file} belongs to no Debian package, so its version and license are "
                         "unknown; build with Debian's libraries")
        groups.setdefault(package, []).append(copy)
    return groups


def compiled_in_packages(root: pathlib.Path) -> set[Package]:
    """The packages with the headers that packaging/copyright names."""
    paragraphs = (SOURCE / "packaging/copyright").read_text().split("\n\n")
    patterns = ["/" + pattern for text in paragraphs
                for pattern in email.message_from_string(text).get("Files", "").split()
                # libstdc++ is listed as a shared library, and other compilers share its folder.
                if not pattern.startswith("usr/include/c++/")]
    return set(find_owners((x for x in patterns if x.startswith("/usr/include/")), root).values())


def library(name: str, version: str, namespace: str, query: str = "") -> Json:
    quote = urllib.parse.quote
    return {"type": "library", "name": name, "version": version,
            "purl": f"pkg:{namespace}/{quote(name)}@{quote(version)}{query}"}


def file_components(root: pathlib.Path, files: Iterable[str]) -> list[Json]:
    return [{"type": "file", "name": file, "hashes": [{
        "alg": "SHA-256", "content": hashlib.sha256((root / file).read_bytes()).hexdigest()}]}
        for file in files]


def debian_component(package: Package, root: pathlib.Path, files: Iterable[str]) -> Json:
    release = pathlib.Path("/etc/debian_version").read_text().strip()
    query = urllib.parse.urlencode({"arch": package.architecture, "distro": f"debian-{release}",
                                    "upstream": f"{package.source}@{package.source_version}"})
    return {**library(package.name, package.version, "deb/debian", "?" + query),
            "components": file_components(root, files)}


def conda_component(name: str, version: str, root: pathlib.Path, files: Iterable[str]) -> Json:
    return {**library(name, version, "conda", "?channel=conda-forge"),
            "components": file_components(root, files)}


def gcc_component(compiler: str, root: pathlib.Path, files: Iterable[str]) -> Json:
    return {**library("gcc", output_of(compiler, "-dumpfullversion").strip(), "generic"),
            "components": file_components(root, files)}


def go_components(shared_object: pathlib.Path) -> list[Json]:
    """Go's standard library and the modules that were linked."""
    built = json.loads(output_of("go", "version", "-m", "-json", shared_object))
    return [library("stdlib", built["GoVersion"].split()[0].removeprefix("go"), "golang"),
            *(library(x["Path"], x["Version"], "golang") for x in built["Deps"])]


def npm_components(folder: str) -> list[Json]:
    lock = json.loads((SOURCE / folder / "package-lock.json").read_text())
    return [library(path.rpartition("node_modules/")[2], package["version"], "npm")
            for path, package in lock["packages"].items() if path and not package.get("dev")]


def document(version: str, commit: str, components: list[Json]) -> str:
    program = {"type": "application", "name": "troupe", "version": version,
               "licenses": [{"license": {"id": "Apache-2.0"}}],
               "properties": [{"name": "troupe:commit", "value": commit}]}
    return json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
                       "metadata": {"component": program}, "components": components},
                      indent=1) + "\n"
