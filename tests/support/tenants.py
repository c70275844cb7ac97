"""Listeners, clients and figures of tenants."""

import base64
import hmac
import json
from typing import Any

from tests.support.packets import DISCONNECT

USERS = "/authentication/password_based:built_in_database/users"
NOT_AUTHORIZED, IDENTIFIER_NOT_VALID, QUOTA_EXCEEDED = 0x87, 0x85, 0x97
TOKEN_SECRET = "a secret that only the tests of tenants use"
#: For tests of other subjects, whose clients without a tenant act as the head office.
OPEN_HEAD_OFFICE = "auth.explicit_head_office=false"
#: The settings of a JWT authenticator that checks neither the user name nor the audience.
ANY_CLAIMS = {"name_claim": "any", "audience": "any"}
#: An authenticator that accepts the result of `token_with` as a password.
TOKEN_LOGINS = {"mechanism": "jwt", "algorithm": "hmac-based", "secret": TOKEN_SECRET, **ANY_CLAIMS}


def token_with(claims: dict[str, Any], secret: str = TOKEN_SECRET) -> str:
    def encoded(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
    text = ".".join(encoded(json.dumps(x).encode()) for x in ({"alg": "HS256"}, claims))
    return f"{text}.{encoded(hmac.digest(secret.encode(), text.encode(), 'sha256'))}"


def listeners_of(*tenants: str) -> list[str]:
    """The settings of one listener `tcp:NAME` for each tenant, which takes every client.
    The clients of other listeners are the head office."""
    listeners = [f"listeners.tcp.{name}.{setting}" for name in tenants
                 for setting in ("bind=127.0.0.1:0", f"namespace={name}", "enable_authn=false")]
    return [*listeners, OPEN_HEAD_OFFICE] if tenants else []


def tenant_metric(broker: Any, name: str, tenant: str) -> int | None:
    """The node's `troupe_namespace_NAME`, or None if it does not know the tenant."""
    series = f'troupe_namespace_{name}{{namespace="{tenant}"}}'
    rows = broker.ask("metrics", "--filter", "troupe_namespace_" + name)
    return next((int(x["value"]) for x in rows if x["name"] == series), None)


def disconnect_reason(client: Any) -> int:
    """Reads up to the broker's DISCONNECT, and returns its Reason Code."""
    while (packet := client.receive()) and packet[0] != DISCONNECT:
        pass
    assert packet, "the connection ended without a DISCONNECT"
    return int(packet[2][0])
