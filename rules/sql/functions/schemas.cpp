// Encoding, decoding and checking by the schemas of a registry.

#include "rules/sql/functions/call.hpp"
#include "rules/sql/schemas/schema_store.hpp"

namespace troupe::rules::sql {

namespace {

using need = schema_use::kind;

/// Confluent's: a zero, then the id of the schema in four bytes, big-endian.
constexpr std::size_t tag_size = 5;

/// What the rule spells out is the operator's to mend, so messages wait for it.
/// What it computes may be any sender's invention.
[[noreturn]] void lacks(bool is_spelled_out, const std::string& why) {
  if (is_spelled_out)
    throw not_at_hand{why, not_at_hand::cause::misconfigured};
  fail(why);
}

bool is_constant(const call& in, std::size_t i) {
  return i >= in.size() || in.site().operands[i].is_constant();
}

schema_ptr schema_of(const call& in, need needs = need::any_schema) {
  schema_use use{needs, std::string{in.text(0)}};
  if (needs == need::any_schema)
    use.message = in.text_or(2, "");
  const auto* store = in.world().schemas();
  auto found = store == nullptr ? nullptr : store->find_schema(use.name);
  if (!found)
    lacks(store != nullptr && is_constant(in, 0), use.why_missing());
  if (const auto why = use.wrong_with(*found); !why.empty())
    lacks(is_constant(in, 0) && (!use.message || is_constant(in, 2)), why);
  return found;
}

std::shared_ptr<external_registry> registry_of(const call& in, std::size_t i) {
  const auto* store = in.world().schemas();
  auto found = store == nullptr ? nullptr : store->find_registry(in.text(i));
  if (!found)
    lacks(store != nullptr && is_constant(in, i),
          schema_use{need::registry, std::string{in.text(i)}}.why_missing());
  return found;
}

schema_ptr fetched(const call& in, std::int64_t id) {
  in.limits().note_question(id);
  return registry_of(in, 0)->by_id(static_cast<std::int32_t>(id));
}

workspace workspace_of(const call& in) {
  in.limits().blame_message(); // a few bytes can mean much work
  return {in.memory(), in.limits()};
}

std::string encoded(const call& in, const schema& by, value data,
                    std::string_view message = {}) try {
  in.limits().weigh(data, text_max);
  return by.encode(data, message, workspace_of(in));
} catch (const mismatch& e) {
  if (data.is_text())
    throw mismatch{std::string{e.what()} + "; if it is JSON, use json_decode"};
  throw;
}

value schema_encode(const call& in) {
  return in.result(encoded(in, *schema_of(in), in[1], in.text_or(2, "")));
}

value schema_decode(const call& in) {
  return schema_of(in)->decode(in.text(1), in.text_or(2, ""), workspace_of(in));
}

value schema_check(const call& in) try {
  (in[1].is_text() ? schema_decode : schema_encode)(in);
  return value::boolean(true);
} catch (const mismatch&) {
  return value::boolean(false);
}

value avro_encode(const call& in) {
  return in.result(
    encoded(in, *fetched(in, in.integer_in(2, 0, INT32_MAX)), in[1]));
}

value decode_tagged(const call& in) {
  const auto bytes = in.text(1);
  std::int64_t id = 0;
  for (const unsigned char byte : bytes.substr(0, tag_size))
    id = id << 8 | byte;
  if (bytes.size() < tag_size || id > INT32_MAX)
    fail("the data does not begin with a zero and the id of its schema; for "
         "data without a tag, give avro_decode the id");
  return fetched(in, id)->decode(bytes.substr(tag_size), {}, workspace_of(in));
}

value avro_decode(const call& in) {
  if (in.size() == 2)
    return decode_tagged(in);
  return fetched(in, in.integer_in(2, 0, INT32_MAX))
    ->decode(in.text(1), {}, workspace_of(in));
}

value encode_and_tag(const call& in) {
  const auto by = schema_of(in, need::avro_schema);
  const auto bytes = encoded(in, *by, in[2]);
  const auto subject = in.utf8(3);
  if (subject.size() > 255
      || subject.find_first_not_of('.') == std::string_view::npos)
    fail("a subject must have 1 to 255 bytes, and more than dots");
  constexpr std::hash<std::string_view> hash;
  in.limits().note_question(31 * hash(in.text(0)) + hash(subject));
  auto id = registry_of(in, 1)->id_of(by, subject);
  std::string tag(tag_size, '\0');
  for (auto i = tag_size; id != 0; id >>= 8)
    tag[--i] = static_cast<char>(id & 0xff);
  return in.result(tag + bytes);
}

constexpr function schema_table[] = {
  {"schema_encode", 2, 3, schema_encode},
  {"schema_decode", 2, 3, schema_decode},
  {"schema_check", 2, 3, schema_check},
  {"avro_encode", 3, 3, avro_encode},
  {"avro_decode", 2, 3, avro_decode},
  {"schema_encode_and_tag", 4, 4, encode_and_tag},
  {"schema_decode_tagged", 2, 2, decode_tagged},
};

} // namespace

function_family schema_functions() { return schema_table; }

bool add_schema_uses(const expression& site, std::vector<schema_use>& to) {
  const auto text = [&](std::size_t i) -> std::optional<std::string> {
    if (i >= site.operands.size())
      return "";
    if (!site.operands[i].is_constant_text())
      return std::nullopt;
    return std::string{site.operands[i].constant.as_text()};
  };
  bool all_known = true;
  const auto add = [&](need needs, std::size_t i) {
    if (const auto name = text(i))
      to.push_back(
        {needs, *name, needs == need::any_schema ? text(2) : std::nullopt});
    else
      all_known = false;
  };
  const auto run = site.callee->run;
  if (run == schema_encode || run == schema_decode || run == schema_check) {
    add(need::any_schema, 0);
  } else if (run == avro_encode || run == avro_decode || run == decode_tagged) {
    add(need::registry, 0);
  } else if (run == encode_and_tag) {
    add(need::avro_schema, 0);
    add(need::registry, 1);
  }
  return all_known;
}

} // namespace troupe::rules::sql
