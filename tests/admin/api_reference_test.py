"""The generated reference of the HTTP API, and the page that shows it in a browser."""

import pathlib
import re
import unittest

from scripts import api_reference
from tests.support.broker import PROGRAM, Broker

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "api.md"


class Reference(unittest.TestCase):
    def test_the_page_is_what_the_declarations_give(self) -> None:
        document = api_reference.load_document(PROGRAM)
        text = api_reference.markdown(document)
        self.assertEqual(
            sorted(f"{x.upper()} {path}" for path, calls in document["paths"].items()
                   for x in calls), sorted(re.findall(r"^### (.*)$", text, re.M)))
        self.assertNotIn("Likewise", text)
        self.assertTrue(PAGE.read_text(encoding="utf-8") == text,
                        "run: scripts/api_reference.py build/release/bin/troupe > "
                        "docs/reference/api.md")

    def test_the_addresses_of_emqx_lead_to_the_page_without_a_key(self) -> None:
        with Broker(http=True) as broker:
            if "main.js" not in broker.get("/"):
                self.skipTest("this build has no dashboard")
            for path in ("/api-docs", "/api-docs/", "/api-docs/index.html"):
                self.assertIn("Troupe HTTP API", broker.get(path))


if __name__ == "__main__":
    unittest.main()
