#include "actors/shards/applier.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

bool lets_time_pass(const std::vector<shard::command>& all) {
  return std::any_of(all.begin(), all.end(), [](const shard::command& x) {
    return std::holds_alternative<shard::time_command>(x);
  });
}

/// They have left the processor's cache while their entry was committed.
void prefetch_messages(const shard::log_entry& entry) noexcept {
  for (const auto& x : entry.commands)
    if (const auto* its = std::get_if<shard::publish_command>(&x)) {
      __builtin_prefetch(its->message.get());
      __builtin_prefetch(its->message.get() + 1); // the topic
    }
}

} // namespace

/// Rows that an entry needs are read while it is written.
bool applier::has_rows(const shard::entry_ptr& entry) {
  // Its time is the leader's when it is committed, and more is due by then.
  if (has_rows_ == entry
      && (rows_at_ == entry->at || !lets_time_pass(entry->commands)))
    return true;
  prefetch_messages(*entry);
  shard::row_wants wants;
  wants.token = row_token::entry;
  auto& state = replica_.state();
  for (const auto& x : entry->commands)
    state.want(x, entry->at, wants);
  if (wants.empty()) {
    has_rows_ = entry;
    rows_at_ = entry->at;
    return true;
  }
  awaits_rows_ = true;
  replica_.read(std::move(wants));
  return false;
}

shard::entry_ptr applier::take_ready() {
  if (awaits_rows_ || current_ != nullptr)
    return nullptr;
  auto entry =
    committed_.empty() ? proposer_.pending() : committed_.front().second;
  if (entry == nullptr || !has_rows(entry))
    return nullptr;
  if (!committed_.empty()) {
    replica_.set_applied(committed_.front().first);
    committed_.pop_front();
  } else if (proposer_.pending_is_logged()) {
    return nullptr;
  }
  return entry;
}

void applier::keep_time(const shard::log_entry& entry) {
  if (entry.from == shard::node_life::alone)
    return;
  if (is_own_)
    replica_.clock().take_own(entry.at, proposer_.proposed_at(),
                              reactor_.now());
  else
    replica_.clock().take(entry.at, reactor_.now());
}

bool applier::begin(const shard::entry_ptr& entry) {
  has_rows_ = nullptr;
  is_own_ = entry == proposer_.pending();
  keep_time(*entry);
  const bool counts = replica_.state().begin_entry(*entry);
  const bool over = !counts && replica_.state().is_over(replica_.life());
  if (over)
    reactor_.shared().given_up();
  if (!counts && !over && is_own_) { // behind a `fence_command`
    proposer_.refused();
    return false;
  }
  current_ = entry;
  // An entry that does not count was applied before, or its node is dead.
  applied_commands_ = counts ? 0 : entry->commands.size();
  if (is_own_)
    proposer_.accepted();
  return true;
}

shard::entry_ptr applier::run(bool whole) {
  auto entry = current_;
  auto& state = replica_.state();
  auto& slice = reactor_.slice();
  const auto& routing = reactor_.router();
  for (; applied_commands_ < entry->commands.size(); ++applied_commands_) {
    if (!whole && (slice.over() || routing.is_congested()))
      return nullptr;
    state.apply(entry->commands[applied_commands_], entry->at);
    slice.did(1);
  }
  current_ = nullptr;
  count(reactor_.numbers().shard_commands,
        static_cast<std::uint64_t>(entry->commands.size()));
  return entry;
}

} // namespace troupe::actors
