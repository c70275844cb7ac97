#include "actors/devices/approval_rules.hpp"

#include <algorithm>

namespace troupe::actors {

record_table<devices::approval_rule> approval_rules(record_board& records) {
  return {records, devices::approval_records,
          [](std::string_view, std::string_view text) {
            return std::optional{devices::approval_rule_from_record(text)};
          },
          [](const devices::approval_rule& rule) {
            return devices::to_record(rule);
          }};
}

devices::device_limit approval_limit(record_board& records,
                                     std::string_view tenant) {
  devices::device_limit lowest;
  for (const auto owner : {std::string_view{}, tenant})
    if (const auto rule = approval_rules(records).find(owner);
        rule && rule->max_devices && (!lowest || *rule->max_devices < *lowest))
      lowest = rule->max_devices;
  return lowest;
}

bool is_under_approval(record_board& records, std::string_view manager) {
  if (!manager.empty())
    return approval_limit(records, manager).has_value();
  const auto rules = approval_rules(records).all();
  return std::any_of(rules.begin(), rules.end(), [](const auto& rule) {
    return rule.value.max_devices.has_value();
  });
}

} // namespace troupe::actors
