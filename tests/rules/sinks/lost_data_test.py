"""A target goes back in time: the alarm names the period, and kept messages are sent again.

usage: lost_data_test.py [CLASS | CLASS.TEST ...]
"""

import unittest

from tests.rules.sinks import lost_data
from tests.support.targets.mysql import mysql_or_mariadb
from tests.support.targets.postgres import Postgres


class InPostgres(lost_data.DatabaseSuite):
    target_class = Postgres


class InMysql(lost_data.DatabaseSuite):
    target_class = mysql_or_mariadb()


if __name__ == "__main__":
    unittest.main()
