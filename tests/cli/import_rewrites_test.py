#!/usr/bin/env python3
"""`troupe import emqx` carries topic rewrites over, and names those that it cannot."""

import pathlib
import unittest

from tests.cli.import_case import InFolder, Probe, emqx4_export
from tests.support.observer import Observer

EMQX_5 = r"""authorization { no_match = allow, sources = [] }
listeners.tcp.default.bind = "127.0.0.1:1883"
rewrite = [
  { action = all, source_topic = "x/#", re = "^x/y/(.+)$", dest_topic = "z/y/x/$1" }
  { action = publish, source_topic = "x/y/+", re = "^x/y/(\\d+)$", dest_topic = "${clientid}/$1" }
]
"""
EMQX_4 = r"""allow_anonymous = true
acl_nomatch = allow
listener.tcp.external = 127.0.0.1:1883
listener.tcp.external.zone = external
module.rewrite.pub.rule.9 = x/# ^x/y/(.+)$ z/y/x/$1
module.rewrite.pub.rule.10 = x/y/+ ^x/y/(\d+)$ %c/$1
module.rewrite.sub.rule.1 = y/+/z/#  ^y/(.+)/z/(.+)$  y/%u/$2
"""
GUARDED = r"""allow_anonymous = true
acl_nomatch = deny
acl_file = etc/acl.conf
zone.external.enable_acl = on
listener.tcp.external = 127.0.0.1:1883
listener.tcp.external.zone = external
module.rewrite.rule.1 = old/# ^old/(.+)$ new/$1
"""
ACL = """{allow, all, subscribe, ["new/open", "old/secret"]}.
{allow, all, publish, ["old/up"]}.
{deny, all}.
"""
SHIPPED = "node.crash_dump = log/crash.dump\nsysmon.long_gc = 0\n"


class OrderOfTheAcl(InFolder):
    """Up to 4.2, emqx_channel runs the hook client.subscribe before it asks the ACL."""

    def imported(self, conf: str, *more: pathlib.Path) -> str:
        self.write("etc/acl.conf", ACL)
        if "module.rewrite = on" not in conf:
            conf += "modules.loaded_file = data/loaded_modules\n"
            self.write("data/loaded_modules", "emqx_mod_acl_internal. emqx_mod_rewrite.\n")
        self.write("data/loaded_plugins", "emqx_retainer.\n")
        conf += "plugins.loaded_file = data/loaded_plugins\n"
        return self.bring("emqx", self.write("etc/emqx.conf", conf), *more, more=("--replace",))

    def check(self, sees_new_filter: bool, conf: str, *more: pathlib.Path) -> None:
        said = self.imported(GUARDED + conf, *more)
        self.assertIn("tcp:default", self.open_listeners(), said)
        with self.serving() as broker, Probe(broker.port).connect("box") as box:
            self.assertEqual([sees_new_filter, not sees_new_filter, True],
                             [box.may_subscribe("old/open"), box.may_subscribe("old/secret"),
                              box.may_publish("old/up")])

    def test_4_0_asks_about_the_new_filter(self) -> None:
        self.check(True, "module.rewrite = on\n")

    def test_4_2_asks_about_the_new_filter(self) -> None:
        self.check(True, SHIPPED)
        self.check(True, "", self.write("export.json", emqx4_export(version="4.2")))

    def test_4_3_asks_about_the_old_filter(self) -> None:
        self.check(False, SHIPPED + "node.backtrace_depth = 16\n")
        self.check(False, SHIPPED, self.write("export.json", emqx4_export(version="4.3")))

    def test_an_unknown_release_closes_the_listeners_only_for_rewritten_filters(self) -> None:
        self.assertIn("do not show the release", self.imported(GUARDED))
        self.assertEqual({}, self.open_listeners())
        self.imported(GUARDED.replace("rewrite.rule", "rewrite.pub.rule"))
        self.assertIn("tcp:default", self.open_listeners())


class Rewrites(InFolder):
    def imported(self, conf: str) -> str:
        return self.bring("emqx", self.write("etc/emqx.conf", conf), more=("--replace",))

    def test_the_last_matching_rule_decides_as_in_emqx(self) -> None:
        for conf in (EMQX_5, EMQX_4):
            self.imported(conf)
            with self.serving() as broker, Observer(broker.port, "box") as box:
                box.subscribe("#")
                for topic in ("x/y/2", "x/y/z", "x/y/a/b"):
                    box.publish(topic)
                self.assertEqual(["box/2", "x/y/z", "z/y/x/a/b"], [x for x, _ in box.take(3)])
        self.assertEqual({"action": "subscribe", "source_topic": "y/+/z/#",
                          "re": "^y/(.+)/z/(.+)$", "dest_topic": "y/${username}/$2"},
                         self.settings()["rewrite"]["rules"][-1])

    def test_what_re2_cannot_express_is_named_and_closes_the_listeners(self) -> None:
        for conf, line in ((EMQX_5, 4), (EMQX_4, 5)):
            self.assertRegex(self.imported(conf.replace("^x/y/(.+)", "^x/(?!secret)(.+)")),
                             rf':{line}: .*the topic rewrite for "x/#" cannot be .*RE2.*\(\?!')
            self.assertEqual({}, self.open_listeners())

    def test_an_empty_list_is_harmless_and_an_unreadable_one_is_not(self) -> None:
        for value, is_open in (("[]", True), ("${RULES}", False), ("[{ action = all }]", False)):
            self.imported(EMQX_5.split("rewrite")[0] + f"rewrite = {value}\n")
            self.assertEqual(is_open, bool(self.open_listeners()), value)

    def test_emqx_4_rewrites_only_with_its_module(self) -> None:
        conf = EMQX_4 + "modules.loaded_file = data/loaded_modules\n"
        self.assertIn("add data/loaded_modules", self.imported(conf))
        self.assertEqual({}, self.open_listeners())
        for is_loaded in (False, True):
            self.write("data/loaded_modules", f"{{emqx_mod_rewrite, {str(is_loaded).lower()}}}.\n")
            self.imported(conf)
            self.assertEqual(is_loaded, "rewrite" in self.settings())
            self.assertIn("tcp:default", self.open_listeners())
        (self.folder / "data/loaded_modules").unlink()
        for switch in ("off", "on"):  # of release 4.0
            self.imported(EMQX_4.replace("pub.", "") + f"module.rewrite = {switch}\n")
            rules = self.settings().get("rewrite", {}).get("rules", [])
            self.assertEqual(["all", "all"] * (switch == "on"), [x["action"] for x in rules[:2]])


if __name__ == "__main__":
    unittest.main()
