// What a function is given.
#pragma once

#include "rules/sql/convert.hpp"
#include "rules/sql/evaluator.hpp"
#include "rules/sql/functions/catalog.hpp"

namespace troupe::rules::sql {

/// The arguments of one call, counted from 0. Their number and their choices
/// have been checked. Asking for one of the wrong kind fails the evaluation.
class call {
public:
  call(evaluator& caller, const expression& site,
       std::span<const value> arguments) noexcept
    : caller_{caller},
      site_{site},
      arguments_{arguments} {}

  std::size_t size() const noexcept { return arguments_.size(); }
  std::span<const value> all() const noexcept { return arguments_; }
  /// Undefined if it was left out.
  value operator[](std::size_t i) const noexcept {
    return i < size() ? arguments_[i] : value{};
  }

  std::int64_t integer(std::size_t i) const;
  std::int64_t integer_in(std::size_t i, std::int64_t min,
                          std::int64_t max = INT64_MAX) const;
  double number(std::size_t i) const;
  std::string_view text(std::size_t i) const;
  std::string_view text_or(std::size_t i, std::string_view if_left_out) const;
  std::string_view utf8(std::size_t i) const;
  std::span<const value> array(std::size_t i) const;
  /// Also of text that holds a JSON object.
  std::span<const member> map(std::size_t i) const;
  [[noreturn]] void refuse(std::size_t i, std::string_view wanted) const;

  /// Any value as text, as the function `str` makes it.
  std::string_view str(value x) const;
  /// A copy of `bytes`; fails above `text_max`.
  value result(std::string_view bytes) const;
  /// Argument `i` decides what the call costs, however short it is.
  void note_cost_from(std::size_t i) const noexcept;

  const expression& site() const noexcept { return site_; }
  value column(std::string_view name) const { return caller_.column(name); }
  context& world() const noexcept { return caller_.world(); }
  arena& memory() const noexcept { return caller_.memory(); }
  budget& limits() const noexcept { return caller_.limits(); }

private:
  evaluator& caller_;
  const expression& site_;
  std::span<const value> arguments_;
};

/// Appends, or fails if `out` would get longer than `text_max`.
void append_bounded(std::string& out, std::string_view more);

/// The parts of `text`, empty ones too.
std::span<const value> split_at(std::string_view text, char separator,
                                arena& memory);

/// Two digits for each byte.
std::string to_hex(std::string_view bytes, bool in_capitals = false);

inline const unsigned char* bytes_of(std::string_view text) noexcept {
  return reinterpret_cast<const unsigned char*>(text.empty() ? ""
                                                             : text.data());
}

inline unsigned char* writable_bytes_of(std::string& text) noexcept {
  return reinterpret_cast<unsigned char*>(text.data());
}

} // namespace troupe::rules::sql
