#include "admin/operations/audit/audit.hpp"

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/shard_queries.hpp"
#include "admin/operations/audit/audit_check.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/secrets.hpp"
#include "config/text.hpp"
#include "shard/audit/audit_format.hpp"

#include <algorithm>
#include <sstream>
#include <tuple>

namespace troupe::admin::ops {

namespace {
namespace audit_steps {

using chain_list = std::vector<shard::audit_chain>;

template <class Query>
auto ask_chains(const operation_context& context, const Query& query) {
  const actors::shard_queries shards{context.node.shared(),
                                     {actors::freshness::current_or_isolated}};
  return shards.ask(shard::shared_records::shard, query);
}

base::result<chain_list> read_chains(const operation_context& context) {
  context.services.audit.await_replication();
  auto found = ask_chains(context, shard::audit_query{});
  if (!found)
    return found.error();
  std::sort(found->chains.begin(), found->chains.end(),
            [](const auto& a, const auto& b) {
              return std::tie(a.tenant, a.sort) < std::tie(b.tenant, b.sort);
            });
  return std::move(found->chains);
}

boost::json::array chain_rows(const chain_list& chains) {
  boost::json::array rows;
  for (const auto& chain : chains) {
    boost::json::object row;
    row["name"] = shard::audit_chain_name(chain.tenant, chain.sort);
    row["entries"] = chain.entries;
    row["bytes"] = chain.bytes;
    row["max_bytes"] = chain.max_bytes;
    if (chain.entries != 0)
      row["oldest_at"] = actors::utc_of(chain.oldest_ms);
    row["sequence"] = chain.sequence;
    row["hash"] = chain.hash;
    rows.emplace_back(std::move(row));
  }
  return rows;
}

actors::text_table limits_record(const operation_context& context) {
  return {context.node.shared().records, shard::audit_limits_key};
}

boost::json::object limits_view(const shard::audit_limits& limits) {
  boost::json::object view;
  view["retention"] =
    config::print(std::chrono::milliseconds{limits.retention_ms});
  view["max_size"] =
    config::print(config::byte_size{limits.administrative_bytes});
  view["frequent_size"] =
    config::print(config::byte_size{limits.frequent_bytes});
  return view;
}

base::result<void> read_size(const std::optional<std::string>& given,
                             std::uint64_t& bytes) {
  if (!given)
    return {};
  bytes = config::read_bytes(*given).value_or(config::byte_size{}).count;
  if (bytes < (std::uint64_t{1} << 20))
    return invalid("the size " + in_quotes(server::shortened(*given, 64))
                   + " has to be at least 1MB, such as 256MB");
  return {};
}

base::result<void> edit_limits(const set_audit_limits& request,
                               shard::audit_limits& limits) {
  if (!request.retention && !request.max_size && !request.frequent_size)
    return invalid("give --retention, --max-size or --frequent-size");
  if (const auto& given = request.retention) {
    // The minimum also refuses 6m, which would be minutes and not months.
    const auto duration = config::read_duration(*given);
    if (!duration || *duration < std::chrono::days{1}
        || *duration > std::chrono::days{10'950})
      return invalid("the retention " + in_quotes(server::shortened(*given, 64))
                     + " has to be a duration from 1d to 10950d, such as 180d");
    limits.retention_ms = duration->count();
  }
  if (auto done = read_size(request.max_size, limits.administrative_bytes);
      !done)
    return done;
  return read_size(request.frequent_size, limits.frequent_bytes);
}

base::result<std::set<std::string>>
read_anchors(const std::optional<std::string>& given) {
  std::set<std::string> hashes;
  std::istringstream in{given ? *given + ',' : std::string{}};
  for (std::string hash; std::getline(in, hash, ',');) {
    const auto bytes = base::from_hex(hash);
    if (!bytes || bytes->size() != sizeof(base::digest))
      return invalid("the anchor " + in_quotes(server::shortened(hash, 80))
                     + " has to be the hash of an entry, with 64 hexadecimal "
                       "digits");
    hashes.insert(base::to_hex(*bytes));
  }
  return hashes;
}

} // namespace audit_steps
} // namespace

operation_result
show_audit_status::run(const operation_context& context) const {
  const auto chains = audit_steps::read_chains(context);
  if (!chains)
    return chains.error();
  auto reply = audit_steps::limits_view(shard::audit_limits::parse(
    audit_steps::limits_record(context).find({}).value_or("")));
  const auto own = context.services.audit.stats();
  reply["waiting"] = own.waiting;
  reply["dropped"] = own.dropped;
  reply["cached"] = own.cached;
  reply["chains"] = audit_steps::chain_rows(*chains);
  return boost::json::value(std::move(reply));
}

operation_result set_audit_limits::run(const operation_context& context) const {
  const auto record = audit_steps::limits_record(context);
  for (;;) {
    std::uint64_t revision = 0;
    const auto before =
      shard::audit_limits::parse(record.find({}, &revision).value_or(""));
    auto limits = before;
    if (const auto edited = audit_steps::edit_limits(*this, limits); !edited)
      return edited.error();
    const auto written = record.put({}, limits.text(), revision);
    if (actors::is_outdated(written))
      continue;
    if (!written)
      return written.error();
    auto reply = audit_steps::limits_view(limits);
    reply[audited_member].emplace_object()["before"] =
      audit_steps::limits_view(before);
    return boost::json::value(std::move(reply));
  }
}

operation_result verify_audit::run(const operation_context& context) const {
  auto missing = audit_steps::read_anchors(anchors);
  if (!missing)
    return missing.error();
  const auto chains = audit_steps::read_chains(context);
  if (!chains)
    return chains.error();
  std::uint64_t entries = 0;
  std::string problems;
  for (const auto& chain : *chains) {
    audit_check check{chain, *missing};
    while (const auto query = check.next_query()) {
      const auto found = audit_steps::ask_chains(context, *query);
      if (!found)
        return found.error();
      check.add(*found);
    }
    entries += check.entries();
    if (!check.problem().empty())
      problems += "in the chain "
                  + shard::audit_chain_name(chain.tenant, chain.sort) + ", "
                  + check.problem() + "; ";
  }
  if (!problems.empty())
    return conflict("the audit log was altered: " + problems
                    + "compare it with a backup or a forwarded copy");
  if (!missing->empty())
    return conflict("no entry has the hash " + *missing->begin()
                    + ": the audit log was rewritten or rolled back, or its "
                      "limits have removed that entry");
  boost::json::object reply;
  reply["entries"] = entries;
  reply["chains"] = audit_steps::chain_rows(*chains);
  return boost::json::value(std::move(reply));
}

operation_list audit_operations() {
  return entries_of<list_audit, show_audit_status, set_audit_limits,
                    verify_audit>;
}

} // namespace troupe::admin::ops
