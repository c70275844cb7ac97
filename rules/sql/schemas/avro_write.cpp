// From values to Avro's binary encoding.

#include "base/utf8.hpp"
#include "rules/sql/convert.hpp"
#include "rules/sql/functions/named_floats.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/long_numbers.hpp"
#include "rules/sql/schemas/avro.hpp"
#include "rules/sql/schemas/places.hpp"

#include <protozero/buffer_string.hpp>
#include <protozero/varint.hpp>
#include <utility>

namespace troupe::rules::sql::avro {

namespace {

/// A default has bytes as the characters U+0000 to U+00FF.
std::string bytes_of_default(std::string_view utf8) {
  std::string bytes;
  for (const unsigned char c : utf8)
    if ((c & 0xc0) == 0x80)
      bytes.back() = static_cast<char>((bytes.back() & 3) << 6 | (c & 0x3f));
    else
      bytes += static_cast<char>(c);
  return bytes;
}

// A union takes the branch in which the sum of these is least.
constexpr std::size_t loss_of_a_double = 1;        ///< that rounds its number
constexpr std::size_t loss_of_a_float = 2;         ///< that rounds its number
constexpr std::size_t loss_of_a_field = 1'000'000; ///< that a record lacks

/// The words "nan" and "infinity" count too, since a string would keep them.
bool is_changed_as_double(value x) {
  return x.is_text() || (x.is_floating() && x.is_long_number())
         || is_rounded_as_double(x);
}

/// Calls return whether the value fits: a union tries one branch after another.
class writer {
public:
  explicit writer(budget& limits) : limits_{limits} {}

  std::string all(const type& of, value x) {
    if (!datum(of, x, {}))
      throw mismatch{why_not_};
    return std::move(out_);
  }

private:
  bool datum(const type& of, value x, const data_place& at) {
    why_not_.clear();
    if (attempt(of, x, at))
      return true;
    if (why_not_.empty()) // else a part of it has the better reason
      why_not_ = at.say("is " + describe(x) + ", which does not fit "
                        + std::string{of.name});
    return false;
  }

  bool attempt(const type& of, value x, const data_place& at) {
    limits_.spend(x.size() + of.symbols.size());
    check_text_size(out_.size());
    switch (of.is) {
    case kind::null:
      return x.is_null() || x.is_undefined();
    case kind::boolean:
      out_ += x.is_boolean() && x.as_boolean() ? '\1' : '\0';
      return x.is_boolean();
    case kind::int32:
      return x.is_integer() && std::in_range<std::int32_t>(x.as_integer())
             && integer(x.as_integer());
    case kind::int64:
      return x.is_integer() && integer(x.as_integer());
    case kind::float32:
      if (!floating(float32_in(x)))
        return false;
      if (is_changed_as_double(x) || *float32_in(x) != x.as_floating())
        lose(loss_of_a_float);
      return true;
    case kind::float64:
      if (!floating(float_in(x)))
        return false;
      if (is_changed_as_double(x))
        lose(loss_of_a_double);
      return true;
    case kind::string:
      return x.is_text() && string(x.as_text());
    case kind::bytes:
    case kind::fixed:
      return x.is_text()
             && (in_default_ ? bytes(of, bytes_of_default(x.as_text()))
                             : bytes(of, x.as_text()));
    case kind::enumeration:
      return x.is_text() && symbol(of, x.as_text());
    case kind::choice:
      return branch(of, x, at);
    case kind::record:
      return x.is_map() && record(of, x, at);
    case kind::array:
      return x.is_array() && array(*of.inner[0], x.as_array(), at);
    case kind::map:
      break;
    }
    return x.is_map() && map(*of.inner[0], x.as_map(), at);
  }

  void lose(std::size_t amount) { loss_ += in_default_ ? 0 : amount; }

  bool integer(std::int64_t x) {
    protozero::add_varint_to_buffer(&out_, protozero::encode_zigzag64(x));
    return true;
  }

  template <class Float>
  bool floating(std::optional<Float> x) {
    static_assert(std::endian::native == std::endian::little);
    if (x)
      out_.append(reinterpret_cast<const char*>(&*x), sizeof *x);
    return x.has_value();
  }

  bool string(std::string_view x) {
    integer(std::ssize(x));
    out_ += x;
    return base::is_utf8(x);
  }

  bool bytes(const type& of, std::string_view x) {
    if (of.is == kind::bytes)
      integer(std::ssize(x));
    out_ += x;
    return of.is == kind::bytes || x.size() == of.size;
  }

  bool symbol(const type& of, std::string_view x) {
    for (std::int64_t i = 0; i < std::ssize(of.symbols); ++i)
      if (of.symbols[i].as_text() == x)
        return integer(i);
    return false;
  }

  /// Takes the first branch that loses nothing, or else the one that loses
  /// least.
  bool branch(const type& of, value x, const data_place& at) {
    const auto start = out_.size();
    const auto loss_before = loss_;
    std::string best;
    auto loss_of_best = SIZE_MAX;
    for (std::int64_t i = 0; i < std::ssize(of.inner); ++i) {
      const bool fits = integer(i) && attempt(*of.inner[i], x, at);
      if (fits && loss_ == loss_before)
        return true;
      if (fits && loss_ < loss_of_best) {
        best = out_.substr(start);
        loss_of_best = loss_;
      }
      out_.resize(start);
      loss_ = loss_before;
    }
    if (best.empty())
      return false;
    out_ += best;
    loss_ = loss_of_best;
    return true;
  }

  bool record(const type& of, value x, const data_place& at) {
    auto left_out = x.size();
    for (const auto& one : of.fields) {
      limits_.spend(x.size());
      const auto given = x.find(one.name);
      const bool lacks = given.is_undefined();
      if (lacks && one.otherwise.is_undefined()) {
        why_not_ = at.field(one.name).say("is missing, and has no default");
        return false;
      }
      left_out -= lacks ? 0 : 1;
      const bool before = std::exchange(in_default_, in_default_ || lacks);
      const bool fits =
        datum(*one.holds, lacks ? one.otherwise : given, at.field(one.name));
      in_default_ = before;
      if (!fits)
        return false;
    }
    lose(left_out * loss_of_a_field);
    return true;
  }

  bool array(const type& of, std::span<const value> items,
             const data_place& at) {
    if (!items.empty())
      integer(std::ssize(items));
    for (std::size_t i = 0; i < items.size(); ++i)
      if (!datum(of, items[i], at.item(i)))
        return false;
    return integer(0);
  }

  bool map(const type& of, std::span<const member> members,
           const data_place& at) {
    if (!members.empty())
      integer(std::ssize(members));
    for (const auto& [key, item] : members) {
      limits_.spend(key.size());
      if (!string(key) || !datum(of, item, at.field("*")))
        return false;
    }
    return integer(0);
  }

  budget& limits_;
  std::string out_;
  std::string why_not_;
  bool in_default_ = false;
  std::size_t loss_ = 0; ///< in what `out_` holds
};

} // namespace

std::string write(const type& of, value data, budget& limits) {
  return writer{limits}.all(of, data);
}

} // namespace troupe::rules::sql::avro
