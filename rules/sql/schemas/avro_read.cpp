// From Avro's binary encoding to values. No length or count is trusted.

#include "base/utf8.hpp"
#include "rules/sql/functions/named_floats.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/schemas/avro.hpp"
#include "rules/sql/schemas/places.hpp"

#include <cstring>
#include <protozero/varint.hpp>
#include <utility>

namespace troupe::rules::sql::avro {

namespace {

class reader {
public:
  reader(std::string_view bytes, workspace with)
    : rest_{bytes},
      with_{with},
      values_left_{std::min(schema_values_max, 10'000 + 16 * bytes.size())} {}

  bool at_end() const noexcept { return rest_.empty(); }

  value datum(const type& of, const data_place& at) {
    if (values_left_-- == 0)
      at.refuse(too_many);
    with_.limits.spend(0);
    switch (of.is) {
    case kind::null:
      return value::null();
    case kind::boolean:
      if (const auto byte = take(1, at)[0]; byte == 0 || byte == 1)
        return value::boolean(byte == 1);
      at.refuse("is not a boolean");
    case kind::int32:
      if (const auto x = integer(at); std::in_range<std::int32_t>(x))
        return value::integer(x);
      at.refuse("is too large for an int");
    case kind::int64:
      return value::integer(integer(at));
    case kind::float32:
      return floating<float>(at);
    case kind::float64:
      return floating<double>(at);
    case kind::bytes:
      return value::text(take(integer(at), at));
    case kind::string:
      return value::text(string(at));
    case kind::fixed:
      return value::text(take(of.size, at));
    case kind::enumeration:
      return deep_copy(with_.memory, of.symbols[index(of.symbols.size(), at)]);
    case kind::choice:
      ++values_left_; // its branch counts
      return datum(*of.inner[index(of.inner.size(), at)], at);
    case kind::record:
      return record(of, at);
    case kind::array:
      return array(*of.inner[0], at);
    case kind::map:
      break;
    }
    return map(*of.inner[0], at);
  }

private:
  static constexpr std::string_view too_many = "has too many values";

  std::string_view take(std::uint64_t size, const data_place& at) {
    if (size > rest_.size())
      at.refuse("is longer than the bytes that are left");
    const auto taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::int64_t integer(const data_place& at) try {
    const auto* next = rest_.data();
    const auto bits = protozero::decode_varint(&next, next + rest_.size());
    rest_.remove_prefix(next - rest_.data());
    return protozero::decode_zigzag64(bits);
  } catch (const protozero::exception&) {
    at.refuse("is cut off, or has a number of over 64 bits");
  }

  std::size_t index(std::size_t count, const data_place& at) {
    const auto x = static_cast<std::uint64_t>(integer(at));
    if (x >= count)
      at.refuse("is none of the choices of its enum or union");
    return x;
  }

  template <class Float>
  value floating(const data_place& at) {
    static_assert(std::endian::native == std::endian::little);
    Float x = 0;
    std::memcpy(&x, take(sizeof x, at).data(), sizeof x);
    return float_or_name(x);
  }

  std::string_view string(const data_place& at) {
    const auto text = take(integer(at), at);
    if (!base::is_utf8(text))
      at.refuse("is not UTF-8");
    return text;
  }

  /// The number of items in the next block; 0 behind the last one.
  std::uint64_t block(const data_place& at) {
    const auto said = integer(at);
    auto count = static_cast<std::uint64_t>(said);
    if (said < 0) {
      count = -count;
      integer(at); // its bytes, for readers that skip it
    }
    if (count > values_left_)
      at.refuse(too_many);
    return count;
  }

  value record(const type& of, const data_place& at) {
    map_builder members{with_.memory, of.fields.size()};
    for (const auto& x : of.fields)
      members.put(with_.memory.copy(x.name), datum(*x.holds, at.field(x.name)));
    return members.finish();
  }

  value array(const type& of, const data_place& at) {
    array_builder items{with_.memory};
    std::size_t i = 0;
    while (auto count = block(at))
      for (; count != 0; --count)
        items.add(datum(of, at.item(i++)));
    return items.finish();
  }

  value map(const type& of, const data_place& at) {
    map_builder members{with_.memory};
    while (auto count = block(at))
      for (; count != 0; --count) {
        const auto key = string(at);
        members.put(key, datum(of, at.field("*")));
      }
    return members.finish();
  }

  std::string_view rest_;
  workspace with_;
  /// Nulls and records take no bytes, so a few bytes can claim any number.
  std::size_t values_left_;
};

} // namespace

value read(const type& of, std::string_view bytes, workspace with) {
  reader from{bytes, with};
  const auto made = from.datum(of, {});
  if (!from.at_end())
    data_place{}.refuse("has more bytes than its schema reads");
  return made;
}

} // namespace troupe::rules::sql::avro
