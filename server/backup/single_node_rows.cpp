#include "server/backup/single_node_rows.hpp"

#include "actors/clients/access/shared_refusals.hpp"
#include "base/replayed_features.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/owner_index.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <array>

namespace troupe::server {

namespace {

/// Whether a metadata record describes the cluster's nodes or what they do.
bool is_about_nodes(std::string_view name) {
  constexpr std::array<std::string_view, 6> prefixes{
    "backup/", "cluster/", "ended/", "full/", "resting/", "sinks/coming/"};
  return name == "nodes"
         || std::any_of(prefixes.begin(), prefixes.end(),
                        [&](auto prefix) { return name.starts_with(prefix); });
}

} // namespace

std::optional<storage::row> single_node_rows::convert(shard::row_family family,
                                                      std::string_view key,
                                                      std::string_view value) {
  if (key.size() < sizeof shard_)
    throw shard::record_error{"the key of a row names no shard"};
  shard_ = storage::get<std::uint16_t>(key);
  key_ = key;
  result_.emplace(value);
  shard::load_row(family, key, value, shard_, times_, *this);
  if (!result_
      || (family == shard::row_family::applied
          && key == shard::start_key(shard_))
      || (family == shard::row_family::group && removed_groups_.contains(key))
      || (family == shard::row_family::exclusive
          && !kept_exclusive_.contains(key)))
    return std::nullopt;
  return storage::row{static_cast<std::uint8_t>(family), std::move(key_),
                      std::move(result_)};
}

void single_node_rows::load(const shard::applied_row& x) {
  auto& position = positions_[shard_] = x;
  position.proposers.clear();
  position.former = {};
  position.leader_terms.clear();
  result_ = shard::encode_row(position, times_);
}

void single_node_rows::load_record(std::string&& name,
                                   shard::shared_record&& x) {
  const bool is_ban = name.starts_with(actors::shared_refusals::bans);
  if (is_ban)
    bans_ += x.value;
  if (is_ban || name.starts_with(actors::shared_refusals::locks)
      || is_about_nodes(name))
    result_.reset();
}

void single_node_rows::load_session(const std::string& client_id,
                                    shard::session_row&& x) {
  for (const auto& subscription : x.record->subscriptions)
    if (subscription.exclusive)
      kept_exclusive_.insert(
        shard::exclusive_key(shard_, client_id, subscription.filter));
  if (!x.owned && x.claim == nullptr)
    return;
  x.owner = {};
  x.index_node = 0;
  x.claim = nullptr;
  x.claim_due = shard::never;
  result_ = shard::encode_row(x, times_);
}

void single_node_rows::load_owned(const std::string& key) {
  key_ = shard::owned_key(shard_, shard::client_id_of_owner_key(key));
}

void single_node_rows::load_filter(shard::filter_name&& name,
                                   const shard::filter_row& x) {
  if (!name.shared() || x.holders != 0)
    return;
  const auto key = shard::group_key(shard_, x.id);
  if (positions_[shard_].version >= base::features::group_grace.since) {
    deserted_groups_.insert(key);
    return;
  }
  removed_groups_.insert(key);
  result_.reset(); // A sweep deletes its pages.
}

void single_node_rows::load_group(std::uint32_t /*filter*/,
                                  shard::group_row&& x) {
  x.nodes.reset(); // What its members had waits for the group again.
  if (deserted_groups_.contains(key_)) // The next start renews this deadline.
    x.kept_until_ms = times_.to_stored(positions_[shard_].now
                                       + std::chrono::seconds{x.grace_s});
  result_ = shard::encode_row(x);
}

void single_node_rows::load_timer(shard::timer_row&& x) {
  if (x.first.kind == shard::timer_kind::claim)
    result_.reset();
}

void single_node_rows::load_outbox(std::uint16_t /*to*/,
                                   shard::forward_command&& x) {
  if (!std::holds_alternative<shard::exclusive_command>(x.what->what)
      && !std::holds_alternative<shard::fence_command>(x.what->what))
    return;
  // Only a cluster tells other shards of exclusive filters and fences. The
  // sequence must have no gap, so a command without effect takes its place.
  x.what->what = shard::forwarded_command{};
  result_ = shard::encode_row(x, times_);
}

} // namespace troupe::server
