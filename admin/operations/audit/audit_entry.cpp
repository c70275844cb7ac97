#include "admin/operations/audit/audit_entry.hpp"

#include "base/secrets.hpp"
#include "base/time_text.hpp"
#include "protocol/hash.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"
#include "shard/audit/audit_format.hpp"

#include <boost/json.hpp>
#include <boost/url/pct_string_view.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <vector>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace audit_fields {

using names = std::vector<std::string>;

constexpr std::size_t line_max = std::size_t{64} << 10;    ///< bytes
constexpr std::size_t item_max = std::size_t{128} << 10;   ///< bytes
constexpr std::size_t devices_max = std::size_t{40} << 10; ///< bytes
constexpr std::size_t device_name_max = 256;
constexpr std::size_t levels_max = 8;
/// A page of entries stays within the 32 levels that JSON parsers often allow.
constexpr std::size_t nesting_max = 24;
constexpr std::string_view device_caller = "device ";

// An id ends with `-NUMBER-INSTANCE`. Both have a fixed width, so that ids sort
// as texts.
constexpr std::uint64_t first_number = 1'000'000'000;
constexpr std::size_t instance_size = 8;

/// The first levels of a path or topic, without the empty ones.
names levels_of(std::string_view text) {
  names levels;
  while (!text.empty() && levels.size() < levels_max) {
    const auto level = text.substr(0, text.find('/'));
    if (!level.empty())
      levels.emplace_back(level);
    text.remove_prefix(std::min(text.size(), level.size() + 1));
  }
  return levels;
}

std::string decoded(const std::string& segment) {
  const auto escaped = boost::urls::make_pct_string_view(segment);
  return escaped ? escaped->decode() : segment;
}

void add_changed_devices(const json::object& after, const std::string& path,
                         names& to) {
  for (const auto* key : {"device", "clientid", "receipt_for"})
    to.push_back(server::text_in(after, key));
  if (path == "/devices" || path.starts_with("device "))
    to.push_back(server::text_in(after, "name"));
  if (path.starts_with("clients "))
    to.push_back(server::text_in(after, "id"));
  if (server::text_in(after, "as") == "clientid") // a ban
    to.push_back(server::text_in(after, "who"));
  if (const auto* target = after.if_contains("target");
      target != nullptr && target->is_object())
    for (auto& name : server::texts_in(target->get_object(), "devices"))
      to.push_back(std::move(name));
}

/// As `audit_item::devices`. They are derived from the other fields, so that a
/// search also finds the entries of earlier releases.
std::string devices_of(const json::object& fields, audit_kind kind,
                       const std::string& who, const std::string& path) {
  names found = server::texts_in(fields, "devices");
  if (fields.contains("device"))
    found.push_back(server::text_in(fields, "device"));
  else if (records_messages(kind)) // Any level of the topic may be a device.
    found = levels_of(server::text_in(fields, "detail"));
  for (const auto& topic : server::texts_in(fields, "topics"))
    for (auto& level : levels_of(topic))
      found.push_back(std::move(level));
  if (who.starts_with(device_caller))
    found.push_back(who.substr(device_caller.size()));
  const auto segments = levels_of(path);
  for (std::size_t i = 1; i < segments.size(); ++i)
    if (const auto& list = segments[i - 1];
        list == "devices" || list == "clients" || list == "clientid"
        || list == "executions")
      found.push_back(decoded(segments[i]));
  if (const auto* after = fields.if_contains("after");
      after != nullptr && after->is_object())
    add_changed_devices(after->get_object(), path, found);
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  std::string joined;
  for (const auto& name : found)
    if (!name.empty() && name.size() <= device_name_max
        && joined.size() < devices_max)
      shard::add_audit_field(joined, name);
  return joined;
}

/// Programs cannot displace what a person has done. A person's reads are with
/// the logins, because a viewer must not be able to displace changes.
std::string_view sort_of(audit_kind kind, const std::string& who,
                         const std::string& method, const std::string& path) {
  if (is_person(who) || method == "ctl") {
    if (records_changes(kind) || records_messages(kind))
      return to_string(audit_kind::change);
    if (kind == audit_kind::consume)
      return to_string(audit_kind::login);
  }
  if (!records_changes(kind))
    return to_string(kind);
  if (who.starts_with(device_caller))
    return device_sort;
  const auto segments = levels_of(path);
  if (segments.size() == 3 && segments[0] == "devices"
      && segments[2] == "shadow")
    return shadow_sort;
  return to_string(audit_kind::change);
}

/// Sets what shard 0 needs to store an entry only once.
void set_writer(audit_entry& entry, const std::string& node) {
  auto& item = entry.item;
  const std::string_view id = entry.id;
  const auto numbered = id.substr(0, id.rfind('-'));
  if (id.size() == numbered.size() + 1 + instance_size) {
    const auto digits = numbered.substr(numbered.rfind('-') + 1);
    std::from_chars(digits.data(), digits.data() + digits.size(), item.number);
    item.writer = id.substr(numbered.size() + 1);
  }
  if (item.number == 0) { // The first releases did not number their entries.
    constexpr unsigned hash_bits = 20;
    item.writer = std::to_string(protocol::hash64(node));
    item.number = (static_cast<std::uint64_t>(item.at_ms + 1) << hash_bits)
                  | (protocol::hash64(id) >> (64 - hash_bits));
  }
  // Files and records keep each kind for a different time.
  item.writer.append("/").append(to_string(entry.kind));
}

std::string as_utf8(std::string_view text) {
  return protocol::is_valid_utf8(text) ? std::string{text}
                                       : protocol::printable(text);
}

json::value parsable(const json::value& given, std::size_t depth) {
  if (const auto* text = given.if_string())
    return json::value(as_utf8({text->data(), text->size()}));
  if (given.is_double() && !std::isfinite(given.get_double()))
    return json::value(std::to_string(given.get_double()));
  if (!given.is_structured())
    return given;
  if (depth == nesting_max)
    return json::value(as_utf8(json::serialize(given)));
  if (const auto* items = given.if_array()) {
    json::array made;
    for (const auto& item : *items)
      made.push_back(parsable(item, depth + 1));
    return json::value(std::move(made));
  }
  json::object made;
  for (const auto& member : given.get_object())
    made[as_utf8({member.key().data(), member.key().size()})] =
      parsable(member.value(), depth + 1);
  return json::value(std::move(made));
}

} // namespace audit_fields
} // namespace

void make_audit_fields_parsable(json::object& fields) {
  for (auto& member : fields)
    member.value() = audit_fields::parsable(member.value(), 0);
}

std::string_view to_string(audit_kind kind) noexcept {
  return audit_kind_names[static_cast<std::size_t>(kind)];
}

std::optional<audit_kind> audit_kind_from(std::string_view name) noexcept {
  for (std::size_t i = 0; i != audit_kind_names.size(); ++i)
    if (audit_kind_names[i] == name)
      return static_cast<audit_kind>(i);
  return std::nullopt;
}

json::value parse_audit_line(std::string_view line) {
  boost::system::error_code ignored;
  json::parse_options options;
  options.max_depth = 128; // an entry wraps the body of a request
  return json::parse(line, ignored, {}, options);
}

std::string audit_id(std::string_view at, std::uint64_t number,
                     std::string_view instance) {
  return std::string{at} + '-'
         + std::to_string(audit_fields::first_number + number) + '-'
         + std::string{instance};
}

std::optional<audit_entry> audit_entry::parse(std::string_view line,
                                              std::string_view own_node) {
  auto parsed = parse_audit_line(line);
  auto* fields = parsed.if_object();
  if (fields == nullptr)
    return std::nullopt;
  const auto at = server::text_in(*fields, "at");
  if (!fields->contains("id"))
    (*fields)["id"] =
      at + '-' + base::to_hex(base::view(base::sha256(line))).substr(0, 16);
  fields->emplace("kind", to_string(audit_kind::change));
  fields->emplace("count", 1);
  fields->emplace("node", own_node);
  return from_fields(std::move(*fields));
}

std::optional<audit_entry> audit_entry::from_fields(json::object&& fields) {
  const auto field = [&fields](std::string_view key) {
    return server::text_in(fields, key);
  };
  const auto at_ms = base::read_time(field("at"));
  const auto known = audit_kind_from(field("kind"));
  if (!at_ms || *at_ms < 0 || !known)
    return std::nullopt;
  const auto who = field("who");
  const auto path = field("path");
  const auto node = field("node");
  audit_entry entry{field("id"), *known};
  auto& made = entry.item;
  made.sort = audit_fields::sort_of(*known, who, field("method"), path);
  made.tenant = field("namespace");
  made.at_ms = *at_ms;
  made.summary = shard::audit_summary{shard::audit_rank(*at_ms, entry.id),
                                      to_string(*known),
                                      field("status"),
                                      field("method"),
                                      field("from"),
                                      node,
                                      who,
                                      path}
                   .text();
  made.devices = audit_fields::devices_of(fields, *known, who, path);
  audit_fields::set_writer(entry, node);
  made.line = json::serialize(fields);
  // The index keeps these names.
  if (made.line.size() > audit_fields::line_max && fields.erase("devices") != 0)
    made.line = json::serialize(fields);
  if (made.line.size() > audit_fields::line_max) {
    for (const auto* key : {"who", "from", "detail", "device"})
      if (fields.contains(key))
        fields[key] = protocol::shortened(field(key), 1'024);
    fields["path"] = protocol::shortened(path, 8'192);
    fields.erase("query");
    fields["before"] = nullptr;
    fields["after"] = "too large to list: see the audit files on node " + node;
    made.line = json::serialize(fields);
  }
  if (made.bytes() > audit_fields::item_max)
    return std::nullopt;
  return entry;
}

std::string_view audit_entry::file() const noexcept {
  return item.sort == to_string(audit_kind::change) && !item.tenant.empty()
           ? to_string(audit_kind::tenant_change)
           : std::string_view{item.sort};
}

} // namespace troupe::admin
