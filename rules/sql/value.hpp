// What rules compute with: the types of JSON, bytes, and `undefined`.
#pragma once

#include "rules/sql/arena.hpp"

#include <bit>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>

namespace troupe::rules::sql {

enum class value_kind : std::uint8_t {
  undefined, ///< what is missing
  null,
  boolean,
  integer,
  floating,
  big_integer, ///< does not fit 64 bits, and is kept as its digits
  text,        ///< any bytes, UTF-8 or not
  array,
  map, ///< keys are distinct and keep the order of insertion
};

struct member;

/// Immutable, 16 bytes, passed by value. Owns nothing: texts, arrays and maps
/// borrow from an arena, from the input, or from the statement.
class value {
public:
  /// `undefined`.
  value() = default;

  static value null() noexcept { return {value_kind::null, 0}; }
  static value boolean(bool x) noexcept { return {value_kind::boolean, x}; }
  static value integer(std::int64_t x) noexcept {
    return {value_kind::integer, x};
  }
  static value floating(double x) noexcept {
    return {value_kind::floating, std::bit_cast<std::int64_t>(x)};
  }

  // These two borrow the digits of a JSON number; see `long_numbers.hpp`.
  static value big_integer(std::string_view digits) noexcept {
    return {value_kind::big_integer, digits.data(), digits.size()};
  }
  /// A float in calculations, but written with all of its digits.
  static value long_decimal(std::string_view digits) noexcept {
    return {value_kind::floating, digits.data(), digits.size()};
  }

  // These three borrow; `make_text`, `make_array` and `make_map` copy.
  static value text(std::string_view x) noexcept {
    return {value_kind::text, x.data(), x.size()};
  }
  static value array(std::span<const value> x) noexcept {
    return {value_kind::array, x.data(), x.size()};
  }
  static value map(std::span<const member> x) noexcept;

  value_kind kind() const noexcept {
    return static_cast<value_kind>(size_and_kind_ & 0xff);
  }
  bool is_undefined() const noexcept { return kind() == value_kind::undefined; }
  bool is_null() const noexcept { return kind() == value_kind::null; }
  bool is_boolean() const noexcept { return kind() == value_kind::boolean; }
  bool is_integer() const noexcept { return kind() == value_kind::integer; }
  bool is_floating() const noexcept { return kind() == value_kind::floating; }
  bool is_big_integer() const noexcept {
    return kind() == value_kind::big_integer;
  }
  bool is_number() const noexcept {
    return is_integer() || is_floating() || is_big_integer();
  }
  /// Whether this is a number whose digits `as_text` returns.
  bool is_long_number() const noexcept { return size() != 0 && is_number(); }
  bool is_text() const noexcept { return kind() == value_kind::text; }
  bool is_array() const noexcept { return kind() == value_kind::array; }
  bool is_map() const noexcept { return kind() == value_kind::map; }

  // Each requires its kind; `as_floating` takes any number.
  bool as_boolean() const noexcept { return bits_ != 0; }
  std::int64_t as_integer() const noexcept { return bits_; }
  double as_floating() const noexcept {
    if (size() != 0) [[unlikely]]
      return nearest_double();
    return is_integer() ? static_cast<double>(bits_)
                        : std::bit_cast<double>(bits_);
  }
  std::string_view as_text() const noexcept { return {data<char>(), size()}; }
  std::span<const value> as_array() const noexcept {
    return {data<value>(), size()};
  }
  std::span<const member> as_map() const noexcept;

  /// Bytes of a text or a long number, items of an array, members of a map;
  /// otherwise 0.
  std::size_t size() const noexcept { return size_and_kind_ >> 8; }

  /// The member of a map; undefined if there is none, or if this is no map.
  value find(std::string_view key) const noexcept;

private:
  value(value_kind kind, std::int64_t bits) noexcept
    : bits_{bits},
      size_and_kind_{static_cast<std::uint64_t>(kind)} {}
  value(value_kind kind, const void* data, std::uint64_t size) noexcept
    : bits_{reinterpret_cast<std::intptr_t>(data)},
      size_and_kind_{size << 8 | static_cast<std::uint64_t>(kind)} {}

  [[gnu::cold, gnu::pure]] double nearest_double() const noexcept;

  template <class T>
  const T* data() const noexcept {
    return reinterpret_cast<const T*>(bits_);
  }

  std::int64_t bits_ = 0;
  std::uint64_t size_and_kind_ = 0;
};

struct member {
  std::string_view key;
  sql::value value;
};

inline value value::map(std::span<const member> x) noexcept {
  return {value_kind::map, x.data(), x.size()};
}

inline std::span<const member> value::as_map() const noexcept {
  return {data<member>(), size()};
}

// All that follows throws `arena_full`. Keys and inner values stay borrowed,
// except by `deep_copy`.

value make_text(arena& memory, std::string_view bytes);
value make_array(arena& memory, std::span<const value> items);
/// Requires distinct keys.
value make_map(arena& memory, std::initializer_list<member> members);
/// An equal value that borrows from `memory` alone.
value deep_copy(arena& memory, value original);

class array_builder {
public:
  explicit array_builder(arena& memory, std::size_t capacity = 0)
    : memory_{memory},
      items_{memory.allocate<value>(capacity)},
      capacity_{capacity} {}

  void add(value item);
  value finish() const noexcept { return value::array({items_, size_}); }

private:
  arena& memory_;
  value* items_;
  std::size_t size_ = 0;
  std::size_t capacity_;
};

class map_builder {
public:
  explicit map_builder(arena& memory, std::size_t capacity = 0)
    : memory_{memory},
      members_{memory.allocate<member>(capacity)},
      capacity_{capacity} {}

  /// A key that is put twice has its first place and its last value.
  void put(std::string_view key, value item);
  value finish();

private:
  arena& memory_;
  member* members_;
  std::size_t size_ = 0;
  std::size_t capacity_;
};

} // namespace troupe::rules::sql
