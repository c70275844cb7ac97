"""The routes and commands for logins, rights, bans and the audit log."""

from tests.scale.caller import EVERY_CONNECTION, Caller
from tests.support.access_service import WRONG_PASSWORD, AccessService
from tests.support.api import Api
from tests.support.api_access import api_with_key
from tests.support.operators import PASSWORD

DATABASE = "/authentication/password_based:built_in_database"
SOURCES = "/authorization/sources"
ROWS = f"{SOURCES}/built_in_database/rows"
RULES = [{"topic": "a", "permission": "allow", "action": "all"}]


def authenticators(x: Caller) -> None:
    definition = x.cleanup.enter_context(AccessService()).authenticator()
    path = "/authentication/password_based:http"
    x.post("/authentication/test", definition)
    x.post("/authentication", definition)
    x.put(path, definition)
    x.put(f"{path}/position/front")
    x.get_each("/authentication", "/authentication/types", path, f"{path}/status")
    x.post("/authentication/node_cache/reset")
    x.ctl_each("backends list", "backends reset-cache")
    x.delete(path)


def mqtt_users(x: Caller) -> None:
    x.post(f"{DATABASE}/users", {"user_id": "ann", "password": PASSWORD})
    x.post(f"{DATABASE}/import_users", b"user_id,password\nbob,secret\n")
    x.put(f"{DATABASE}/users/ann", {"is_superuser": True})
    x.get_each(f"{DATABASE}/users", f"{DATABASE}/users/ann")
    for guess in ("first", "second"):
        x.client(user="bob", password=x.unique(guess), code=WRONG_PASSWORD)
    x.ctl("ban unlock 127.0.0.1 --user bob")
    x.ctl("tenant assign @head-office --user ann")
    x.delete(f"{DATABASE}/users/ann")
    x.api.delete(f"{DATABASE}/users/bob")
    x.api.delete(DATABASE)


def acl_sources(x: Caller) -> None:
    """The source is disabled, or it would be asked about the rights of each connected client."""
    settings = x.get("/authorization/settings")
    definition = x.cleanup.enter_context(AccessService()).source()
    x.post(f"{SOURCES}/test", definition)
    definition["enable"] = False
    with x.allowing(EVERY_CONNECTION):
        x.put("/authorization/settings", {**settings, "no_match": "allow"})
        x.post(SOURCES, definition)
        x.put(f"{SOURCES}/http", definition)
        x.post(f"{SOURCES}/http/move", {"position": "front"})
        x.post("/authorization/node_cache/reset")
        x.delete("/authorization/cache")
    x.get_each(SOURCES, f"{SOURCES}/types", f"{SOURCES}/http", f"{SOURCES}/http/status")
    with x.allowing(EVERY_CONNECTION):
        x.delete(f"{SOURCES}/http")


def acl_rules(x: Caller) -> None:
    rules = f"{SOURCES}/built_in_database/rules"
    with x.allowing(EVERY_CONNECTION):
        for kind, field in (("users", "username"), ("clients", "clientid")):
            x.post(f"{rules}/{kind}", [{field: "ann", "rules": RULES}])
            x.put(f"{rules}/{kind}/ann", {field: "ann", "rules": RULES})
        x.post(f"{rules}/all", {"rules": RULES})
    paths = [f"{rules}/{part}" for part in ("users/ann", "clients/ann", "all")]
    x.get_each(f"{rules}/users", f"{rules}/clients", *paths)
    with x.allowing(EVERY_CONNECTION):
        for path in paths:
            x.delete(path)


def accounts_of_emqx_4(x: Caller) -> None:
    key = x.cleanup.enter_context(api_with_key(x.node, x.unique("accounts-")))
    row = {"topic": "a", "action": "pubsub", "access": "allow"}
    with x.allowing(EVERY_CONNECTION):
        for kind in ("username", "clientid"):
            x.v4("POST", f"/auth_{kind}", {kind: "ann", "password": PASSWORD}, by=key)
            x.v4("PUT", f"/auth_{kind}/ann", {"password": PASSWORD + "2"}, by=key)
            x.v4("POST", "/acl", {kind: "ann", **row}, by=key)
        x.post(ROWS, [RULES[0]])
    for kind in ("username", "clientid"):
        for path in (f"/auth_{kind}", f"/auth_{kind}/ann", f"/acl/{kind}", f"/acl/{kind}/ann"):
            assert x.v4("GET", path, by=key)["data"], path
    assert x.v4("GET", "/acl/$all", by=key)["data"]
    x.page(f"{ROWS}?type=all", 2)
    with x.allowing(EVERY_CONNECTION):
        x.v4("DELETE", "/acl/$all/topic/a", by=key)
        x.delete(f"{ROWS}?type=all&topic=a")
        for kind in ("username", "clientid"):
            x.v4("DELETE", f"/acl/{kind}/ann/topic/a", by=key)
            x.v4("DELETE", f"/auth_{kind}/ann", by=key)
    x.api.delete(DATABASE)


def hook_servers(x: Caller) -> None:
    """The hook server is disabled, so nothing connects to its address."""
    hook = {"name": "h", "url": x.cleanup.enter_context(AccessService()).url, "enable": False}
    x.post("/exhooks", hook)
    x.put("/exhooks/h", hook)
    x.post("/exhooks/h/move", {"position": "front"})
    x.get_each("/exhooks", "/exhooks/h", "/exhooks/h/hooks")
    x.delete("/exhooks/h")


def bans(x: Caller) -> None:
    name = x.connected_device()
    x.post("/banned", {"as": "clientid", "who": name})
    x.page("/banned", 1)
    x.delete(f"/banned/clientid/{name}")
    x.ctl_each("ban add clientid_re ^thief", "ban list", "ban delete clientid_re ^thief")
    x.ctl("ban import", x.file({"as": "username", "who": "thief"}))
    x.delete("/banned")


def api_keys(x: Caller) -> None:
    x.post("/api_key", {"name": "k"})
    x.put("/api_key/k", {"desc": "changed"})
    x.get_each("/api_key", "/api_key/k", "/api_key_scopes")
    x.delete("/api_key/k")
    x.ctl_each("api-key create k", "api-key list", "api-key delete k")


def dashboard_users(x: Caller) -> None:
    anybody = x.cleanup.enter_context(Api(x.node))

    def log_in(password: str) -> Api:
        token = x.post("/login", {"username": "ann", "password": password}, by=anybody)["token"]
        return x.cleanup.enter_context(Api(x.node, token=token))

    x.post("/users", {"username": "ann", "password": PASSWORD, "role": "administrator"})
    x.put("/users/ann", {"description": "changed"})
    x.post("/users/ann/change_pwd", {"old_pwd": PASSWORD, "new_pwd": PASSWORD + "2"},
           by=log_in(PASSWORD))
    x.post("/logout", by=log_in(PASSWORD + "2"))
    x.get_each("/users", "/whoami", "/sso/running")
    x.post("/users/ann/unlock")
    x.post("/users/ann/mfa", {"mechanism": "totp"})
    x.delete("/users/ann/mfa")
    x.delete("/users/ann")
    x.ctl_each("user create bob", "user list", "user mfa bob require", "user unlock bob",
               "user delete bob")


def audit_log(x: Caller) -> None:
    x.get_each("/audit?limit=10", "/audit/status", "/audit/verify")
    x.ctl_each("audit list --limit 10", "audit status", "audit set --retention 200d",
               "audit verify")


CASES = (authenticators, mqtt_users, acl_sources, acl_rules, accounts_of_emqx_4, hook_servers,
         bans, api_keys, dashboard_users, audit_log)
