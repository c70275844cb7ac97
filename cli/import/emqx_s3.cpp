#include "cli/import/emqx_s3.hpp"

#include "base/ascii.hpp"
#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_values.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <string>
#include <utility>
#include <vector>

namespace troupe::cli {

namespace {

void adapt_s3_connector(import_draft& into, hocon_value& connector) {
  // The other options tune EMQX's HTTP client.
  if (auto transport = connector.take("transport_options"))
    if (auto ssl = transport->take("ssl"))
      connector.merge("ssl", std::move(*ssl));
  note_tls_verification(into, connector);
}

/// The folders of a key, up to the first one that this broker cannot fill.
std::string s3_folder_of(std::string key) {
  boost::replace_all(key, ".rfc3339}", ".rfc3339utc}");
  for (auto at = key.find("${"); at != key.npos; at = key.find("${", at + 1))
    if (const auto rest = std::string_view{key}.substr(at);
        !rest.starts_with("${action}") && !rest.starts_with("${datetime.")
        && !rest.starts_with("${datetime_until."))
      key.resize(key.rfind('/', at) + 1);
  key.erase(0, key.find_first_not_of('/'));
  return key.empty() ? "${action}" : key;
}

void adapt_s3_action(import_draft& into, const std::string& name,
                     hocon_value& action) {
  auto* parameters = action.edit("parameters");
  if (parameters == nullptr)
    return;
  const bool is_direct =
    text_or(parameters->find("mode"), "direct") == "direct";
  const auto format = is_direct
                        ? "an object for each message"
                        : text_or(parameters->find("container", "type"), "csv");
  for (const auto* key : {"mode", "container", "content"})
    parameters->take(key);
  const auto folder = s3_folder_of(text_or(parameters->find("key"), ""));
  parameters->merge("key", text_from(*parameters, folder));
  if (auto* headers = parameters->edit("headers"))
    std::erase_if(headers->members, [](const hocon_member& header) {
      return !base::lower_case(header.key).starts_with("x-");
    });
  if (auto acl = parameters->take("acl")) {
    boost::replace_all(acl->text, "_", "-");
    put_at(*parameters, {"headers", "x-amz-acl"}, std::move(*acl));
  }
  // EMQX reads a bare number as seconds.
  if (auto* aggregation = parameters->edit("aggregation"))
    if (auto* interval = aggregation->edit("time_interval");
        interval != nullptr
        && interval->text.find_first_not_of("0123456789") == std::string::npos)
      interval->text += 's';
  action.take("resource_opts"); // They size EMQX's buffer.
  into.leave_out(place_of(action),
                 "actions.s3." + name
                   + " writes many records to each object, as JSON Lines with "
                     "gzip, below "
                   + folder + " and with names of its own. EMQX wrote " + format
                   + ", so adapt the programs that read the bucket");
}

} // namespace

void adapt_emqx_s3(import_draft& into, hocon_value& conf) {
  for (const std::string section : {"connectors", "actions"}) {
    auto* types = conf.edit(section);
    auto* all = types == nullptr ? nullptr : types->edit("s3");
    if (all == nullptr)
      continue;
    for (auto& one : all->members)
      if (section == "connectors")
        adapt_s3_connector(into, one.value);
      else
        adapt_s3_action(into, one.key, one.value);
  }
}

} // namespace troupe::cli
