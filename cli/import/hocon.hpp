#pragma once
// HOCON, the format of EMQX's files: JSON whose quotes, commas and braces may
// be left out.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe::cli {

struct hocon_member;

/// A value and where it stands. What a name such as `${a.b}` refers to is not
/// looked up: it stays in the text.
struct hocon_value {
  enum class kind : std::uint8_t { text, list, object };

  kind what = kind::text;
  /// Without quotes; numbers, `true` and `null` are texts that have none.
  std::string text;
  bool quoted = false;
  std::vector<hocon_value> items;
  std::vector<hocon_member>
    members; ///< each key once, in the order of the file
  std::shared_ptr<const std::string> file;
  std::size_t line = 0; ///< from 1
  /// The positions in `members`. `find` rebuilds it after members were erased.
  mutable std::map<std::string, std::size_t, std::less<>> positions{};

  /// @returns null if this is no object, or has no such member.
  const hocon_value* find(std::string_view key) const;
  /// Likewise through several objects: `"password_hash_algorithm", "name"`.
  template <class... More>
  const hocon_value* find(std::string_view key, std::string_view next,
                          const More&... more) const {
    const auto* const inner = find(key);
    return inner == nullptr ? nullptr : inner->find(next, more...);
  }
  /// As `find`, for a member that is to be changed.
  hocon_value* edit(std::string_view key);
  /// Removes a member, and returns it.
  std::optional<hocon_value> take(std::string_view key);
  /// Whether this is an object with keys 1, 2, ..., which stands for a list.
  bool is_indexed() const;
  /// Sets a member. Objects are merged, an indexed object changes the items of
  /// a list, and other values are replaced.
  void merge(std::string key, hocon_value value);
};

struct hocon_member {
  std::string key;
  hocon_value value;
};

struct hocon_mistake {
  std::size_t line = 1;
  std::string text;
};

/// Gives the content of an included file, or nullopt if there is none.
using hocon_includer = std::function<std::optional<hocon_value>(
  const std::string& path, std::size_t line)>;

/// Reads one file. Without `includer`, an `include` statement becomes a member
/// of that name.
/// @param text  UTF-8 of `text_of_lines`
/// @param file  its name, for `hocon_value::file`
std::variant<hocon_value, hocon_mistake>
parse_hocon(std::string_view text, const std::string& file,
            const hocon_includer& includer = {}, std::size_t first_line = 1);

} // namespace troupe::cli
