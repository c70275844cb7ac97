#pragma once

#include "config/raw.hpp"
#include "config/schema.hpp"
#include "config/values.hpp"

#include <array>
#include <bit>
#include <cstddef>
#include <string>
#include <type_traits>
#include <variant>

namespace troupe::config {

/// The range of a value, both ends included.
template <class T>
struct range {
  T low;
  T high;
  std::string_view unit =
    {}; ///< of a bare number; sizes and times name their own
};

/// The type in which a range is stated: the length for strings, nothing for
/// types whose every value is allowed.
template <class T>
struct bound {
  struct none {};
  using type = std::conditional_t<
    std::is_same_v<T, bool> || std::is_enum_v<T>, none,
    std::conditional_t<std::is_integral_v<T>, std::int64_t, none>>;
};
template <class T>
struct bound<std::optional<T>> : bound<T> {};
template <class T>
struct bound<auto_limit<T>> : bound<T> {};
template <>
struct bound<std::string> {
  using type = std::int64_t;
};
template <>
struct bound<double> {
  using type = double;
};
template <>
struct bound<milliseconds> {
  using type = milliseconds;
};
template <>
struct bound<byte_size> {
  using type = byte_size;
};

template <class T>
using range_of = range<typename bound<T>::type>;

/// Everything there is to say about one setting; its default is the
/// initialiser of the member.
///
/// @tparam S  the section's struct
/// @tparam T  type of the member
template <class S, class T>
struct field {
  using value_type = T;

  /// For members with a range.
  /// @param none  how "no value" of a std::optional is written.
  constexpr field(T S::*of, std::string_view called, range_of<T> from_to,
                  reload then, std::string_view text,
                  std::string_view none = "infinity")
    : member{of},
      name{called},
      allowed{from_to},
      when{then},
      help{text},
      absent{none} {}

  /// For members whose type says what they may be.
  constexpr field(T S::*of, std::string_view called, reload then,
                  std::string_view text)
    : member{of},
      name{called},
      allowed{},
      when{then},
      help{text} {}

  /// For optional members whose type says what they may be.
  constexpr field(T S::*of, std::string_view called, reload then,
                  std::string_view text, std::string_view none)
    : field{of, called, then, text} {
    absent = none;
  }

  T S::*member;
  std::string_view name; ///< may have a dot: `tcp_options.nodelay`
  std::optional<range_of<T>> allowed;
  reload when;
  std::string_view help;
  std::string_view absent = "infinity";
  bool secret = false;
};

/// Its value is never shown.
template <class S, class T>
constexpr field<S, T> secret(field<S, T> x) {
  x.secret = true;
  return x;
}

/// What the checks, the reference page and the files need of a type of members;
/// there is one for each type, not one for each setting. `member` points to a
/// value of that type.
struct any_field;
struct member_type {
  /// Sets the member. @returns what is wrong with the value, if anything is.
  std::optional<std::string> (*assign)(const any_field&, void* member,
                                       const raw&);
  void (*copy)(void* to, const void* from);
  /// In TOML notation.
  std::string (*toml)(const any_field&, const void* member);
  /// With range and unit, for people.
  std::string (*describe)(const any_field&);
  value_shape (*shape)(const any_field&);
};
/// Defined in schema.cpp, for all types.
template <class T>
const member_type& type_of();

using any_range =
  std::variant<std::monostate, range<std::int64_t>, range<double>,
               range<milliseconds>, range<byte_size>>;

/// A field whose section and type are left behind: code that walks all settings
/// is compiled once, where templates over tuples of fields took minutes.
struct any_field {
  template <class S, class T>
  any_field(const field<S, T>& of)
    : offset{std::bit_cast<std::ptrdiff_t>(of.member)},
      type{&type_of<T>()},
      name{of.name},
      when{of.when},
      help{of.help},
      absent{of.absent},
      secret{of.secret} {
    if constexpr (std::is_constructible_v<any_range, range_of<T>>)
      if (of.allowed)
        allowed = *of.allowed;
  }

  /// In the section's struct: what a pointer to a data member is in the C++ ABI
  /// of GCC and Clang.
  std::ptrdiff_t offset;
  const member_type* type;
  std::string_view name;
  any_range allowed;
  reload when;
  std::string_view help;
  std::string_view absent;
  bool secret;
};

template <std::size_t N>
struct field_list {
  template <class... Fields>
  explicit field_list(const Fields&... all) : fields{any_field{all}...} {}
  static constexpr std::size_t size = N;
  std::array<any_field, N> fields;
};
template <class... Fields>
field_list(const Fields&...) -> field_list<sizeof...(Fields)>;

/// The fields of a section, in the order of its page; specialised in the
/// `fields_*.hpp`. Initialised before main().
template <class S>
inline const auto fields = field_list<0>{};

/// A section's sentence in the reference page; specialised likewise.
template <class S>
inline constexpr std::string_view about;

} // namespace troupe::config
