// Merges the matches of shard 0 and those that only this node has into a page.

#include "actors/node.hpp"
#include "actors/routing/shard_queries.hpp"
#include "admin/operations/audit/audit.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/time_range.hpp"
#include "base/secrets.hpp"
#include "base/tenant_name.hpp"
#include "base/wall_time.hpp"
#include "shard/audit/audit_format.hpp"

#include <algorithm>
#include <map>
#include <sstream>

namespace troupe::admin::ops {

namespace {
namespace audit_listing {

/// A search counts at most so many matches.
constexpr std::uint64_t count_max = 30'000;
constexpr std::uint64_t skip_max = 100'000;
constexpr std::uint32_t rows_max = 10'000;
constexpr std::size_t page_bytes_max = std::size_t{32} << 20;

base::result<std::int64_t> read_end_ms(const std::string& name,
                                       const std::string& given) {
  const auto range = read_time_range(given, {}, base::wall_ms());
  if (range && range->from_us)
    return *range->from_us / 1'000;
  return invalid(name
                 + " has to be a time such as 2027-07-01T12:00:00Z, or a "
                   "duration ago such as 7d, not "
                 + in_quotes(server::shortened(given, 64)));
}

base::result<shard::audit_filter> filter_of(const list_audit& request) {
  shard::audit_filter filter{.who = request.who,
                             .path = request.path,
                             .from = request.address,
                             .method = request.method,
                             .node = request.on_node,
                             .device = request.device,
                             .tenant = request.tenant};
  if (request.status != 0)
    filter.status = std::to_string(request.status);
  std::istringstream kinds{request.kinds};
  for (std::string name; std::getline(kinds, name, ',');) {
    if (!audit_kind_from(name))
      return invalid("the kind " + in_quotes(server::shortened(name, 64))
                     + " has to be change, tenant_change, command, publish, "
                       "login, login_failed, unauthorized, forbidden, failed "
                       "or consume");
    shard::add_audit_field(filter.kinds, name);
  }
  filter.after = base::from_hex(request.cursor).value_or("");
  if (!request.cursor.empty() && filter.after.size() != shard::audit_rank_size)
    return invalid("the cursor is damaged; pass meta.cursor of the last "
                   "response unchanged");
  if (request.since) {
    const auto since_ms = read_end_ms("since", *request.since);
    if (!since_ms)
      return since_ms.error();
    filter.before = shard::audit_rank_at(*since_ms - 1);
  }
  if (request.until) {
    const auto until_ms = read_end_ms("until", *request.until);
    if (!until_ms)
      return until_ms.error();
    filter.after = std::max(filter.after, shard::audit_rank_at(*until_ms));
  }
  return filter;
}

bool has_replica(const actors::shared_state& node) {
  return !node.clustered()
         || node.locations.is_local(shard::shared_records::shard);
}

/// A search without an index may take long, but a missing leader must not.
actors::query_options search_options(actors::shared_state& node) {
  constexpr auto best = actors::freshness::current_or_isolated;
  const actors::shard_queries probe{node, {best, std::chrono::seconds{2}}};
  if (probe.ask(shard::shared_records::shard, actors::status_query{}))
    return {best, std::chrono::seconds{30}};
  return {actors::freshness::recent};
}

/// Adds the lines by their ranks. @returns `audit_answer::count`
base::result<std::uint64_t>
find_stored(actors::shared_state& node, shard::audit_query query,
            std::map<std::string, std::string>& lines) {
  const actors::shard_queries shards{node, search_options(node)};
  std::uint64_t total = 0;
  for (std::size_t bytes = 0; bytes < page_bytes_max;) {
    auto found = shards.ask(shard::shared_records::shard, query);
    if (!found)
      return found.error();
    if (bytes == 0)
      total = found->count;
    const auto size = found->matches.size();
    for (auto& match : found->matches) {
      bytes += match.line.size();
      lines[match.rank] = std::move(match.line);
    }
    if (size == 0 || size >= query.limit || found->count <= query.skip + size)
      return total;
    query.filter.after = found->matches.back().rank;
    query.limit -= size;
    query.skip = query.count_max = 0;
  }
  return invalid("this page of the audit log has more than 32 MB; choose a "
                 "lower limit");
}

/// A deleted tenant is known for as long as the log has its entries.
bool is_unknown_tenant(const operation_context& context,
                       const std::string& tenant) {
  auto& node = context.node.shared();
  if (tenant == base::head_office || require_tenant(node, tenant))
    return false;
  shard::audit_filter filter;
  filter.tenant = tenant;
  if (context.services.audit.find_local(filter, 1).count != 0)
    return false;
  std::map<std::string, std::string> lines;
  return find_stored(node, {filter, 0, 1, 1}, lines) && lines.empty();
}

} // namespace audit_listing
} // namespace

operation_result list_audit::run(const operation_context& context) const {
  if (page == 0 || limit == 0 || limit > audit_listing::rows_max)
    return invalid("the limit has to be from 1 to 10000, and the page at "
                   "least 1");
  const auto filter = audit_listing::filter_of(*this);
  if (!filter)
    return filter.error();
  const auto skip =
    std::min(std::uint64_t{page - 1} * limit, audit_listing::skip_max);
  auto local = context.services.audit.find_local(*filter, skip + limit);
  std::map<std::string, std::string> lines; // by rank
  // The shard skips only what is before the page wherever the local ones are.
  auto to_skip = std::min<std::uint64_t>(skip, local.newest.size());
  const auto counted = audit_listing::find_stored(
    context.node.shared(),
    {*filter, skip - to_skip, to_skip + limit, audit_listing::count_max},
    lines);
  const bool is_partial = !counted;
  const std::uint64_t stored = counted ? *counted : 0;
  if (is_partial) {
    if (counted.error().kind != base::error_kind::unavailable
        || audit_listing::has_replica(context.node.shared()))
      return counted.error();
    local = context.services.audit.find_cached(*filter, skip + limit);
    lines.clear();
    to_skip = skip;
  }
  for (auto& match : local.newest)
    lines.try_emplace(match.rank, std::move(match.line));

  boost::json::array rows;
  std::string last_rank;
  for (const auto& [rank, line] : lines) {
    if (to_skip != 0) {
      --to_skip;
    } else if (rows.size() < limit) {
      rows.push_back(parse_audit_line(line));
      last_rank = rank;
    }
  }
  if (skip == audit_listing::skip_max && !rows.empty())
    return invalid("page numbers reach the newest 100000 matches; continue "
                   "with meta.cursor, or narrow the search");
  if (rows.empty() && !is_partial
      && audit_listing::is_unknown_tenant(context, tenant))
    return invalid("there is no tenant "
                   + in_quotes(server::shortened(tenant, 64)));
  const bool has_next =
    rows.size() == limit && stored + local.count > skip + limit;
  boost::json::object reply;
  reply["data"] = std::move(rows);
  auto& meta = reply["meta"].emplace_object();
  meta["page"] = page;
  meta["limit"] = limit;
  if (stored <= audit_listing::count_max)
    meta["count"] = stored + local.count;
  meta["hasnext"] = has_next;
  if (is_partial)
    meta["partial"] = true;
  if (has_next)
    meta["cursor"] = base::to_hex(last_rank);
  return boost::json::value(std::move(reply));
}

} // namespace troupe::admin::ops
