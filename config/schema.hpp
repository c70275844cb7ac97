#pragma once

#include "config/raw.hpp"
#include "config/sections.hpp"

#include <functional>
#include <vector>

/// @file
/// All settings as one list, the types of their members left behind. Loading,
/// showing, comparing and describing walk this list and know no section.
namespace troupe::config {

/// The values that a setting takes, for forms. Absent parts are empty.
struct value_shape {
  std::string type; ///< such as `duration`; `choice` for an enumeration
  std::vector<std::string_view> choices{};
  std::string low{};
  std::string high{};
  std::string_view unit{};
  std::string_view absent{}; ///< the word for no value
};

/// Why only a node's own configuration may set a setting.
enum class lock : std::uint8_t {
  none,
  restart,
  file,    ///< It names a local file or a command.
  secret,  ///< It is a secret, or belongs to a connection that has one.
  lockout, ///< A wrong value could lock operators out.
};

/// One setting. `*` in a key stands for the name of a listener; functions take
/// that name as `instance` and pass over it for all other settings.
struct setting {
  std::string section;           ///< `mqtt`, `listeners.tcp.*` or empty
  std::string name;              ///< within the section
  std::vector<std::string> path; ///< parts of section and name
  std::string type;              ///< with range and unit, for people
  std::string initial;           ///< the default, in TOML notation
  std::string_view help;
  reload when;
  /// Sets the member. @returns the mistake in the value, if there is one.
  std::function<std::optional<std::string>(settings&, std::string_view instance,
                                           const raw&)>
    assign;
  /// Takes the member over; both have the instance.
  std::function<void(settings& to, const settings& from,
                     std::string_view instance)>
    copy;
  /// The member's value in TOML notation; the instance exists.
  std::function<std::string(const settings&, std::string_view instance)> toml;
  bool secret = false; ///< `toml` is for nobody's eyes
  value_shape shape{};
  lock locked = lock::restart;

  std::string key() const {
    return section.empty() ? name : section + '.' + name;
  }
};

/// Decides on `setting::locked`, when the schema is made.
void set_locks(std::vector<setting>& all);

struct section_info {
  std::string name; ///< as in `setting`
  std::string_view about;
};

/// In the order of the reference page. Made once; safe to call on any thread.
const std::vector<setting>& schema();
const std::vector<section_info>& sections();

/// The names that `*` stands for in a section; one empty name without `*`.
std::vector<std::string> instances(const settings& of,
                                   std::string_view section);

/// Whether `*` may stand for it.
bool is_listener_name(std::string_view name);

/// A section's name or a key with `*` replaced.
std::string with_instance(std::string_view key, std::string_view instance);

/// The parts between the dots.
std::vector<std::string> split(std::string_view key);

} // namespace troupe::config
