"""Logins and ACL rules from PostgreSQL."""

import unittest

from tests.auth.databases import sql_suite, suite
from tests.auth.databases.suite import ACCEPTED, BAD_PASSWORD, NOT_AUTHORIZED, UNAVAILABLE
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
        self.use(self.authenticator(
            query=sql_suite.LOGIN + " AND 1 = (${password}::text || salt)::int"))
        # The server refuses the last password as a parameter, which means an unknown user.
        self.assert_no_echo(self.new_user(), "SQLSTATE 22", suite.ECHOED_PASSWORDS[:-1])

    def test_a_name_that_is_no_uuid_is_unknown(self) -> None:
        uuid = "3f2b8c1e-5d47-4a69-9c03-7e1a2b4c6d8f"
        self.database.sql("CREATE TABLE device (id uuid, password text);"
                          f"INSERT INTO device VALUES ('{uuid}', 'pin')")
        plain = {"name": "plain", "salt_position": "disable"}
        for value in "${username}", "CAST(${username} AS uuid)":
            self.use(self.authenticator(query=f"SELECT password FROM device WHERE id = {value}",
                                        password_hash_algorithm=plain))
            self.assertEqual(ACCEPTED, self.log_in(uuid, "pin"))
            self.assertEqual(ACCEPTED, self.log_in("local", suite.LOCAL_PASSWORD))
            self.assertEqual(BAD_PASSWORD, self.log_in("shop", "pin"))
            self.assertNotIn("uuid", str(self.status()))

    def test_a_name_that_is_no_uuid_hides_no_acl_row(self) -> None:
        self.database.sql("CREATE TABLE rights (id uuid, permission text, action text, topic text);"
                          "INSERT INTO rights VALUES (NULL, 'allow', 'all', 'news')")
        query = "SELECT * FROM rights WHERE id IS NULL OR "
        name = self.new_user()
        self.use(source=self.source(query=query + "id = ${username}"))
        client = self.connected(name)
        self.assertLess(client.publish_acked("news"), 0x80)
        self.assertEqual(NOT_AUTHORIZED, client.publish_acked("cash"))
        for negated in "id <> ${username}", "NOT id = ${username}":
            self.use(source=self.source(query=query + negated))
            self.assertIsNone(self.connected(name).publish_acked("news"), negated)

    @long_tier
    def test_the_server_gives_up_a_query_that_timed_out(self) -> None:
        self.use(self.authenticator(query="SELECT pg_sleep(600)", query_timeout="1s"))
        self.assertEqual(UNAVAILABLE, self.log_in("anybody"))
        eventually(lambda: not self.database.sql(
            "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))


if __name__ == "__main__":
    unittest.main()
