"""Built-in users with SM3 hashes."""

import hashlib
import pathlib
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import Broker, troupe
from tests.support.client import Client

IMPORT = "/authentication/password_based:built_in_database/import_users?hashed_with=pbkdf2-sm3:9"
USERS = ("user_id,password_hash,salt\natm,"
         + hashlib.pbkdf2_hmac("sm3", b"right", b"salt", 9).hex() + ",salt\n").encode()
CSV = {"Content-Type": "text/csv"}


class Tests(unittest.TestCase):
    def assert_logs_in(self, broker: Broker) -> None:
        for password, code in (("right", 0), ("wrong", 0x86)):
            with Client(broker.port) as client:
                client.connect("c", user="atm", password=password, code=code)

    def test_passwd_writes_a_hash_that_the_broker_verifies(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "password").write_text("right")
        added = troupe("passwd", "add", folder / "users", "atm", "--algorithm=pbkdf2-sm3",
                       "--iterations=1000", "--password-file", folder / "password")
        self.assertEqual(0, added.returncode, added.stderr)
        self.assertIn("$pbkdf2-sm3$1000$", (folder / "users").read_text())
        with Broker(f"auth.users.file={folder / 'users'}") as broker:
            self.assert_logs_in(broker)

    def test_the_api_imports_such_hashes(self) -> None:
        with Broker(http=True) as broker, Api(broker, administrator(broker)) as api:
            self.assertEqual(204, api.ask("POST", IMPORT, USERS, CSV)[0])
            self.assert_logs_in(broker)


if __name__ == "__main__":
    unittest.main()
