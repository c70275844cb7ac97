"""The things outside the build that a test can name in NEEDS or WANTS.

Any other name is a target of the build.
"""

import dataclasses
import pathlib
from collections.abc import Callable, Iterable

from scripts.testing import fetchers


@dataclasses.dataclass(frozen=True)
class Need:
    packages: tuple[str, ...] = ()  # of Debian
    #: A test that starts one of these must declare the need.
    programs: tuple[str, ...] = ()
    implies: tuple[str, ...] = ()
    #: Fetches or checks the rest for a build folder, or raises Unavailable.
    prepare: Callable[[pathlib.Path], None] | None = None
    #: A folder with a pom.xml, whose libraries come from Maven Central.
    java_project: str = ""


def debian(packages: str, programs: str = "", implies: str = "") -> Need:
    return Need(tuple(packages.split()), tuple(programs.split()), tuple(implies.split()))


def pypi(*packages: str, implies: str = "") -> Need:
    """Libraries that requirements.txt lists, and Debian's packages beside them."""
    return Need(packages, implies=tuple(implies.split()),
                prepare=lambda _: fetchers.from_pypi("requirements.txt", "build/python"))


def toolchain(*programs: str, checked: str) -> Need:
    return Need(programs=programs, prepare=lambda _: fetchers.check_toolchain(checked.split()))


def maven(folder: str, *implies: str) -> Need:
    return Need(implies=("java", *implies), java_project=folder,
                prepare=lambda _: fetchers.from_maven(folder))


NEEDS = {
    # The machine.
    "cluster": Need(),  # several brokers at once, so ctest reserves more processors
    "root": Need(prepare=lambda _: fetchers.check_root()),
    "open_files": Need(prepare=lambda _: fetchers.check_open_files(4096)),
    # Libraries and tools.
    "arm64": Need(programs=("qemu-aarch64",), prepare=lambda _: fetchers.arm64_programs()),
    "boost_test": debian("libboost-testVERSION-dev"),
    "cryptography": pypi(),
    "curl": debian("curl"),
    "git": debian("git"),
    "helm": Need(programs=("helm",), prepare=lambda _: fetchers.HELM.fetch()),
    "grpcio": pypi("protobuf-compiler"),
    "java": toolchain("java", "javac", "mvn", checked="javac mvn"),
    "json_schema_suite": debian("json-schema-test-suite"),
    "jwt": pypi(implies="cryptography"),
    "librdkafka": Need(prepare=fetchers.private_librdkafka),
    "mkdocs": pypi(implies="npm"),
    "node": toolchain("node", checked="node"),
    "npm": Need(programs=("npm",), implies=("node",)),
    "oathtool": debian("oathtool", "oathtool"),
    "openssl": debian("openssl"),
    "package_tools": debian("dpkg-dev gzip binutils systemd lintian logrotate man-db libseccomp2 "
                            "libsasl2-modules-gssapi-mit shellcheck", "lintian systemd-analyze"),
    "promtool": debian("prometheus", "promtool"),
    "python_linters": pypi(),
    "rpm": debian("rpm", "rpm rpmbuild"),
    "schemathesis": Need(prepare=lambda _: fetchers.from_pypi(
        "tests/admin/schemathesis.txt", "build/schemathesis")),
    "shells": debian("zsh fish man-db", "zsh fish"),
    "typescript": Need(programs=("tsc",), implies=("npm",), prepare=lambda _: fetchers.from_npm(
        "scripts/typescript", "build/typescript")),
    "yaml": pypi(),
    # Clients.
    "aws_sdks": Need(implies=("npm",), prepare=lambda _: fetchers.aws_sdks()),
    "bearssl": debian("libbearssl-dev"),
    "browser": debian("chromium", "chromium"),
    "browserify": debian("node-browserify", "browserify", "node"),
    "java_clients": maven("tests/clients/java"),
    "libpaho": debian("libpaho-mqtt-dev"),
    "mbedtls": debian("libmbedtls-dev"),
    "mosquitto_clients": debian("mosquitto-clients", "mosquitto_pub mosquitto_sub"),
    "mqttjs": debian("node-mqtt", implies="node"),
    "mqttjs_from_npm": Need(implies=("npm",), prepare=lambda _: fetchers.from_npm(
        "tests/clients/mqttjs", "build/mqttjs")),
    "paho_go": Need(prepare=lambda _: fetchers.from_go_proxy("tests/clients/go")),
    "paho_java": maven("tests/docs/java"),
    "paho_python": pypi(),
    # Servers.
    "cfssl": debian("golang-cfssl", "cfssl"),
    "grpc_java": maven("tests/auth/hooks/java"),
    "haproxy": debian("haproxy", "haproxy"),
    "influxdb": debian("influxdb", "influxd"),
    "iotdb": maven("tests/rules/sinks/iotdb", "root"),
    "kafka": maven("tests/support/kafka"),
    "kerberos": debian("krb5-kdc krb5-admin-server libsasl2-modules-gssapi-mit", "krb5kdc"),
    "keycloak": maven("tests/admin/dashboard/keycloak"),
    "kubernetes": Need(("iproute2",), ("kube-apiserver",), implies=("root", "curl", "helm"),
                       prepare=lambda _: fetchers.KUBERNETES.fetch()),
    "ldap": debian("slapd ldap-utils", "slapd"),
    "mariadb": debian("mariadb-server", "mariadbd"),
    "mosquitto": debian("mosquitto", "mosquitto mosquitto_passwd"),
    "mysql": Need(programs=("mysqld",), implies=("mariadb",),  # for its client
                  prepare=lambda _: fetchers.MYSQL.fetch()),
    "oceanbase": Need(("iproute2",), ("seekdb",), implies=("root", "mariadb"),  # for its client
                      prepare=lambda _: fetchers.from_pypi(
                          "tests/support/targets/oceanbase.txt", "build/oceanbase")),
    "postgresql": debian("postgresql", "postgres"),
    "rabbitmq": debian("rabbitmq-server", "rabbitmq-server"),
    "redis": debian("redis-server", "redis-server"),
    "rocketmq": maven("tests/support/rocketmq", "root"),
    "seaweedfs": Need(programs=("weed",), prepare=lambda _: fetchers.SEAWEEDFS.fetch()),
    "softhsm": debian("softhsm2 opensc", "softhsm2-util pkcs11-tool"),
    "vault": Need(programs=("vault",), prepare=lambda _: fetchers.VAULT.fetch()),
}


def with_implied(names: Iterable[str]) -> list[str]:
    """Returns the names without repetitions, each after the needs that it implies."""
    found: list[str] = []
    for name in names:
        found += [*with_implied(NEEDS[name].implies if name in NEEDS else ()), name]
    return list(dict.fromkeys(found))


def names_in(variable: str) -> list[str]:
    """Reads the value of TROUPE_TEST_NEEDS or TROUPE_TEST_WANTS, which cmake/Tests.cmake sets."""
    return with_implied(x for x in variable.split(",") if x)
