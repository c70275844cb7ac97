#!/usr/bin/env python3
"""The current program opens the data of three nodes of a release that were killed under load."""

import unittest

from tests.formats.cluster_case import DATA, ClusterCase


class ClusterFixtureTest(ClusterCase):
    def test_the_logs_of_released_clusters_still_apply(self) -> None:
        archives = sorted(DATA.glob("*.tar.xz"))
        self.assertTrue(archives)
        for archive in archives:
            with self.subTest(archive.name), self.unpacked(archive) as (cluster, owed):
                cluster.start()
                self.check_all(cluster, owed)


if __name__ == "__main__":
    unittest.main()
