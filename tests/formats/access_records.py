"""What cluster version 7 added to the fixtures: a tenant, a back end and a user with TOTP."""

from typing import Any

from tests.support.api import Api, log_in
from tests.support.client import Client
from tests.support.operators import PASSWORD, current_step, login, totp_code
from tests.support.tenants import (ANY_CLAIMS, IDENTIFIER_NOT_VALID, OPEN_HEAD_OFFICE,
                                   QUOTA_EXCEEDED, USERS, tenant_metric, token_with)
from tests.support.waiting import eventually

#: The other clients of the fixture do not log in.
SETTINGS = ("allow_anonymous=true", OPEN_HEAD_OFFICE)
JWT_SECRET = "a secret that only the format fixtures use"
DURABLE = {"clean": False, "expiry": 0xFFFF_FFFF}


def by_token() -> dict[str, str]:
    return {"user": "atm", "password": token_with({"client_attrs": {"tns": "north"}}, JWT_SECRET)}


def create(node: Any) -> dict[str, Any]:
    """Leaves the tenant's only session offline, with a message. @returns what `check` needs"""
    node.ask("tenant", "create", "north", "--max-sessions", "1", "--messages-rate", "1000/s")
    with log_in(node) as api:
        api.post("/authentication", {"mechanism": "jwt", "algorithm": "hmac-based",
                                     "secret": JWT_SECRET, **ANY_CLAIMS})
        api.put("/authentication/jwt/position/front", status=204)
        api.post(USERS, {"user_id": "teller", "password": PASSWORD, "namespace": "north"}, 201)
        api.post("/users", {"username": "nina", "password": PASSWORD,
                            "role": "ns:north::viewer"})
    node.ask("user", "mfa", "nina", "require")
    secret = login(node, "nina", 401)["secret"]
    login(node, "nina", code=totp_code(secret, current_step()))

    with Client(node.port).connect("atm", **DURABLE, **by_token()) as atm:
        atm.subscribe("$share/g/work", 1)
    eventually(lambda: tenant_metric(node, "connections", "north") == 0)
    with Client(node.port) as late:  # The log gets a claim with `tenantIsFull`.
        late.connect("late", code=QUOTA_EXCEEDED, **by_token())
    with Client(node.port).connect("office") as office:
        assert office.publish_acked("north/work", b"for the branch") == 0
    return {"offline_sessions": 1, "totp_secret": secret}


def check(nodes: list[Any], owed: dict[str, Any]) -> None:
    for node in nodes:
        eventually(lambda: tenant_metric(node, "sessions", "north") == 1)
        with Client(node.port) as teller:
            teller.connect("late", user="teller", password=PASSWORD, code=QUOTA_EXCEEDED)
        with Client(node.port) as office:
            office.connect("atm", code=IDENTIFIER_NOT_VALID)
    node = nodes[-1]
    with Client(node.port).connect("atm", **DURABLE, **by_token()) as atm:
        assert atm.take(1) == [("work", b"for the branch")]
    with log_in(node, "inspector") as api:
        assert ANY_CLAIMS.items() <= api.get("/authentication/jwt").items()
    assert "secret" not in login(node, "nina", 401)
    # The code of the current step may be the one that `create` has used.
    code = totp_code(owed["totp_secret"], current_step() + 1)
    with Api(node, token=login(node, "nina", code=code)["token"]) as nina:
        assert nina.get("/mt/ns/north/config")["limiter"]["tenant"]["messages"]["rate"] == "1000/s"
        nina.get("/rules", 403)
