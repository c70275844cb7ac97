"""Waits until a broker's state database has what its log had."""

import json
import pathlib
import shutil
import tempfile

from tests.support.broker import Broker, troupe
from tests.support.client import Client
from tests.support.waiting import wait_until


def log_is_trimmed(data_dir: pathlib.Path) -> bool:
    """Whether each shard's log has only its last entry left.

    `troupe data show` refuses the directory of a running broker, so it reads a copy. A copy
    that met a write may be incomplete; then the answer is no.
    """
    with tempfile.TemporaryDirectory(prefix="troupe-test-") as copy:
        try:
            shutil.copy(data_dir / "format", copy)
            for name in ("log.db", "state.db"):
                shutil.copytree(data_dir / name, pathlib.Path(copy, name))
        except OSError:
            return False
        shown = troupe("data", "show", "--json", "--data-dir", copy)
    return shown.returncode == 0 and all(
        x["first_entry"] >= x["last_entry"] for x in json.loads(shown.stdout)["shards"])


def wait_until_flushed(broker: Broker) -> None:
    """Until what was acknowledged has left the log but for its end."""
    with Client(broker.port).connect("flusher") as client:
        client.publish_acked("nothing", b"", retain=True)
        # The broker gathers trims for a second, so more polls would only cost processes.
        wait_until(lambda: log_is_trimmed(broker.data_dir), "the log is not trimmed", interval=1)
        client.publish_acked("nothing", b"", retain=True)  # its write syncs the trims
