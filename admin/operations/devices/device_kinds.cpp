#include "admin/operations/devices/device_kinds.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/job_driver.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/acl_json.hpp"
#include "config/text.hpp"
#include "devices/topics.hpp"
#include "protocol/topic.hpp"
#include "server/devices/kind_sync.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace kind_fields {

actors::text_table table(actors::shared_state& node) {
  return {node.records, devices::kind_records};
}

using devices::device_kind;
using devices::quoted_value;

/// Returns the rules with all their defaults, or empty text for no rules.
base::result<std::string> read_acl(const std::string& text) {
  constexpr std::size_t bytes_max = 65'536;
  if (text.empty())
    return std::string{};
  boost::system::error_code error;
  const auto parsed = json::parse(text, error);
  if (error || !parsed.is_array())
    return invalid(R"(acl has to be a JSON array such as [{"topic":"a/#",)"
                   R"("permission":"allow","action":"all"}])");
  const auto read =
    auth::rules_of_json(parsed.get_array(), auth::rule_subject::all, {});
  if (!read.problem.empty())
    return invalid("acl, " + read.problem);
  auto stored = json::serialize(read.as_written);
  if (stored.size() > bytes_max)
    return invalid("acl has more than 64 KB; use wildcards and placeholders");
  if (read.as_written.empty())
    stored.clear();
  return stored;
}

base::result<std::uint32_t> read_missing_after(const std::string& text) {
  using namespace std::chrono_literals;
  if (text.empty())
    return std::uint32_t{0};
  const auto time = config::read_duration(text);
  if (!time || *time < 1s || *time > 87'600h || *time % 1s != 0s)
    return invalid("missing_after is " + quoted_value(text)
                   + ", but it has to be whole seconds from 1s to 3650d, such "
                     "as 15m");
  return static_cast<std::uint32_t>(*time / 1s);
}

base::result<void> set_schema(const actors::shared_state& node,
                              const std::optional<std::string>& given,
                              std::string& schema) {
  if (!given || *given == schema)
    return {};
  schema = *given;
  return schema.empty() ? base::result<void>{}
                        : server::check_kind_schema(node, schema);
}

/// The subject of a certificate escapes all other characters.
bool is_plain_unit(std::string_view unit) {
  return unit.size() <= 64 && !unit.starts_with(' ') && !unit.ends_with(' ')
         && std::all_of(unit.begin(), unit.end(), [](char c) {
              return c >= ' ' && c <= '~'
                     && std::string_view{R"(,+"\<>;#)"}.find(c)
                          == std::string_view::npos;
            });
}

base::result<void> set_enrollment(actors::shared_state& node,
                                  const save_device_kind& request,
                                  device_kind& kind) {
  kind.enroll = request.enroll.value_or(kind.enroll);
  kind.enroll_unit = request.enroll_unit.value_or(kind.enroll_unit);
  if (request.enroll_group)
    kind.enroll_group.clear();
  if (request.enroll_group && !request.enroll_group->empty()) {
    const auto group = require_group(node, *request.enroll_group, {});
    if (!group)
      return group.error();
    kind.enroll_group = group->id;
  }
  if (!is_plain_unit(kind.enroll_unit))
    return invalid("the organizational unit " + quoted_value(kind.enroll_unit)
                   + " has to have at most 64 letters, digits, spaces, '.', "
                     "'_' or '-'");
  if (kind.enroll)
    return {};
  if (!request.enroll_group.value_or("").empty()
      || !request.enroll_unit.value_or("").empty())
    return invalid("a group or unit for enrollment needs enroll to be true");
  kind.enroll_group.clear();
  kind.enroll_unit.clear();
  return {};
}

base::result<void> set_all(actors::shared_state& node,
                           const save_device_kind& request, device_kind& kind) {
  kind.description = request.description.value_or(kind.description);
  if (kind.description.size() > 1'024
      || !protocol::is_valid_utf8(kind.description))
    return invalid("the description has to be text of at most 1024 bytes");
  kind.signed_login = request.signed_login.value_or(kind.signed_login);
  if (const auto& hash = request.secret_hash) {
    kind.hash =
      *hash == "sm3" ? devices::secret_hash::sm3 : devices::secret_hash::sha256;
    if (*hash != name_of(kind.hash))
      return invalid("secret_hash is " + quoted_value(*hash)
                     + ", but it has to be sha256 or sm3");
  }
  if (request.acl) {
    auto rules = read_acl(*request.acl);
    if (!rules)
      return rules.error();
    kind.acl = std::move(*rules);
  }
  if (request.missing_after) {
    const auto seconds = read_missing_after(*request.missing_after);
    if (!seconds)
      return seconds.error();
    kind.missing_after_s = *seconds;
  }
  auto valid = set_schema(node, request.reported_schema, kind.reported_schema);
  if (valid)
    valid = set_schema(node, request.desired_schema, kind.desired_schema);
  return valid ? set_enrollment(node, request, kind) : valid;
}

/// The kind that the request changes, or a blank one with the version 0.
base::result<device_kind> before(actors::shared_state& node,
                                 const save_device_kind& request) {
  if (!request.is_new) {
    auto kind = require_kind(node, request.name);
    if (!kind)
      return as_missing(kind.error());
    if (const auto same = check_version(request.version, kind->version); !same)
      return same.error();
    return kind;
  }
  if (!devices::is_identifier(request.name))
    return invalid(quoted_value(request.name)
                   + " is not a valid name of a kind: it has to have 1 to 64 "
                     "ASCII letters, digits, ':', '_' or '-'");
  const auto& catalog = node.devices->catalog;
  if (catalog.find_compiled_kind(request.name))
    return conflict("the device kind " + request.name + " exists already");
  if (catalog.kinds().size() >= device_kind::count_max)
    return base::error{base::error_kind::exhausted,
                       "there are " + std::to_string(device_kind::count_max)
                         + " device kinds, which is the limit"};
  return device_kind{.name = request.name};
}

base::result<void> check_unused(actors::shared_state& node,
                                const std::string& name) {
  auto counts = actors::device_store{node}.count_kinds({});
  if (!counts)
    return counts.error();
  if (const auto total = (*counts)[name].total; total != 0)
    return conflict("the device kind " + name + " still has devices ("
                    + std::to_string(total)
                    + "); delete them, or give them another kind");
  if (actors::references_of_open_jobs(node).kinds.contains(name))
    return conflict("a job for the device kind " + name
                    + " has not ended; cancel it first");
  return {};
}

} // namespace kind_fields
} // namespace

operation_result save_device_kind::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  for (bool is_stored = false; !is_stored;) {
    auto kind = kind_fields::before(node, *this);
    if (!kind)
      return kind.error();
    auto ready = kind_fields::set_all(node, *this, *kind);
    if (ready && !node.has_devices.load())
      ready = actors::device_store{node}.mirror_old_subscriptions();
    if (!ready)
      return ready.error();
    const auto stored =
      kind_fields::table(node).put(name, to_record(*kind), kind->version);
    is_stored = static_cast<bool>(stored);
    if (!stored && !actors::is_outdated(stored))
      return stored.error();
  }
  if (const auto synced = server::sync_kind(node, name); !synced)
    return unavailable("the device kind " + name
                       + " is saved, but some shards will apply it later: "
                       + synced.error().message);
  // A node refuses the devices of a kind that it lacks, and without any kind it
  // takes them for ordinary clients. Showing the kind brings it up to date.
  if (is_new && node.clustered())
    context.services.runner->gather(show_device_kind{name}, context.caller);
  return show_device_kind{name}.run(context);
}

std::string save_device_kind::log_text() const { return log_word(name); }

operation_result
list_device_kinds::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  const auto& catalog = node.devices->catalog;
  json::array rows;
  for (const auto& kind : catalog.kinds())
    rows.emplace_back(kind_view(catalog, kind, tenant));
  return json::value(std::move(rows));
}

operation_result show_device_kind::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  const auto kind = require_kind(node, name);
  if (!kind)
    return as_missing(kind.error());
  return json::value(kind_view(node.devices->catalog, *kind, tenant));
}

operation_result
delete_device_kind::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  for (;;) {
    const auto kind = require_kind(node, name);
    if (!kind)
      return as_missing(kind.error());
    if (const auto same = check_version(version, kind->version); !same)
      return same.error();
    if (const auto unused = kind_fields::check_unused(node, name); !unused)
      return unused.error();
    const auto erased = kind_fields::table(node).erase(name, kind->version);
    if (actors::is_outdated(erased))
      continue;
    if (!erased)
      return erased.error();
    // A device may have been created since the first check.
    const auto unused = kind_fields::check_unused(node, name);
    if (unused)
      return json::value{{"name", name}, {"deleted", true}};
    const auto restored =
      kind_fields::table(node).put(name, to_record(*kind), 0);
    return restored || actors::is_outdated(restored) ? unused.error()
                                                     : restored.error();
  }
}

std::string delete_device_kind::log_text() const { return log_word(name); }

base::result<void> check_no_kind_uses(actors::node& node,
                                      std::string_view schema) {
  for (const auto& kind : node.shared().devices->catalog.kinds())
    if (kind.reported_schema == schema || kind.desired_schema == schema)
      return invalid("the device kind " + kind.name
                     + " checks its shadows against this JSON Schema; remove "
                       "the schema from the kind first");
  return {};
}

operation_list device_kind_operations() {
  return entries_of<save_device_kind, list_device_kinds, show_device_kind,
                    delete_device_kind>;
}

} // namespace troupe::admin::ops
