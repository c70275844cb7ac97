"""Java programs of the tests: their libraries, their classes and their JVMs.

A folder under tests/ with a `pom.xml` is a project. Maven only copies the pinned libraries into
build/java/, and javac compiles the folder's sources there. Both happen again only after a change.
`./dev test` fetches the libraries beforehand with `python3 -m tests.support.java FOLDER`.
"""

import fcntl
import functools
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence

from scripts.testing.needs import NEEDS
from tests.support.guards import require
from tests.support.paths import ROOT
from tests.support.targets.daemon import Daemon

COPY_LIBRARIES = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
# These halve the CPU time of a JVM that lives for seconds. Benchmarks leave them out.
SHORT_LIVED = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


def run_tool(command: Sequence[object], advice: str) -> None:
    environment = {"MAVEN_OPTS": " ".join(SHORT_LIVED), **os.environ}
    done = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True,
                          encoding="utf-8", errors="replace", env=environment)
    if done.returncode != 0:
        raise ChildProcessError(f"{done.stdout}{done.stderr}\n{command[0]} has failed: {advice}")


def refresh(folder: pathlib.Path, inputs: Sequence[pathlib.Path],
            fill: Callable[[pathlib.Path], None]) -> pathlib.Path:
    """Fills the folder anew unless it was made from these inputs. Processes may race for it."""
    digest = hashlib.sha256(b"\0".join(x.read_bytes() for x in inputs)).hexdigest()
    stamp = folder / "inputs.sha256"
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != digest:
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            fill(folder)
            stamp.write_text(digest)
    return folder


class JavaProject:
    def __init__(self, folder: str | pathlib.Path, *more_sources: str | pathlib.Path) -> None:
        """Paths are absolute, or relative to the repository's root.

        @param more_sources  Java files outside the folder, such as the manual's examples
        """
        self.folder = (ROOT / folder).resolve()
        self.pom = self.folder / "pom.xml"
        self.sources = sorted(self.folder.rglob("*.java"))
        self.more_sources = [ROOT / x for x in more_sources]
        self.output = ROOT / "build/java" / "-".join(self.folder.relative_to(ROOT).parts[1:])

    def fetch(self, into: pathlib.Path) -> None:
        run_tool(["mvn", "--batch-mode", "--quiet", "--strict-checksums", "--file", self.pom,
                  COPY_LIBRARIES, "-DincludeScope=runtime", "-Dmdep.prependGroupId=true",
                  f"-DoutputDirectory={into}", f"-DmarkersDirectory={into}"],
                 "give it access to Maven Central")

    @functools.cached_property
    def libraries(self) -> list[pathlib.Path]:
        for name, need in NEEDS.items():
            if ROOT / need.java_project == self.folder:
                require(name)
        return sorted(refresh(self.output / "lib", [self.pom], self.fetch).glob("*.jar"))

    def compiled(self, name: str, sources: Sequence[pathlib.Path],
                 path: Sequence[pathlib.Path]) -> list[pathlib.Path]:
        """@returns the class path with the classes of the sources in front"""
        def compile_into(folder: pathlib.Path) -> None:
            run_tool(["javac", *(f"-J{x}" for x in SHORT_LIVED), "-proc:none", "--release", "25",
                      "-cp", ":".join(map(str, path)), "-d", folder, *sources], "see above")
        if not sources:
            return list(path)
        inputs = [self.pom, *self.sources, *sources]
        return [refresh(self.output / name, inputs, compile_into), *path]

    @functools.cached_property
    def class_path(self) -> str:
        """Fetches and compiles whatever is missing."""
        path = self.compiled("classes", self.sources, self.libraries)
        name = "-".join(["classes", *(x.stem for x in self.more_sources)])
        return ":".join(map(str, self.compiled(name, self.more_sources, path)))

    def command(self, main_class: str, *arguments: object, heap: str = "128m",
                options: Sequence[str] = SHORT_LIVED) -> list[str]:
        """@param options  of the JVM; add to SHORT_LIVED, as in `[*SHORT_LIVED, "-Dname=value"]`"""
        # Without performance data, a killed JVM leaves no file in /tmp.
        return ["java", f"-Xmx{heap}", "-XX:-UsePerfData", *options,
                "-cp", self.class_path, main_class, *map(str, arguments)]


def tied(command: Sequence[object]) -> list[str]:
    """The command, changed so that its process dies with the calling thread."""
    return ["setpriv", "--pdeathsig=KILL", *map(str, command)]


class JavaDaemon(Daemon):
    """A server that keeps the user of the tests, because `nobody` may be unable to read build/."""

    def command_line(self) -> list[str]:
        return tied(self.command)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python3 -m tests.support.java FOLDER")
    try:
        JavaProject(sys.argv[1]).libraries
    except ChildProcessError as error:
        sys.exit(str(error))
