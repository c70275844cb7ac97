"""How to break the broker so that it breaks one statement: mutations.py."""

import collections

# row: "mqtt5 3.1.2-3"; what: for people; edits: (file, search, replacement),
# where search stands once in the file; also: rows that state the same duty,
# or another one that cannot be kept without this.
Mutation = collections.namedtuple(
    "Mutation", "row what edits also", defaults=((),))

CONNECT = "protocol/decode_connect.cpp"
PUBLISH = "protocol/decode_publish.cpp"
CONTROL = "protocol/decode_control.cpp"
ENCODE = "protocol/encode_server.cpp"
LOGIN = "actors/clients/login/login.cpp"
LOGIN_CONNECT = "actors/clients/login/login_connect.cpp"
LOGIN_RUNNER = "actors/clients/login/login_runner.cpp"
EVICTION = "actors/clients/connection/connection_eviction.cpp"
PACKETS = "actors/clients/connection/packet_handler.cpp"
SUBSCRIBE = "actors/clients/session/subscription_handler.cpp"
DELIVERY_PACKETS = "actors/clients/session/delivery_packets.hpp"
PUBLISHER = "actors/clients/session/client_publisher.cpp"
PUBLISHER_SHARDS = "actors/clients/session/client_publisher_shards.cpp"

MUTATIONS = [
    Mutation(
        "mqtt5 3.3.4-2", "an overlap is delivered at the lowest QoS",
        [("actors/clients/delivery/router.cpp",
          "std::max<unsigned>(merged.options & 3U, x.options & 3U)",
          "std::min<unsigned>(merged.options & 3U, x.options & 3U)")],
        ["mqtt311 3.3.5-1"]),
    Mutation(
        "mqtt311 3.1.4-3",
        "Clean Session of a client that takes over is not heeded",
        [("shard/state/session_registry.cpp",
          "  wait(of, std::move(x));\n",
          "  if (live)\n    x.clean_start = false;\n"
          "  wait(of, std::move(x));\n")],
        ["mqtt5 3.1.4-4"]),
    Mutation(
        "mqtt5 4.12.0-1", "an unknown method is let in where others are known",
        [(LOGIN, "  if (how == methods.end())\n",
          "  if (how == methods.end() && !methods.empty())\n"
          "    return admit(at);\n"
          "  if (how == methods.end())\n")]),
    Mutation(
        "mqtt5 1.5.4-1", "surrogates pass in topic names",
        [(PUBLISH, "if (kind != text_kind::plain) [[unlikely]]",
          "if (kind != text_kind::plain\n"
          "      && !(version == protocol_version::mqtt_5_0\n"
          "           && out.topic.find('\\xED')\n"
          "                != std::string_view::npos))")]),
    Mutation(
        "mqtt31 CONNACK byte 1", "MQTT 3.1 gets Session Present, too",
        [(ENCODE, "version == protocol_version::mqtt_3_1 ? 0 : flags",
          "flags")]),
    Mutation(
        "mqtt31 SUBACK", "MQTT 3.1 gets a code for refused filters",
        [(SUBSCRIBE, "? reason_code::granted_qos_0",
          "? static_cast<reason_code>(0x03)")]),
    Mutation(
        "mqtt5 3.3.2-14", "a Response Topic may hold wildcards",
        [("protocol/properties.cpp",
          "return is_valid_topic_name(one.text) ? reason_code::success\n",
          "return true ? reason_code::success\n")]),
    Mutation(
        "mqtt311 4.3.3-2", "a repeated QoS 2 message is delivered again",
        [(PUBLISHER, "  switch (seen) {\n",
          "  if (seen == arrival::repeated\n"
          "      && owner.link().version() == protocol_version::mqtt_3_1_1) {\n"
          "    inbound_.reset();\n"
          "    seen = inbound(owner).classify(in.packet_identifier, in.digest);\n"
          "  }\n"
          "  switch (seen) {\n"),
         (PUBLISHER_SHARDS, "  if (once)\n",
          "  if (once && client.version() != protocol_version::mqtt_3_1_1)\n")]),
    Mutation(
        "mqtt311 3.1.2-20", "a password may be there without its flag",
        [(CONNECT, "  if (!body.complete())\n",
          "  if (body.failed()\n"
          "      || (!body.at_end()\n"
          "          && !(out.version == protocol_version::mqtt_3_1_1\n"
          "               && flags.user_name() && !flags.password())))\n")]),
    Mutation(
        "mqtt311 3.1.2-8", "a client closed for a bad PINGREQ loses its will",
        [(PACKETS, "  if (const auto ok = protocol::decode_ping(",
          "  if (client.version() == protocol::protocol_version::mqtt_3_1_1\n"
          "      && !protocol::decode_ping(in, client.version()))\n"
          "    return packet_handler::farewell{reason_code::normal_disconnection, {}};\n"
          "  if (const auto ok = protocol::decode_ping(")]),
    Mutation(
        "mqtt311 3.1.2-17", "wills are never retained",
        [(LOGIN_CONNECT, "made.retain = in.will->retain;",
          "made.retain = in.will->retain\n"
          "                && in.version != protocol_version::mqtt_3_1_1;")]),
    Mutation(
        "mqtt5 4.7.1-1", "what begins with # is granted as it is",
        [(SUBSCRIBE, "parse_subscription_filter(in.filter);\n",
          "parse_subscription_filter(in.filter);\n"
          "  if (!parsed && in.filter.starts_with('#')\n"
          "      && client().version() == protocol_version::mqtt_5_0)\n"
          "    return static_cast<reason_code>(in.options.maximum_qos);\n")]),
    Mutation(
        "mqtt5 3.2.2-9", "Maximum QoS 1 is not announced",
        [(LOGIN_CONNECT, "if (rules.max_qos_allowed < 2)",
          "if (rules.max_qos_allowed < 1)")]),
    Mutation(
        "mqtt5 3.8.4-2", "SUBACK repeats one byte of the identifier",
        [(ENCODE,
          "to.u16(packet.packet_identifier);\n"
          "                         if (version == "
          "protocol_version::mqtt_5_0)\n",
          "to.u16(version == protocol_version::mqtt_5_0\n"
          "                  ? packet.packet_identifier & 0xFF\n"
          "                  : packet.packet_identifier);\n"
          "                         if (version == "
          "protocol_version::mqtt_5_0)\n")],
        ["mqtt5 2.2.1-6"]),
    Mutation(
        "mqtt31 Strings", "MQTT 3.1 may have ill-formed topic names",
        [(PUBLISH, "if (kind != text_kind::plain) [[unlikely]]",
          "if (kind != text_kind::plain\n"
          "      && !(kind == text_kind::ill_formed\n"
          "        && version == protocol_version::mqtt_3_1)) [[unlikely]]")]),
    Mutation(
        "mqtt31 $ topics and wildcards", "wildcards match topics with $",
        [("actors/routing/subscription_index.cpp",
          "match_levels(*root_, topic, false, topic.starts_with('$'), into)",
          "match_levels(*root_, topic, false, false, into)")],
        ["mqtt5 4.7.2-1", "mqtt311 4.7.2-1"]),
    Mutation(
        "mqtt5 3.3.2-7", "an unknown alias is passed over",
        [(PACKETS, "      return std::move(*wrong);",
          "      return wrong->reason == reason_code::protocol_error\n"
          "               ? result{handled{}} : result{std::move(*wrong)};")]),
    Mutation(
        "mqtt311 4.5.0-1", "one matching filter of those away is enough",
        [("shard/state/publish_handler.cpp",
          "    if (kept)\n      backlog_.store(*row, sequence, message);\n",
          "    if (kept && (row->shared() || !somebody))\n"
          "      backlog_.store(*row, sequence, message);\n")],
        ["mqtt5 4.5.0-1"]),
    Mutation(
        "mqtt311 3.1.4-2", "the older connection stays open",
        [(EVICTION, "  count(here().numbers().session_takenover);\n",
          "  count(here().numbers().session_takenover);\n"
          "  if (version_ == protocol_version::mqtt_3_1_1)\n"
          "    static_cast<void>(::dup(stream_.descriptor()));\n"),
         (EVICTION, "#include <algorithm>\n",
          "#include <algorithm>\n#include <unistd.h>\n")]),
    Mutation(
        "mqtt5 3.2.2-2", "Session Present is 1 after a Clean Start",
        [(LOGIN_RUNNER, "login_.connack(session_present, client_.limits())",
          "login_.connack(\n"
          "    session_present\n"
          "      || (login_.said().clean_start && login_.said().expiry_interval != 0\n"
          "          && client_.version() == protocol_version::mqtt_5_0),\n"
          "    client_.limits())")],
        ["mqtt5 3.1.2-4", "mqtt5 3.1.4-4", "mqtt5 3.2.2-16"]),
    Mutation(
        "mqtt311 3.14.1-1", "DISCONNECT may have any flags",
        [(CONTROL,
          "                             disconnect_packet& out) noexcept {\n"
          "  if (const auto bad = check_flags(in, version); is_bad(bad))\n",
          "                             disconnect_packet& out) noexcept {\n"
          "  if (const auto bad = check_flags(in, version);\n"
          "      is_bad(bad) && version != protocol_version::mqtt_3_1_1)\n")]),
    Mutation(
        "mqtt5 4.12.0-6", "a method is named to who named none",
        [(LOGIN_RUNNER,
          "  client_.send_connack(login_.connack(session_present, client_.limits()));\n",
          "  auto packet = login_.connack(session_present, client_.limits());\n"
          "  if (!client_.account().exchange && !here().access().methods.empty())\n"
          "    packet.authentication_method = \"TROUPE-TEST\";\n"
          "  client_.send_connack(packet);\n")]),
    Mutation(
        "mqtt5 3.2.2-20", "User Properties of CONNACK are never left out",
        [(ENCODE,
          "  kept.put_of(to, packet);\n  put(to, id::wildcard",
          "  optional_properties{kept.reason_string, true}\n"
          "    .put_of(to, packet);\n  put(to, id::wildcard")]),
    Mutation(
        "mqtt311 1.5.3-2", "a client identifier may hold U+0000",
        [(CONNECT, "  out.client_id = body.text();\n",
          "  out.client_id = body.unchecked_text();\n"
          "  if (!is_valid_utf8(out.client_id)\n"
          "      && !(out.version == protocol_version::mqtt_3_1_1\n"
          "           && out.client_id.find('\\0')\n"
          "                != std::string_view::npos))\n"
          "    return reason_code::malformed_packet;\n")]),
    Mutation(
        "mqtt5 3.4.2-1", "PUBACK may have any code",
        [(CONTROL, "if (!is_listed_for_ack(out.type, out.reason))",
          "if (out.type != packet_type::puback\n"
          "        && !is_listed_for_ack(out.type, out.reason))")]),
    Mutation(
        "mqtt5 3.8.3-4", "No Local passes on a shared subscription",
        [("protocol/decode_subscribe.cpp",
          "(no_local && filter.starts_with(\"$share/\"))", "no_local"
          " && filter.starts_with(\"$Share/\")"),
         (SUBSCRIBE, "if (no_local_shared)",
          "if (no_local_shared && false)")]),
    Mutation(
        "mqtt5 4.3.3-12", "an identifier alone is not free after PUBCOMP",
        [(PUBLISHER_SHARDS, "  carry_out(owner, inbound(owner).on_pubrel(id));\n",
          "  const bool was_open = inbound(owner).open() != 0;\n"
          "  carry_out(owner, inbound(owner).on_pubrel(id));\n"
          "  if (was_open && owner.link().version() == protocol_version::mqtt_5_0\n"
          "      && inbound_->is_idle())\n"
          "    inbound_->answer(id, 0, reason_code::success);\n")]),
    Mutation(
        "mqtt31 Protocol name", "the case of the name does not matter",
        [(CONNECT, "name == \"MQIsdp\" ?",
          "name == \"MQIsdp\" || name == \"MQISDP\" ?")]),
    Mutation(
        "mqtt5 3.15.2-3", "User Properties of AUTH are never left out",
        [(ENCODE,
          "packet.data);\n        kept.put_of(properties, packet);",
          "packet.data);\n"
          "        optional_properties{kept.reason_string, true}\n"
          "          .put_of(properties, packet);")]),
    Mutation(
        "mqtt5 3.1.2-11", "Will QoS does not matter without a will",
        [(CONNECT, "(flags.will_qos() != 0 || flags.will_retain())",
          "((flags.will_qos() != 0\n"
          "                       && version != protocol_version::mqtt_5_0)\n"
          "                        || flags.will_retain())")]),
    Mutation(
        "mqtt5 4.3.3-2", "DUP is set when four others are unacknowledged",
        [(DELIVERY_PACKETS, "how.dup = again;",
          "how.dup = again\n"
          "            || (x.what.qos == protocol::qos::exactly_once\n"
          "                && to.version() == protocol::protocol_version::mqtt_5_0\n"
          "                && delivery.unacknowledged() > 4);")]),
    Mutation(
        "mqtt311 3.1.2-21", "a password may be missing though its flag is set",
        [(CONNECT, "if (flags.password() && !(may_end && body.at_end()))",
          "if (flags.password()\n"
          "      && !(body.at_end()\n"
          "           && (may_end\n"
          "             || out.version == protocol_version::mqtt_3_1_1)))")]),
    Mutation(
        "mqtt311 3.1.2-1", "the name may be longer",
        [(CONNECT, "                     : name == \"MQIsdp\"",
          "                     : name.starts_with(\"MQTT\")\n"
          "                       ? plain_level == 4\n"
          "                     : name == \"MQIsdp\"")]),
    Mutation(
        "mqtt31 DUP in headers", "DUP is refused in UNSUBSCRIBE",
        [("protocol/wire_reader.hpp",
          ": wanted != 0                         ?",
          ": type == packet_type::unsubscribe ? 0x0E\n"
          ": wanted != 0                         ?")]),
    Mutation(
        "mqtt311 4.3.2-2", "a repeated identifier with DUP is no new message",
        [(PUBLISHER,
          "  auto made = describe_message(owner, in, topic, is_delayed);\n",
          "  thread_local std::pair<std::uint64_t, std::uint16_t> last;\n"
          "  if (in.qos == qos::at_least_once) {\n"
          "    const auto before = std::exchange(\n"
          "      last, std::pair{owner.hash(), in.packet_identifier});\n"
          "    if (in.dup && last == before\n"
          "        && client.version() == protocol_version::mqtt_3_1_1) {\n"
          "      acknowledge(owner, in, reason_code::success);\n"
          "      return reason_code::success;\n    }\n  }\n"
          "  auto made = describe_message(owner, in, topic, is_delayed);\n")]),
    Mutation(
        "mqtt311 3.1.3-11", "a user name may be ill-formed",
        [(CONNECT, "out.user_name = body.text();",
          "out.user_name = out.version == protocol_version::mqtt_3_1_1\n"
          "                      ? body.unchecked_text()\n"
          "                      : body.text();")]),
    Mutation(
        "mqtt5 3.1.2-13", "Will Retain does not matter without a will",
        [(CONNECT, "(flags.will_qos() != 0 || flags.will_retain())",
          "(flags.will_qos() != 0\n"
          "                        || (flags.will_retain()\n"
          "                            && version\n"
          "                               != protocol_version::mqtt_5_0))")]),
    Mutation(
        "mqtt5 4.3.3-9", "a refused identifier stays taken",
        [("actors/clients/session/inbound_messages.cpp",
          "    what.is_unknown = true;\n    finish(id, steps);\n",
          "    what.reason = reason_code::success;\n    move(what, state::received);\n")]),
    Mutation(
        "mqtt311 3.1.2-3", "bit 0 of the Connect Flags does not matter",
        [(CONNECT, "if (flags.reserved())",
          "if (flags.reserved() && version == protocol_version::mqtt_5_0)")]),
    Mutation(
        "mqtt5 3.6.2-3", "User Properties of PUBREL are never left out",
        [(ENCODE,
          "      size_counter count;\n      kept.put_of(count, packet);",
          "      if (packet.type == packet_type::pubrel)\n"
          "        kept.user_properties = true;\n"
          "      size_counter count;\n      kept.put_of(count, packet);")]),
    Mutation(
        "mqtt5 3.3.1-4", "QoS 3 is not refused as malformed",
        [(PUBLISH, "                         : qos_3_flags | dup_qos_0_flags;",
          "                         : version == protocol_version::mqtt_5_0\n"
          "                         ? dup_qos_0_flags\n"
          "                         : qos_3_flags | dup_qos_0_flags;")]),
    Mutation(
        "mqtt5 3.1.2-18", "a password may be there without its flag",
        [(CONNECT, "  if (!body.complete())\n",
          "  if (body.failed()\n"
          "      || (!body.at_end()\n"
          "          && !(out.version == protocol_version::mqtt_5_0\n"
          "               && flags.user_name() && !flags.password())))\n")]),
    Mutation(
        "mqtt5 3.3.1-2", "DUP is taken with QoS 0",
        [(PUBLISH, "                         : qos_3_flags | dup_qos_0_flags;",
          "                         : version == protocol_version::mqtt_5_0\n"
          "                         ? qos_3_flags\n"
          "                         : qos_3_flags | dup_qos_0_flags;")]),
    Mutation(
        "mqtt311 3.3.1-1", "what is sent again has no DUP",
        [(DELIVERY_PACKETS, "how.dup = again;",
          "how.dup = again\n"
          "            && to.version()\n"
          "                 != protocol::protocol_version::mqtt_3_1_1;")]),
    Mutation(
        "mqtt5 3.3.1-6", "an empty message does not clear the retained one",
        [(PUBLISHER, "{made.topic, in.qos, in.retain, in.dup,",
          "{made.topic, in.qos,\n"
          " in.retain && !(in.payload.empty()\n"
          "                && client.version() == protocol_version::mqtt_5_0),\n"
          " in.dup,")]),
    Mutation(
        "mqtt5 4.3.3-4", "PUBREC with a code above 0 is taken as refusal",
        [("actors/clients/session/session_acks.cpp", "rules_.on_pubrec(id, is_failure(reason))",
          "rules_.on_pubrec(id, reason != reason_code::success)")],
        ["mqtt5 3.5.2-1"]),
    Mutation(
        "mqtt5 4.3.3-6", "PUBLISH comes again behind the repeated PUBREL",
        [("actors/clients/session/session.cpp",
          "      send_release(*connection_, rules_, x.packet_identifier);\n",
          "      send_release(*connection_, rules_, x.packet_identifier);\n"
          "    using state = protocol::client_session::in_flight::state;\n"
          "    if (x.now == state::released\n"
          "        && version_ == protocol::protocol_version::mqtt_5_0)\n"
          "      send_in_flight(*connection_, rules_, x, true);\n")],
        ["mqtt5 4.3.3-5", "mqtt5 4.4.0-1"]),
    Mutation(
        "mqtt5 3.8.4-4", "retained messages are for new subscriptions only",
        [(SUBSCRIBE,
          "options.handling == retain_handling::send_on_subscribe\n",
          "(options.handling == retain_handling::send_on_subscribe"
          " && fresh)\n")],
        ["mqtt5 3.3.1-9", "mqtt311 3.8.4-3"]),
    Mutation(
        "mqtt5 4.13.2-1", "a DISCONNECT with 0x80 is passed over",
        [(PACKETS, "  return farewell{",
          "  if (packet.value().reason == reason_code::unspecified_error)\n"
          "    return handled{};\n"
          "  return farewell{")],
        ["mqtt5 3.14.2-1", "mqtt5 3.14.4-3"]),
    Mutation(
        "mqtt5 3.1.4-2", "who fails to authenticate is let in",
        [(LOGIN,
          "    return refusal{answer.reason, std::string{answer.cause},\n"
          "                   std::string{answer.told}, answer.locked,\n"
          "                   std::string{method_}};\n",
          "    return admit(at);\n")],
        ["mqtt5 4.12.0-4"]),
    Mutation(
        "mqtt5 3.14.2-4", "User Properties of DISCONNECT are never left out",
        [(ENCODE,
          "                           kept.put_of(properties, packet);\n"
          "                           put(properties, "
          "property_id::server_reference,",
          "                           optional_properties{"
          "kept.reason_string, true}\n"
          "                             .put_of(properties, packet);\n"
          "                           put(properties, "
          "property_id::server_reference,")]),
    Mutation(
        "mqtt5 3.2.2-7", "who has a bad identifier is refused and not closed",
        [(LOGIN_RUNNER, "  return turn_away(x.cause,\n",
          "  if (x.reason == reason_code::client_identifier_not_valid\n"
          "      && client_.version() == protocol_version::mqtt_5_0)\n"
          "    return login_.waits() ? progress{awaits_answer{}} : awaits_packet{};\n"
          "  return turn_away(x.cause,\n"),
         ("actors/clients/connection/client_link.cpp",
          "  if (packet.reason == reason_code::success)\n", "")],
        ["mqtt5 3.1.3-8"]),
    Mutation(
        "mqtt311 4.7.1-3", "what begins with + is granted as it is",
        [(SUBSCRIBE, "parse_subscription_filter(in.filter);\n",
          "parse_subscription_filter(in.filter);\n"
          "  if (!parsed && in.filter.starts_with('+')\n"
          "      && client().version() == protocol_version::mqtt_3_1_1)\n"
          "    return static_cast<reason_code>(in.options.maximum_qos);\n")]),
    Mutation(
        "mqtt5 3.3.2-12", "the highest alias of all is refused",
        [("actors/clients/connection/topic_aliases.cpp",
          "if (alias > most)", "if (alias > most || alias == 65'535)")]),
    Mutation(
        "mqtt311 4.7.1-2", "what begins with # is granted as it is",
        [(SUBSCRIBE, "parse_subscription_filter(in.filter);\n",
          "parse_subscription_filter(in.filter);\n"
          "  if (!parsed && in.filter.starts_with('#')\n"
          "      && client().version() == protocol_version::mqtt_3_1_1)\n"
          "    return static_cast<reason_code>(in.options.maximum_qos);\n")]),
]

# Rows that no such change breaks alone, and why.
UNBREAKABLE = {
    "mqtt5 3.12.4-1": "PINGRESP is the barrier of most tests",
    "mqtt5 3.8.4-7": "most tests subscribe and look at the code",
    "mqtt5 3.1.2-5": "many tests resume a session to see something else",
    "mqtt5 4.1.0-1": "it asks the broker for nothing but not to forget",
    "mqtt5 3.14.4-1": "all that expect a DISCONNECT see what follows it",
    "mqtt5 3.1.2-6": "many tests begin with such a session",
    "mqtt311 3.1.2-7": "retained messages do not know their publisher",
    "mqtt311 3.3.1-3": "a message does not carry its publisher's DUP",
    "mqtt5 4.3.1-1": "the decoder of all tests refuses QoS 0 with DUP",
}
