#include "server/settings/listener_overrides.hpp"

#include "server/settings/changed_settings.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::server {

std::vector<std::string> override_warnings(const boost::json::array& changes,
                                           const config::settings& now) {
  auto defaults = all_values_of(config::settings{});
  const auto values = all_values_of(now);
  std::vector<std::string> lines;
  for (const auto& row : changes) {
    const std::string key{row.at("key").as_string()};
    if (!key.starts_with("mqtt."))
      continue;
    const auto suffix = key.substr(key.find('.'));
    if (defaults["listeners.tcp.default" + suffix] != "inherit")
      continue;
    for (const auto& own : values)
      if (own.key().starts_with("listeners.") && own.key().ends_with(suffix)
          && own.value() != "inherit")
        lines.push_back(std::string{own.key()} + " = "
                        + boost::json::serialize(own.value()) + " overrides "
                        + key + " for that listener; set it to inherit to use "
                        + boost::json::serialize(row.at("after")) + " there");
  }
  return lines;
}

} // namespace troupe::server
