"""PostgreSQL as the target of a sink."""

import contextlib
import pathlib
import signal
from collections.abc import Iterator

from scripts.free_ports import free_port
from tests.support.targets.daemon import Daemon, hand_over, run
from tests.support.targets.database import Database
from tests.support.targets.target import PASSWORD, Fault

PROGRAMS = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"),
               default=pathlib.Path("/usr/lib/postgresql/bin/postgres")).parent
ACCESS = """
host all postgres 127.0.0.1/32 trust
hostnossl all plain,modest 127.0.0.1/32 scram-sha-256
hostssl all secure 127.0.0.1/32 scram-sha-256
"""
SET_UP = f"""
CREATE DATABASE plant;
\\connect plant
CREATE USER plain PASSWORD $${PASSWORD}$$;
CREATE USER secure PASSWORD $${PASSWORD}$$;
CREATE USER modest PASSWORD $${PASSWORD}$$;
GRANT pg_read_all_data, pg_write_all_data TO plain, secure, modest;
GRANT CREATE ON SCHEMA public TO plain, secure;
CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
"""


class Postgres(Database):
    type = "pgsql"
    last_request = b"c\0\0\0\4"  # CopyDone
    bytes_type = "BYTEA"

    def start(self) -> None:
        self.port = free_port()
        data = self.folder / "data"
        hand_over(self.folder)
        run([PROGRAMS / "initdb", "--no-sync", "-U", "postgres", "-E", "UTF8", data], self.folder)
        (data / "pg_hba.conf").write_text(ACCESS)
        command = [PROGRAMS / "postgres", "-D", data, "-h", "127.0.0.1", "-p", self.port, "-k", "",
                   "--fsync=off", "--dynamic_shared_memory_type=mmap", "--ssl=on",
                   f"--ssl_cert_file={self.tls.certificate}", f"--ssl_key_file={self.tls.key}"]
        # SIGQUIT is a crash to it, but one that ends its children too.
        self.server = self.cleanup.enter_context(Daemon(
            command, self.folder, lambda: self.sql("SELECT 1", "postgres"),
            ended_by=signal.SIGQUIT))
        self.sql(SET_UP, "postgres")
        self.network.lead_to(self.port)

    def sql(self, statements: str, name: str = "plant") -> list[list[str]]:
        text = run([PROGRAMS / "psql", "-XqAt", "-F\t", "-Pnull=NULL", "-vON_ERROR_STOP=1",
                    f"postgresql://postgres@127.0.0.1:{self.port}/{name}?sslmode=disable"],
                   self.folder, statements)
        return [x.split("\t") for x in text.splitlines()]

    def hex_of(self, column: str, is_text: bool = True) -> str:
        return f"encode({f'textsend({column})' if is_text else column}, 'hex')"

    def rejecting(self, place: str) -> Fault:
        """A new NOT NULL column, which the statement does not fill."""
        return self.between(f"ALTER TABLE {place} ADD site TEXT NOT NULL DEFAULT '';"
                            f"ALTER TABLE {place} ALTER site DROP DEFAULT",
                            f"ALTER TABLE {place} DROP site")

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        """A row policy, whose SQLSTATE is that of a missing privilege."""
        with self.between(f"CREATE POLICY p ON {place} USING (true) WITH CHECK (t <> 'secret');"
                          f"ALTER TABLE {place} ENABLE ROW LEVEL SECURITY",
                          f"ALTER TABLE {place} DISABLE ROW LEVEL SECURITY"):
            yield "secret"

    def trigger_that_fails_row_0(self, place: str) -> tuple[str, str]:
        return (f"CREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW WHEN (NEW.n = 0) "
                "EXECUTE FUNCTION no_room()", f"DROP TRIGGER f ON {place}")

    def full(self, place: str) -> Fault:
        """It has no quotas, so a trigger raises the error of a full disk."""
        return self.between(
            f"CREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW EXECUTE FUNCTION no_room()",
            f"DROP TRIGGER f ON {place}")
