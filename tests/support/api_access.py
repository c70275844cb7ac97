"""API keys with particular rights, and answers of the API that do not end."""

import contextlib
import http.client
import json
from collections.abc import Iterator
from typing import Any

from tests.support.api import Api
from tests.support.waiting import PATIENCE, wait_until


def api_with_key(broker: Any, name: str, *options: str) -> Any:
    """Creates a key with these options of `troupe ctl`. @returns an `Api` that sends it"""
    made = broker.ctl("api-key", "create", name, *options)
    assert made.returncode == 0, made.stderr
    api = Api(broker, made.stdout.strip())
    wait_until(lambda: api.ask("GET", "/api_key_scopes")[0] != 401, "the key is not in force")
    return api


@contextlib.contextmanager
def response_of(api: Any, method: str, path: str,
                body: Any = None) -> Iterator[http.client.HTTPResponse]:
    """Sends a request on a connection of its own, and yields the unread response."""
    connection = http.client.HTTPConnection(api.host, api.port, timeout=PATIENCE)
    with contextlib.closing(connection):
        connection.request(method, "/api/v5" + path,
                           None if body is None else json.dumps(body), api.headers)
        with connection.getresponse() as response:
            yield response
