// What reads the message or the context rather than its arguments.

#include "rules/sql/functions/call.hpp"
#include "rules/sql/functions/erlang_term.hpp"

namespace troupe::rules::sql {

namespace {

value topic_or_level(const call& in) {
  const auto topic = in.column("topic");
  if (in.size() == 0 || !topic.is_text())
    return topic;
  const auto levels = split_at(topic.as_text(), '/', in.memory());
  return levels[in.integer_in(0, 1, levels.size()) - 1];
}

value payload_or_part(const call& in) {
  const auto payload = in.column("payload");
  if (in.size() == 0)
    return payload;
  in.limits().spend(payload.size());
  return follow(payload, split_at(in.text(0), '.', in.memory()), in.memory());
}

value random_fraction(const call& in) {
  return value::floating(static_cast<double>(in.world().random() >> 11)
                         * 0x1p-53);
}

/// RFC 4122, 4.4.
template <bool WithHyphens>
value uuid_v4(const call& in) {
  auto bytes = std::bit_cast<std::array<char, 16>>(
    std::array{in.world().random(), in.world().random()});
  bytes[6] = static_cast<char>((bytes[6] & 0x0f) | 0x40);
  bytes[8] = static_cast<char>((bytes[8] & 0x3f) | 0x80);
  auto text = to_hex({bytes.data(), bytes.size()});
  if (WithHyphens)
    for (const std::size_t at : {8, 13, 18, 23})
      text.insert(at, 1, '-');
  return in.result(text);
}

/// The prefix keeps the broker's own secrets from the authors of rules.
value environment_variable(const call& in) {
  return in.result(
    in.world().getenv("EMQXVAR_" + std::string{in.text(0)}).value_or(""));
}

std::string stored_form(const call& in, value x) {
  constexpr std::size_t entry_max = std::size_t{1} << 20;
  in.limits().weigh(x, entry_max);
  return encode_term(x);
}

std::string key_of_node(const call& in) { return stored_form(in, in[0]); }

/// EMQX's process dictionary is that of the connection that published.
std::string key_of_client(const call& in) {
  return stored_form(in, in.column("clientid")) + key_of_node(in);
}

value load(const call& in, const std::string& key, value if_missing = {}) {
  const auto bytes = in.world().store().get(key);
  if (!bytes)
    return if_missing;
  in.limits().note_input(bytes->size());
  return decode_term(in.memory().copy(*bytes), in.memory());
}

void save(const call& in, const std::string& key) {
  if (!in.world().store().put(key, stored_form(in, in[1])))
    fail("the store is full; delete keys that are no longer needed");
}

value kv_store_put(const call& in) {
  save(in, key_of_node(in));
  return value::boolean(true);
}

value kv_store_del(const call& in) {
  in.world().store().erase(key_of_node(in));
  return value::boolean(true);
}

value proc_dict_put(const call& in) {
  const auto key = key_of_client(in);
  const auto before = load(in, key);
  save(in, key);
  return before;
}

value proc_dict_del(const call& in) {
  const auto key = key_of_client(in);
  const auto before = load(in, key);
  in.world().store().erase(key);
  return before;
}

constexpr function context_table[] = {
  {"msgid", 0, 0, [](const call& in) { return in.column("id"); }},
  {"qos", 0, 0, [](const call& in) { return in.column("qos"); }},
  {"flags", 0, 0, [](const call& in) { return in.column("flags"); }},
  {"flag", 1, 1,
   [](const call& in) { return in.column("flags").find(in.text(0)); }},
  {"clientid", 0, 0, [](const call& in) { return in.column("clientid"); }},
  {"username", 0, 0, [](const call& in) { return in.column("username"); }},
  {"clientip", 0, 0, [](const call& in) { return in.column("peerhost"); }},
  {"peerhost", 0, 0, [](const call& in) { return in.column("peerhost"); }},
  {"topic", 0, 1, topic_or_level},
  {"payload", 0, 1, payload_or_part},
  {"random", 0, 0, random_fraction},
  {"uuid_v4", 0, 0, uuid_v4<true>},
  {"uuid_v4_no_hyphen", 0, 0, uuid_v4<false>},
  {"getenv", 1, 1, environment_variable},
  {"kv_store_get", 1, 2,
   [](const call& in) { return load(in, key_of_node(in), in[1]); }},
  {"kv_store_put", 2, 2, kv_store_put},
  {"kv_store_del", 1, 1, kv_store_del},
  {"proc_dict_get", 1, 1,
   [](const call& in) { return load(in, key_of_client(in)); }},
  {"proc_dict_put", 2, 2, proc_dict_put},
  {"proc_dict_del", 1, 1, proc_dict_del},
};

} // namespace

function_family context_functions() { return context_table; }

} // namespace troupe::rules::sql
