#!/usr/bin/env python3
"""The test of includes.py: it accepts a good tree and names each bad line."""

import pathlib
import re
import tempfile
import unittest

from tests.structure import includes
from tests.support.paths import ROOT


class Includes(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.root = pathlib.Path(self.folder.name)

    def tearDown(self):
        self.folder.cleanup()

    def problems(self, **files):
        for name, text in files.items():
            path = self.root / name.replace("__", "/")
            path = path.with_name(path.name + ".hpp")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return includes.problems(self.root)

    def test_accepts_a_folder_itself_and_those_below(self):
        self.assertEqual([], self.problems(
            protocol__types='#pragma once\n#include <vector>\n',
            net__reactor='#include "net/socket.hpp"\n'
                         '#include "protocol/types.hpp"\n',
            server__main='#include "config/load.hpp"\n'
                         '#include "actors/clients/session.hpp"\n'))

    def test_refuses_a_folder_above_and_names_file_and_line(self):
        self.assertEqual(
            ['net/deep/a.hpp:2: "actors/clients/session.hpp" reaches upwards, '
             'from net/ to actors/'],
            self.problems(
                net__deep__a='#include <boost/asio.hpp>\n'
                             '  #  include "actors/clients/session.hpp" // why not\n'))

    def test_refuses_config_outside_server(self):
        wrong = self.problems(actors__a='#include "config/sections.hpp"\n',
                              config__a='#include "config/values.hpp"\n')
        self.assertEqual(1, len(wrong))
        self.assertIn("actors/a.hpp:1", wrong[0])
        self.assertIn("for cli, admin, server alone", wrong[0])

    def test_refuses_a_folder_of_the_same_row(self):
        self.assertEqual(
            ['rules/a.hpp:1: "cluster/links/hub.hpp" reaches sideways, from rules/ to cluster/'],
            self.problems(rules__a='#include "cluster/links/hub.hpp"\n'))

    def test_refuses_the_operators_interfaces_in_the_server(self):
        wrong = self.problems(server__broker='#include "admin/http_service.hpp"\n',
                              admin__a='#include "server/broker.hpp"\n'
                                       '#include "config/load.hpp"\n')
        self.assertEqual(1, len(wrong))
        self.assertIn("upwards, from server/ to admin/", wrong[0])

    def test_refuses_a_higher_layer_of_the_same_folder(self):
        wrong = self.problems(rules__sql__a='#include "rules/sinks/engine.hpp"\n',
                              rules__sinks__a='#include "rules/sql/value.hpp"\n')
        self.assertEqual(1, len(wrong))
        self.assertIn("upwards, from rules/sql/ to rules/sinks/", wrong[0])

    def test_knows_the_order_inside_actors(self):
        wrong = self.problems(
            actors__runtime__a='#include "actors/routing/metadata/a.hpp"\n',
            actors__clients__session__a='#include "actors/clients/groups/a.hpp"\n'
                                        '#include "actors/shards/a.hpp"\n',
            actors__shards__a='#include "actors/clients/a.hpp"\n#include "actors/node.hpp"\n',
            actors__node='#include "actors/shards/a.hpp"\n#include "actors/operations/a.hpp"\n',
            actors__operations__a='#include "actors/node.hpp"\n')
        self.assertEqual(["actors/clients/session/a.hpp:2", "actors/node.hpp:2",
                          "actors/runtime/a.hpp:1", "actors/shards/a.hpp:2"],
                         [x.split(": ")[0] for x in wrong])

    def test_refuses_a_folder_of_actors_without_a_layer(self):
        self.problems(actors__misc__a="", actors__clients__misc__a="", actors__node="")
        self.assertEqual(["actors/misc/ is not among the layers of actors/"],
                         includes.layer_problems(self.root))

    def test_refuses_a_higher_type_in_the_runtime(self):
        for text, complaints in (("class session;", 1), ("friend class session;", 1),
                                 ("friend session;", 1), ("std::shared_ptr<struct session> x;", 1),
                                 ("class event_loop; // class session;", 0)):
            self.problems(actors__clients__a="class session final\n  : public actor {};\n",
                          actors__runtime__a="class event_loop {};\n", actors__runtime__b=text)
            self.assertEqual(complaints, len(includes.layer_problems(self.root)), text)

    def test_the_readme_of_actors_lists_its_folders_in_their_order(self):
        readme = (ROOT / "actors/README.md").read_text(encoding="utf-8")
        self.assertEqual([x for x in includes.LAYERS["actors"] if x != includes.OWN_FILES],
                         re.findall(r"\| \[`(\w+)/`\]", readme)[::-1])

    def test_keeps_the_api_and_ctl_apart_and_above_the_operations(self):
        wrong = self.problems(
            admin__api__calls__a='#include "admin/ctl/ctl_commands.hpp"\n'
                                 '#include "admin/operations/clients.hpp"\n',
            admin__ctl__a='#include "admin/api/api_server.hpp"\n'
                          '#include "admin/admin_service.hpp"\n',
            admin__operations__a='#include "admin/api/api_request.hpp"\n',
            admin__owner='#include "admin/api/api_server.hpp"\n')
        self.assertEqual(["admin/api/calls/a.hpp:1", "admin/ctl/a.hpp:1", "admin/ctl/a.hpp:2",
                          "admin/operations/a.hpp:1"], [x.split(": ")[0] for x in wrong])

    def test_refuses_a_folder_that_is_in_no_row(self):
        (self.root / "misc").mkdir()
        (self.root / "misc" / "CMakeLists.txt").touch()
        self.assertEqual(["misc/ is in no row of the layout"], self.problems())

    def test_refuses_tests_and_unknown_folders(self):
        wrong = self.problems(
            protocol__a='#include "tests/support/bytes.hpp"\n',
            server__a='#include "misc/util.hpp"\n')
        self.assertEqual(2, len(wrong))

    def test_refuses_paths_that_are_not_from_the_root(self):
        wrong = self.problems(protocol__a='#include "types.hpp"\n'
                                          '#include "../net/reactor.hpp"\n')
        self.assertEqual(2, len(wrong))

    def test_refuses_a_folder_with_one_file_too_many(self) -> None:
        self.problems(actors__a__b__c="", **{f"actors__a__{i}": "" for i in range(100)})
        (self.root / "actors/a/README.md").touch()
        self.assertEqual([], includes.large_folders(self.root))
        (self.root / "actors/a/one_more.cpp").touch()
        wrong, = includes.large_folders(self.root)
        self.assertIn("actors/a/ has 101 sources and headers", wrong)

    def test_refuses_a_session_with_one_method_too_many(self):
        (self.root / "actors").mkdir()
        (self.root / "actors" / "a.cpp").write_text(
            "int\nsession::f() {\n  session::g();\n}\nvoid client_session::f() {}\n")
        for further, complaints in ((64, 0), (65, 1)):
            (self.root / "actors" / "b.cpp").write_text("int& session::g() {}\n" * further)
            self.assertEqual(complaints, len(includes.large_classes(self.root)))


if __name__ == "__main__":
    unittest.main()
