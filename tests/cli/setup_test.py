#!/usr/bin/env python3
"""What `troupe setup` writes, and what it refuses. No node is started here."""

import concurrent.futures
import json
import pathlib
import re
import resource
import shlex
import shutil
import stat
import subprocess
import tempfile
import tomllib
import unittest

from tests.support.broker import PROGRAM, troupe
from tests.support.paths import ROOT

THREE = ("a=192.0.2.1", "b=192.0.2.2", "c=192.0.2.3")
DAY = 86400


def openssl(*words):
    return subprocess.run(["openssl", *map(str, words)], capture_output=True, text=True)


class SetupCase(unittest.TestCase):
    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="troupe-setup-")
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        self.plant = self.home / "plant"

    def setup(self, command, *words):
        answer = troupe("setup", command, self.plant, *words)
        self.assertEqual((0, ""), (answer.returncode, answer.stderr))
        return answer.stdout

    def everything(self):
        return {x: x.is_file() and x.read_bytes() for x in self.home.rglob("*")}

    def refused(self, why, command, *words, code=2):
        before = self.everything()
        answer = troupe("setup", command, self.plant, *words)
        self.assertEqual((code, ""), (answer.returncode, answer.stdout), answer.stderr)
        self.assertIn(why, answer.stderr)
        self.assertEqual(before, self.everything())

    def settings(self, folder):
        return tomllib.loads((self.plant / folder / "troupe.toml").read_text())

    def verify(self, folder, *more):
        ca = self.plant / "ca"
        answer = openssl("verify", "-x509_strict", "-auth_level", 3, "-CAfile", ca / "ca.pem",
                         "-crl_check", "-CRLfile", ca / "crl.pem", *more,
                         self.plant / folder / "node.pem")
        return "valid" if answer.returncode == 0 else answer.stderr


class Folders(SetupCase):
    def test_each_folder_has_its_own_key_and_no_other(self):
        self.setup("create", *THREE, "--edge", "e")
        self.assertEqual({"a", "b", "c", "e", "ca"}, {x.name for x in self.plant.iterdir()})
        keys = {x: text for x, text in self.everything().items() if text and b"PRIVATE" in text}
        self.assertEqual({self.plant / "ca/ca.key", *(self.plant / x / "node.key" for x in "abce")},
                         set(keys))
        self.assertEqual(5, len(set(keys.values())))
        for path, text in keys.items():
            self.assertEqual(1, text.count(b"BEGIN"))
            self.assertEqual(0o600, stat.S_IMODE(path.stat().st_mode))
            self.assertEqual(0o700, stat.S_IMODE(path.parent.stat().st_mode))

    def test_a_cluster_gets_one_shard_unless_create_asks_for_more(self):
        five = (*THREE, "d=192.0.2.4", "e=192.0.2.5")
        self.refused("shards.topic_keys", "create", *five, "--topic-key", "cmd/#/x")
        self.refused("--shards", "create", *five, "--shards", "0")
        self.assertIn("gets one shard", self.setup("create", *five))
        self.assertNotIn("shards", self.settings("a"))
        shutil.rmtree(self.plant)
        self.assertIn("--topic-key", self.setup("create", *five, "--shards", "4"))
        shutil.rmtree(self.plant)
        self.assertIn("gets 16 shards", self.setup(
            "create", "--shards", "16", "--topic-key", "cmd/+", "--topic-key", "config/+", *five))
        for name in "abcde":
            self.assertEqual({"count": 16, "topic_keys": ["cmd/+", "config/+"]},
                             self.settings(name)["shards"])

    def test_every_node_sends_a_copy_for_each_subscription(self):
        self.setup("create", *THREE)
        self.setup("add", "d=192.0.2.4")
        for name in "ad":
            self.assertEqual({"copy_per_subscription": "all"}, self.settings(name)["mqtt"])

    def test_certificates_pass_a_strict_check_and_cannot_sign_others(self):
        self.setup("create", *THREE)
        for purpose in ("sslserver", "sslclient"):
            self.assertEqual("valid",
                             self.verify("b", "-purpose", purpose, "-verify_hostname", "b"))
        self.assertIn("mismatch", self.verify("b", "-verify_hostname", "a"))
        for file, days, constraint in (("node.pem", 825, "CA:FALSE"),
                                       ("ca.pem", 3650, "CA:TRUE, pathlen:0")):
            read = ("x509", "-noout", "-in", self.plant / "b" / file)
            for part in (constraint, "P-256", "ecdsa-with-SHA256"):
                self.assertIn(part, openssl(*read, "-text").stdout)
            self.assertEqual([0, 1], [openssl(*read, "-checkend", x * DAY).returncode
                                      for x in (days - 1, days + 1)])

    def test_a_folder_works_wherever_it_is_moved(self):
        self.setup("create", *THREE)
        moved = (self.plant / "b").rename(self.home / 'with "quotes" and spaces')
        shutil.rmtree(self.plant)
        for cwd, file in (("/", moved / "troupe.toml"), (moved, "troupe.toml"),
                          (self.home, f"{moved.name}/troupe.toml")):
            subprocess.run([PROGRAM, "config", "check", "--config", file], cwd=cwd, check=True,
                           stdout=subprocess.DEVNULL)
        shown = tomllib.loads(troupe("config", "show", "--config", moved / "troupe.toml").stdout)
        self.assertEqual(str(moved.resolve() / "data"), shown["node"]["data_dir"])

    def test_a_folder_too_deep_for_a_socket_path_works_from_within(self):
        self.setup("create", *THREE)
        deep = (self.plant / "a").rename(self.home / ("x" * 120))
        subprocess.run([PROGRAM, "config", "check", "--config", deep / "troupe.toml"], cwd=deep,
                       check=True, stdout=subprocess.DEVNULL)

    def test_host_names_and_ipv6_addresses_decide_where_nodes_listen(self):
        long_name = "node." + "x" * 60 + ".example.org"
        self.setup("create", "a=192.0.2.1", "b=[2001:DB8:0::2]:7000", f"c={long_name.upper()}",
                   "--name", "plant", "--zones", "x,y", "--site", "east")
        self.setup("add", "d=d.example.org", "--ipv6")
        self.assertIn("cluster join 5 e 192.0.2.5:7883 --site west\n",
                      self.setup("add", "e=192.0.2.5", "--site", "west"))
        self.assertEqual(["east"] * 4 + ["west"],
                         [self.settings(x)["cluster"]["site"] for x in "abcde"])
        clusters = [self.settings(x)["cluster"] for x in "abcd"]
        self.assertEqual(["1 a 192.0.2.1:7883", "2 b [2001:db8::2]:7000", f"3 c {long_name}:7883"],
                         clusters[0]["nodes"])
        self.assertEqual(["0.0.0.0:7883", "[::]:7000", "0.0.0.0:7883", "[::]:7883"],
                         [x["bind"] for x in clusters])
        self.assertEqual(["x", "y", "x", None], [x.get("zone") for x in clusters])
        self.assertEqual({"plant"}, {x["name"] for x in clusters})

    def test_only_nodes_on_one_machine_get_different_ports(self):
        self.setup("create", "a=192.0.2.1", "b=192.0.2.1:1884", "c=192.0.2.3")
        self.setup("add", "--edge", "e=192.0.2.1", "--edge", "f")
        self.assertEqual([f"127.0.0.1:{x}" for x in (1883, 1885, 1883, 1886, 1883)],
                         [self.settings(x)["listeners"]["tcp"]["default"]["bind"] for x in "abcef"])

    def test_service_folders_have_the_paths_of_the_packaged_configuration(self):
        self.setup("create", *THREE, "--service")
        self.setup("add", "d=192.0.2.4")
        packaged = tomllib.loads((ROOT / "packaging/troupe.toml").read_text())
        for settings in map(self.settings, "ad"):
            self.assertEqual(packaged["ctl"], settings["ctl"])
            self.assertEqual(packaged["node"]["data_dir"], settings["node"]["data_dir"])

    def test_the_commands_of_the_manual_work(self):
        text = "".join((ROOT / "docs/operating" / x).read_text()
                       for x in ("cluster.md", "growing.md", "members.md", "node-certificates.md",
                                 "revoke-node.md"))
        commands = re.findall(r"(?:^ *|`)troupe setup (\w+) plant ([^`#\n]*)", text, re.M)
        self.assertEqual({"create", "add", "renew", "revoke"}, {x for x, _ in commands})
        for command, words in commands:
            if command == "create":
                shutil.rmtree(self.plant, ignore_errors=True)
            self.setup(command, *shlex.split(words))


class LaterChanges(SetupCase):
    def setUp(self):
        super().setUp()
        self.setup("create", *THREE)

    def test_nodes_are_added_with_nothing_but_the_folder_of_the_ca(self):
        for name in "abc":
            shutil.rmtree(self.plant / name)
        printed = self.setup("add", "d=192.0.2.4", "e=[2001:db8::5]", "--edge", "gate")
        self.assertIn("cluster join 4 d 192.0.2.4:7883\n", printed)
        self.assertIn("cluster join 5 e '[2001:db8::5]:7883'\n", printed)
        self.assertEqual(["1", "2", "3", "5"],
                         [x.split()[0] for x in self.settings("e")["cluster"]["nodes"]])
        gate = self.settings("gate")["cluster"]
        self.assertEqual(("edge", 1001, 3), (gate["role"], gate["number"], len(gate["nodes"])))
        self.assertEqual({"valid"}, {self.verify(x) for x in ("d", "e", "gate")})

    def test_concurrent_commands_give_each_node_its_own_number(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda i: self.setup("add", f"n{i}=192.0.2.{i}"), range(4, 8)))
        nodes = json.loads((self.plant / "ca/nodes.json").read_text())["nodes"]
        self.assertEqual(list(range(1, 8)), [x["number"] for x in nodes])

    def test_a_renewal_overwrites_no_key_and_a_revocation_covers_all_of_them(self):
        folders = ("c", "c.renewed", "c.renewed-2")
        first = (self.plant / "c/node.key").read_text()
        self.setup("renew", "c")
        self.setup("renew", "c", "--days", 3650)
        keys = [(self.plant / x / "node.key").read_text() for x in folders]
        self.assertEqual((first, 3), (keys[0], len(set(keys))))
        self.assertEqual(self.settings("c"), self.settings("c.renewed"))
        self.assertEqual({"valid"}, set(map(self.verify, folders)))
        self.assertEqual(1, len({
            openssl("x509", "-noout", "-enddate", "-in", self.plant / "c.renewed-2" / x).stdout
            for x in ("ca.pem", "node.pem")}))
        self.setup("revoke", "c")
        for folder in folders:
            self.assertIn("certificate revoked", self.verify(folder))
        self.assertEqual("valid", self.verify("b"))

    def test_a_new_node_may_take_the_address_of_a_revoked_one(self):
        self.refused("node c has port 7883", "add", "d=192.0.2.3")
        self.setup("revoke", "c")
        self.setup("add", "d=192.0.2.3")
        self.assertEqual(["a", "b", "d"],
                         [x.split()[1] for x in self.settings("d")["cluster"]["nodes"]])
        self.refused("the same number, name or address", "renew", "c")

    def test_what_exists_is_never_replaced(self):
        self.refused("exists already: add nodes with", "create", "x=192.0.2.9")
        self.refused("there is a node a already", "add", "d=192.0.2.4", "A=192.0.2.9")
        (self.plant / "e").symlink_to("nowhere")
        self.refused("e exists already", "add", "d=192.0.2.4", "e=192.0.2.5")

    def test_a_missing_or_unknown_node_is_refused(self):
        self.refused("name a node to add", "add")
        for command in ("renew", "revoke"):
            self.refused('no node "x"; the nodes are: a b c', command, "x")

    def test_a_damaged_ca_folder_is_named(self):
        for name, text, why in (("nodes.json", "{", "nodes.json is damaged: it is not JSON"),
                                ("nodes.json", "[]", '"name" is missing or invalid'),
                                ("ca.key", "", "its key is not in PEM form")):
            (self.plant / "ca" / name).write_text(text)
            self.refused(why, "add", "d=192.0.2.4")
        (self.plant / "ca/ca.key").unlink()
        self.refused("ca.key: No such file", "add", "d=192.0.2.4", code=4)
        shutil.rmtree(self.plant)
        self.refused("name the directory that troupe setup create", "add", "d=192.0.2.4")

    def test_the_remains_of_a_killed_command_are_removed(self):
        (self.plant / ".troupe-setup/d").mkdir(parents=True)
        self.setup("add", "d=192.0.2.4")
        self.assertEqual({*"abcd", "ca"}, {x.name for x in self.plant.iterdir()})


class Refusals(SetupCase):
    def test_a_bad_node_is_refused(self):
        for why, nodes in {
                "Its name has": ("=h", "../x=h", "x y=h", "*.x=h", "x@y=h", ".x=h", "é=h",
                                 "x" * 63 + "=h", "192.0.2.9", "192.0.2.9:7883"),
                "CA's folder": ("ca=h", "CA=h"),
                "the address is missing": ("x",),
                "neither a host name": ("x=", "x=:7883", "x=192.0.2.300", "x=7883", "x=a..b",
                                        "x=*.org", "x=a b", "x=[h]", "x=[192.0.2.9]", "x=h/24"),
                "in brackets": ("x=2001:db8::1", "x=h:1:2"),
                "port from 1 to 65535": ("x=h:0", "x=h:65536", "x=h:", "x=h:-1", "x=h:mqtt"),
                "cannot connect to": ("x=0.0.0.0", "x=[::]", "x=224.0.0.1", "x=[ff02::1]",
                                      "x=255.255.255.255", "x=[fe80::1]"),
                "there is a node a already": ("a=h", "A=h"),
                "node a has port 7883": ("x=192.0.2.1", "x=192.0.2.1:07883"),
                "loopback address": ("x=127.0.0.1", "x=localhost", "x=[::1]")}.items():
            for node in nodes:
                with self.subTest(node):
                    self.refused(why, "create", *THREE, node)

    def test_two_spellings_of_one_address_are_a_duplicate(self):
        for a, b in (("localhost", "127.0.0.1"), ("[2001:db8::1]", "[2001:DB8:0::1]"), ("h", "H")):
            self.refused("node a has port 7883", "create", f"a={a}", f"b={b}")

    def test_all_bad_nodes_are_named_at_once(self):
        answer = troupe("setup", "create", self.plant, "a=h:0", "b=h", "c")
        self.assertEqual(['"a=h:0"', '"c"'], re.findall(r'^troupe: (".*?")', answer.stderr, re.M))

    def test_a_bad_option_is_refused(self):
        for why, *words in (("cluster.name", "--name", "a b"), ("cluster.zone", "--zones", "x,/"),
                            ("more zones", "--zones", "w,x,y,z"), ("--days", "--days", 0),
                            ("--mqtt-port", "--mqtt-port", 65536),
                            ("cluster.site", "--site", "a b"),
                            ("omit the port", "--edge", "e=h:1"),
                            ("no port up to 65535", "--mqtt-port", 65535, "--http-port", 65535)):
            with self.subTest(why):
                self.refused(why, "create", *THREE, *words)
        self.refused("NODE is required", "create", "--edge", "e")

    def test_a_forgotten_directory_is_noticed(self):
        self.plant = self.home / THREE[0]
        self.refused("must be a directory", "create", *THREE[1:])

    def test_a_failed_write_leaves_nothing_behind(self):
        def fails(limit, command, *words):
            before = self.everything()
            answer = subprocess.run(
                [PROGRAM, "setup", command, self.plant, *words], capture_output=True, text=True,
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit)))
            self.assertEqual(4, answer.returncode, answer.stderr)
            self.assertIn("File too large", answer.stderr)
            self.assertEqual(before, self.everything())

        self.plant = self.home / "new/plant"
        fails(1000, "create", *THREE)
        self.setup("create", *THREE)
        # Only the list of nodes exceeds 1,000 bytes, and it is written last.
        for limit in (100, 1000):
            fails(limit, "add", "d=192.0.2.4")
            fails(limit, "renew", "a")
            fails(limit, "revoke", "a")


if __name__ == "__main__":
    unittest.main()
