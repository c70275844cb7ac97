"""Unpacks Debian's packages of another architecture into a folder, for a cross build.

apt gets lists and a cache of its own, and no maintainer script runs, so this machine's packages
stay as they are. The folder also gets a dpkg database, from which the SBOM is made.
"""

import argparse
import os
import pathlib
import shutil
import sys
import tempfile

from scripts.sbom import DATABASE, Failed, output_of


def download(architecture: str, packages: list[str], state: pathlib.Path) -> list[pathlib.Path]:
    """Returns the files of the packages, and of all that they depend on."""
    for folder in ("lists/partial", "archives/partial"):
        (state / folder).mkdir(parents=True)
    (state / "status").touch()
    (state / "apt.conf").write_text(f"""
        #clear APT::Architectures;
        #clear APT::Update::Pre-Invoke;
        #clear APT::Update::Post-Invoke;
        #clear APT::Update::Post-Invoke-Success;
        APT::Architecture "{architecture}";
        APT::Architectures {{ "{architecture}"; }};
        APT::Install-Recommends "false";
        Acquire::Languages "none";
        Dir::State "{state}";
        Dir::State::status "{state}/status";
        Dir::Cache "{state}";
        """)
    apt = ("apt-get", "-q", "-y", "-c", state / "apt.conf")
    output_of(*apt, "update")
    output_of(*apt, "install", "--download-only", *packages)
    return sorted((state / "archives").glob("*.deb"))


def unpack(file: pathlib.Path, root: pathlib.Path) -> None:
    paths = output_of("dpkg-deb", "--vextract", file, root).splitlines()
    name = file.name.partition("_")[0]
    (root / DATABASE / "info" / f"{name}.list").write_text(
        "".join(os.path.normpath(f"/{path}") + "\n" for path in paths if path != "./"))
    with open(root / DATABASE / "status", "a") as status:
        status.write(output_of("dpkg-deb", "--field", file) + "Status: install ok installed\n\n")


def keep_links_inside(root: pathlib.Path) -> None:
    """An absolute link would lead to a file of this machine."""
    for link in [path for path in root.rglob("*") if path.is_symlink()]:
        if (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))


def make(root: pathlib.Path, architecture: str, packages: list[str]) -> None:
    stamp, wanted = root / "packages.txt", " ".join(sorted(packages))
    if stamp.exists() and stamp.read_text() == wanted:
        return
    print(f"unpacking Debian's packages for {architecture} into {root}", file=sys.stderr)
    shutil.rmtree(root, ignore_errors=True)
    (root / DATABASE / "info").mkdir(parents=True)
    with tempfile.TemporaryDirectory(dir=root.parent) as state:
        for file in download(architecture, packages, pathlib.Path(state)):
            unpack(file, root)
    if not (root / "lib").exists():  # Debian 13 has all libraries in /usr.
        (root / "lib").symlink_to("usr/lib")
    keep_links_inside(root)
    stamp.write_text(wanted)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("architecture", help="Debian's name, such as arm64")
    parser.add_argument("packages", nargs="+")
    arguments = parser.parse_args()
    try:
        make(arguments.folder.resolve(), arguments.architecture, arguments.packages)
    except (Failed, OSError) as problem:
        sys.exit(f"the packages for {arguments.architecture} cannot be unpacked: {problem}")


if __name__ == "__main__":
    main()
