"""The link of `[move]`: which messages cross, and what happens when a broker fails."""

import json
import pathlib
import signal
import tempfile
import unittest

from tests.support.api import Api, administrator
from tests.support.broker import SIXTEEN_SHARDS, Broker, ConfiguredBroker, troupe
from tests.support.broker_pair import EMQX, LINK, OtherBroker, linked_broker
from tests.support.client import Client
from tests.support.cluster import Cluster
from tests.support.packets import PUBACK, acknowledgement, publish_packet, read_publish, string
from tests.support.targets.threaded_server import web_server
from tests.support.tenants import listeners_of
from tests.support.tiers import long_tier
from tests.support.tls_files import TlsFiles
from tests.support.waiting import eventually

RETAIN_AS_PUBLISHED = 8
GAP = "source_gap:" + LINK


def alarms(broker):
    return {x["name"]: x["message"] for x in broker.ask("alarms")}


class LinkCase(unittest.TestCase):
    def other(self, *settings, **more):
        return self.enterContext(OtherBroker(*settings, **more))

    def linked(self, other, *settings, **more):
        return self.enterContext(linked_broker(other, *settings, **more))

    def client(self, port, name, *filters, **more):
        made = self.enterContext(Client(port)).connect(name, **more)
        for each in filters:
            made.subscribe(each, 1 | RETAIN_AS_PUBLISHED)
        return made

    def send(self, port, *messages):
        with Client(port) as sender:
            sender.connect("backend")
            for topic, payload in messages:
                self.assertIn(sender.publish_acked(topic, payload), (0, 0x10))

    def expect(self, reader, *messages):
        self.assertEqual(reader.take(len(messages)), list(messages))

    def skipped(self, broker):
        with Api(broker) as api:
            return api.get(f"/actions/{LINK}/metrics")["metrics"]["skipped"]


class Messages(LinkCase):
    def test_linked_topics_cross_once_and_in_order_and_others_do_not(self):
        other = self.other()
        broker = self.linked(other, topics=["cmd/#", "cfg/+"])
        here = self.client(broker.port, "here", "cmd/#", "cfg/+", "data/#")
        there = self.client(other.port, "there", "cmd/#", "cfg/+", "data/#")
        commands = [(("cmd/a", "cfg/a", "cmd/b")[i % 3], b"\xff%d" % i) for i in range(150)]
        for port, near, far in ((broker.port, here, there), (other.port, there, here)) * 2:
            self.send(port, ("data/a", b"reading"), *commands)
            self.expect(near, ("data/a", b"reading"), *commands)
            self.expect(far, *commands)

    def test_properties_and_the_retain_flag_cross_in_both_directions(self):
        other = self.other()
        broker = self.linked(other)
        kept = [b"\x01\x01", b"\x03" + string("text/plain"), b"\x08" + string("reply/7"),
                b"\x09" + string(b"\0\xff"), b"\x26" + string("k") + string("v")]
        for name, near, far in (("a", broker, other), ("b", other, broker)):
            reader = self.client(far.port, "reader", "cmd/kept/" + name)
            sender = self.client(near.port, "backend")
            sender.send_data(publish_packet(5, "cmd/kept/" + name, b"open", 1, retain=True,
                                            properties=b"\x02\0\0\1\x7f" + b"".join(kept)))
            sender.expect(PUBACK)
            message = read_publish(5, *reader.receive()[1:])
            reader.send_data(acknowledgement(PUBACK, message.identifier))
            self.assertEqual((message.payload, message.qos, message.retain), (b"open", 1, True))
            for each in (*kept, b"\x02\0\0\1"):
                self.assertIn(each, message.properties)
            sender.publish_acked("cmd/kept/" + name, retain=True)
            self.expect(reader, ("cmd/kept/" + name, b""))

    def test_retained_messages_of_the_other_broker_are_not_delivered_as_new_ones(self):
        other = self.other()
        sender = self.client(other.port, "old backend")
        sender.publish_acked("cmd/old", b"unlock", retain=True)
        broker = self.linked(other)
        reader = self.client(broker.port, "reader", "cmd/#")
        self.send(other.port, ("cmd/a", b"new"))
        self.expect(reader, ("cmd/a", b"new"))
        sender.publish_acked("cmd/old", retain=True)

    def test_a_message_with_the_mark_stays_at_the_other_broker(self):
        other = self.other()
        reader = self.client(self.linked(other).port, "reader", "cmd/#")
        sender = self.client(other.port, "hand-over")
        sender.send_data(publish_packet(
            5, "cmd/a", b"marked", 1,
            properties=b"\x26" + string("troupe-origin") + string("troupe-move")))
        sender.expect(PUBACK)
        sender.publish_acked("cmd/a", b"plain")
        self.expect(reader, ("cmd/a", b"plain"))

    def test_a_probe_is_answered_only_when_the_earlier_messages_are_stored(self):
        other = self.other()
        broker = self.linked(other, SIXTEEN_SHARDS)
        self.client(broker.port, "sleeper", "cmd/#", clean=False, expiry=600).socket.close()
        prober = self.client(other.port, "prober", "$troupe-move/probe/7")
        commands = {(f"cmd/{i}", b"x") for i in range(300)}
        broker.process.send_signal(signal.SIGSTOP)
        self.send(other.port, *commands, ("$troupe-move/probe", b"cmd/0 elsewhere"),
                  ("$troupe-move/probe", b"$troupe-move/probe/7 token"))
        broker.process.send_signal(signal.SIGCONT)
        self.expect(prober, ("$troupe-move/probe/7", b"$troupe-move/probe/7 token"))
        broker.end(signal.SIGKILL)
        unlinked = self.enterContext(Broker(data_dir=broker.data_dir))
        sleeper = self.client(unlinked.port, "sleeper", clean=False, expiry=600)
        self.assertEqual(set(sleeper.take(300)), commands)

    def test_the_topics_of_a_tenant_stay_here(self):
        other = self.other()
        broker = self.linked(other, *listeners_of("north"))
        with Api(broker, administrator(broker)) as api:
            api.post("/mt/ns/north", status=204)
        there = self.client(other.port, "there", "cmd/#", "north/#")
        self.send(broker.port_of("tcp:north"), ("cmd/a", b"the tenant's"))
        self.send(broker.port, ("cmd/a", b"the head office's"))
        self.expect(there, ("cmd/a", b"the head office's"))

    def test_two_brokers_that_both_have_a_link_do_not_loop(self):
        other = self.other(is_troupe=True)
        broker = self.linked(other)
        other.settings += (f"move.server=127.0.0.1:{broker.port}", "move.topics=cmd/#",
                           f"move.api=http://127.0.0.1:{broker.http_port}",
                           f"move.api_key={administrator(broker)}")
        other.restart()
        other.wait_for_link()
        eventually(lambda: len(broker.ask("subscriptions")) == 2)
        reader = self.client(broker.port, "reader", "cmd/#")
        self.send(broker.port, ("cmd/a", b"first"))
        self.expect(reader, ("cmd/a", b"first"), ("cmd/a", b"first"))
        for turn in range(5):
            self.send(other.port, ("cmd/b", b"%d" % turn))
            self.expect(reader, ("cmd/b", b"%d" % turn), ("cmd/b", b"%d" % turn))

    @long_tier
    def test_both_connections_can_use_tls(self):
        files = TlsFiles(self.enterContext(tempfile.TemporaryDirectory()))
        other = self.other(*files.settings("ssl.default"), "listeners.ssl.default.enable=true",
                           "https.enable=true", "https.bind=127.0.0.1:0",
                           f"https.ssl_options.certfile={files.certificate}",
                           f"https.ssl_options.keyfile={files.key}", is_troupe=True)
        broker = self.linked(other, f"move.ssl.cacertfile={files.ca}",
                             f"move.server=mqtts://localhost:{other.troupe.port_of('ssl:default')}",
                             f"move.api=https://localhost:{other.troupe.port_of('https')}/")
        there = self.client(other.port, "there", "cmd/#")
        self.send(broker.port, ("cmd/a", b"x"))
        self.expect(there, ("cmd/a", b"x"))
        with Api(broker) as api:
            eventually(lambda: "queuing" in api.get(f"/sources/{LINK}/metrics")["metrics"])
            self.assertEqual(api.get(f"/sources/{LINK}")["status"], "connected")


class Failures(LinkCase):
    def test_commands_wait_for_the_other_broker_through_a_crash_of_this_one(self):
        other = self.other(is_troupe=True)
        broker = self.linked(other)
        self.client(other.port, "sleeper", "cmd/#", clean=False, expiry=600).socket.close()
        other.kill()
        commands = [(f"cmd/{i % 7}", b"%d" % i) for i in range(200)]
        self.send(broker.port, *commands)
        broker.end(signal.SIGKILL)
        other.restart()
        self.linked(other, data_dir=broker.data_dir)
        self.expect(self.client(other.port, "sleeper", clean=False, expiry=600), *commands)

    @long_tier
    def test_a_session_that_the_other_broker_has_ended_raises_source_gap(self):
        other = self.other()
        broker = self.linked(other)
        other.end_sessions()
        eventually(lambda: "lost or ended" in alarms(broker).get(GAP, ""))

    def test_dropped_messages_raise_source_gap_once_even_if_this_broker_was_down(self):
        row, asked = {"mqueue_len": 0, "mqueue_dropped": 0}, []

        def answer(request):
            asked.append(request.target)
            return 200, json.dumps({"code": 0, "data": [row]})
        api = f"move.api=http://127.0.0.1:{self.enterContext(web_server(answer)).port}"
        other = self.other()
        broker = self.linked(other, api)

        def restart(dropped):
            broker.end()
            row["mqueue_dropped"] = dropped
            asked.clear()
            return self.linked(other, api, data_dir=broker.data_dir)
        broker = restart(2000)
        eventually(lambda: "dropped 2000 messages" in alarms(broker).get(GAP, ""))
        self.assertRegex(asked[0], "^/api/v4/clients/troupe-move-[0-9a-f]{16}$")
        broker = restart(2000)
        eventually(lambda: len(asked) >= 2)
        self.assertNotIn("source.gap", broker.log())
        row["mqueue_dropped"] = 2003
        eventually(lambda: "dropped 3 messages" in alarms(broker).get(GAP, ""))

    @unittest.skipUnless(EMQX, "only EMQX drops messages of a durable session")
    def test_an_overflow_of_the_queue_in_emqx_raises_source_gap(self):
        other = self.other()
        limited = f"move.server=127.0.0.1:{other.port}"
        broker = self.linked(other, limited)
        broker.end()
        self.send(other.port, *[("cmd/a", b"x")] * 1500)
        broker = self.linked(other, limited, data_dir=broker.data_dir)
        eventually(lambda: "has dropped" in alarms(broker).get(GAP, ""))

    @long_tier
    def test_a_wrong_api_key_is_reported_while_messages_flow(self):
        other = self.other()
        broker = self.linked(other, "move.api_key=nobody:wrong-secret")
        with Api(broker) as api:
            eventually(lambda: "check move.api_key" in str(api.get(f"/sources/{LINK}")))
        reader = self.client(broker.port, "reader", "cmd/#")
        self.send(other.port, ("cmd/a", b"x"))
        self.expect(reader, ("cmd/a", b"x"))

    @long_tier
    def test_a_cluster_loses_no_command_with_any_of_its_nodes(self):
        other = self.other()
        cluster = self.enterContext(Cluster(SIXTEEN_SHARDS, *other.link_settings(), edges=1))
        other.wait_for_link()
        edge = cluster.edges[0]
        here = self.client(edge.port, "here", "cmd/here/#", clean=False, expiry=600)
        there = self.client(other.port, "there", "cmd/there/#", clean=False, expiry=600)
        for node in cluster.storing:
            for port, reader, side in ((other.port, here, "here"), (edge.port, there, "there")):
                topics = [f"cmd/{side}/{node.name}{i}" for i in range(10)]
                commands = [(topic, b"%d" % i) for i in range(10) for topic in topics]
                self.send(port, *commands[:50])
                if node.runs():
                    node.kill()
                self.send(port, *commands[50:])
                firsts = {}
                while not firsts.keys() >= set(commands):
                    firsts.setdefault(reader.take(1)[0])
                for topic in topics:
                    self.assertEqual([x for x in firsts if x[0] == topic],
                                     [x for x in commands if x[0] == topic])
            node.restart()
        self.assertNotIn("source.gap", cluster.log())


class Settings(LinkCase):
    def section(self, other, topics):
        return (f'[move]\nserver = "127.0.0.1:{other.link_port}"\ntopics = {json.dumps(topics)}\n'
                f'api = "http://127.0.0.1:{other.http_port}"\napi_key = "{other.key}"\n')

    def test_a_reload_adds_changes_and_removes_the_link(self):
        other = self.other()
        broker = self.enterContext(ConfiguredBroker("", http=True))
        reader = self.client(broker.port, "reader", "cmd/#", "cfg/#")
        broker.reload(self.section(other, ["cmd/a/#", "cfg/#"]))
        other.wait_for_link("cfg/#")
        broker.reload(self.section(other, ["cmd/#"]))
        with other.api() as api:
            eventually(lambda: {x["topic"] for x in api.data("/subscriptions")}
                       == {"cmd/#", "$troupe-move/probe"})
        self.send(other.port, ("cfg/a", b"0"), ("cmd/a/1", b"1"), ("cmd/b", b"2"))
        self.expect(reader, ("cmd/a/1", b"1"), ("cmd/b", b"2"))
        self.assertNotIn(GAP, alarms(broker))
        broker.reload("")
        with Api(broker) as api:
            eventually(lambda: api.get("/connectors") == [])

    def secret_file(self, text):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "secret"
        file.write_text(text)
        return file

    def add_user(self, other, name="troupe"):
        with Api(other, other.key) as api:
            api.post("/authentication/password_based:built_in_database/users",
                     {"user_id": name, "password": "right"}, 201)

    @long_tier
    def test_a_reload_applies_corrected_files_of_the_password_and_the_api_key(self):
        other = self.other("allow_anonymous=true", is_troupe=True)
        self.add_user(other)
        password, key = self.secret_file("wrong"), self.secret_file("nobody:wrong")
        broker = self.enterContext(Broker(*other.link_settings(
            username="troupe", password=f"file://{password}", api_key=f"file://{key}"), http=True))
        api = self.enterContext(Api(broker))
        eventually(lambda: "next login" in str(api.get(f"/connectors/{LINK}")))
        password.write_text("right")
        broker.ask("reload")
        other.wait_for_link()
        eventually(lambda: "check move.api_key" in str(api.get(f"/sources/{LINK}")))
        key.write_text(other.key)
        broker.ask("reload")
        eventually(lambda: api.get(f"/sources/{LINK}")["status"] == "connected")
        reader = self.client(broker.port, "reader", "cmd/#")
        self.send(other.port, ("cmd/a", b"x"))
        self.expect(reader, ("cmd/a", b"x"))
        self.assertNotIn("check move.api_key", str(api.get(f"/sources/{LINK}")))

    def test_a_reload_lets_any_connector_log_in_again_with_its_current_file(self):
        other = self.other(is_troupe=True)
        self.add_user(other, "somebody")
        password = self.secret_file("right")
        broker = self.enterContext(Broker(http=True))
        api = self.enterContext(Api(broker, administrator(broker)))
        api.post("/connectors", {"type": "mqtt", "name": "x", "server": f"127.0.0.1:{other.port}",
                                 "username": "troupe", "password": f"file://{password}"}, 201)

        def wait_for(text):
            eventually(lambda: text in str(api.get("/connectors/mqtt:x")),
                       lambda: api.get("/connectors/mqtt:x"))
        wait_for("next login")
        self.add_user(other)
        broker.ask("reload")
        wait_for("'connected'")
        for text, state in (("wrong", "next login"), ("right", "'connected'")):
            password.write_text(text)
            broker.ask("reload")
            wait_for(state)

    def test_no_answer_or_log_has_the_secrets(self):
        other = self.other()
        broker = self.linked(other, "move.password=a-secret-password", "log.level=debug")
        with Api(broker, administrator(broker)) as api:
            shown = [api.get(x) for x in ("/connectors", "/sources", "/audit", "/configs/move")]
        text = json.dumps([shown, broker.log()])
        self.assertIn("troupe-move", text)
        self.assertNotIn("a-secret-password", text)
        self.assertNotIn(other.key, text)

    def test_a_wrong_section_is_refused_with_its_remedy(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "troupe.toml"

        def check(more="", **changes):
            section = {"server": "127.0.0.1:1", "api": "http://127.0.0.1:1", "api_key": "a:b",
                       "topics": ["cmd/#"], **changes}
            file.write_text("[move]\n" + "".join(
                f"{name} = {json.dumps(value)}\n" for name, value in section.items()) + more)
            return troupe("config", "check", "--config", file)
        for changes, words in [
                ({"server": ""}, "server: is missing"), ({"server": "a:b:c"}, "server"),
                ({"api": ""}, "api"), ({"api_key": "no-colon"}, "ID:SECRET"),
                ({"password": "file:///does/not/exist"}, "password"),
                ({"topics": []}, "1 to 64"), ({"topics": ["a/#/b"]}, "topic filter"),
                ({"topics": ["$share/g/a"]}, "begin with $"),
                ({"topics": ['a", "#']}, "topic filter"), ({"topics": ["#"]}, "every tenant"),
                ({"topics": ["+/cmd"]}, "every tenant"), ({"topics": ["a", "a/#"]}, "overlaps"),
                ({"topics": ["a/+/c", "a/b/+"]}, "overlaps"),
                ({"clientid_prefix": "a/#"}, "letters"),
                ({"more": "[rule_engine.rules.troupe-move]\nsql = 'SELECT * FROM \"t\"'"},
                 "rename")]:
            with self.subTest(changes):
                answer = check(**changes)
                self.assertNotEqual(answer.returncode, 0)
                self.assertIn(words, answer.stderr.partition("[move] ")[2])
                self.assertNotIn("no-colon", answer.stderr)
        for changes in ({"topics": ["+/cmd"], "all_tenants": True},
                        {"topics": ["a", "a/+", "a/+/b/#", "a/b/c", "指令/it's"]}):
            self.assertEqual((answer := check(**changes)).returncode, 0, answer.stderr)


if __name__ == "__main__":
    unittest.main()
