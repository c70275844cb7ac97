#pragma once
// Lines of mosquitto.conf, put where they belong.

#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

/// The name under which the file of the plugin for dynamic security is an
/// option. No line of a file has such a name.
inline constexpr const char* dynamic_security_option = "dynamic security";

/// An option as it was written last.
struct mosquitto_option {
  std::string value;
  import_place at;
};

/// Options of one listener, or of the broker.
class mosquitto_options {
public:
  void put(std::string_view name, mosquitto_option x) {
    all_.insert_or_assign(std::string{name}, std::move(x));
  }
  /// @returns null if it is not there.
  const mosquitto_option* find(std::string_view name) const {
    const auto found = all_.find(name);
    return found == all_.end() ? nullptr : &found->second;
  }
  std::string value(std::string_view name) const {
    const auto* const found = find(name);
    return found == nullptr ? std::string{} : found->value;
  }
  /// Whether it is there and says yes.
  bool is_true(std::string_view name) const;
  /// Whether it is there and does not say no; for options that restrict.
  bool is_not_false(std::string_view name) const;
  const auto& all() const { return all_; }

private:
  std::map<std::string, mosquitto_option, std::less<>> all_;
};

struct mosquitto_listener {
  unsigned port = 1883;
  std::string host; ///< empty: all addresses; begins with a slash: a socket
  import_place at;
  mosquitto_options options;
};

struct mosquitto_conf {
  mosquitto_options options;
  std::vector<mosquitto_listener> listeners;
  bool per_listener = false; ///< `per_listener_settings`
};

/// Reads a configuration with the directories that it includes. Bridges are
/// left out with a note, and a missing directory closes all listeners.
mosquitto_conf read_mosquitto_conf(import_draft& into, const import_files& from,
                                   const import_file& file);

} // namespace troupe::cli
