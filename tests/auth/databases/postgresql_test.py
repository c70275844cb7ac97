"""Logins and ACL rules from PostgreSQL."""

import unittest

from tests.auth.databases import sql_suite
from tests.auth.databases.suite import NOT_AUTHORIZED, UNAVAILABLE
from tests.support.targets.postgres import Postgres
from tests.support.tiers import long_tier
from tests.support.waiting import eventually


class Tests(sql_suite.SqlSuite):
    backend = "postgresql"
    database_class = Postgres

    @long_tier
    def test_every_hash(self) -> None:
        self.check_every_hash()

    @long_tier
    def test_bytea_and_arrays_are_read(self) -> None:
        self.use(self.authenticator(query=sql_suite.LOGIN.replace("salt", "salt::bytea")),
                 self.source(query="SELECT 'allow' AS permission, 'all' AS action, "
                                   "ARRAY['a', 'b,\"c\"'] AS topics, ARRAY[0, 1] AS qos"))
        client = self.connected(self.new_user())
        self.assertLess(client.publish_acked('b,"c"'), 0x80)
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("b"))
        client.subscribe("a", options=2, code=NOT_AUTHORIZED)

    def test_an_error_does_not_repeat_the_password(self) -> None:
        self.use(self.authenticator(query=sql_suite.LOGIN + " AND 1 = ${password}"))
        self.assert_no_echo(self.new_user(), "SQLSTATE 22")

    @long_tier
    def test_the_server_gives_up_a_query_that_timed_out(self) -> None:
        self.use(self.authenticator(query="SELECT pg_sleep(600)", query_timeout="1s"))
        self.assertEqual(UNAVAILABLE, self.log_in("anybody"))
        eventually(lambda: not self.database.sql(
            "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))


if __name__ == "__main__":
    unittest.main()
