#pragma once
// Settings that were changed over the HTTP API, laid over the configuration.

#include "config/sections.hpp"

#include <boost/json/value.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

/// The settings of a section, such as `retainer` or `listeners.tcp.default`,
/// by their keys within it: `tcp_options.backlog`. Secrets are `******`.
/// @returns nullopt: there is no such listener.
std::optional<boost::json::object> values_of(const config::settings& of,
                                             const std::string& section);

/// All settings by their full keys, such as `mqtt.max_inflight`, with secrets
/// hidden.
boost::json::object all_values_of(const config::settings& of);

/// `{"a":{"b":1}}` as `{"a.b":1}` without nulls, and the reverse.
boost::json::object with_dotted_keys(const boost::json::object& nested);
boost::json::object with_nested_keys(const boost::json::object& dotted);

/// The changes, by section. A plain value.
class changed_settings {
public:
  changed_settings() = default;
  /// @param record  as `to_record` made it.
  explicit changed_settings(std::string_view record);
  std::string to_record() const;

  /// Adds to the changes of a section. @param values  with dotted keys.
  void change(const std::string& section, const boost::json::object& values);
  /// A listener that has the defaults but for `values`.
  void create(const std::string& section, const boost::json::object& values);
  /// Takes a listener of the configuration away.
  void remove(const std::string& section);
  /// The configuration counts again for this section and those below it.
  void forget(const std::string& section);

  /// The sections that `other` changes otherwise, or not at all, and the
  /// reverse.
  std::vector<std::string> differences(const changed_settings& other) const;
  /// Changes of a listener that is not configured any more are passed over.
  /// @param problems  gets a line for each mistake; the result is not usable
  ///                  then.
  config::settings laid_over(config::settings configured,
                             std::vector<std::string>& problems) const;

  /// `{"retainer":{"is":"changed","values":{"enable":false}}}`; a listener may
  /// also be `created` or `removed`. Has secrets.
  const boost::json::object& sections() const { return sections_; }

private:
  boost::json::object sections_;
};

} // namespace troupe::server
