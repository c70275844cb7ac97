#pragma once
// The kinds of systems that this program was built to talk to.

#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {

struct connector_type {
  std::string_view name;  ///< as EMQX has it: `pgsql`
  std::string_view title; ///< for people: `PostgreSQL`
  /// Without what all have: `type`, `name`, `enable`, `description`, `tags`,
  /// `pool_size`, `resource_opts`.
  settings connector_settings;
  settings action_parameters;   ///< empty: it has no actions
  settings source_parameters{}; ///< empty: it has no sources
  std::size_t batch_size = 500; ///< unless an action says otherwise
  /// @param checked  by `connector_settings`.
  /// @throws bad_setting
  std::unique_ptr<connector> (*make)(const boost::json::object& checked) =
    nullptr;
  std::size_t workers = 4; ///< unless an action says otherwise
};

std::span<const connector_type> connector_types();
/// @throws bad_setting  names those that there are, or the build option of one
///                      that was left out.
const connector_type& connector_type_of(std::string_view name);

/// `connector_type::make` for a class whose constructor takes the settings.
template <class Connector>
std::unique_ptr<connector> construct(const boost::json::object& checked) {
  return std::make_unique<Connector>(checked);
}

} // namespace troupe::rules::connectors
