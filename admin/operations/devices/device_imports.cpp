#include "admin/operations/devices/device_imports.hpp"

#include "actors/node.hpp"
#include "admin/operations/devices/device_import_service.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/secrets.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

operation_result import_devices::run(const operation_context& context) const {
  const auto started = context.services.imports->start(
    context.node.shared(),
    {.tenant = tenant,
     .encoding = {encoding, base::named_with::option},
     .dry_run = dry_run,
     .replace_credentials = replace_credentials},
    [this]() -> base::result<std::string> {
      auto bytes = base::from_base64(text, base::base64::padded);
      if (!bytes)
        return invalid("the file is not in Base64");
      return std::move(*bytes);
    });
  if (!started)
    return started.error();
  return json::value((*started)->view(false));
}

operation_result
list_device_imports::run(const operation_context& context) const {
  json::array rows;
  for (const auto& one : context.services.imports->visible_to(tenant))
    if (id.empty() || one->id() == id)
      rows.emplace_back(one->view(!id.empty()));
  return json::value(std::move(rows));
}

operation_result
cancel_device_import::run(const operation_context& context) const {
  json::array rows;
  for (const auto& one : context.services.imports->visible_to(tenant))
    if (one->id() == id) {
      one->cancel();
      rows.emplace_back(one->view(false));
    }
  return json::value(std::move(rows));
}

std::string cancel_device_import::log_text() const { return log_word(id); }

operation_list device_import_operations() {
  return entries_of<import_devices, list_device_imports, cancel_device_import>;
}

} // namespace troupe::admin::ops
