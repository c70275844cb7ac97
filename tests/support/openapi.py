"""Compares responses of the HTTP API with its OpenAPI document."""

import re
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]

TYPES: Json = {"string": str, "boolean": bool, "integer": int, "object": dict,
               "number": (int, float), "array": list}
#: The responses of these routes also have the settings of a type, which the document omits.
WITH_SETTINGS = re.compile(r"^/(connectors|actions|sources)(_summary|/\{id\})?$"
                           r"|^/(authentication|authorization/sources)$")


def differences(document: Json, route: str, body: Any, status: int = 200) -> list[str]:
    """@param route  such as `GET /clients/{clientid}`"""
    method, path = route.split()

    def compare(schema: Json, value: Any, place: str) -> Iterator[str]:
        if "$ref" in schema:
            schema = document["components"]["schemas"][schema["$ref"].split("/")[-1]]
        if "oneOf" in schema and all(list(compare(x, value, place)) for x in schema["oneOf"]):
            yield f"{place}: {value!r} is none of {schema['oneOf']}"
        if "type" not in schema or (value is None and schema.get("nullable")):
            return
        if not isinstance(value, TYPES[schema["type"]]):
            yield f"{place}: {value!r} is no {schema['type']}"
        elif "enum" in schema and value not in schema["enum"]:
            yield f"{place}: {value!r} is none of {schema['enum']}"
        elif "items" in schema:
            for item in value:
                yield from compare(schema["items"], item, place + "[]")
        elif "properties" in schema:
            yield from (f"{place}.{name} is missing" for name in schema.get("required", ())
                        if name not in value)
            for name, field in value.items():
                if name in schema["properties"]:
                    yield from compare(schema["properties"][name], field, f"{place}.{name}")
                elif not WITH_SETTINGS.search(path):
                    yield f"{place}.{name} is not in the document"

    response = document["paths"][path][method.lower()]["responses"][str(status)]
    schema = response["content"]["application/json"]["schema"]
    return sorted(set(compare(schema, body, route + " body")))
