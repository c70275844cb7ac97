"""Sinks into Redis."""

import socket
import unittest

from tests.rules.sinks import suite
from tests.rules.sinks.publisher import Publisher
from tests.support.targets.redis import Redis
from tests.support.targets.target import PASSWORD
from tests.support.waiting import eventually


class Tests(suite.Suite):
    target_class = Redis
    target: Redis

    def test_a_map_becomes_the_fields_of_a_hash(self) -> None:
        fields = "SELECT payload.n AS n, map_to_redis_hset_args(json_decode(payload)) AS pairs"
        parameters = {"command_template": ["HSET", "hash:${n}", "${pairs}"]}
        with self.sink("hash", parameters, fields=fields) as sink:
            with Publisher(self.operator.broker.port, "hash") as publisher:
                n = publisher.say("two words")
            eventually(lambda: bool(self.target.call("EXISTS", f"hash:{n}")), sink.state)
        self.assertEqual(self.target.call("HGETALL", f"hash:{n}"),
                         {"n": str(n), "text": "two words"})

    def test_a_script_waits_while_the_server_is_a_read_only_replica(self) -> None:
        script = "return redis.call('RPUSH', KEYS[1], ARGV[1], ARGV[2])"
        parameters = {"command_template": ["EVAL", script, "1", "replica", "${n}", "${text}"]}
        with socket.socket() as primary:  # bound, so that it is ours, but never listening
            primary.bind(("127.0.0.1", 0))
            follow = f"REPLICAOF 127.0.0.1 {primary.getsockname()[1]}"
            self.loses_nothing_during(
                "replica", lambda _: self.target.between(follow, "REPLICAOF NO ONE"), parameters,
                self.target.connector(username="", password=PASSWORD))

    def test_commands_after_one_that_fails_are_not_repeated(self) -> None:
        poison = self.target.rejected_text("not_repeated")
        with self.flow("not_repeated") as (sink, publisher):
            with self.target.full(sink.place):  # so that others wait behind it
                sink.wait_for_trouble("OOM")
                publisher.acknowledged.remove(publisher.say(poison))
                publisher.go_on()
            sink.dead_letters(1)
        arrivals = self.target.arrived(sink.place)
        self.assertEqual(len(arrivals), len(set(arrivals)))


if __name__ == "__main__":
    unittest.main()
