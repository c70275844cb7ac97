"""Makes definitions of every type from the declarations of settings that the API lists."""

import copy
import re
from collections.abc import Callable, Iterator
from typing import Any

Json = dict[str, Any]
#: The values to try for a declared field, the most wanted one first.
Candidates = Callable[[Json], list[Any]]

#: What some types need beside the settings that are declared as required.
NEEDED: dict[str, Json] = {
    "jwt": {"algorithm": "hmac-based", "secret": "long enough for any of the algorithms"},
    "password_based:ldap": {"method.type": "bind"},
}
#: Values for the settings that have a syntax of their own. `{}` can be any word.
SYNTAXES = ("INSERT INTO t(a) VALUES ('{}')", "SELECT password_hash FROM t WHERE a = '{}'",
            "SELECT permission, action, topic FROM t WHERE a = '{}'", "HMGET {} password_hash",
            "HGETALL {}", "dc={}", "(cn={})", 'm a="{}"', "root.a.{}")


def backend_ids(api: Any) -> Iterator[tuple[str, Json, list[Json]]]:
    """The route, the identifying members and the fields of each type of back end."""
    for kind in api.get("/authentication/types"):
        yield ("/authentication", dict(zip(("mechanism", "backend"), kind["id"].split(":"))),
               kind["fields"])
    for kind in api.get("/authorization/sources/types"):
        yield "/authorization/sources", {"type": kind["id"]}, kind["fields"]


def put_at(into: Json, name: str, value: Any) -> None:
    *sections, last = name.split(".")
    for section in sections:
        into = into.setdefault(section, {})
    into.setdefault(last, value)


class Planter:
    """Each address in its definitions is that of the test's own server."""

    def __init__(self, api: Any, address: str, scheme: str = "http") -> None:
        self.api, self.address, self.url = api, address, f"{scheme}://{address}"
        self.taken: list[tuple[Json, Any]] = []  # each field with its value
        self.left_out: list[tuple[str, Json]] = []

    @staticmethod
    def id_of(made: Json) -> str:
        parts = [made.get(x) for x in ("mechanism", "backend", "type", "name")]
        return ":".join(x for x in parts if x)

    def harmless(self, field: Json) -> list[Any]:
        if field["type"] == "boolean":
            return [True]
        if field["type"] == "texts":
            return [["LPUSH", "a", "b"], [self.address]]
        if field["type"] == "any":
            return [[{"measurement": "a", "data_type": "text", "value": "b"}]]
        return [self.address, self.url, "a", *(x.format("a") for x in SYNTAXES)]

    def create(self, path: str, base: Json, fields: list[Json], wanted: Candidates = lambda _: [],
               prefix: str = "") -> Json:
        """Tries the next value of the field that an error names, until the API agrees."""
        choices = {x["name"]: wanted(x) for x in fields}
        for field in fields:
            if field["required"] and field["default"] is None:
                choices[field["name"]] += self.harmless(field)
        refusals: list[str] = []
        while True:
            body = copy.deepcopy(base)
            for name, values in choices.items():
                if values:
                    put_at(body, prefix + name, values[0])
            for name, value in NEEDED.get(self.id_of(base), {}).items():
                put_at(body, name, value)
            status, answer, _ = self.api.ask("POST", path, body)
            if status < 300:
                break
            assert len(refusals) < 200, (body, refusals[-12:])
            refusals.append(answer["message"])
            subject = re.findall(r"[\w.]+", answer["message"].split(": ")[0])
            named = [x for word in subject for x in choices
                     if choices[x] and word in (x, prefix + x, x.split(".")[-1])]
            # Some settings of a section exclude each other.
            section = [x for x in choices if choices[x] and x.startswith(f"{subject[0]}.")]
            if needed := re.search(r'needs ([\w.]+) = "(\w+)"', answer["message"]):
                choices[needed[1]] = [needed[2]]
                continue
            if section and not named:
                choices[section[-1]].clear()
                continue
            if named:
                choices[named[0]].pop(0)
                continue
            # It may be missing, because another setting makes it necessary.
            missing = [x for x in fields if {x["name"], prefix + x["name"]} & set(subject)]
            assert missing, (body, refusals[-12:])
            choices[missing[0]["name"]] = self.harmless(missing[0])
        for field in fields:
            if values := choices[field["name"]]:
                self.taken.append((field, values[0]))
            elif wanted(field):
                self.left_out.append((self.id_of(base), field))
        return answer or body
