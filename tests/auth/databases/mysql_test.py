"""Logins and ACL rules from MariaDB or MySQL."""

import unittest

from tests.auth.databases import sql_suite
from tests.auth.databases.suite import BAD_PASSWORD, UNAVAILABLE, new_name
from tests.support.targets.mysql import Mysql, mysql_or_mariadb
from tests.support.tiers import long_tier
from tests.support.waiting import eventually


class Tests(sql_suite.SqlSuite):
    backend = "mysql"
    database_class = mysql_or_mariadb()
    preamble = "SET sql_mode = NO_BACKSLASH_ESCAPES;"

    @long_tier
    def test_every_hash(self) -> None:
        self.check_every_hash()

    @long_tier
    def test_the_returned_user_name_replaces_a_spelling_that_mysql_matches(self) -> None:
        self.use(self.authenticator(query=sql_suite.LOGIN.replace("SELECT", "SELECT username,")))
        name, client_id = self.new_user(), new_name("id")
        padding = "" if self.database_class is Mysql else " "  # Only MariaDB ignores it.
        self.connected(name.upper() + padding, client_id)
        self.assertEqual(name, self.api().get(f"/clients/{client_id}")["username"])
        self.assertEqual(BAD_PASSWORD, self.log_in("0"))  # As a number, it would equal any name.

    @long_tier
    def test_spellings_with_accents_share_the_lockout_of_the_returned_name(self) -> None:
        self.check_lockout(
            self.authenticator(query=sql_suite.LOGIN.replace("SELECT", "SELECT username,")), "áàâ")

    def test_a_name_outside_the_character_set_of_its_column_is_unknown(self) -> None:
        self.database.sql("CREATE TABLE old (name VARCHAR(20) CHARACTER SET latin1, password TEXT)")
        self.use(self.authenticator(query="SELECT password FROM old WHERE name = ${username}"))
        self.assertEqual(BAD_PASSWORD, self.log_in("温度"))
        self.assertEqual(BAD_PASSWORD, self.log_in("next"))

    @long_tier
    def test_a_bit_column_allows_nothing_in_the_dialect_of_emqx_4(self) -> None:
        self.database.sql("CREATE TABLE bits (ok BIT); INSERT INTO bits VALUES (1)")
        for column, allowed in (("ok", False), ("ok + 0", True)):
            self.use(source=self.source(
                dialect="emqx4", query=f"SELECT {column}, NULL, '$all', NULL, 3, 't' FROM bits"))
            self.assertEqual(allowed, self.connected(self.new_user()).publish_acked("t") < 0x80)

    def test_an_error_does_not_repeat_the_password(self) -> None:
        self.use(self.authenticator(query="SELECT EXTRACTVALUE(1, CONCAT('~', ${password}))"))
        self.assert_no_echo("anybody", "error 1")

    @long_tier
    def test_a_procedure_may_return_the_row(self) -> None:
        self.database.sql("CREATE PROCEDURE find_user(wanted TEXT) "
                          + sql_suite.LOGIN.replace("${username}", "wanted"))
        self.use(self.authenticator(query="CALL find_user(${username})", pool_size=1))
        for _ in range(2):
            self.connected(self.new_user())

    @long_tier
    def test_the_server_gives_up_a_query_that_timed_out(self) -> None:
        self.database.sql("CREATE TABLE numbers (n INT); INSERT INTO numbers VALUES "
                          + ",".join(f"({n})" for n in range(1000)))
        endless = ("SELECT COUNT(*) FROM numbers a, numbers b, numbers c, numbers d "
                   "WHERE (a.n + b.n + c.n + d.n) % 2")
        self.use(self.authenticator(query=endless, query_timeout="1s"))
        self.assertEqual(UNAVAILABLE, self.log_in("anybody"))
        eventually(lambda: not self.database.sql(
            "SELECT id FROM information_schema.processlist WHERE info LIKE 'SELECT COUNT%'"))


if __name__ == "__main__":
    unittest.main()
