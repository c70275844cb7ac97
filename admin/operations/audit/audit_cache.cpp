#include "admin/operations/audit/audit_cache.hpp"

#include "actors/routing/shard_queries.hpp"
#include "actors/shards/shared_state.hpp"
#include "shard/audit/audit_format.hpp"
#include "shard/state/shared_records.hpp"

#include <algorithm>

namespace troupe::admin {

namespace {
namespace audit_caching {

constexpr std::uint64_t positions_per_ms = 1'000; ///< of a stream

template <class Query>
auto ask(actors::shared_state& node, const Query& query) {
  return actors::shard_queries{node}.ask(shard::shared_records::shard, query);
}

audit_kind kind_of(const shard::audit_chain& chain) {
  const auto kind = audit_kind_from(chain.sort).value_or(audit_kind::change);
  return kind == audit_kind::change && !chain.tenant.empty()
           ? audit_kind::tenant_change
           : kind;
}

} // namespace audit_caching
} // namespace

audit_cache::audit_cache(actors::shared_state& node)
  : node_(node),
    is_stale_(std::make_shared<std::atomic<bool>>(true)) {
  actors::text_table{node_.records, shard::audit_mark_prefix}.watch(
    [is_stale = is_stale_](const actors::record_update& mark) {
      const auto kind =
        audit_kind_from(mark.name.substr(mark.name.rfind('/') + 1));
      if (kind && !records_messages(*kind))
        *is_stale = true;
    });
}

void audit_cache::refresh() {
  if (!*is_stale_ || !node_.clustered()
      || node_.locations.is_local(shard::shared_records::shard))
    return;
  // A full pool has a waiting task, which does the same.
  (void)reader_.submit([this] {
    if (is_stale_->exchange(false) && !read_new_entries())
      *is_stale_ = true;
  });
}

void audit_cache::visit(
  const std::function<void(const item_list&)>& visitor) const {
  const std::lock_guard lock(mutex_);
  visitor(index_.items());
}

std::size_t audit_cache::size() const {
  const std::lock_guard lock(mutex_);
  return index_.size();
}

bool audit_cache::read_new_entries() {
  const auto found = audit_caching::ask(node_, shard::audit_query{});
  if (!found)
    return false;
  std::map<audit_kind, chain_list> by_kind;
  for (const auto& chain : found->chains)
    if (const auto kind = audit_caching::kind_of(chain);
        !records_messages(kind))
      by_kind[kind].push_back(chain);
  for (const auto& [kind, chains] : by_kind) {
    if (!skip_old_entries(kind, chains))
      return false;
    for (const auto& chain : chains)
      if (!read_chain(chain))
        return false;
  }
  return true;
}

bool audit_cache::skip_old_entries(audit_kind kind, const chain_list& chains) {
  const auto kept =
    records_changes(kind) ? audit_index::changes_max : audit_index::events_max;
  std::uint64_t unread = 0;
  for (const auto& chain : chains)
    unread += std::min(chain.entries,
                       chain.sequence - progress_[chain.stream].sequence);
  if (unread <= kept)
    return true;
  shard::audit_query query{.skip = kept, .limit = 1};
  shard::add_audit_field(query.filter.kinds, to_string(kind));
  const auto found = audit_caching::ask(node_, query);
  if (!found)
    return false;
  if (found->matches.empty())
    return true;
  // The newer entries were stored after this one was made.
  if (const auto entry = audit_entry::parse(found->matches.front().line, {})) {
    const auto before_ms = std::max<std::int64_t>(entry->item.at_ms - 1, 0);
    const auto start =
      static_cast<std::uint64_t>(before_ms) * audit_caching::positions_per_ms;
    for (const auto& chain : chains) {
      auto& position = progress_[chain.stream].position;
      position = std::max(position, std::min(start, chain.last));
    }
  }
  return true;
}

bool audit_cache::read_chain(const shard::audit_chain& chain) {
  auto& done = progress_[chain.stream];
  shard::stream_read_query query{.limit = 1'000};
  query.selection.stream = chain.stream;
  query.selection.up_to = chain.last;
  while (done.position < chain.last) {
    query.after = done.position;
    const auto page = audit_caching::ask(node_, query);
    if (!page || page->examined <= done.position)
      return false;
    done.position = page->examined;
    for (const auto& message : page->messages)
      if (auto entry = audit_entry::parse(message.payload, {})) {
        const std::lock_guard lock(mutex_);
        index_.insert(std::move(*entry));
      }
  }
  done.sequence = chain.sequence;
  return true;
}

} // namespace troupe::admin
