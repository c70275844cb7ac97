#!/usr/bin/env python3
"""Prints the reference of the HTTP API, made from the OpenAPI document of a program.

usage: api_reference.py PROGRAM > docs/reference/api.md

PROGRAM is started on the loopback interface with a temporary data directory.
"""

import json
import re
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]

OPENING = """\
# HTTP API reference

This page lists every call of the HTTP API with its parameters, fields and status codes. All
paths are below `/api/v5`. [The guide](../getting-started/http-api.md) shows how to make a key
and use the most common calls. A running broker serves the same content as a page at `/api-docs`
and as OpenAPI at `/api/v5/openapi.json`. `scripts/api_reference.py` generates this page.

An error has the body `{"code": "…", "message": "…"}`. Any call may return 400 for an invalid
request, 401 without valid credentials, 403 without the necessary role or scope, 429 above a
rate limit, and 503 when the node cannot answer now. A page of a list has its rows in `data`,
and `page`, `limit`, `count` and `hasnext` in `meta`. [Long lists](http-api.md#long-lists) also
have `cursor` and `count_estimated` there. If some nodes did not answer, `meta.missing`
has the `node` and the `reason` of each.
"""


def load_document(program: str) -> Json:
    with tempfile.TemporaryDirectory(prefix="troupe-api-") as data, subprocess.Popen(
            [program, "serve", "--data-dir", data, "--set", "http.bind=127.0.0.1:0",
             "--set", "listeners.tcp.default.bind=127.0.0.1:0", "--set", "log.level=error"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as broker:
        try:
            assert broker.stdout is not None
            for line in broker.stdout:
                if found := re.match(r"listening on http .*:(\d+)$", line):
                    url = f"http://127.0.0.1:{found[1]}/api/v5/openapi.json"
                    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                    with direct.open(url, timeout=60) as answer:
                        return dict(json.load(answer))
            sys.exit(f"api_reference: {program} ended without opening its HTTP listener")
        finally:
            broker.terminate()


def escaped(text: str) -> str:
    """Keeps a description plain text in Markdown; its own `code` stays code."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"([\\*<\[$])", r"\\\1", x) for x in parts[::2]]
    return "`".join(parts).replace("|", "\\|")


def type_of(schema: Json) -> str:
    if "items" in schema:
        limit = f", at most {schema['maxItems']:,} items" if "maxItems" in schema else ""
        return f"array of {type_of(schema['items'])}{limit}"
    if "oneOf" in schema:
        return " or ".join(type_of(x) for x in schema["oneOf"])
    if "enum" in schema:
        return " or ".join(f"`{x}`" for x in schema["enum"])
    text = str(schema.get("type", "JSON value"))
    if "maximum" in schema:
        text += f" from {schema['minimum']:,} to {schema['maximum']:,}"
    if "maxLength" in schema:
        text += f" of {schema['minLength']:,} to {schema['maxLength']:,} bytes"
    return text + (" or null" if schema.get("nullable") else "")


def row(name: str, schema: Json, required: bool, description: str) -> str:
    kind = type_of(schema) + (", required" if required else "")
    return f"| `{name}` | {kind} | {escaped(description)} |"


def field_rows(schema: Json, in_request: bool, prefix: str = "") -> Iterator[str]:
    inner = schema.get("items", schema)
    for name, field in inner.get("properties", {}).items():
        if "$ref" in field:  # the `meta` of a page, which the opening explains
            continue
        if "description" in field or "items" not in field:
            required = in_request and name in inner.get("required", ())
            yield row(prefix + name, field, required, field.get("description", ""))
        yield from field_rows(field, in_request, prefix + name + ("[]." if "items" in field
                                                                  else "."))


def anchor(heading: str) -> str:
    return "#" + re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


class Page:
    """Prints each table once, and links to it from the later calls that share it."""

    def __init__(self) -> None:
        self.blocks: list[str] = []
        self.first_call: dict[tuple[str, ...], str] = {}

    def table(self, call: str, lead: str, column: str, rows: list[str]) -> None:
        if not rows:
            return
        first = self.first_call.get((column, *rows))
        self.first_call.setdefault((column, *rows), call)
        if first == call:
            self.blocks.append(f"{lead} as above.")
        elif first and len(rows) > 3:
            self.blocks.append(f"{lead} as for [{first}]({anchor(first)}).")
        else:
            head = [f"| {column} | type | description |", "|---|---|---|"]
            self.blocks += [f"{lead} as follows:", "\n".join(head + rows)]

    def call(self, name: str, operation: Json) -> None:
        summary = escaped(operation["summary"].rstrip("."))
        self.blocks += [f"### {name}", f"{summary}. {escaped(operation['description'])}"]
        for place, title, column in (("query", "The query parameters are", "parameter"),
                                     ("header", "The headers are", "header")):
            self.table(name, title, column, [
                row(x["name"], x["schema"], x["required"], x["description"])
                for x in operation.get("parameters", ()) if x["in"] == place])
        for media, content in operation.get("requestBody", {}).get("content", {}).items():
            self.body(name, media, content["schema"])
        responses = {k: v for k, v in operation["responses"].items() if k != "default"}
        self.blocks.append("\n".join(
            f"- **{status}**: {escaped(x['description'])}" for status, x in responses.items()))
        for status, response in responses.items():
            for content in response.get("content", {}).values():
                schema = content["schema"]
                what = "each item of response" if "items" in schema else "response"
                self.table(name, f"The fields of {what} {status} are", "field",
                           list(field_rows(schema, False)))

    def body(self, name: str, media: str, schema: Json) -> None:
        if media == "application/octet-stream":
            self.blocks.append("The request body is a file, sent as it is. "
                               "`http.max_body_size` does not apply to it.")
            return
        if media != "application/json":
            self.blocks.append(f"The request body is a file, sent as it is or as `{media}`.")
            return
        about = escaped(schema.get("description", "").rstrip("."))
        if "properties" not in schema:
            self.blocks.append(f"Request body: {type_of(schema)}." + (about and f" {about}."))
        what = "each item" if "items" in schema else "the request body"
        self.table(name, f"The fields of {what} are", "field", list(field_rows(schema, True)))


def markdown(document: Json) -> str:
    page = Page()
    tags = [x["name"] for x in document["tags"]]
    page.blocks += [OPENING.strip(), escaped(document["info"]["description"]),
                    "\n".join(f"- [{x}]({anchor(x)})" for x in tags)]
    for tag in tags:
        page.blocks.append(f"## {tag}")
        for path, methods in document["paths"].items():
            for method, operation in methods.items():
                if tag in operation["tags"]:
                    page.call(f"{method.upper()} {path}", operation)
    return "\n\n".join(page.blocks) + "\n"


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.stdout.buffer.write(markdown(load_document(sys.argv[1])).encode())
