#include "server/access/tenant_records.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/reactor.hpp"
#include "auth/tenant_name.hpp"
#include "config/text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <atomic>
#include <memory>

namespace troupe::server {

namespace {

base::error invalid_limit(std::string_view name, std::string_view value,
                          std::string_view expected) {
  return {base::error_kind::invalid,
          std::string{name} + " is \"" + printable(shortened(value, 64))
            + "\", but it has to be " + std::string{expected}
            + ", or infinity"};
}

std::optional<actors::tenant_limits> limits_in(std::string_view record,
                                               std::uint64_t default_percent) {
  const auto stored = tenant_config::from_record(record);
  if (!stored)
    return std::nullopt;
  const auto limits = stored->limits(default_percent);
  return limits ? std::optional{*limits} : std::nullopt;
}

actors::text_table retired_names(actors::record_board& records) {
  return {records, "retired-certificate/"};
}

/// A certificate may have logged in here before this node had the record.
void follow_retired_names(actors::shared_state& node) {
  const auto is_due = std::make_shared<std::atomic<bool>>(false);
  retired_names(node.records)
    .watch([&node, is_due](const actors::record_update& now) {
      node.tenants.set_retired(now.name, now.value.has_value());
      if (is_due->exchange(true)) // One check covers a batch of records.
        return;
      node.reactors.front()->post([&node, is_due] {
        is_due->store(false);
        for (const auto& reactor : node.reactors)
          reactor->post([on = reactor.get()] { on->check_clients(); });
      });
    });
}

} // namespace

base::result<actors::tenant_limits>
tenant_config::limits(std::uint64_t default_percent) const {
  constexpr std::int64_t sessions_max = 1'000'000'000;
  actors::tenant_limits made;
  if (max_sessions != unlimited) {
    const auto number = config::read_integer(max_sessions);
    if (!number || *number < 0 || *number > sessions_max)
      return invalid_limit("max_sessions", max_sessions,
                           "a number from 0 to 1000000000");
    made.max_sessions = static_cast<std::uint64_t>(*number);
  }
  if (messages_rate != unlimited) {
    const auto rate = config::read_rate(messages_rate);
    if (!rate)
      return invalid_limit("the message rate", messages_rate,
                           "a rate such as 1000/s");
    made.messages = {rate->count, rate->per};
  }
  if (bytes_rate != unlimited) {
    const auto rate = config::read_byte_rate(bytes_rate);
    if (!rate)
      return invalid_limit("the byte rate", bytes_rate, "a rate such as 1MB/s");
    made.bytes = {rate->bytes.count, rate->per};
  }
  made.storage_percent = default_percent;
  if (storage_percent != by_setting) {
    const auto number = config::read_integer(storage_percent);
    if (!number || *number < 1 || *number > 100)
      return base::error{base::error_kind::invalid,
                         "the percentage of the storage is \""
                           + printable(shortened(storage_percent, 64))
                           + "\", but it has to be a whole number from 1 to "
                             "100, or default"};
    made.storage_percent = static_cast<std::uint64_t>(*number);
  }
  return made;
}

std::string tenant_config::to_record() const {
  boost::json::object fields{{"max_sessions", max_sessions},
                             {"messages_rate", messages_rate},
                             {"bytes_rate", bytes_rate}};
  if (storage_percent != by_setting)
    fields["storage_percent"] = storage_percent;
  return boost::json::serialize(fields);
}

std::optional<tenant_config>
tenant_config::from_record(std::string_view record) {
  boost::system::error_code error;
  const auto parsed = boost::json::parse(record, error);
  if (error || !parsed.is_object())
    return std::nullopt;
  const auto& fields = parsed.get_object();
  tenant_config stored{text_in(fields, "max_sessions"),
                       text_in(fields, "messages_rate"),
                       text_in(fields, "bytes_rate")};
  if (fields.contains("storage_percent"))
    stored.storage_percent = text_in(fields, "storage_percent");
  return stored;
}

actors::record_table<tenant_config>
tenant_configs(actors::record_board& records) {
  return {records, auth::tenant_records,
          [](std::string_view, std::string_view text) {
            return std::optional{
              tenant_config::from_record(text).value_or(tenant_config{})};
          },
          [](const tenant_config& value) { return value.to_record(); }};
}

actors::text_table tenant_deletions(actors::record_board& records) {
  return {records, "tenant-deletion/"};
}

base::result<void> retire_certificates(actors::shared_state& node,
                                       const std::vector<std::string>& names) {
  const auto retired = retired_names(node.records);
  std::vector<actors::record_update> updates;
  for (const auto& name : names)
    if (!retired.contains(name))
      updates.push_back({name, "true", actors::any_revision});
  return retired.put_all(std::move(updates));
}

void follow_tenant_records(actors::shared_state& node) {
  follow_retired_names(node);
  tenant_configs(node.records).watch([&node](const actors::record_update& now) {
    const auto& name = now.name;
    const auto limits =
      now.value ? limits_in(*now.value, node.options.tenant_storage_percent)
                : std::nullopt;
    if (now.value && !limits)
      node.log({.level = actors::log_level::error,
                .cause = "access",
                .text = "the record of the tenant " + printable(name)
                        + " cannot be read, so its clients are refused"});
    // The first tenant ends the clients that lack the head office's grant.
    const bool concerns_clients =
      node.tenants.find(name) != nullptr || !node.tenants.has_tenants();
    node.tenants.configure(name, limits, node.reactors.front()->now());
    if (concerns_clients)
      for (const auto& reactor : node.reactors)
        reactor->post([on = reactor.get()] { on->check_clients(); });
  });
}

} // namespace troupe::server
