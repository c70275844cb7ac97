#!/usr/bin/env python3
"""The pages are checked against the types of the API's OpenAPI document."""

import json
import pathlib
import shutil
import tempfile
import unittest

from scripts import api_reference, dashboard, dashboard_types
from tests.support.broker import PROGRAM


class Types(unittest.TestCase):
    def test_a_field_that_is_removed_from_the_api_fails_the_type_check(self) -> None:
        document = api_reference.load_document(PROGRAM)
        # One field has a type in the document, and a page gives the other one its type.
        for path, field in (("/groups", "backlog"), ("/alarms", "details")):
            body = document["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]
            del body["schema"]["properties"]["data"]["items"]["properties"][field]
        with tempfile.TemporaryDirectory(prefix="troupe-test-") as folder:
            pages = pathlib.Path(folder)
            for name in ("src", "texts"):
                shutil.copytree(dashboard.SOURCES / name, pages / name)
            (pages / "node_modules").symlink_to(dashboard.FETCHED)
            # `./dev lint` checks all pages, which takes several times as long.
            (pages / "tsconfig.json").write_text(json.dumps({
                "extends": str(dashboard.SOURCES / "tsconfig.json"),
                "include": ["src/pages/Groups.tsx"]}))
            checked = dashboard_types.check(document, pages)
        self.assertNotEqual(0, checked.returncode)
        self.assertRegex(checked.stdout, r"Groups\.tsx.*Property 'backlog' does not exist")
        self.assertRegex(checked.stdout, r"types\.ts.*\{ details\?.*does not satisfy")
        errors = [x for x in checked.stdout.splitlines() if ": error " in x]
        self.assertEqual([], [x for x in errors if "backlog" not in x and "details" not in x])


if __name__ == "__main__":
    unittest.main()
