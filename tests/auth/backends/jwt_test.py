#!/usr/bin/env python3
"""The JWT authenticator, with tokens that PyJWT signs."""

import base64
import hmac
import json
import pathlib
import tempfile
import time
import unittest
from typing import Any

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa

from tests.auth.backends.service import (Service, begin_login, code_of, login, operators_view,
                                         response, start_trace, table)
from tests.support.api import Api, administrator
from tests.support.broker import ConfiguredBroker
from tests.support.client import Client
from tests.support.packets import DISCONNECT
from tests.support.tenants import ANY_CLAIMS
from tests.support.tiers import check_time_limit, long_tier
from tests.support.waiting import wait_until

BAD_LOGIN, NOT_AUTHORIZED, UNAVAILABLE = 0x86, 0x87, 0x88
SECRET = "a secret of the issuer"
NO_LOCKOUTS = ("auth.guard.max_failures=100000", "auth.guard.max_address_failures=100000")
RSA = rsa.generate_private_key(65537, 2048)
P256 = ec.generate_private_key(ec.SECP256R1())
KEYS: dict[str, Any] = {
    **{name: RSA for name in ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512")},
    "ES256": P256,
    "ES384": ec.generate_private_key(ec.SECP384R1()),
    "ES512": ec.generate_private_key(ec.SECP521R1()),
    "EdDSA": ed25519.Ed25519PrivateKey.generate()}


def authenticator(**settings: Any) -> str:
    return table("authentication", mechanism="jwt", **{**ANY_CLAIMS, **settings})


def with_secret(**more: Any) -> str:
    return authenticator(**{"algorithm": "hmac-based", "secret": SECRET, **more})


def pem_of(key: Any) -> str:
    return str(key.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo).decode())


def jwks(**keys: tuple[str, Any]) -> bytes:
    """The keys by their `kid`, each with an algorithm that it has."""
    algorithms = jwt.algorithms.get_default_algorithms()
    listed = [{**json.loads(algorithms[name].to_jwk(key.public_key())), "kid": kid}
              for kid, (name, key) in keys.items()]
    # The secret is too short.
    unusable = [{"kty": "oct", "kid": "shared", "k": encoded(SECRET.encode())}, {"kty": "RSA"}, 7]
    return response(200, {"keys": listed + unusable})


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def hs256(header: dict[str, Any], secret: str) -> str:
    """A token with a header or a secret that PyJWT refuses."""
    text = encoded(json.dumps(header).encode()) + "." + encoded(b"{}")
    return text + "." + encoded(hmac.digest(secret.encode(), text.encode(), "sha256"))


def signed(algorithm: str, kid: str | None = None, key: Any = None) -> str:
    return jwt.encode({}, key or KEYS[algorithm], algorithm, {"kid": kid} if kid else None)


class Secrets(unittest.TestCase):
    def test_only_tokens_that_the_secret_signed_are_accepted(self) -> None:
        in_base64 = base64.b64encode(SECRET.encode()).decode()
        with ConfiguredBroker(with_secret(secret=in_base64, secret_base64_encoded=True),
                              *NO_LOCKOUTS) as broker:
            for algorithm in ("HS256", "HS384", "HS512"):
                self.assertEqual(0, login(broker.port, "ann", jwt.encode({}, SECRET, algorithm)))
            self.assertEqual(0, login(broker.port, "ann", hs256({"alg": "HS256"}, SECRET)))
            good = jwt.encode({"is_superuser": False}, SECRET)
            header, _, signature = good.split(".")
            changed = ".".join([header, encoded(b'{"is_superuser":true}'), signature])
            for token in (None, "password", jwt.encode({}, "another"), changed, good[:-4],
                          jwt.encode({}, None, "none"), hs256({"alg": "none"}, SECRET),
                          hs256({"alg": "HS256", "crit": ["x"]}, SECRET), signed("RS256"),
                          jwt.encode({"huge": "x" * 40_000}, SECRET),
                          encoded(b"[" * 5_000) + ".e30."):
                self.assertEqual(BAD_LOGIN, login(broker.port, "ann", token), str(token)[:99])
            self.assertNotIn(signature, broker.log())

    def test_claims_restrict_the_login_and_its_topics(self) -> None:
        with ConfiguredBroker(with_secret(verify_claims={"sub": "${username}"})) as broker:
            for claims in ({"sub": "bob"}, {"sub": "ann", "exp": int(time.time()) - 1},
                           {"sub": "ann", "nbf": int(time.time()) + 3600},
                           {"sub": "ann", "acl": [{"topic": "a"}]}):
                self.assertEqual(NOT_AUTHORIZED,
                                 login(broker.port, "ann", jwt.encode(claims, SECRET)), claims)
            acl = [{"permission": "allow", "action": "publish", "topic": "d/${clientid}"}]
            for superuser in (False, True):
                token = jwt.encode({"sub": "ann", "acl": acl, "is_superuser": superuser}, SECRET)
                with Client(broker.port).connect("atm", user="ann", password=token) as client:
                    self.assertLess(client.publish_acked("d/atm"), 0x80)
                    self.assertEqual(superuser, client.publish_acked("d/other") < 0x80)

    def test_an_authenticator_without_an_audience_gets_a_warning(self) -> None:
        warning = "no audience is checked"
        with ConfiguredBroker(with_secret(verify_claims={"aud": "mq"}), http=True) as broker, \
                Api(broker, administrator(broker)) as api:
            self.assertNotIn(warning, broker.log())
            broker.reload(with_secret())
            wait_until(lambda: warning in broker.log())
            broker.reload("")
            api.post("/authentication", {"mechanism": "jwt", "algorithm": "hmac-based",
                                         "secret": SECRET, **ANY_CLAIMS})
            wait_until(lambda: f"the authenticator jwt: {warning}" in broker.log())

    def test_a_token_as_user_name_is_replaced_by_its_subject(self) -> None:
        with ConfiguredBroker(with_secret(**{"from": "username"})) as broker:
            token = jwt.encode({"sub": "ann"}, SECRET)
            expired = jwt.encode({"exp": 1}, SECRET)
            self.assertEqual(NOT_AUTHORIZED, login(broker.port, expired, None))
            with Client(broker.port).connect("atm", user=token):
                shown = json.dumps(broker.ask("clients", "list"))
            self.assertIn('"ann"', shown)
            self.assertEqual(0, broker.end())
            for secret in (token, expired):
                self.assertNotIn(secret.split(".")[2], shown + broker.log())

    def test_on_missing_jwt_decides_whether_the_next_link_is_asked(self) -> None:
        with Service(lambda _: response(204)) as service, ConfiguredBroker("") as broker:
            http = table("authentication", mechanism="password_based", backend="http",
                         url=service.url)
            for choice, code in (("ignore", 0), ("deny", BAD_LOGIN)):
                broker.reload(with_secret(on_missing_jwt=choice) + http)
                for password in (None, "a password"):
                    self.assertEqual(code, login(broker.port, "ann", password), choice)
                self.assertEqual(0, login(broker.port, "ann", jwt.encode({}, "another issuer")))
                self.assertEqual(NOT_AUTHORIZED,
                                 login(broker.port, "ann", jwt.encode({"exp": 1}, SECRET)))

    def test_huge_and_deep_claims_are_refused(self) -> None:
        deep = b'{"acl":' + b"[" * 10_000 + b"]" * 10_000 + b"}"
        with ConfiguredBroker(with_secret(), *NO_LOCKOUTS) as broker:
            tokens = [
                (BAD_LOGIN, jwt.encode({"x": "x" * 48_000}, SECRET)),
                (BAD_LOGIN, jwt.encode({}, SECRET, headers={"kid": "k" * 5_000})),
                (BAD_LOGIN, jwt.encode({}, SECRET, headers={"x": "x" * 20_000})),
                (NOT_AUTHORIZED, jwt.PyJWS().encode(deep, SECRET)),
                (NOT_AUTHORIZED, jwt.PyJWS().encode(b'{"nbf":1e999999999}', SECRET)),
                (NOT_AUTHORIZED, jwt.encode({"acl": {"pub": ["a/" * 10_000]}}, SECRET))]
            began = time.monotonic()
            for number, (code, token) in enumerate(tokens * 10):
                self.assertEqual(code, login(broker.port, "ann", token), number)
            check_time_limit(began, 10)
            self.assertEqual(0, login(broker.port, "ann", jwt.encode({"x": "x" * 20_000}, SECRET)))

    def test_no_token_or_secret_is_shown_to_operators(self) -> None:
        tokens = [jwt.encode({"exp": 1}, SECRET), jwt.encode({}, "another issuer"),
                  jwt.encode({"sub": "ann"}, SECRET)]
        for field in ("password", "username"):
            with ConfiguredBroker("", "log.level=debug", http=True) as broker, \
                    Api(broker, administrator(broker)) as api:
                api.post("/authentication", {"mechanism": "jwt", "algorithm": "hmac-based",
                                             "secret": SECRET, "from": field, **ANY_CLAIMS})
                start_trace(api, "atm")
                expired, foreign, (user, password) = (
                    (token, None) if field == "username" else ("ann", token) for token in tokens)
                self.assertEqual(NOT_AUTHORIZED, login(broker.port, *expired, "atm"))
                self.assertEqual(BAD_LOGIN, login(broker.port, *foreign, "atm"))
                with Client(broker.port).connect("atm", user=user, password=password):
                    shown = operators_view(broker, api, "atm", "jwt")
                self.assertIn("the token has expired", shown)
                for secret in (SECRET, *(token.split(".")[2] for token in tokens)):
                    self.assertNotIn(secret, shown, field)

    @long_tier
    def test_a_client_that_stays_after_exp_loses_only_an_acl_of_its_token(self) -> None:
        with ConfiguredBroker(with_secret(disconnect_after_expire=False)) as broker:
            expiry = {"exp": time.time() + 4}
            with_acl = jwt.encode({**expiry, "acl": {"all": ["a"]}}, SECRET)
            with Client(broker.port).connect("atm", user="a", password=with_acl) as atm, \
                    Client(broker.port).connect(
                        "free", user="b", password=jwt.encode(expiry, SECRET)) as free:
                atm.subscribe("a")
                wait_until(lambda: atm.publish_acked("a") == NOT_AUTHORIZED, interval=0.1)
                self.assertGreaterEqual(time.time(), expiry["exp"] - 0.01)
                atm.subscribe("a", code=NOT_AUTHORIZED)
                self.assertEqual(0, free.publish_acked("a", b"later"))
                self.assertEqual(b"later", atm.take(1)[0][1])

    @long_tier
    def test_at_exp_the_client_is_disconnected_and_its_will_is_published(self) -> None:
        with ConfiguredBroker(with_secret()) as broker, Client(broker.port).connect(
                "watcher", user="w", password=jwt.encode({}, SECRET)) as watcher:
            watcher.subscribe("gone")
            token = jwt.encode({"exp": time.time() + 3, "acl": {"pub": ["gone"]}}, SECRET)
            with Client(broker.port).connect("atm", user="a", password=token, will="gone") as atm:
                self.assertEqual(NOT_AUTHORIZED, atm.expect(DISCONNECT)[0])
            self.assertEqual(1, len(watcher.take(1)))


class PublicKeys(unittest.TestCase):
    def test_a_key_verifies_only_the_algorithms_of_its_kind(self) -> None:
        with tempfile.TemporaryDirectory() as folder, ConfiguredBroker(
                authenticator(algorithm="public-key", public_key=pem_of(RSA)),
                *NO_LOCKOUTS) as broker:
            path = pathlib.Path(folder) / "key.pem"
            path.write_text(pem_of(P256))
            edwards = KEYS["EdDSA"]
            for key, setting in ((RSA, None), (P256, str(path)), (edwards, pem_of(edwards))):
                if setting:
                    broker.reload(authenticator(algorithm="public-key", public_key=setting))
                for algorithm, signer in KEYS.items():
                    self.assertEqual(0 if signer is key else BAD_LOGIN,
                                     login(broker.port, "a", signed(algorithm, "any")), algorithm)
                for forged in (hs256({"alg": "HS256"}, pem_of(key)), jwt.encode({}, None, "none")):
                    self.assertEqual(BAD_LOGIN, login(broker.port, "a", forged))

    def test_a_jwks_has_keys_of_all_kinds_and_a_token_without_kid_tries_them_all(self) -> None:
        curve448 = ed448.Ed448PrivateKey.generate()
        document = jwks(Ed448=("EdDSA", curve448), **{x: (x, key) for x, key in KEYS.items()})
        with Service(lambda _: document) as service, ConfiguredBroker(authenticator(
                use_jwks=True, endpoint=service.url, headers={"x-key": "k"})) as broker:
            for algorithm in KEYS:
                for kid in (algorithm, None):
                    self.assertEqual(0, login(broker.port, "a", signed(algorithm, kid)), algorithm)
            self.assertEqual(0, login(broker.port, "a", signed("EdDSA", "Ed448", curve448)))
            self.assertEqual("k", service.requests[0].headers["x-key"])
            stranger = ec.generate_private_key(ec.SECP256R1())
            for token in (signed("ES256", "RS256"), signed("ES256", "ES256", stranger),
                          hs256({"alg": "HS256", "kid": "shared"}, SECRET)):
                self.assertEqual(BAD_LOGIN, login(broker.port, "a", token))

    def test_unknown_kids_refetch_the_jwks_at_most_every_ten_seconds(self) -> None:
        with Service(lambda _: jwks(old=("RS256", RSA))) as service, ConfiguredBroker(
                authenticator(use_jwks=True, endpoint=service.url, request_timeout="1m"),
                *NO_LOCKOUTS) as broker:
            self.assertEqual(0, login(broker.port, "a", signed("RS256", "old")))
            before, began = len(service.requests), time.monotonic()
            service.answer = lambda _: jwks(new=("ES256", P256))
            service.hang()
            waiting = [begin_login(broker.port, "a", signed("ES256", "new")) for _ in range(10)]
            wait_until(lambda: len(service.requests) > before)
            self.assertEqual(0, login(broker.port, "a", signed("RS256", "old")))
            service.release()
            self.assertEqual([0] * 10, [code_of(client) for client in waiting])
            self.assertEqual(BAD_LOGIN, login(broker.port, "a", signed("RS256", "old")))
            for number in range(1_000):
                token = encoded(b'{"alg":"ES256","kid":"%d"}' % number) + ".e30.AAAA"
                self.assertEqual(BAD_LOGIN, login(broker.port, "a", token))
            self.assertLessEqual(len(service.requests) - before,
                                 1 + (time.monotonic() - began) // 10)
            check_time_limit(began, 20)

    def test_tokens_of_a_key_that_is_not_fetched_yet_lock_nobody_out(self) -> None:
        with Service(lambda _: jwks(old=("RS256", RSA))) as service, ConfiguredBroker(
                authenticator(use_jwks=True, endpoint=service.url, refresh_interval=1),
                "auth.guard.max_failures=2", "auth.guard.max_address_failures=2") as broker:
            tokens = [signed("ES256", kid) for kid in ("new", "old", None)]
            self.assertEqual({BAD_LOGIN}, {login(broker.port, "a", x) for x in tokens * 3})
            service.answer = lambda _: jwks(new=("ES256", P256))
            wait_until(lambda: login(broker.port, "a", tokens[0]) == 0, interval=0.1)

    def test_a_token_without_kid_that_no_key_verifies_refetches_the_jwks(self) -> None:
        with Service(lambda _: jwks(k=("RS256", RSA))) as service, ConfiguredBroker(authenticator(
                use_jwks=True, endpoint=service.url, refresh_interval=3600)) as broker:
            self.assertEqual(0, login(broker.port, "a", signed("RS256")))
            service.answer = lambda _: jwks(k=("ES256", P256))
            wait_until(lambda: login(broker.port, "a", signed("ES256")) == 0, interval=0.1)

    def test_a_shared_secret_in_a_jwks_verifies_its_tokens(self) -> None:
        secret = "an example secret for HS256 tokens.."
        key = {"kty": "oct", "k": encoded(secret.encode())}
        document = response(200, {"keys": [{**key, "kid": "k", "alg": "HS256"},
                                           {**key, "kid": "e", "use": "enc"}]})
        with Service(lambda _: document) as service, ConfiguredBroker(
                authenticator(use_jwks=True, endpoint=service.url)) as broker:
            for kid in "k", None:
                self.assertEqual(0, login(broker.port, "a", signed("HS256", kid, secret)))
            for token in (signed("HS256", "k", secret + "x"), signed("HS512", "k", secret),
                          signed("HS256", "e", secret), jwt.encode({}, None, "none")):
                self.assertEqual(BAD_LOGIN, login(broker.port, "a", token))

    def test_a_failing_jwks_endpoint_is_a_failure_only_for_unknown_keys(self) -> None:
        with Service(lambda _: response(200, b"<html>")) as service, ConfiguredBroker(
                authenticator(use_jwks=True, endpoint=service.url, refresh_interval=1)) as broker:
            token = signed("ES256", "k")
            self.assertEqual(UNAVAILABLE, login(broker.port, "a", token))
            service.answer = lambda _: jwks(k=("ES256", P256))
            wait_until(lambda: login(broker.port, "a", token) == 0, interval=0.1)
            service.answer = lambda _: response(500)
            before = len(service.requests)
            wait_until(lambda: len(service.requests) > before, "the JWKS is not refreshed")
            self.assertEqual(UNAVAILABLE, login(broker.port, "a", signed("ES256", "other")))
            self.assertEqual(0, login(broker.port, "a", token))

    def test_a_jwks_without_a_usable_key_is_a_failure_and_locks_nobody_out(self) -> None:
        with Service(lambda _: jwks()) as service, ConfiguredBroker(
                authenticator(use_jwks=True, endpoint=service.url, refresh_interval=1),
                "auth.guard.max_failures=3") as broker:
            token = signed("ES256", "k")
            self.assertEqual([UNAVAILABLE] * 5, [login(broker.port, "a", token) for _ in range(5)])
            service.answer = lambda _: jwks(k=("ES256", P256))
            wait_until(lambda: login(broker.port, "a", token) == 0, interval=0.1)


if __name__ == "__main__":
    unittest.main()
