// Payloads of Sparkplug B as maps, and back.

#include "rules/sql/functions/base64.hpp"
#include "rules/sql/functions/call.hpp"
#include "rules/sql/functions/named_floats.hpp"
#include "rules/sql/functions/sparkplug_schema.hpp"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace troupe::rules::sql {

namespace {

using sparkplug::type;
using wire = protozero::pbf_wire_type;

wire wire_type_of(type x) {
  if (x == type::uint32 || x == type::uint64 || x == type::boolean)
    return wire::varint;
  if (x == type::float32 || x == type::float64)
    return x == type::float32 ? wire::fixed32 : wire::fixed64;
  return wire::length_delimited;
}

/// Throws `protozero::exception` for what is malformed.
struct sparkplug_reader {
  const call& in;
  bool with_base64;

  value read_value(protozero::pbf_reader& from, type holds,
                   std::size_t depth) const {
    if (from.wire_type() != wire_type_of(holds))
      throw protozero::unknown_pbf_wire_type_exception{};
    switch (holds) {
    case type::uint32:
      return value::integer(from.get_uint32());
    case type::uint64: // Sparkplug keeps its Int64 in these too
      return value::integer(from.get_int64());
    case type::boolean:
      return value::boolean(from.get_uint64() != 0);
    case type::float32:
      return float_or_name(from.get_float());
    case type::float64:
      return float_or_name(from.get_double());
    case type::string:
      return in.result(from.get_string());
    case type::bytes:
      return in.result(with_base64 ? to_base64(from.get_string())
                                   : from.get_string());
    default:
      return read_message(from.get_message(), holds, depth + 1);
    }
  }

  value read_repeated(protozero::pbf_reader from, std::size_t number,
                      type holds, std::size_t depth) const {
    array_builder items{in.memory()};
    while (from.next(number)) {
      if (holds == type::uint32 && from.wire_type() == wire::length_delimited)
        for (const auto packed : from.get_packed_uint32())
          items.add(value::integer(packed));
      else
        items.add(read_value(from, holds, depth));
    }
    return items.finish();
  }

  value read_message(const protozero::pbf_reader& whole, type message,
                     std::size_t depth) const {
    check_depth(depth);
    in.limits().spend(whole.length());
    const auto fields = fields_of(message);
    map_builder members{in.memory()};
    for (auto from = whole; from.next();) {
      const auto i = from.tag() - 1;
      if (i < fields.size() && !fields[i].is_repeated)
        members.put(fields[i].name, read_value(from, fields[i].holds, depth));
      else
        from.skip();
    }
    for (std::size_t i = 0; i < fields.size(); ++i)
      if (fields[i].is_repeated)
        members.put(fields[i].name,
                    read_repeated(whole, i + 1, fields[i].holds, depth));
    return members.finish();
  }
};

bool can_hold(type holds, value x) {
  switch (holds) {
  case type::uint32:
    return x.is_integer() && x.as_integer() >= INT32_MIN
           && x.as_integer() <= UINT32_MAX;
  case type::uint64:
    return x.is_integer();
  case type::boolean:
    return x.is_boolean();
  case type::float32:
  case type::float64:
    return float_in(x).has_value();
  case type::string:
  case type::bytes:
    return x.is_text();
  default:
    return x.is_map();
  }
}

std::span<const value> items_of(value x) {
  if (!x.is_array() && !x.is_undefined())
    fail("a repeated field must be an array, not " + describe(x));
  return x.is_array() ? x.as_array() : std::span<const value>{};
}

struct sparkplug_writer {
  bool with_base64;

  void write_value(protozero::pbf_writer to, std::size_t number,
                   const sparkplug::field& field, value x) const {
    if (!can_hold(field.holds, x))
      fail(std::string{field.name}
           + " cannot hold what it is given: " + describe(x));
    switch (field.holds) {
    case type::uint32:
      return to.add_uint32(number, x.as_integer());
    case type::uint64:
      return to.add_int64(number, x.as_integer());
    case type::boolean:
      return to.add_bool(number, x.as_boolean());
    case type::float32:
      return to.add_float(number, *float_in(x));
    case type::float64:
      return to.add_double(number, *float_in(x));
    case type::string:
      return to.add_string(number, std::string{x.as_text()});
    case type::bytes:
      return to.add_bytes(number, with_base64 ? from_base64(x.as_text())
                                              : std::string{x.as_text()});
    default:
      return to.add_message(number, write_message(x, field.holds));
    }
  }

  std::string write_message(value map, type message) const {
    std::string bytes;
    std::size_t number = 0;
    for (const auto& field : fields_of(message)) {
      ++number;
      const auto x = map.find(field.name);
      if (x.is_undefined() || x.is_null())
        continue;
      for (const auto item : field.is_repeated ? items_of(x) : std::span{&x, 1})
        write_value(protozero::pbf_writer{bytes}, number, field, item);
    }
    return bytes;
  }
};

value paired(value keys, value items, arena& memory) {
  if (items_of(keys).size() != items_of(items).size())
    fail("there are not as many keys as values, or columns as rows");
  map_builder pairs{memory, keys.size()};
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto key = keys.as_array()[i];
    if (!key.is_text())
      fail("a key must be text, not " + describe(key));
    pairs.put(key.as_text(), items.as_array()[i]);
  }
  return pairs.finish();
}

/// Makes maps of the parallel arrays in `x`, from the inside out.
value zipped(value x, type holds, arena& memory) {
  if (x.is_array()) {
    array_builder items{memory, x.size()};
    for (const auto item : x.as_array())
      items.add(zipped(item, holds, memory));
    return items.finish();
  }
  for (const auto& field : fields_of(holds)) {
    const value key[] = {value::text(field.name)};
    const auto inner = x.find(field.name);
    if (!inner.is_undefined() && !fields_of(field.holds).empty())
      x = put(x, key, zipped(inner, field.holds, memory), memory);
  }
  if (holds == type::property_set)
    return paired(x.find("keys"), x.find("values"), memory);
  if (holds == type::data_set)
    return paired(x.find("columns"), x.find("rows"), memory);
  return holds == type::property_set_list ? x.find("propertyset") : x;
}

value weighed_map(const call& in) {
  const auto map = value::map(in.map(0));
  in.limits().weigh(map, text_max);
  return map;
}

template <bool WithBase64>
value sparkplug_decode(const call& in) {
  try {
    return sparkplug_reader{in, WithBase64}.read_message(
      {in.text(0).data(), in.text(0).size()}, type::payload, 0);
  } catch (const protozero::exception&) {
    fail("the bytes are not a Sparkplug B payload");
  }
}

template <bool WithBase64>
value sparkplug_encode(const call& in) {
  return in.result(
    sparkplug_writer{WithBase64}.write_message(weighed_map(in), type::payload));
}

value zip_keys_and_values(const call& in) {
  return zipped(weighed_map(in), type::payload, in.memory());
}

constexpr function sparkplug_table[] = {
  {"spb_decode", 1, 1, sparkplug_decode<true>},
  {"spb_encode", 1, 1, sparkplug_encode<true>},
  {"sparkplug_decode", 1, 1, sparkplug_decode<false>},
  {"sparkplug_encode", 1, 1, sparkplug_encode<false>},
  {"spb_zip_kvs", 1, 1, zip_keys_and_values},
};

} // namespace

function_family sparkplug_functions() { return sparkplug_table; }

} // namespace troupe::rules::sql
