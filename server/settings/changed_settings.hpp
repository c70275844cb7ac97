#pragma once
// Settings that were changed for the whole cluster, laid over the
// configuration.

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

/// A value in the notation of `config::setting::toml`.
boost::json::value json_of_toml(const std::string& text);

/// A row with `key`, `before` and `after` for each setting that differs, with
/// secrets hidden. A listener that only one side has is null on the other.
boost::json::array value_changes(const config::settings& before,
                                 const config::settings& after);

/// What is wrong with an argument of `changed_settings::forget`, if anything.
std::optional<std::string> problem_of_reset(const std::string& name);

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
  /// Sets values by their full keys. Programs send back all that they were
  /// shown, so a value that is the same in `now` is skipped.
  /// @param pins  stores such a value too, since other nodes may have another.
  /// @returns a line for each unknown, invalid or locked setting.
  std::vector<std::string> set(const config::settings& now,
                               const boost::json::object& values, bool pins);
  /// A listener that has the defaults but for `values`.
  void create(const std::string& section, const boost::json::object& values);
  /// Takes a listener of the configuration away.
  void remove(const std::string& section);
  /// The configuration counts again for a key, a section, or `all`.
  void forget(const std::string& name);
  /// Replaces the changes of listeners by those that `other` has.
  void take_listeners_of(const changed_settings& other);
  /// The full keys of the values.
  std::vector<std::string> keys() const;

  /// The sections that `other` changes otherwise, or not at all, and the
  /// reverse.
  std::vector<std::string> differences(const changed_settings& other) const;
  /// Changes of a listener that is not configured any more are passed over.
  /// @param problems  gets a line for each mistake; the result is not usable
  ///                  then.
  /// @param lowered   gets a line for each packet size that is too large for a
  ///                  cluster. A single node or an earlier release may have
  ///                  stored it, so the result has the largest size instead.
  config::settings laid_over(config::settings configured,
                             std::vector<std::string>& problems,
                             std::vector<std::string>* lowered = nullptr) const;

  /// `{"retainer":{"is":"changed","values":{"enable":false}}}`; a listener may
  /// also be `created` or `removed`. Has secrets.
  const boost::json::object& sections() const { return sections_; }

private:
  boost::json::object sections_;
};

} // namespace troupe::server
