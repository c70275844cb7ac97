"""Listeners, clients and figures of tenants."""

import re
from typing import Any

from tests.support.packets import DISCONNECT

USERS = "/authentication/password_based:built_in_database/users"
NOT_AUTHORIZED, IDENTIFIER_NOT_VALID, QUOTA_EXCEEDED = 0x87, 0x85, 0x97


def listeners_of(*tenants: str) -> list[str]:
    """The settings of one listener `tcp:NAME` for each tenant, which takes every client."""
    return [f"listeners.tcp.{name}.{setting}" for name in tenants
            for setting in ("bind=127.0.0.1:0", f"namespace={name}", "enable_authn=false")]


def tenant_metric(broker: Any, name: str, tenant: str) -> int | None:
    """The node's `troupe_namespace_NAME`, or None if it does not know the tenant."""
    found = re.search(rf'^troupe_namespace_{name}{{namespace="{tenant}"}} (\d+)$',
                      broker.get("/metrics"), re.M)
    return int(found[1]) if found else None


def disconnect_reason(client: Any) -> int:
    """Reads up to the broker's DISCONNECT, and returns its Reason Code."""
    while (packet := client.receive()) and packet[0] != DISCONNECT:
        pass
    assert packet, "the connection ended without a DISCONNECT"
    return int(packet[2][0])
