"""Packs a built program with everything that it loads, so that it runs on other distributions."""

import argparse
import dataclasses
import os
import pathlib
import platform
import re
import shutil
import sys
import tarfile
import tempfile

from scripts import manual_links, private_librdkafka, sbom
from scripts.sbom import HOST, SOURCE, Failed, output_of

PACKAGING = SOURCE / "packaging"
RAFT_LIBRARY = "libtroupe_raft.so"
#: The copies that cmake/Runtime.cmake makes.
RUNTIME = ("lib/libgcc_s.so.1", "lib/libstdc++.so.6")
#: The login methods that net/drivers/mysql_client.cpp allows, unless libmariadb has them built in.
MARIADB_PLUGINS = ("caching_sha2_password.so", "client_ed25519.so", "sha256_password.so")
#: The files in share/ that the program prints, each with its command.
PRINTED_FILES = {"man/man1/troupe.1": "man troupe", "man/man5/troupe.toml.5": "man troupe.toml",
                 "bash-completion/completions/troupe": "completion bash",
                 "zsh/site-functions/_troupe": "completion zsh",
                 "fish/vendor_completions.d/troupe.fish": "completion fish"}


@dataclasses.dataclass(frozen=True)
class System:
    """The Debian that a program was built for: this machine, or a sysroot for ARM64."""

    root: pathlib.Path = HOST

    @property
    def machine(self) -> str:
        return platform.machine() if self.root == HOST else "aarch64"

    def tool(self, name: str) -> str:
        return name if self.root == HOST else f"aarch64-linux-gnu-{name}"

    @property
    def compiler(self) -> str:
        return "cc" if self.root == HOST else str(PACKAGING / "portable/arm64-gcc")

    def run(self, *command: object) -> str:
        emulator = () if self.root == HOST else ("qemu-aarch64", "-L", self.root)
        return output_of(*emulator, *command)

    def needed_libraries(self, *files: pathlib.Path) -> dict[str, pathlib.Path]:
        """The loader and the libraries of these files, by the names that they are asked for."""
        loader = self.root / "lib/ld-linux-aarch64.so.1"
        listed = output_of("ldd", *files) if self.root == HOST else "".join(
            self.run(loader, "--list", file) for file in files)
        if missing := re.search(r"(\S+) => not found", listed):
            raise Failed(f"{missing[1]} is not installed; pack the program where it was built")
        paths = map(pathlib.Path, re.findall(r"(?:^\t|=> )(/(?:(?! => ).)*) \(0x", listed, re.M))
        return {x.name: x if x.is_relative_to(self.root) or x.parent.name == "troupe"
                else self.root / x.relative_to(HOST) for x in paths}


@dataclasses.dataclass(frozen=True)
class Build:
    """A built program, and what its --version says."""

    program: pathlib.Path
    system: System
    version: str
    commit: str
    parts: list[str]

    @staticmethod
    def of(program: pathlib.Path, system: System) -> "Build":
        found = re.match(r"troupe (\S+)\ncommit: (\S+)\nparts: (.*)",
                         system.run(program, "--version"))
        if not found:
            raise Failed(f"{program} is not Troupe; name bin/troupe of a build folder")
        return Build(program, system, found[1], found[2], found[3].split())

    @property
    def has_raft(self) -> bool:
        return "cluster" in self.parts

    @property
    def name(self) -> str:
        return f"troupe-{self.version}-linux-{self.system.machine}"


def refuse_planted_faults(build: Build) -> None:
    output_of("cmake", f"-DCPACK_TROUPE_NM={build.system.tool('nm')}",
              f"-DCPACK_TROUPE_PROGRAM={build.program}",
              "-P", PACKAGING / "refuse_planted_faults.cmake")


def system_files(system: System, own: list[pathlib.Path]) -> dict[str, pathlib.Path]:
    """Returns the files that `own` load from the system, by their paths in the archive."""
    libraries = system.needed_libraries(*own)
    gconv = system.root / "usr/lib" / libraries["libc.so.6"].resolve().parent.name / "gconv"
    # glibc ignores the cache if GCONV_PATH is set.
    files = {f"lib/gconv/{file.relative_to(gconv)}": file for file in gconv.rglob("*")
             if file.is_file() and file.suffix != ".cache"}
    if "lib/gconv/GB18030.so" not in files:
        raise Failed(f"{gconv} lacks GB18030.so; install the modules of iconv")
    if mariadb := libraries.get("libmariadb.so.3"):
        plugins = [mariadb.resolve().parent / "libmariadb3/plugin" / x for x in MARIADB_PLUGINS]
        files |= {f"lib/mariadb/{plugin.name}": plugin for plugin in plugins}
        libraries |= system.needed_libraries(*plugins)
    if private_librdkafka.FILE_NAME in libraries:
        kerberos = libraries["libsasl2.so.2"].resolve().parent / "sasl2/libgssapiv2.so"
        if not kerberos.exists():
            raise Failed(f"{kerberos} is missing; install libsasl2-modules-gssapi-mit")
        files[f"lib/sasl2/{kerberos.name}"] = kerberos
        libraries |= system.needed_libraries(kerberos)
    return files | {f"lib/{name}": file for name, file in libraries.items()}


def copy(original: pathlib.Path, to: pathlib.Path) -> None:
    to.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(original, to)


def add_program(build: Build, root: pathlib.Path) -> dict[str, pathlib.Path]:
    """Returns the originals of the files that were copied from the system."""
    own = [build.program]
    if build.has_raft:
        own.append(build.program.with_name(RAFT_LIBRARY))
        copy(own[-1], root / "lib" / RAFT_LIBRARY)  # It is found beside the loader.
    files = system_files(build.system, own)
    for name, original in files.items():
        copy(original, root / name)
    loader, = (root / "lib").glob("ld-linux*")
    (root / "lib/troupe").symlink_to(loader.name)
    for folder in ("bin", "libexec"):
        (root / folder).mkdir()
    output_of(build.system.tool("strip"), "-o", root / "libexec/troupe", build.program)
    output_of(build.system.compiler, "-static", "-Os", "-s", "-Wall", "-Wextra", "-Werror",
              "-o", root / "bin/troupe", PACKAGING / "portable/launcher.c")
    return files


def add_service(root: pathlib.Path) -> None:
    folder = root / "share/troupe"
    for name in ("troupe.toml", "troupe.sysusers", "troupe.logrotate"):
        copy(PACKAGING / name, folder / name)
    (folder / "troupe.service").write_text((PACKAGING / "troupe.service").read_text().replace(
        "SystemCallErrorNumber=EPERM",
        "# An older systemd also forbids the calls that it does not know, such as clone3.\n"
        "# glibc falls back to older calls only after ENOSYS.\n"
        "SystemCallErrorNumber=ENOSYS"))


def add_manual(build: Build, root: pathlib.Path, site: pathlib.Path | None) -> None:
    manual_links.copy_manual(root / "share/doc/troupe")
    if site:
        shutil.copytree(site, root / "share/doc/troupe/html")
    for name, command in PRINTED_FILES.items():
        file = root / "share" / name
        file.parent.mkdir(parents=True)
        file.write_text(build.system.run(build.program, *command.split()))


def add_licenses_and_sbom(build: Build, root: pathlib.Path,
                          copies: dict[str, pathlib.Path]) -> None:
    kafka = f"lib/{private_librdkafka.FILE_NAME}"
    private = {x for x in (kafka, *RUNTIME) if x in copies and copies[x].parent.name == "troupe"}
    packages = sbom.group_by_package({name: file for name, file in copies.items()
                                      if name not in private}, build.system.root)
    sources = {package.source for package in packages}
    packages |= {package: []
                 for package in sbom.compiled_in_packages(build.system.root)
                 if package.source not in sources}
    licenses = root / "share/doc/troupe/licenses"
    copy(PACKAGING / "copyright", licenses / "troupe")
    shutil.copytree("/usr/share/common-licenses", licenses / "common-licenses")
    for package in packages:
        copy(package.root / "usr/share/doc" / package.name / "copyright", licenses / package.name)
    components = [sbom.debian_component(package, root, files)
                  for package, files in sorted(packages.items())]
    if runtime := [x for x in RUNTIME if x in private]:
        components.append(sbom.gcc_component(build.system.compiler, root, runtime))
    if kafka in private:
        components.append(
            sbom.conda_component("librdkafka", private_librdkafka.VERSION, root, [kafka]))
    if build.has_raft:
        components += sbom.go_components(root / "lib" / RAFT_LIBRARY)
    if "dashboard" in build.parts:
        components += sbom.npm_components("admin/dashboard")
    if (root / "share/doc/troupe/html").exists():
        components += sbom.npm_components("scripts/manual_site")
    (root / "sbom.cdx.json").write_text(sbom.document(build.version, build.commit, components))


def as_installed(member: tarfile.TarInfo) -> tarfile.TarInfo:
    """Root owns each file and all may read it, whatever the packer's user and umask are."""
    member.uid = member.gid = 0
    member.uname = member.gname = "root"
    member.mode = 0o755 if member.mode & 0o100 else 0o644
    member.mtime = int(member.mtime)
    return member


def make_archive(build: Build, folder: pathlib.Path, level: int,
                 site: pathlib.Path | None) -> pathlib.Path:
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="portable-", dir=folder) as scratch:
        root = pathlib.Path(scratch, build.name)
        copies = add_program(build, root)
        add_service(root)
        add_manual(build, root, site)
        add_licenses_and_sbom(build, root, copies)
        packed = pathlib.Path(scratch, f"{build.name}.tar.gz")
        with tarfile.open(packed, "w:gz", compresslevel=level) as archive:
            archive.add(root, root.name, filter=as_installed)
        return packed.replace(folder / packed.name)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=pathlib.Path, help="bin/troupe of a build folder")
    parser.add_argument("folder", type=pathlib.Path, help="the folder that gets the archive")
    parser.add_argument("--site", type=pathlib.Path, help="the site that ./dev docs has built")
    parser.add_argument("--sysroot", type=pathlib.Path, default=HOST,
                        help="the libraries of a cross build for ARM64")
    parser.add_argument("--for-tests", action="store_true",
                        help="accept a program with planted faults, and compress quickly")
    arguments = parser.parse_args()
    os.environ["LC_ALL"] = "C"  # The output of ldd and dpkg-query is parsed.
    try:
        build = Build.of(arguments.program.resolve(), System(arguments.sysroot.resolve()))
        if not arguments.for_tests:
            refuse_planted_faults(build)
        level = 1 if arguments.for_tests else 6
        print(make_archive(build, arguments.folder, level, arguments.site))
    except (Failed, OSError) as problem:
        sys.exit(f"the archive cannot be made: {problem}")


if __name__ == "__main__":
    main()
