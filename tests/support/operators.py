"""What the tests of operators' logins share: TOTP codes, and a directory with users and groups."""

import base64
import contextlib
import hmac
import json
import pathlib
import time
from collections.abc import Iterator
from typing import Any

from tests.support.api import Api
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.slapd import Slapd, ldif

PASSWORD = "the right password"
PEOPLE = f"ou=people,{Slapd.SUFFIX}"
#: The groups of the directory with their members. dora is in none.
GROUPS = {"operators": ["ann"], "auditors": ["ann", "bob"], "north": ["nina"]}


def current_step() -> int:
    """Its code stays valid for 30 seconds at least, and so does that of the next step."""
    return int(time.time()) // 30


def totp_code(secret: str, step: int) -> str:
    """RFC 6238, independently of the broker's code."""
    mac = hmac.digest(base64.b32decode(secret), step.to_bytes(8, "big"), "sha1")
    number = int.from_bytes(mac[mac[-1] & 15:][:4], "big") & 0x7FFFFFFF
    return f"{number % 10 ** 6:06}"


def wrong_code(secret: str) -> str:
    near = {totp_code(secret, current_step() + x) for x in range(-2, 10)}
    return next(x for x in (f"{n:06}" for n in range(20)) if x not in near)


def login(broker: Any, name: str, status: int = 200, *, password: str = PASSWORD,
          code: str | None = None, path: str = "/login") -> Any:
    """Logs in, and checks the status. @returns the answer"""
    with Api(broker) as api:
        return api.post(path, {"username": name, "password": password, "mfa_token": code}, status)


def person_dn(name: str) -> str:
    return f"uid={name},{PEOPLE}"


def group_dn(name: str) -> str:
    return f"cn={name},{Slapd.SUFFIX}"


@contextlib.contextmanager
def staff_directory() -> Iterator[Slapd]:
    with scratch_folder() as folder, Slapd(pathlib.Path(folder)) as directory:
        entries = [ldif(PEOPLE, {"objectClass": "organizationalUnit", "ou": "people"})]
        entries += [ldif(person_dn(name), {"objectClass": "inetOrgPerson", "uid": name, "cn": name,
                                           "sn": "staff", "userPassword": PASSWORD})
                    for name in ("ann", "bob", "nina", "dora")]
        entries += [ldif(group_dn(name), {"objectClass": "groupOfNames", "cn": name,
                                          "member": [person_dn(x) for x in members]})
                    for name, members in GROUPS.items()]
        directory.add("".join(entries))
        yield directory


def ldap_section(port: int, **changed: object) -> str:
    """The configuration for `staff_directory`."""
    settings = {
        "enable": True, "server": f"127.0.0.1:{port}", "base_dn": PEOPLE,
        "username": Slapd.ADMIN, "password": Slapd.PASSWORD, "query_timeout": "30s",
        "roles": ["administrator=CN=Operators, DC=bank, DC=example",
                  f"viewer={group_dn('auditors')}",
                  f"ns:north::administrator={group_dn('north')}"], **changed}
    return "[dashboard.sso.ldap]\n" + "".join(
        f"{name} = {json.dumps(value)}\n" for name, value in settings.items())
