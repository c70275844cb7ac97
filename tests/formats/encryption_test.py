#!/usr/bin/env python3
"""Decrypts a broker's file with nothing but docs/formats/encryption.md."""

import hmac
import pathlib
import signal
import unittest
import zlib

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from tests.support.broker import Broker
from tests.support.client import Client

KEYS = pathlib.Path(__file__).parents[1] / "support" / "keys"


def decrypt(name: str, key: bytes, counter: bytes, data: bytes) -> bytes:
    algorithm = algorithms.SM4(key) if name == "sm4-ctr" else algorithms.AES(key)
    return Cipher(algorithm, modes.CTR(counter)).decryptor().update(data)


class EncryptionFormatTest(unittest.TestCase):
    def test_the_documented_format_decrypts_the_write_ahead_log(self) -> None:
        for keys in (KEYS / "aes.keys", KEYS / "sm4.keys"):
            with self.subTest(keys.name), Broker(f"storage.encryption_key_file={keys}") as broker:
                with Client(broker.port).connect("publisher") as client:
                    client.publish_acked("topic", b"a documented payload", retain=True)
                broker.end(signal.SIGKILL)
                name, digits = keys.read_text().splitlines()[-1].split()
                master = bytes.fromhex(digits)
                stored = max((broker.data_dir / "log.db").glob("*.log")).read_bytes()
                self.assertEqual(b"TroupeEncrypted1", stored[:16])
                self.assertEqual(
                    hmac.digest(master, f"troupe key id {name}".encode(), "sha256")[:8],
                    stored[16:24])
                self.assertEqual(zlib.crc32(stored[:72]).to_bytes(4, "big"), stored[72:76])
                key = decrypt(name, master, stored[24:40], stored[40:72])[:len(master)]
                self.assertIn(b"a documented payload", decrypt(name, key, bytes(16), stored[76:]))


if __name__ == "__main__":
    unittest.main()
