#!/usr/bin/env python3
"""A second broker that is started with the addresses of the first one."""

import unittest

from tests.support.broker import Broker, troupe


class TakenAddressesTest(unittest.TestCase):
    def test_all_addresses_that_are_taken_are_named_at_once(self) -> None:
        with Broker(http=True) as first:
            second = troupe("serve", "--data-dir", first.directory / "second",
                            "--set", f"listeners.tcp.default.bind=127.0.0.1:{first.port}",
                            "--set", f"http.bind=127.0.0.1:{first.http_port}")
        self.assertEqual(4, second.returncode)
        for port in (first.port, first.http_port):
            self.assertIn(f"cannot listen on 127.0.0.1:{port}", second.stderr)


if __name__ == "__main__":
    unittest.main()
