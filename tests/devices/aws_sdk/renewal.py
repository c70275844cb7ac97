"""Renews a certificate with the identity client of PyPI's `awsiotsdk`, and connects with it.

The one argument is a JSON object of options.
"""

import concurrent.futures
import json
import pathlib
import sys

from awscrt import mqtt, mqtt_request_response
from awsiot import iotidentity, mqtt_connection_builder

OPTIONS = json.loads(sys.argv[1])
TIMEOUT = 60


def read(option: str) -> str:
    return pathlib.Path(OPTIONS[option]).read_text()


def connect(certificate: str, key: str) -> mqtt.Connection:
    connection = mqtt_connection_builder.mtls_from_bytes(
        endpoint="localhost", port=OPTIONS["port"], client_id=OPTIONS["name"],
        cert_bytes=certificate.encode(), pri_key_bytes=key.encode(),
        ca_filepath=OPTIONS["caPath"], keep_alive_secs=300)
    connection.connect().result(TIMEOUT)
    return connection


def main() -> None:
    connection = connect(read("certPath"), read("keyPath"))
    identity = iotidentity.IotIdentityClientV2(connection, mqtt_request_response.ClientOptions(
        max_request_response_subscriptions=4, max_streaming_subscriptions=2,
        operation_timeout_in_seconds=TIMEOUT))

    def ask(csr: str) -> concurrent.futures.Future:
        return identity.create_certificate_from_csr(
            iotidentity.CreateCertificateFromCsrRequest(certificate_signing_request=csr))

    refusal = ask("no request").exception(TIMEOUT).modeled_error
    assert (refusal.status_code, refusal.error_code) == (400, "InvalidPayload"), refusal
    issued = ask(read("csrPath")).result(TIMEOUT)
    assert issued.certificate_id and issued.certificate_ownership_token, issued
    connection.disconnect().result(TIMEOUT)
    renewed = connect(issued.certificate_pem, read("newKeyPath"))
    renewed.disconnect().result(TIMEOUT)
    print("passed")


if __name__ == "__main__":
    main()
