"""A broker with a file of users and a file of ACL rules."""

import pathlib
import shutil
import tempfile
import unittest

from tests.support.broker import ConfiguredBroker, troupe
from tests.support.client import Client
from tests.support.packets import DISCONNECT

USERS = """
[auth.users]
file = "{users}"
"""
RULES = """
[auth.acl]
file = "{rules}"
"""
QUICK = ("--algorithm", "pbkdf2-sha256", "--iterations", "1000",
         "--scram-iterations", "4096")
RULE_TEXT = """
[[rule]]
permission = "allow"
topics = ["own/${clientid}/#", "mail/${username}", "all/#"]
[[rule]]
permission = "deny"
action = "publish"
topics = ["none/#"]
"""


class Access(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-test-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.users = self.directory / "users"
        self.rules = self.directory / "acl.toml"
        self.passwords = self.directory / "password"
        self.rules.write_text(RULE_TEXT)
        self.add("alice", "in wonderland")
        self.add("bob", "builder")

    def start(self, more="", *settings, users="", rules="", **others):
        """@param users, rules  more lines of their sections"""
        self.text = (more + USERS.format(users=self.users) + users
                     + RULES.format(rules=self.rules) + rules)
        self.broker = ConfiguredBroker(self.text, *settings, http=True,
                                       **others)
        self.addCleanup(self.broker.close)

    def passwd(self, *words):
        answer = troupe("passwd", *words)
        self.assertEqual(0, answer.returncode, answer.stderr)

    def add(self, name, password, *words):
        self.passwords.write_text(password)
        self.passwd("add", self.users, name, "--password-file",
                    self.passwords, *(words or QUICK))

    def client(self, client_id="any", user="alice", password="in wonderland",
               version=5, **more):
        made = Client(self.broker.port, version)
        self.addCleanup(made.socket.close)
        return made.connect(client_id, user=user, password=password, **more)

    def ended(self, client, code):
        while (got := client.receive()) and got[0] != DISCONNECT:
            pass
        self.assertIsNotNone(got, "no DISCONNECT came")
        self.assertEqual(code, got[2][0])

    def metric(self, name):
        return self.broker.metric("troupe_" + name)
