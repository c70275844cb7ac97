#include "admin/operations/configuration.hpp"

#include "admin/operations/operation_table.hpp"
#include "server/broker.hpp"
#include "server/settings/changed_settings.hpp"

namespace troupe::admin::ops {

operation_result show_settings::run(const control_context& context) const {
  boost::json::object reply;
  reply["settings"] =
    server::with_nested_keys(server::all_values_of(context.broker.settings()));
  return boost::json::value(std::move(reply));
}

operation_list configuration_operations() { return entries_of<show_settings>; }

} // namespace troupe::admin::ops
