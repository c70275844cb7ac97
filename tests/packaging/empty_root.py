"""A root file system that has only an unpacked archive, /proc and /dev/null.

It needs `machine.separate`, so that its mounts end with the process.
"""

import contextlib
import os
import pathlib
import shlex
import shutil
import tarfile
import tempfile
from collections.abc import Iterator
from unittest import mock

from tests.packaging.debian import run


class EmptyRoot:
    def __init__(self, path: pathlib.Path) -> None:
        self.path = path

    def write(self, absolute: str, text: str) -> pathlib.Path:
        file = self.path / absolute.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file


@contextlib.contextmanager
def empty_root(archive: pathlib.Path, folder: pathlib.Path) -> Iterator[EmptyRoot]:
    """Meanwhile, `Broker`, `Cluster` and `troupe` run the archive's program in that root.

    New temporary directories have the same path inside and outside."""
    root, shared = EmptyRoot(folder / "root"), folder / "shared"
    shared.mkdir()
    with tarfile.open(archive) as packed:
        packed.extractall(root.path / "opt/银行 apps")
    launcher, = root.path.glob("opt/*/*/bin/troupe")
    (root.path / "usr/bin").mkdir(parents=True)
    (root.path / "usr/bin/troupe").symlink_to("/" / launcher.relative_to(root.path))
    root.write("/dev/null", "")
    program = folder / "troupe"
    program.write_text(f"#!/bin/sh\nexec env -i {shutil.which('chroot')} "
                       f'{shlex.quote(str(root.path))} /usr/bin/troupe "$@"\n')
    program.chmod(0o755)
    with contextlib.ExitStack() as stack:
        for outside in map(pathlib.Path, ("/proc", "/dev/null", shared)):
            inside = root.path / outside.relative_to("/")
            if outside.is_dir():
                os.makedirs(inside)
            run("mount", "--rbind", outside, inside)
            stack.callback(run, "umount", "--lazy", inside)
        stack.enter_context(mock.patch.object(tempfile, "tempdir", str(shared)))
        for module in ("tests.support.broker", "scripts.cluster"):
            stack.enter_context(mock.patch(f"{module}.PROGRAM", str(program)))
        yield root
