"""Random configurations of EMQX and Mosquitto, with models of what those brokers allow.

The models follow the brokers' own documentation and share nothing with the importer. Where a
decision depends on something outside the files, such as a plugin or a database, they refuse.
"""

import base64
import dataclasses
import hashlib
import ipaddress
import json
import random
import re
from typing import Any

TOPICS = ["a", "a/b", "a/ann", "a/dev-1", "a/north/x", "b/secret", "ann/x", "$x/a", "a/%u",
          "a/127.0.0.1", "a/${clientid}"]
FILTERS = ["#", "a/#", "a/+", "+/b", "a/b", "b/secret", "a/ann", "$SYS/#", "$x/#", "$x/a"]


@dataclasses.dataclass(frozen=True)
class Visitor:
    client_id: str
    user: str | None
    password: str | None
    address: str = "127.0.0.1"
    site: str = ""  # a client attribute of EMQX

    @property
    def is_ordinary(self) -> bool:
        return self.user is not None and not re.search("[+#/]", self.client_id)


VISITORS = [Visitor("dev-1", "ann", "one", site="north"), Visitor("pc", "ann", "wrong"),
            Visitor("dev-22", "bob", "two", "127.0.0.2"), Visitor("pc+", "bob", "two"),
            Visitor("tv", "eve", "three", site="south"), Visitor("dev-3", None, None),
            Visitor("a/b", None, None, "127.0.0.2")]


def matches(topic_filter: str, topic: str) -> bool:
    """A wildcard in `topic` is an ordinary level, as in EMQX's check of a subscription."""
    wanted, levels = topic_filter.split("/"), topic.split("/")
    if topic.startswith("$") and wanted[0] in ("+", "#"):
        return False
    for index, level in enumerate(wanted):
        if level == "#":
            return index == len(wanted) - 1
        if index == len(levels) or level not in ("+", levels[index]):
            return False
    return len(wanted) == len(levels)


class Atom(str):
    """An Erlang atom."""


def erlang(term: Any) -> str:
    if isinstance(term, Atom):
        return f"'{term}'"
    if isinstance(term, (tuple, list)):
        items = ", ".join(map(erlang, term))
        return f"{{{items}}}" if isinstance(term, tuple) else f"[{items}]"
    return json.dumps(term)


def term(name: str, *values: Any) -> tuple[Any, ...]:
    return (Atom(name), *values)


ALL = Atom("all")
DATABASE = {"mechanism": "password_based", "backend": "built_in_database"}


class Emqx:
    """`portable` configurations use only what this broker has too."""

    name = "emqx"
    users = {"ann": "one", "bob": "two"}

    def __init__(self, dice: random.Random, portable: bool) -> None:
        self.dice, self.portable = dice, portable
        self.listeners = {name: self.listener(port)
                          for port, name in enumerate(("default", "inner", "outer"), 1883)}
        self.chain = self.authenticators() if dice.random() < 0.6 else []
        self.sources = [self.source() for _ in range(dice.randint(1, 2))]
        self.no_match = dice.choice(["allow", "deny"])
        self.extra = self.pick([{}] * 18, [
            {"plugins": {"states": [{"name_vsn": "gate-1.0", "enable": True}]}},
            {"allow_anonymous": False}])

    def pick(self, portable: list[Any], foreign: list[Any]) -> Any:
        return self.dice.choice(portable if self.portable else portable + foreign)

    def authenticators(self) -> Any:
        jwt = {"mechanism": "jwt", "secret": "s"}
        return self.pick([[DATABASE], [DATABASE, jwt], [{**jwt, "enable": False}, DATABASE]] * 2,
                         [[jwt], [jwt, DATABASE], [{**DATABASE, "user_id_type": "clientid"}],
                          [{**DATABASE, "precondition": "false"}]])

    def listener(self, port: int) -> Any:
        more = self.pick(
            [{}, {}, {}, {"zone": "z"}, {"enable_authn": False}, {"enable": False}, None],
            [{"authentication": self.authenticators()}, {"authentication": [DATABASE]},
             {"access_rules": ["deny 127.0.0.2", "allow all"]},
             {"enable_authn": "quick_deny_anonymous"}, {"zone": "strict"}])
        return "marked_for_deletion" if more is None else {"bind": f"0.0.0.0:{port}", **more}

    def condition(self, depth: int = 0) -> Any:
        if depth < 2 and self.dice.random() < 0.25:
            kind = "or" if self.portable else self.dice.choice(["and", "or"])
            return term(kind, [self.condition(depth + 1) for _ in range(self.dice.randint(0, 2))])
        return self.pick(
            [ALL, ALL, ALL, term("username", "ann"), term("clientid", "dev-22"),
             term("username", term("re", "^(ann|eve)$")), term("user", term("re", "^bob$")),
             term("clientid", term("re", r"^dev-\d$")), term("ipaddr", "127.0.0.2"),
             term("ipaddrs", []), term("ipaddrs", ["127.0.0.0/31", "10.0.0.0/8"]),
             term("security_profile", Atom("hardened"))],
            [term("client_attr", "site", "north"), term("zone", "z"),
             term("listener", "tcp:inner"), term("listener", term("re", "er$")),
             term("clientid", term("re", "^(?!dev)"))])

    def rule(self) -> tuple[Any, ...]:
        permission = Atom(self.dice.choice(["allow", "deny"]))
        if self.dice.random() < 0.1:
            return permission, self.dice.choice([ALL, term("security_profile", Atom("legacy"))])
        action = self.dice.choice(
            [ALL, ALL, ALL, Atom("publish"), Atom("subscribe"), term("all", [term("qos", 0)]),
             term("all", [term("retain", True)]), term("publish", [term("qos", [])])])
        topics = [self.pick(
            [*FILTERS, "a/${username}", "a/${clientid}", term("eq", "#")],
            ["a/${client_attrs.site}/#", "${client_attrs.site}/x", "a/${peerhost}", "a/%u",
             term("eq", "a/${clientid}"), "${username}/#"]) for _ in range(self.dice.randint(1, 3))]
        return permission, self.condition(), action, ALL if self.dice.random() < 0.2 else topics

    def source(self) -> dict[str, Any]:
        rules = {"type": "file", "terms": [self.rule() for _ in range(self.dice.randint(1, 6))]}
        return dict(self.pick([rules] * 8 + [{"type": "http", "enable": False}],
                              [{"type": "built_in_database"}, {"type": "http"},
                               {"type": "file", "path": "/nowhere/missing.conf"}]))

    def files(self) -> dict[str, str]:
        sources = [{"type": "file", "rules": "".join(erlang(x) + ".\n" for x in source["terms"])}
                   if "terms" in source else source for source in self.sources]
        conf = {"listeners": {"tcp": self.listeners}, "authentication": self.chain,
                "zones": {"strict": {"mqtt": {"use_username_as_clientid": True}}},
                "authorization": {"no_match": self.no_match, "sources": sources}, **self.extra}
        files = {"emqx.conf": "".join(f"{k} = {json.dumps(v)}\n" for k, v in conf.items())}
        if self.owner_of_users():
            files["users.csv"] = "user_id,password_hash,salt\n" + "".join(
                f"{name},{hashlib.sha256(f'salt{password}'.encode()).hexdigest()},salt\n"
                for name, password in self.users.items())
        return files

    def live(self) -> dict[str, Any]:
        return {name: x for name, x in self.listeners.items() if isinstance(x, dict)}

    def owner_of_users(self) -> str | None:
        """Each chain has a database of its own. The export is that of the first."""
        chains = {"global": self.chain,
                  **{name: x.get("authentication", []) for name, x in self.live().items()}}
        return next((name for name, chain in chains.items()
                     if any(x.get("backend") for x in chain)), None)

    def listener_at(self, port: int) -> str | None:
        return next((name for name, x in self.live().items()
                     if x["bind"].endswith(f":{port}") and x.get("enable", True)), None)

    def ports(self) -> list[int]:
        return [port for port in (1883, 1884, 1885) if self.listener_at(port)]

    def admits(self, port: int, who: Visitor) -> bool:
        name = self.listener_at(port)
        if name is None or self.extra:
            return False
        listener = self.listeners[name]
        if "access_rules" in listener and who.address == "127.0.0.2":
            return False
        if who.user is None and (listener.get("enable_authn") == "quick_deny_anonymous"
                                 or listener.get("zone") == "strict"):
            return False
        chain = [x for x in listener.get("authentication", self.chain) if x.get("enable", True)]
        if listener.get("enable_authn") is False or not chain:
            return True
        owner = name if "authentication" in listener else "global"
        chain = [x for x in chain if x["mechanism"] != "jwt"]  # No visitor has a token.
        return (chain[:1] == [DATABASE] and owner == self.owner_of_users()
                and who.user in self.users and self.users[who.user] == who.password)

    def selects(self, condition: Any, name: str, who: Visitor) -> bool:
        if condition == ALL:
            return True
        kind, value = condition[0], condition[-1]
        if kind in ("and", "or"):
            results = [self.selects(x, name, who) for x in value]
            return all(results) if kind == "and" else any(results)
        if kind in ("ipaddr", "ipaddrs"):
            return any(ipaddress.ip_address(who.address) in ipaddress.ip_network(x)
                       for x in ([value] if kind == "ipaddr" else value))
        actual = {"username": who.user, "user": who.user, "clientid": who.client_id,
                  "client_attr": who.site or None, "listener": f"tcp:{name}",
                  "zone": self.listeners[name].get("zone", "default"),
                  "security_profile": "legacy"}[kind]
        if isinstance(value, tuple):
            return actual is not None and bool(re.search(value[1], actual))
        return bool(actual == value)

    @staticmethod
    def covers(pattern: Any, who: Visitor, topic: str) -> bool:
        if isinstance(pattern, tuple):
            return bool(pattern[1] == topic)
        for name, value in (("username", who.user), ("clientid", who.client_id),
                            ("client_attrs.site", who.site)):
            if "${" + name + "}" in pattern:
                if not value or re.search("[+#/]", value):
                    return False
                pattern = pattern.replace("${" + name + "}", value)
        return matches(pattern, topic)

    def decide(self, port: int, who: Visitor, action: str, topic: str, qos: int,
               retain: bool) -> bool:
        name = self.listener_at(port)
        assert name
        if self.listeners[name].get("zone") == "strict":
            who = dataclasses.replace(who, client_id=who.user or "")
        for source in self.sources:
            if not source.get("enable", True):
                continue
            if "terms" not in source:
                return False
            for rule in source["terms"]:
                permission, condition, what, topics = (*rule, ALL, ALL)[:4]
                verb, options = (what[0], dict(what[1])) if isinstance(what, tuple) else (what, {})
                levels = options.get("qos", [0, 1, 2])
                if (verb in ("all", action)
                        and qos in (levels if isinstance(levels, list) else [levels])
                        and (action == "subscribe" or options.get("retain", retain) == retain)
                        and self.selects(condition, name, who)
                        and (topics == ALL or any(self.covers(x, who, topic) for x in topics))):
                    return bool(permission == "allow")
        return self.no_match == "allow"

    def may_publish(self, port: int, who: Visitor, topic: str, retain: bool) -> bool:
        return self.decide(port, who, "publish", topic, 1, retain)

    def may_subscribe(self, port: int, who: Visitor, topic_filter: str, qos: int) -> bool:
        return self.decide(port, who, "subscribe", topic_filter, qos, False)


class Mosquitto:
    """`portable` configurations use only what this broker has too."""

    name = "mosquitto"
    passwords = {"first": {"ann": "one", "bob": "two"}, "second": {"eve": "three", "ann": "4"},
                 "empty": {}}

    def __init__(self, dice: random.Random, portable: bool) -> None:
        self.dice, self.portable = dice, portable
        self.per_listener = not portable and dice.random() < 0.7
        self.shared = {} if self.per_listener else self.security()
        self.shared.update(self.pick([{}] * 15, [
            {"global_plugin": "/usr/lib/gate.so"}, {"clientid_prefixes": "dev-"},
            {"include_dir": "/nowhere/conf.d"}]))
        self.listeners = {port: {
            **(self.security() if self.per_listener else {}),
            **self.pick([{}] * 4, [{"mount_point": "ann/"}, {"mount_point": "a/"},
                                   {"use_username_as_clientid": "true # one session each"}])}
            for port in (1883, 1884, 1885)}
        self.acls = {name: self.acl() for name in ("acl1", "acl2")}

    def pick(self, portable: list[Any], foreign: list[Any]) -> Any:
        return self.dice.choice(portable if self.portable else portable + foreign)

    def security(self) -> dict[str, str]:
        options = {"allow_anonymous": self.dice.choice(["true", "true", "false", None]),
                   "password_file": self.pick(["first", "first", None],
                                              ["second", "empty", "missing"]),
                   "acl_file": self.pick(["acl1", "acl1", "acl2", None], ["lost"]),
                   "plugin": self.pick([None] * 15, ["/usr/lib/dynsec.so"])}
        return {key: value for key, value in options.items() if value}

    def acl(self) -> list[tuple[str | None, str, str]]:
        """Lines of a user, of None for anonymous clients, or of "pattern"."""
        return [(owner, self.dice.choice(["read", "write", "readwrite", "readwrite", "deny"]),
                 self.pick(FILTERS + (["a/%u", "%u/#", "a/%c", "%u/b/#"] * 2
                                      if owner == "pattern" else []),
                           ["a/${clientid}", "ann/#", "ann/$x/a"]))
                for owner in (None, "ann", "bob", "pattern")
                for _ in range(self.dice.randint(0, 4))]

    def files(self) -> dict[str, str]:
        def lines(options: dict[str, str]) -> str:
            return "".join(f"{key} {value}\n" for key, value in options.items())

        def entry(password: str) -> str:
            digest = hashlib.sha512(password.encode() + b"twelve bytes").digest()
            return "$6$" + "$".join(base64.b64encode(x).decode() for x in (b"twelve bytes", digest))

        files = {"mosquitto.conf": f"per_listener_settings {str(self.per_listener).lower()}\n"
                 + lines(self.shared)
                 + "".join(f"listener {port}\n" + lines(x) for port, x in self.listeners.items())}
        for name, users in self.passwords.items():
            files["beside/" + name] = "".join(f"{k}:{entry(v)}\n" for k, v in users.items())
        for name, acl in self.acls.items():
            files["beside/" + name] = "".join(
                f"pattern {access} {topic}\n" if owner == "pattern"
                else (f"user {owner}\n" if owner else "") + f"topic {access} {topic}\n"
                for owner, access, topic in acl)
        return files

    def ports(self) -> list[int]:
        return list(self.listeners)

    def admits(self, port: int, who: Visitor) -> bool:
        options = {**self.shared, **self.listeners[port]}
        if ({"plugin", "global_plugin", "include_dir"} & set(options)
                or not who.client_id.startswith(options.get("clientid_prefixes", ""))
                or ("use_username_as_clientid" in options and who.user is None)):
            return False
        if who.user is None or "password_file" not in options:
            return options.get("allow_anonymous") == "true"
        return self.passwords.get(options["password_file"], {}).get(who.user) == who.password

    def decide(self, port: int, who: Visitor, access: str, topic: str) -> bool:
        options = {**self.shared, **self.listeners[port]}
        if "acl_file" not in options:
            return True
        client_id = (who.user or "") if "use_username_as_clientid" in options else who.client_id
        topic = options.get("mount_point", "") + topic
        acl = self.acls.get(options["acl_file"], [])
        own = [(kind, text) for owner, kind, text in acl if owner == who.user]
        patterns = [(kind, text.replace("%c", client_id).replace("%u", who.user or ""))
                    for owner, kind, text in acl
                    if owner == "pattern" and (who.user or "%u" not in text)
                    and not re.search("[+#]", client_id)]
        for lines in (own, patterns):
            found = {kind for kind, text in lines if matches(text, topic)}
            if found & {"deny", access, "readwrite"}:
                return "deny" not in found
        return False

    def may_publish(self, port: int, who: Visitor, topic: str, retain: bool) -> bool:
        return self.decide(port, who, "write", topic)

    def may_subscribe(self, port: int, who: Visitor, topic_filter: str, qos: int) -> bool:
        """Mosquitto checks each message, so every topic within the filter has to be readable."""
        return all(self.decide(port, who, "read", topic)
                   for topic in (*TOPICS, "$SYS/a") if matches(topic_filter, topic))
