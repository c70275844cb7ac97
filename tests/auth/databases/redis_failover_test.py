"""Logins, ACL rules and actions with Redis Sentinel and Redis Cluster, while they fail over."""

import contextlib
import itertools
import pathlib
import time
import unittest
from typing import TypeVar

from tests.auth.backends.service import login, table
from tests.rules.sinks.sink import Operator, Sink
from tests.support.broker import ConfiguredBroker
from tests.support.client import Client
from tests.support.targets.daemon import scratch_folder
from tests.support.targets.redis_sets import RedisCluster, RedisSentinel, RedisSet
from tests.support.targets.target import Json
from tests.support.waiting import eventually

BAD_PASSWORD, NOT_AUTHORIZED = 0x86, 0x87
KEYS = ["seed", *(f"list-{n}" for n in range(11))]
Servers = TypeVar("Servers", bound=RedisSet)


class FailOver(unittest.TestCase):
    def start(self, kind: type[Servers]) -> Servers:
        cleanup = self.enterContext(contextlib.ExitStack())
        redis = kind(pathlib.Path(cleanup.enter_context(scratch_folder())), cleanup)
        self.redis: RedisSet = redis
        self.numbers = itertools.count()
        self.sent: dict[str, list[int]] = {key: [] for key in KEYS}
        self.broker = self.enterContext(ConfiguredBroker(
            table("authentication", **self.authenticator())
            + table("authorization.sources", type="redis", cmd="HGETALL acl:${username}",
                    pool_size=2, **redis.settings()),
            "auth.guard.max_failures=infinity", "auth.guard.max_address_failures=infinity"))
        self.operator = Operator(self.enterContext(ConfiguredBroker("", http=True)))
        self.sink = Sink(self.operator, "redis", "lists")
        self.sink.create({"parameters": redis.settings()},
                         {"parameters": {"command_template": ["RPUSH", "${key}", "${n}"]},
                          "resource_opts": {"batch_time": "100ms"}},
                         "SELECT payload.key AS key, payload.n AS n")
        return redis

    def authenticator(self, **changed: object) -> Json:
        return {"mechanism": "password_based", "backend": "redis", "pool_size": 2,
                "cmd": "HGET user:${username} password", **self.redis.settings(),
                "password_hash_algorithm": {"name": "plain"}, **changed}

    def add_user(self, tag: str = "") -> str:
        """@param tag  a key whose slot the user's keys are in"""
        name = f"atm-{next(self.numbers)}" + (tag and "{" + tag + "}")
        self.redis.on_key("HSET", f"user:{name}", "password", "right")
        self.redis.on_key("HSET", f"acl:{name}", "up", "publish")
        return name

    def check_access(self, name: str) -> None:
        def is_served() -> bool:
            if login(self.broker.port, name, "right") != 0:
                return False
            with Client(self.broker.port) as client:
                client.connect("atm", user=name, password="right")
                return client.publish_acked("up") in (0, 0x10) \
                    and client.publish_acked("other") == NOT_AUTHORIZED
        eventually(is_served, self.broker.log)
        self.assertEqual(BAD_PASSWORD, login(self.broker.port, name, "wrong"))

    def publish(self) -> None:
        payloads = [{"key": key, "n": next(self.numbers)} for key in KEYS * 3]
        self.sink.publish(*payloads)
        for payload in payloads:
            self.sent[str(payload["key"])].append(int(str(payload["n"])))

    def await_writes(self) -> None:
        total = sum(map(len, self.sent.values()))
        eventually(lambda: self.sink.metrics()["success"] == total, self.sink.state, 120)

    def check_everything(self) -> None:
        """Users that are new are in no cache, and on no former primary."""
        for tag in ("seed", "", "", ""):
            self.check_access(self.add_user(tag))
        self.publish()
        self.await_writes()
        for key, numbers in self.sent.items():
            arrived = map(int, self.redis.on_key("LRANGE", key, 0, -1))
            self.assertEqual(numbers, list(dict.fromkeys(arrived)), key)

    def check_crash(self) -> None:
        self.check_everything()
        primary = self.redis.primary_of("seed")
        replica = self.redis.replica_of(primary)
        self.redis.crash(primary)
        self.publish()
        eventually(lambda: self.redis.primary_of("seed") == replica, patience=120)
        self.await_writes()
        self.check_everything()

    def check_switch(self) -> None:
        self.check_everything()
        replica = self.redis.replica_of(self.redis.primary_of("seed"))
        self.redis.promote(replica)
        eventually(lambda: self.redis.primary_of("seed") == replica, patience=120)

    def test_sentinel_replaces_a_primary_that_has_crashed(self) -> None:
        self.start(RedisSentinel)
        self.check_crash()

    def test_sentinel_replaces_a_primary_that_still_accepts_writes(self) -> None:
        self.start(RedisSentinel)
        self.check_switch()
        switched = time.monotonic()
        # Connections ask Sentinel again after a second, long before it demotes the primary.
        eventually(lambda: time.monotonic() > switched + 1)
        self.check_everything()

    def test_a_cluster_replaces_the_only_configured_node(self) -> None:
        self.start(RedisCluster)
        self.check_crash()

    def test_a_cluster_redirects_to_a_new_primary(self) -> None:
        self.start(RedisCluster)
        self.check_switch()
        self.check_everything()

    def test_a_slot_is_used_while_it_is_migrated(self) -> None:
        cluster = self.start(RedisCluster)
        self.check_everything()
        name = self.add_user()
        targets = {key: cluster.begin_migration(key) for key in (f"user:{name}", "list-0")}
        self.assertEqual(0, login(self.broker.port, name, "right"))
        self.publish()
        self.await_writes()
        for key, target in targets.items():
            cluster.end_migration(key, target)
        self.check_everything()
        self.assertEqual(0, self.sink.metrics()["retried"])

    def test_a_cluster_rejects_only_the_record_that_is_at_fault(self) -> None:
        self.start(RedisCluster).on_key("SET", "{seed}text", "no list")
        self.sink.publish({"key": "{seed}text", "n": -1})
        self.check_everything()
        self.assertIn("WRONGTYPE", self.sink.dead_letters(1)[0]["reason"])

    def test_the_connection_test_names_a_wrong_setting(self) -> None:
        sentinel = self.start(RedisSentinel)
        self.operator.expect(204, "POST", "/authentication/test", self.authenticator())
        for changed, reason in (
                ({"sentinel": "other"}, "no primary named 'other'"),
                ({"sentinel_password": "hush"}, "WRONGPASS"),
                ({"sentinel": ""}, "sentinel: is missing"),
                ({"redis_type": "cluster", "database": 1}, "database: must be 0"),
                ({"redis_type": "cluster", "servers": f"127.0.0.1:{sentinel.primary_of('')}"},
                 "cluster support disabled")):
            answer = self.operator.expect(400, "POST", "/authentication/test",
                                          self.authenticator(**changed))
            self.assertIn(reason, answer["message"])

    def test_a_stored_password_is_not_sent_to_other_servers(self) -> None:
        sentinel = self.start(RedisSentinel)
        self.operator.expect(200, "POST", "/authentication", self.authenticator())
        shown = self.authenticator(password="******", sentinel_password="******")
        self.operator.expect(204, "POST", "/authentication/test", shown)
        answer = self.operator.expect(400, "POST", "/authentication/test",
                                      {**shown, "servers": f"127.0.0.1:{sentinel.sentinel}"})
        self.assertIn("******", answer["message"])


if __name__ == "__main__":
    unittest.main()
