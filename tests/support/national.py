"""An MQTT client that speaks TLS with SM2, SM3 and SM4 through `openssl s_client`."""

import os
import socket
import subprocess
import tempfile
import unittest

from tests.support.client import Client
from tests.support.waiting import PATIENCE

#: The program `openssl` of OpenSSL 4. It is set only if TROUPE_PROGRAM was built against that.
SM_OPENSSL = os.environ.get("TROUPE_SM_OPENSSL", "")
NO_SM_BUILD = "this build has no OpenSSL 4: ./dev sm makes one where micromamba is installed"
needs_sm_build = unittest.skipUnless(SM_OPENSSL, NO_SM_BUILD)
NATIONAL = ("-ciphersuites", "TLS_SM4_GCM_SM3", "-groups", "curveSM2", "-sigalgs", "sm2sig_sm3")


class PipedClient(Client):
    """A client whose socket is the standard input and output of `openssl s_client`."""

    def __init__(self, port: int, *options: object) -> None:
        self.version = 5
        self.input = bytearray()
        self.socket, other_end = socket.socketpair()
        self.socket.settimeout(PATIENCE)
        self.errors = tempfile.TemporaryFile()
        with other_end:
            self.process = subprocess.Popen(
                [SM_OPENSSL, "s_client", "-connect", f"127.0.0.1:{port}", "-brief", "-ign_eof",
                 "-nocommands", "-verify_return_error", *map(str, options)],
                stdin=other_end.fileno(), stdout=other_end.fileno(), stderr=self.errors)

    def report(self) -> str:
        """What s_client has printed about the handshake."""
        return os.pread(self.errors.fileno(), 1 << 16, 0).decode(errors="replace")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.socket.close()
        self.errors.close()
