#pragma once
// Erlang terms as files have them that people write, such as EMQX's acl.conf:
// `{allow, {username, "a"}, all, ["b/#"]}.`

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe::cli {

struct erlang_term {
  enum class kind : std::uint8_t { atom, text, number, tuple, list };

  kind what = kind::atom;
  std::string text; ///< of an atom without quotes, a text, a number as written
  std::vector<erlang_term> items;
  std::size_t line = 1; ///< where it begins

  bool is_atom(std::string_view name) const {
    return what == kind::atom && text == name;
  }
};

struct erlang_mistake {
  std::size_t line = 1;
  std::string text;
};

/// Reads terms that each end with a full stop. Strings and binaries are texts.
std::variant<std::vector<erlang_term>, erlang_mistake>
parse_erlang_terms(std::string_view text);

} // namespace troupe::cli
