"""MariaDB as the target of a sink."""

import contextlib
from collections.abc import Iterator

from scripts.free_ports import free_port
from tests.support.targets.daemon import Daemon, hand_over, run
from tests.support.targets.database import Database
from tests.support.targets.target import PASSWORD, Fault

PACKET_MAX = 1 << 18
SET_UP = f"""
SET sql_mode = NO_BACKSLASH_ESCAPES;
CREATE DATABASE plant CHARACTER SET utf8mb4;
CREATE USER plain IDENTIFIED BY "{PASSWORD}";
CREATE USER secure IDENTIFIED BY "{PASSWORD}" REQUIRE SSL;
GRANT ALL ON plant.* TO plain, secure;
"""


class Mariadb(Database):
    type = "mysql"
    last_request = b"COMMIT"
    bytes_type = "BLOB"
    hostile_texts = [*Database.hostile_texts, "before\0after"]

    def install(self, options: list[str]) -> list[str]:
        """Creates the data directory, and returns the beginning of the server's command."""
        options = [*options, "--innodb-log-file-size=16M"]
        run(["mariadb-install-db", *options, "--skip-test-db", "--debug-no-sync",
             "--auth-root-authentication-method=normal"], self.folder)
        return ["mariadbd", *options]

    def start(self) -> None:
        self.port = free_port()
        common = ["--no-defaults", f"--datadir={self.folder}/data", f"--tmpdir={self.folder}",
                  "--skip-name-resolve"]
        hand_over(self.folder)
        command = [*self.install(common), "--bind-address=127.0.0.1", f"--port={self.port}",
                   "--socket=socket", f"--max-allowed-packet={PACKET_MAX}",
                   f"--ssl-cert={self.tls.certificate}", f"--ssl-key={self.tls.key}"]
        self.server = self.cleanup.enter_context(
            Daemon(command, self.folder, lambda: self.sql("SELECT 1", "mysql")))
        self.sql(SET_UP, "mysql")
        self.network.lead_to(self.port)

    def sql(self, statements: str, name: str = "plant") -> list[list[str]]:
        text = run(["mariadb", "--no-defaults", "--skip-ssl", "-BN", "-uroot", "-h127.0.0.1",
                    f"-P{self.port}", name], self.folder, statements)
        return [x.split("\t") for x in text.splitlines()]

    def hex_of(self, column: str, is_text: bool = True) -> str:
        return f"LOWER(HEX({column}))"

    def rejecting(self, place: str) -> Fault:
        """The table lacks the partition for its next rows."""
        return self.between(
            f"ALTER TABLE {place} PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (1000000));"
            f"ALTER TABLE {place} AUTO_INCREMENT = 1000000",
            f"ALTER TABLE {place} ADD PARTITION (PARTITION b VALUES LESS THAN MAXVALUE)")

    @contextlib.contextmanager
    def failing(self, place: str) -> Iterator[str]:
        """Error 4040, or 3157 in MySQL: JSON is nested too deeply."""
        with self.between(f"ALTER TABLE {place} ADD head TEXT AS "
                          "(IF(t LIKE '[[%', JSON_EXTRACT(t, '$[0]'), NULL)) STORED",
                          f"ALTER TABLE {place} DROP head"):
            yield "[" * 200 + "]" * 200

    def trigger_that_fails_row_0(self, place: str) -> tuple[str, str]:
        return (f"DELIMITER //\nCREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW BEGIN "
                "IF NEW.n = 0 THEN SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114; END IF; END//",
                "DROP TRIGGER f")

    def full(self, place: str) -> Fault:
        """It has no quotas, so a trigger raises the error of a full disk."""
        return self.between(
            f"CREATE TRIGGER f BEFORE INSERT ON {place} FOR EACH ROW SIGNAL SQLSTATE 'HY000' "
            "SET MYSQL_ERRNO = 1114, MESSAGE_TEXT = 'The table is full'", "DROP TRIGGER f")
