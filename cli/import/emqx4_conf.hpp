#pragma once
// The files of EMQX 4, whose lines are `key = value` without quotes.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

#include <map>
#include <set>

namespace troupe::cli {

/// Whether a text has a line that only such a file can have.
bool is_emqx4_conf(std::string_view text);

/// The settings of all files. It remembers which of them were asked for, so
/// that no setting is left out unnoticed.
class emqx4_conf {
public:
  struct entry {
    std::string name; ///< without the prefix that was asked for
    const hocon_value* value;
  };

  emqx4_conf(import_draft& into, const import_files& from)
    : into_(into),
      from_(from) {}

  /// Adds a file and those that it includes, unless it was read before.
  /// @throws std::runtime_error  a line is malformed
  void read(const import_file& file);

  /// Sets a key whatever the files say, or unsets it with an empty text.
  void override_with(const std::string& key, hocon_value value);
  /// Whether a file has a key that begins with `prefix`.
  bool has_file_with(const std::string& prefix) const;

  /// @returns null if the key is not set.
  const hocon_value* take(const std::string& key);
  /// The first of these keys that is set. The others count as taken.
  const hocon_value* take_any(std::initializer_list<std::string> keys);
  /// The zone's own setting, or else the global one of the same name.
  const hocon_value* take_in_zone(const std::string& zone,
                                  const std::string& name) {
    return take_any({"zone." + zone + '.' + name, name});
  }
  /// The settings below `prefix` that have not been taken yet, by name.
  std::vector<entry> take_rest(const std::string& prefix);
  /// A setting whose key begins with `prefix`, or null. It is not taken.
  const hocon_value* first_below(const std::string& prefix) const;
  /// All settings by key, whether they are taken or not.
  const std::map<std::string, hocon_value>& all() const { return values_; }

private:
  import_draft& into_;
  const import_files& from_;
  std::map<std::string, hocon_value> values_;
  std::set<std::string> overridden_;
  std::set<std::string> keys_of_files_;
  std::set<std::string> taken_;
  std::set<std::string> files_;
};

/// A text that has the place of `origin`.
hocon_value text_from(const hocon_value& origin, std::string text);
/// The same for a number or a boolean.
hocon_value plain_from(const hocon_value& origin, std::string text);
/// An empty object that has the place of `origin`.
hocon_value object_from(const hocon_value& origin);
/// A list that has the place of `origin`.
hocon_value list_from(const hocon_value& origin,
                      std::vector<hocon_value> items);
/// Sets a member of nested objects, and creates those that are missing.
void put_at(hocon_value& object, const std::vector<std::string>& path,
            hocon_value value);

} // namespace troupe::cli
