#include "admin/api/emqx_settings.hpp"

#include "admin/api/setting_changes.hpp"
#include "config/emqx_keys.hpp"
#include "server/broker.hpp"
#include "server/settings/changed_settings.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <cstddef>
#include <format>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::admin {

namespace json = boost::json;

namespace {

std::string emqx_text_of(const json::value& value) {
  if (value.is_double()) // JSON would have 7.5E-1.
    return std::format("{}", value.get_double());
  if (!value.is_array())
    return value.is_string() ? std::string{value.get_string()}
                             : json::serialize(value);
  std::string items;
  for (const auto& item : value.get_array())
    items += (items.empty() ? "" : ",") + emqx_text_of(item);
  return items;
}

/// The name of a log handler's setting in the table of keys, and otherwise the
/// key itself. It is empty for a handler that is turned off.
std::string emqx_key_of(const std::string& key, const json::object& given) {
  const auto dot = key.rfind('.');
  if (!key.starts_with("log.console.") && !key.starts_with("log.file."))
    return key;
  const auto* enable =
    given.if_contains(key.substr(4, dot - 3).append("enable"));
  if (enable != nullptr && emqx_text_of(*enable) == "false")
    return {};
  // EMQX calls its only file `default`, or leaves the name out.
  const auto name =
    key.starts_with("log.file.default.") ? 16 : key.find('.', 4);
  return "log.handler" + key.substr(name);
}

} // namespace

base::result<json::object> own_settings(const std::string& prefix,
                                        const json::object& body,
                                        const json::object& now) {
  constexpr std::size_t refusals_bytes_max = 2'000;
  const auto given = server::with_dotted_keys(body);
  json::object values;
  std::vector<config::emqx_assignment> implied;
  std::string refusals;
  for (const auto& entry : given) {
    const auto key = prefix + std::string{entry.key()};
    const auto name = prefix == "log." ? emqx_key_of(key, given) : key;
    const auto text = emqx_text_of(entry.value());
    const auto meaning = config::meaning_in_emqx(name, text);
    const auto* in_force = now.if_contains(key);
    if (name.empty())
      continue;
    if (!meaning.is_known
        || (in_force != nullptr && *in_force == entry.value())) {
      values[key] = entry.value();
      continue;
    }
    if (!meaning.refusal.empty() && refusals.size() < refusals_bytes_max)
      refusals +=
        (refusals.empty() ? "" : "; ") + server::printable(key)
        + ": this value cannot be honoured: " + std::string{meaning.refusal};
    for (const auto& setting : meaning.settings)
      if (setting.value == text && !setting.is_fallback && !text.empty())
        values[setting.key] = entry.value();
      else
        implied.push_back(setting);
  }
  if (!refusals.empty())
    return base::error{base::error_kind::invalid, std::move(refusals)};
  for (const auto& setting : implied)
    if (setting.key.starts_with("listeners.*")) {
      for (const auto& known : now)
        if (known.key().starts_with("listeners.")
            && known.key().ends_with(setting.key.substr(11)))
          values[known.key()] = setting.value;
    } else if (!setting.is_fallback || !values.contains(setting.key)) {
      values[setting.key] = setting.value;
    }
  return values;
}

api_result set_section(api_server& api, const api_request& by,
                       const std::string& prefix, const json::object& body,
                       api_patient show) {
  auto values =
    own_settings(prefix, body, api.on_control([](server::broker& broker) {
      return server::all_values_of(broker.settings());
    }));
  return values ? set_settings(api, by, std::move(*values), false, show)
                : to_api(values.error());
}

} // namespace troupe::admin
