// Text with placeholders, which read the output of a rule.
#pragma once

#include "rules/sql/syntax_error.hpp"
#include "rules/sql/value.hpp"

#include <stdexcept>
#include <string>
#include <variant>
#include <vector>

namespace troupe::rules::sql {

/// A placeholder reads a field of a text that begins as a JSON object but is
/// not valid JSON. To call the field missing would hide that data is lost.
struct malformed_json : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// `${a.b}` or `${.a.b}` is a member, `${a[1]}` the first item, `${a.'x.y'}` a
/// member with an odd name, `${.}` the whole output, `${$}` a dollar sign.
/// Immutable and thread-safe.
class text_template {
public:
  /// A literal or a placeholder. No two literals are neighbours.
  struct piece {
    using step = std::variant<std::string, std::int64_t>; ///< key or index

    bool is_placeholder = false;
    std::string text; ///< the literal, or what stands between `${` and `}`
    std::vector<step> path;

    /// The value of a placeholder, undefined if it is missing; the text of a
    /// literal. JSON inside text opens on the way.
    /// @throws arena_full, malformed_json
    value look_up(value output, arena& memory) const;
  };

  /// Renders as the empty text.
  text_template() = default;

  /// @throws syntax_error
  static text_template parse(std::string_view source);

  const std::string& source() const noexcept { return source_; }
  const std::vector<piece>& pieces() const noexcept { return pieces_; }
  /// Whether there is no placeholder.
  bool is_constant() const noexcept;

  /// Placeholders are written as by `append_text`.
  /// @throws arena_full  also if the text gets longer than `memory.limit()`.
  /// @throws malformed_json
  void append_to(std::string& out, value output, arena& memory) const;
  std::string render(value output, arena& memory) const;

private:
  std::string source_;
  std::vector<piece> pieces_;
};

} // namespace troupe::rules::sql
