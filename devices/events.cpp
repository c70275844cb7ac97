#include "devices/events.hpp"

#include "base/secrets.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::devices {

std::string event_columns(device_event event, const device& subject,
                          std::string_view action) {
  namespace json = boost::json;
  const auto text_or_null = [](const std::string& text) {
    return text.empty() ? json::value(nullptr) : json::value(text);
  };
  const auto time_or_null = [](std::int64_t ms) {
    return ms == 0 ? json::value(nullptr) : json::value(ms);
  };
  const auto& settings = subject.settings;
  const auto& presence = subject.presence;
  json::object columns;
  columns["clientid"] = subject.name;
  columns["name"] = subject.name;
  columns["kind"] = settings.kind;
  columns["group_id"] = nullptr;
  if (const auto id = base::to_number(settings.group))
    columns["group_id"] = *id;
  columns["namespace"] = settings.tenant;
  columns["enabled"] = settings.enabled;
  columns["version"] = subject.version;
  auto& attributes = columns["attributes"].emplace_object();
  for (const auto& attribute : settings.attributes)
    attributes[attribute.first] = attribute.second;
  columns["status"] = name_of(presence.status);
  columns["address"] = text_or_null(presence.address);
  columns["connected_at"] = time_or_null(presence.connected_at_ms);
  if (event == device_event::changed) {
    columns["change"] = action;
  } else {
    columns["disconnected_at"] = time_or_null(presence.disconnected_at_ms);
    columns["reason"] = text_or_null(presence.disconnect_reason);
  }
  return json::serialize(columns);
}

} // namespace troupe::devices
