#include "admin/operations/audit_index.hpp"

#include "base/secrets.hpp"
#include "base/time_text.hpp"
#include "protocol/safe_text.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t listed_line_max = std::size_t{64} << 10; ///< bytes

} // namespace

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
  const auto at_ms = base::read_time(at);
  const auto kind = audit_kind_from(server::text_in(*fields, "kind"));
  if (!at_ms || !kind)
    return std::nullopt;
  if (line.size() > listed_line_max) {
    (*fields)["path"] =
      protocol::shortened(server::text_in(*fields, "path"), 8'192);
    (*fields)["before"] = nullptr;
    (*fields)["after"] = "too large to list: see audit.jsonl on node "
                         + server::text_in(*fields, "node");
  }
  return audit_entry{.id = server::text_in(*fields, "id"),
                     .kind = *kind,
                     .at_ms = *at_ms,
                     .who = server::text_in(*fields, "who"),
                     .from = server::text_in(*fields, "from"),
                     .method = server::text_in(*fields, "method"),
                     .path = server::text_in(*fields, "path"),
                     .node = server::text_in(*fields, "node"),
                     .status = server::number_in(*fields, "status"),
                     .line = json::serialize(parsed)};
}

bool audit_filter::matches(const audit_entry& entry) const {
  return (kinds.empty()
          || std::find(kinds.begin(), kinds.end(), entry.kind) != kinds.end())
         && entry.at_ms >= since_ms && entry.at_ms <= until_ms
         && (status == 0 || entry.status == status)
         && (from.empty() || entry.from == from)
         && (method.empty() || entry.method == method)
         && (node.empty() || entry.node == node)
         && entry.who.find(who) != std::string::npos
         && entry.path.find(path) != std::string::npos;
}

bool audit_index::contains(const audit_entry& entry) const {
  return partitions_[static_cast<std::size_t>(entry.kind)].by_id.contains(
    entry.id);
}

std::vector<std::string> audit_index::insert(audit_entry entry) {
  if (contains(entry))
    return {};
  const bool is_change = records_changes(entry.kind);
  auto& part = partitions_[static_cast<std::size_t>(entry.kind)];
  part.bytes += entry.line.size();
  auto id = entry.id;
  part.by_id.emplace(std::move(id), std::move(entry));
  std::vector<std::string> dropped;
  while (part.by_id.size() > (is_change ? changes_max : events_max)
         || part.bytes > (is_change ? change_bytes_max : event_bytes_max)) {
    auto oldest = part.by_id.extract(part.by_id.begin());
    part.bytes -= oldest.mapped().line.size();
    dropped.push_back(std::move(oldest.key()));
  }
  return dropped;
}

audit_page audit_index::find(const audit_filter& filter, std::size_t skip,
                             std::size_t limit) const {
  std::vector<const audit_entry*> matching;
  for (const auto& part : partitions_) {
    const auto merged = static_cast<std::ptrdiff_t>(matching.size());
    for (auto at = part.by_id.rbegin(); at != part.by_id.rend(); ++at)
      if (filter.matches(at->second))
        matching.push_back(&at->second);
    std::inplace_merge(
      matching.begin(), matching.begin() + merged, matching.end(),
      [](const auto* a, const auto* b) { return a->id > b->id; });
  }
  audit_page page{{}, matching.size()};
  for (auto i = skip; i < matching.size() && page.lines.size() < limit; ++i)
    page.lines.push_back(matching[i]->line);
  return page;
}

} // namespace troupe::admin
