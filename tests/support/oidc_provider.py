"""A small OpenID provider whose faults a test chooses, and a browser's steps of a login."""

import base64
import hashlib
import http.server
import json
import secrets
import time
import urllib.parse
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from tests.support.api import Api
from tests.support.targets.threaded_server import ThreadedServer
from tests.support.tls_files import TlsFiles

SECRET = "s3cret of the client: 100% + more"
DASHBOARD = "https://ops.bank.example/troupe"
Fields = dict[str, Any]


def new_key() -> ec.EllipticCurvePrivateKey:
    return ec.generate_private_key(ec.SECP256R1())


def jwk_of(key: ec.EllipticCurvePrivateKey, kid: str, use: str = "sig") -> Fields:
    return {**json.loads(jwt.algorithms.ECAlgorithm.to_jwk(key.public_key())),
            "kid": kid, "use": use}


def fields_of(query: str) -> dict[str, str]:
    return dict(urllib.parse.parse_qsl(query))


class Provider:
    """Checks the client, the redirect URI and PKCE, and redeems each code once."""

    def __init__(self, tls: TlsFiles | None = None) -> None:
        """@param tls  The provider then demands a client certificate too."""
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def respond(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                path = self.path.partition("?")[0].removeprefix("/bank")
                status, answer = provider.faults.get(path) or provider.answer(
                    path, fields_of(body), self.headers.get("Authorization", ""))
                text = (answer if isinstance(answer, str) else json.dumps(answer)).encode()
                self.send_response_only(status)
                self.send_header("Content-Type", "application/"
                                 + ("jwk-set+json" if path == "/keys" else "json"))
                self.send_header("Cache-Control", "max-age=0")
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_GET = do_POST = respond

        self.server: ThreadedServer = ThreadedServer(
            lambda line: Handler(line, line.getpeername(), self.server), tls)
        self.issuer = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.port}/bank"
        self.metadata: Fields = {
            "issuer": self.issuer, "authorization_endpoint": self.issuer + "/login?policy=staff",
            "token_endpoint": self.issuer + "/token", "jwks_uri": self.issuer + "/keys",
            "userinfo_endpoint": self.issuer + "/userinfo"}
        #: Signs the tokens, with the arguments of PyJWT.
        self.signer: Fields = {"key": new_key(), "algorithm": "ES256", "headers": {"kid": "1"}}
        self.keys = [jwk_of(self.signer["key"], "1")]
        #: The status and the body that replace the answer at a path.
        self.faults: dict[str, tuple[int, object]] = {}
        self.userinfo: Fields = {}
        #: How the client has authenticated itself last.
        self.method = ""
        self.codes: dict[str, tuple[dict[str, str], Fields]] = {}
        self.issued: list[str] = []  # codes and tokens
        self.subjects: dict[str, object] = {}  # by access token

    def section(self, **changed: object) -> str:
        settings = {
            "enable": True, "issuer": self.issuer, "clientid": "troupe", "secret": SECRET,
            "dashboard_addr": DASHBOARD, "request_timeout": "30s",
            "roles": ["administrator=operators", "auditor=auditors", "viewer=staff",
                      "ns:north::administrator=north"], **changed}
        return "[dashboard.sso.oidc]\n" + "".join(
            f"{name} = {json.dumps(value)}\n" for name, value in settings.items())

    def authorize(self, location: str, claims: Fields) -> dict[str, str]:
        """The user logs in. A claim that is None is left out. @returns the callback's query"""
        assert location.startswith(self.issuer + "/login?policy=staff&"), location
        asked = fields_of(urllib.parse.urlsplit(location).query)
        assert (asked["response_type"], asked["code_challenge_method"]) == ("code", "S256")
        assert "openid" in asked["scope"].split()
        assert asked["redirect_uri"] == DASHBOARD + "/api/v5/sso/oidc/callback"
        claims = {"iss": self.metadata["issuer"], "aud": asked["client_id"],
                  "nonce": asked["nonce"], "exp": int(time.time()) + 600, **claims}
        code = secrets.token_hex() + "/+&="
        self.codes[code] = asked, {k: v for k, v in claims.items() if v is not None}
        self.issued.append(code)
        return {"code": code, "state": asked["state"]}

    def answer(self, path: str, form: dict[str, str], authorization: str) -> tuple[int, object]:
        if path == "/token":
            return self.redeem(form, authorization)
        if path == "/userinfo":
            return 200, {"sub": self.subjects[authorization.removeprefix("Bearer ")],
                         **self.userinfo}
        pages = {"/.well-known/openid-configuration": self.metadata, "/keys": {"keys": self.keys}}
        return (200, pages[path]) if path in pages else (404, "no such page")

    def redeem(self, form: dict[str, str], authorization: str) -> tuple[int, object]:
        if authorization:
            self.method = "basic"
            client = [urllib.parse.unquote_plus(x)
                      for x in base64.b64decode(authorization[6:]).decode().split(":")]
        else:
            self.method = "post" if "client_secret" in form else "none"
            client = [form["client_id"], form.get("client_secret", SECRET)]
        if client != ["troupe", SECRET]:
            return 401, {"error": "invalid_client", "error_description": f"not {client[1]}"}
        asked, claims = self.codes.pop(form["code"], ({}, {}))
        challenge = base64.urlsafe_b64encode(
            hashlib.sha256(form["code_verifier"].encode()).digest()).decode().rstrip("=")
        if (challenge, form["redirect_uri"]) != (asked.get("code_challenge"),
                                                 asked.get("redirect_uri")):
            return 400, {"error": "invalid_grant"}
        key = self.signer["key"] and jwt.Key.load(self.signer["key"], self.signer["algorithm"])
        tokens = {"access_token": secrets.token_hex(),
                  "id_token": jwt.api_jws.encode(json.dumps(claims).encode(),
                                                 **{**self.signer, "key": key})}
        self.subjects[tokens["access_token"]] = claims.get("sub")
        self.issued += tokens.values()
        return 200, tokens

    def prepare(self, broker: Any, claims: Fields) -> dict[str, str]:
        """Goes through a login up to its last step. @returns the body of that step"""
        with Api(broker) as api:
            begun = api.post("/sso/login/oidc", {})
        return {"ticket": begun["ticket"], **self.authorize(begun["location"], claims)}

    def log_in(self, broker: Any, status: int = 200, **claims: object) -> Any:
        with Api(broker) as api:
            return api.post("/sso/oidc/finish", self.prepare(broker, claims), status)

    def __enter__(self) -> "Provider":
        return self

    def __exit__(self, *_: object) -> None:
        self.server.__exit__()
