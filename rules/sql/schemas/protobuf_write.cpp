// From values to the wire format of Protocol Buffers.

#include "base/utf8.hpp"
#include "rules/sql/convert.hpp"
#include "rules/sql/functions/named_floats.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/schemas/places.hpp"
#include "rules/sql/schemas/protobuf.hpp"

#include <charconv>
#include <google/protobuf/message.h>
#include <utility>

namespace troupe::rules::sql::protobuf {

namespace {

namespace pb = google::protobuf;
using field = pb::FieldDescriptor;
using access = pb::Reflection;

template <class Integer>
std::optional<Integer> integer_in(value x) {
  if (x.is_integer() && std::in_range<Integer>(x.as_integer()))
    return static_cast<Integer>(x.as_integer());
  return std::nullopt;
}

/// From 2^63 on it is a big integer, or text as `schema_decode` returns it.
std::optional<std::uint64_t> uint64_in(value x) {
  if (!x.is_text() && !x.is_big_integer())
    return integer_in<std::uint64_t>(x);
  std::uint64_t n = 0;
  const auto* end = x.as_text().data() + x.size();
  const auto read = std::from_chars(x.as_text().data(), end, n);
  return read.ec == std::errc{} && read.ptr == end ? std::optional{n}
                                                   : std::nullopt;
}

std::optional<int> symbol_in(value x, const pb::EnumDescriptor& of) {
  if (!x.is_text())
    return integer_in<int>(x);
  const auto* named = of.FindValueByName(std::string{x.as_text()});
  return named == nullptr ? std::nullopt : std::optional{named->number()};
}

/// The keys of a rule's maps are text, whatever those of the field are.
value key_for(const field& f, std::string_view key) {
  if (f.cpp_type() == field::CPPTYPE_STRING
      || f.cpp_type() == field::CPPTYPE_UINT64)
    return value::text(key);
  if (key == "true" || key == "false")
    return value::boolean(key == "true");
  return parse_number(key).value_or(value::text(key));
}

/// @returns whether `x` fits.
bool put_scalar(pb::Message& to, const field* f, value x) {
  const auto put = [&](auto given, auto set, auto add) {
    if (given)
      (to.GetReflection()->*(f->is_repeated() ? add : set))(&to, f, *given);
    return given.has_value();
  };
  switch (f->cpp_type()) {
  case field::CPPTYPE_INT32:
    return put(integer_in<std::int32_t>(x), &access::SetInt32,
               &access::AddInt32);
  case field::CPPTYPE_INT64:
    return put(integer_in<std::int64_t>(x), &access::SetInt64,
               &access::AddInt64);
  case field::CPPTYPE_UINT32:
    return put(integer_in<std::uint32_t>(x), &access::SetUInt32,
               &access::AddUInt32);
  case field::CPPTYPE_UINT64:
    return put(uint64_in(x), &access::SetUInt64, &access::AddUInt64);
  case field::CPPTYPE_FLOAT:
    return put(float32_in(x), &access::SetFloat, &access::AddFloat);
  case field::CPPTYPE_DOUBLE:
    return put(float_in(x), &access::SetDouble, &access::AddDouble);
  case field::CPPTYPE_BOOL:
    return x.is_boolean()
           && put(std::optional{x.as_boolean()}, &access::SetBool,
                  &access::AddBool);
  case field::CPPTYPE_ENUM:
    return put(symbol_in(x, *f->enum_type()), &access::SetEnumValue,
               &access::AddEnumValue);
  default:
    return x.is_text()
           && (f->type() == field::TYPE_BYTES || base::is_utf8(x.as_text()))
           && put(std::optional<std::string>{x.as_text()}, &access::SetString,
                  &access::AddString);
  }
}

class writer {
public:
  explicit writer(budget& limits) : limits_{limits} {}

  void fill(pb::Message& to, value map, const data_place& at) {
    if (!map.is_map())
      at.refuse("must be a map, not " + describe(map));
    const auto& type = *to.GetDescriptor();
    count(bytes_of_message(type.field_count()), at);
    for (int i = 0; i < type.field_count(); ++i) {
      limits_.spend(map.size());
      const auto* f = type.field(i);
      const auto here = at.field(f->name());
      if (const auto x = map.find(f->name()); !x.is_undefined() && !x.is_null())
        put_field(to, f, x, here);
      else if (f->is_required())
        here.refuse("is missing");
    }
  }

private:
  void count(std::size_t bytes, const data_place& at) {
    bytes_ += bytes;
    if (bytes_ > memory_max)
      at.refuse("has too many values");
  }

  void put_field(pb::Message& to, const field* f, value x,
                 const data_place& at) {
    if (const auto* group = f->real_containing_oneof();
        group != nullptr && to.GetReflection()->HasOneof(to, group))
      at.refuse("is the second field of the oneof " + group->name());
    if (!f->is_repeated())
      return put_one(to, f, x, at);
    if (f->is_map())
      return put_map(to, f, x, at);
    if (!x.is_array())
      at.refuse("must be an array, not " + describe(x));
    for (std::size_t i = 0; i < x.size(); ++i)
      put_one(to, f, x.as_array()[i], at.item(i));
  }

  void put_map(pb::Message& to, const field* f, value x, const data_place& at) {
    if (!x.is_map())
      at.refuse("must be a map, not " + describe(x));
    const auto* keys = f->message_type()->map_key();
    for (const auto& [key, item] : x.as_map()) {
      count(bytes_of_message(2), at);
      auto& entry = *to.GetReflection()->AddMessage(&to, f);
      if (!put_scalar(entry, keys, key_for(*keys, key)))
        at.refuse(std::string{"has a key that is no "} + keys->type_name());
      put_one(entry, f->message_type()->map_value(), item, at.field("*"));
    }
  }

  void put_one(pb::Message& to, const field* f, value x, const data_place& at) {
    count(memory_max / schema_values_max, at);
    const auto& r = *to.GetReflection();
    if (f->message_type() != nullptr)
      fill(f->is_repeated() ? *r.AddMessage(&to, f) : *r.MutableMessage(&to, f),
           x, at);
    else if (!put_scalar(to, f, x))
      at.refuse("is " + describe(x) + ", which does not fit " + f->type_name());
  }

  budget& limits_;
  std::size_t bytes_ = 0;
};

} // namespace

std::string write(const pb::Message& prototype, value data, budget& limits) {
  const std::unique_ptr<pb::Message> made{prototype.New()};
  writer{limits}.fill(*made, data, {});
  return made->SerializePartialAsString();
}

} // namespace troupe::rules::sql::protobuf
