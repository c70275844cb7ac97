"""The generated reference of the HTTP API, and the page that shows it in a browser."""

import pathlib
import re
import unittest

from scripts import api_reference
from tests.support.broker import PROGRAM, Broker

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "api.md"
RELEASED = pathlib.Path(__file__).with_name("api_fields_0_7.txt")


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

    def test_the_document_has_every_key_of_0_7(self) -> None:
        paths = api_reference.load_document(PROGRAM)["paths"]
        for block in RELEASED.read_text(encoding="utf-8").split("\n\n")[1:]:
            places, keys = block.split("\n  ", 1)
            for place in places.splitlines():
                method, path, part = place.split()
                call = paths[path][method.lower()]
                if part == "parameters":
                    found = {x["name"] for x in call["parameters"]}
                else:
                    body = call["requestBody"] if part == "body" else call["responses"][part]
                    schema = body["content"]["application/json"]["schema"]
                    found = {x.split("`")[1] for x in api_reference.field_rows(schema, False)}
                self.assertEqual(set(), set(keys.split()) - found, place)

    def test_a_generated_client_gets_the_settings_and_the_reason_code(self) -> None:
        paths = api_reference.load_document(PROGRAM)["paths"]

        def schema(path: str, method: str = "get", status: str = "200") -> api_reference.Json:
            body = paths[path][method]["responses"][status]["content"]["application/json"]["schema"]
            return dict(body.get("items", body))

        source = schema("/authorization/sources")["properties"]["sources"]["items"]
        self.assertIn("path", source["properties"])
        self.assertIn("file", schema("/authentication")["properties"])
        self.assertIs(True, source["additionalProperties"])
        for path in ("/authentication", "/connectors", "/actions/{id}", "/sources_summary"):
            self.assertIs(True, schema(path)["additionalProperties"], path)
        self.assertIn("reason_code", schema("/publish", "post", "202")["required"])

    def test_the_addresses_of_emqx_lead_to_the_page_without_a_key(self) -> None:
        with Broker(http=True) as broker:
            if "main.js" not in broker.get("/"):
                self.skipTest("this build has no dashboard")
            for path in ("/api-docs", "/api-docs/", "/api-docs/index.html"):
                self.assertIn("Troupe HTTP API", broker.get(path))


if __name__ == "__main__":
    unittest.main()
