#pragma once
// Regular expressions for user names and client identifiers in ACL rules.

#include "base/result.hpp"

#include <memory>
#include <string_view>

namespace re2 {
class RE2;
} // namespace re2

namespace troupe::auth {

/// An expression in RE2's syntax. As in EMQX, it is searched for anywhere in
/// the name and matches bytes, not characters. Immutable and thread-safe.
class name_regex {
public:
  static constexpr std::size_t size_max = 1'024; ///< bytes

  static base::result<name_regex> compile(std::string_view expression);

  bool is_found_in(std::string_view name) const;

private:
  explicit name_regex(std::shared_ptr<const re2::RE2> compiled)
    : compiled_{std::move(compiled)} {}

  std::shared_ptr<const re2::RE2> compiled_;
};

} // namespace troupe::auth
