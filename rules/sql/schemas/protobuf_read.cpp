// From the wire format of Protocol Buffers to values.

#include "rules/sql/functions/named_floats.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/schemas/places.hpp"
#include "rules/sql/schemas/protobuf.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format_lite.h>

namespace troupe::rules::sql::protobuf {

namespace {

namespace pb = google::protobuf;
using field = pb::FieldDescriptor;
using wire = pb::internal::WireFormatLite;

/// Two bytes can stand for a message of a thousand fields, and libprotobuf has
/// no limit of memory: this adds up beforehand what it would take.
class scales {
public:
  scales(std::string_view bytes, budget& limits)
    : in_{reinterpret_cast<const std::uint8_t*>(bytes.data()),
          static_cast<int>(bytes.size())},
      limits_{limits} {}

  /// @param of  null: a group that the schema does not know.
  /// @returns false if it is malformed.
  bool message(const pb::Descriptor* of) {
    add(bytes_of_message(of == nullptr ? 0 : of->field_count()));
    if (!in_.IncrementRecursionDepth())
      return false;
    for (auto tag = in_.ReadTag();
         tag != 0 && wire::GetTagWireType(tag) != wire::WIRETYPE_END_GROUP;
         tag = in_.ReadTag())
      if (!member(tag, of == nullptr
                         ? nullptr
                         : of->FindFieldByNumber(wire::GetTagFieldNumber(tag))))
        return false;
    in_.DecrementRecursionDepth();
    return true;
  }

private:
  bool member(std::uint32_t tag, const field* known) {
    const auto is = [&](field::Type x) {
      return known != nullptr && known->type() == x;
    };
    add(memory_max / schema_values_max);
    if (wire::GetTagWireType(tag) == wire::WIRETYPE_START_GROUP)
      return message(is(field::TYPE_GROUP) ? known->message_type() : nullptr);
    if (wire::GetTagWireType(tag) != wire::WIRETYPE_LENGTH_DELIMITED)
      return wire::SkipField(&in_, tag);
    int size = 0;
    if (!in_.ReadVarintSizeAsInt(&size) || size > in_.BytesUntilLimit())
      return false;
    if (!is(field::TYPE_MESSAGE)) {
      const std::size_t each =
        known != nullptr && known->is_packable() ? 16 : 1;
      add(each * size);
      return in_.Skip(size);
    }
    const auto outer = in_.PushLimit(size);
    return message(known->message_type())
           && in_.CheckEntireMessageConsumedAndPopLimit(outer);
  }

  void add(std::size_t bytes) {
    limits_.spend(bytes);
    if ((bytes_ += bytes) > memory_max)
      data_place{}.refuse("has too many values");
  }

  pb::io::CodedInputStream in_;
  budget& limits_;
  std::size_t bytes_ = 0;
};

value map_of(const pb::Message& x, const data_place& at, arena& memory);

/// @param i  of a repeated field; otherwise it has no meaning.
value one_of(const pb::Message& x, const field* f, int i, const data_place& at,
             arena& memory) {
  const auto& r = *x.GetReflection();
  const bool many = f->is_repeated();
  switch (f->cpp_type()) {
  case field::CPPTYPE_INT32:
    return value::integer(many ? r.GetRepeatedInt32(x, f, i)
                               : r.GetInt32(x, f));
  case field::CPPTYPE_INT64:
    return value::integer(many ? r.GetRepeatedInt64(x, f, i)
                               : r.GetInt64(x, f));
  case field::CPPTYPE_UINT32:
    return value::integer(many ? r.GetRepeatedUInt32(x, f, i)
                               : r.GetUInt32(x, f));
  case field::CPPTYPE_UINT64: {
    const auto n = many ? r.GetRepeatedUInt64(x, f, i) : r.GetUInt64(x, f);
    return n > INT64_MAX ? make_text(memory, std::to_string(n))
                         : value::integer(static_cast<std::int64_t>(n));
  }
  case field::CPPTYPE_FLOAT:
    return float_or_name(many ? r.GetRepeatedFloat(x, f, i) : r.GetFloat(x, f));
  case field::CPPTYPE_DOUBLE:
    return float_or_name(many ? r.GetRepeatedDouble(x, f, i)
                              : r.GetDouble(x, f));
  case field::CPPTYPE_BOOL:
    return value::boolean(many ? r.GetRepeatedBool(x, f, i) : r.GetBool(x, f));
  case field::CPPTYPE_ENUM: {
    const auto n =
      many ? r.GetRepeatedEnumValue(x, f, i) : r.GetEnumValue(x, f);
    const auto* named = f->enum_type()->FindValueByNumber(n);
    return named == nullptr ? value::integer(n)
                            : make_text(memory, named->name());
  }
  case field::CPPTYPE_STRING:
    return make_text(memory,
                     many ? r.GetRepeatedString(x, f, i) : r.GetString(x, f));
  case field::CPPTYPE_MESSAGE:
    break;
  }
  return map_of(many ? r.GetRepeatedMessage(x, f, i) : r.GetMessage(x, f), at,
                memory);
}

value all_of(const pb::Message& x, const field* f, const data_place& at,
             arena& memory) {
  const auto count = x.GetReflection()->FieldSize(x, f);
  if (!f->is_map()) {
    array_builder items{memory, static_cast<std::size_t>(count)};
    for (int i = 0; i < count; ++i)
      items.add(one_of(x, f, i, at.item(i), memory));
    return items.finish();
  }
  map_builder members{memory, static_cast<std::size_t>(count)};
  for (int i = 0; i < count; ++i) {
    const auto& entry = x.GetReflection()->GetRepeatedMessage(x, f, i);
    const auto key = one_of(entry, f->message_type()->map_key(), 0, at, memory);
    members.put(
      key.is_text() ? key.as_text() : memory.copy(to_text(key)),
      one_of(entry, f->message_type()->map_value(), 0, at.field("*"), memory));
  }
  return members.finish();
}

value map_of(const pb::Message& x, const data_place& at, arena& memory) {
  const auto count = x.GetDescriptor()->field_count();
  map_builder members{memory, static_cast<std::size_t>(count)};
  for (int i = 0; i < count; ++i) {
    const auto* f = x.GetDescriptor()->field(i);
    const auto here = at.field(f->name());
    if (f->is_repeated())
      members.put(memory.copy(f->name()), all_of(x, f, here, memory));
    else if (!f->has_presence() || x.GetReflection()->HasField(x, f))
      members.put(memory.copy(f->name()), one_of(x, f, 0, here, memory));
    else if (f->is_required())
      here.refuse("is missing");
  }
  return members.finish();
}

} // namespace

value read(const pb::Message& prototype, std::string_view bytes,
           workspace with) {
  check_text_size(bytes.size());
  const std::unique_ptr<pb::Message> made{prototype.New()};
  if (!scales{bytes, with.limits}.message(prototype.GetDescriptor())
      || !made->ParsePartialFromArray(bytes.data(),
                                      static_cast<int>(bytes.size())))
    data_place{}.refuse(
      "is no " + prototype.GetDescriptor()->name()
      + ": it is cut off, malformed, or nested over 100 deep");
  return map_of(*made, {}, with.memory);
}

} // namespace troupe::rules::sql::protobuf
