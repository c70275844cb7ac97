"""OpenLDAP's server, run from a configuration file of its own."""

import base64
import contextlib
import pathlib
from collections.abc import Mapping, Sequence

from scripts.free_ports import free_ports
from tests.support.targets.daemon import Daemon, listens, run
from tests.support.tls_files import TlsFiles

TEXT = "EQUALITY caseExactMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.15"
FLAG = "EQUALITY booleanMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.7 SINGLE-VALUE"
# The attributes that EMQX reads, below the enterprise number for examples (RFC 5612).
SCHEMA = f"""
attributetype ( 1.3.6.1.4.1.32473.1.1 NAME 'isEnabled' {FLAG} )
attributetype ( 1.3.6.1.4.1.32473.1.2 NAME 'isSuperuser' {FLAG} )
attributetype ( 1.3.6.1.4.1.32473.1.3 NAME 'mqttPublishTopic' {TEXT} )
attributetype ( 1.3.6.1.4.1.32473.1.4 NAME 'mqttSubscriptionTopic' {TEXT} )
attributetype ( 1.3.6.1.4.1.32473.1.5 NAME 'mqttPubSubTopic' {TEXT} )
attributetype ( 1.3.6.1.4.1.32473.1.6 NAME 'tns' {TEXT} )
attributetype ( 1.3.6.1.4.1.32473.1.7 NAME 'mqttAclRule' {TEXT} )
attributetype ( 1.3.6.1.4.1.32473.1.8 NAME 'mqttAclTtl' {TEXT} )
attributetype ( 1.3.6.1.4.1.32473.1.9 NAME 'clientIdOverride' {TEXT} )
objectclass ( 1.3.6.1.4.1.32473.2.1 NAME 'mqttUser' SUP top AUXILIARY
  MAY ( userPassword $ isEnabled $ isSuperuser $ mqttPublishTopic $ mqttSubscriptionTopic $
        mqttPubSubTopic $ tns $ mqttAclRule $ mqttAclTtl $ clientIdOverride ) )
"""


def ldif(dn: str, attributes: Mapping[str, str | Sequence[str]]) -> str:
    """One entry for `Slapd.add`. Its values may have any characters."""
    lines = [("dn", dn)] + [(name, value) for name, values in attributes.items()
                            for value in ([values] if isinstance(values, str) else values)]
    return "".join(f"{name}:: {base64.b64encode(value.encode()).decode()}\n"
                   for name, value in lines) + "\n"


class Slapd:
    """A directory with the entry SUFFIX, and `memberOf` for members of a `groupOfNames`.

    Like Active Directory, it accepts a bind with a DN and an empty password as anonymous.
    `port` is plain LDAP; `tls_port` is LDAPS with a certificate of the authority `tls.ca`.
    """

    SUFFIX = "dc=bank,dc=example"
    ADMIN = f"cn=admin,{SUFFIX}"
    PASSWORD = "s3cret-of-the-directory"

    def __init__(self, folder: pathlib.Path) -> None:
        """@param folder  comes from `scratch_folder`, and is given to the server's user"""
        self.folder = folder
        self.port, self.tls_port = free_ports(2)
        self.cleanup = contextlib.ExitStack()
        (folder / "entries").mkdir(parents=True)
        self.tls = TlsFiles(folder / "slapd-tls")
        configuration = folder / "slapd.conf"
        configuration.write_text(self.configuration())
        urls = f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port}"
        self.server = Daemon(["slapd", "-f", configuration, "-h", urls, "-d", "none"], folder,
                             lambda: listens(self.port))

    def configuration(self) -> str:
        return f"""
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
{SCHEMA}
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
allow bind_anon_dn
TLSCertificateFile {self.tls.certificate}
TLSCertificateKeyFile {self.tls.key}

database mdb
suffix "{self.SUFFIX}"
rootdn "{self.ADMIN}"
rootpw {self.PASSWORD}
directory {self.folder / "entries"}
overlay memberof
"""

    def start(self) -> None:
        """Call it once; `server.down()` stops the server for a while."""
        self.cleanup.enter_context(self.server)
        self.add(ldif(self.SUFFIX, {"objectClass": ["dcObject", "organization"],
                                    "dc": "bank", "o": "Bank"}))

    def stop(self) -> None:
        self.cleanup.close()

    def add(self, entries: str) -> None:
        """Applies LDIF as the administrator. An entry without `changetype` is added."""
        run(["ldapadd", "-x", "-H", f"ldap://127.0.0.1:{self.port}", "-D", self.ADMIN,
             "-w", self.PASSWORD], self.folder, entries)

    def __enter__(self) -> "Slapd":
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
