#include "admin/api/setting_changes.hpp"

#include "admin/operations/node/configuration.hpp"
#include "server/broker.hpp"

namespace troupe::admin {

namespace json = boost::json;

api_result settings_failure(const base::error& error) {
  return error.kind == base::error_kind::internal
           ? api_result::failure(500, "UPDATE_FAILED", error.message)
           : to_api(error);
}

std::optional<api_result> change_settings(api_server& api,
                                          const api_request& by,
                                          const settings_edit& edit) {
  std::optional<api_result> refusal;
  const auto changed = ops::change_settings(
    api.runner(), caller_of(by),
    [&](server::broker& broker,
        server::changed_settings& all) -> base::result<void> {
      refusal = edit(broker, all);
      if (refusal)
        return base::error{};
      return {};
    });
  if (changed || refusal)
    return refusal;
  return settings_failure(changed.error());
}

api_result set_settings(api_server& api, const api_request& by,
                        json::object values, bool pins, api_patient show) {
  const auto changed = ops::change_settings(
    api.runner(), caller_of(by), ops::setting_of(std::move(values), pins));
  return changed ? with_audited_values(show(api, by), *changed)
                 : settings_failure(changed.error());
}

api_result with_audited_values(api_result response,
                               const json::value& changed) {
  response.audited_before = changed.at(audited_member).at("before");
  response.audited = changed.at(audited_member).at("after");
  return response;
}

json::object differing_values(const json::object& wanted,
                              const json::object& now) {
  json::object found;
  for (const auto& x : wanted)
    if (const auto* its = now.if_contains(x.key());
        its == nullptr || *its != x.value())
      found[x.key()] = x.value();
  return found;
}

std::optional<json::object> values_in_force(api_server& api,
                                            const std::string& section) {
  return api.on_control([&](server::broker& of) {
    return server::values_of(of.settings(), section);
  });
}

} // namespace troupe::admin
