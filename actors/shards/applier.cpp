#include "actors/shards/applier.hpp"

#include "devices/changes.hpp"

#include <algorithm>
#include <utility>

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

/// Whether naming the command's rows has no other effect on the state machine.
bool can_be_read_ahead(const shard::command& x) noexcept {
  const auto* forward = std::get_if<shard::forward_command>(&x);
  const auto& inner = forward == nullptr ? x : forward->what->what;
  if (const auto* publish = std::get_if<shard::publish_command>(&inner))
    return !publish->requester;
  if (const auto* device = std::get_if<shard::device_command>(&inner))
    return std::holds_alternative<devices::report_presence>(
      device->change->what);
  return std::holds_alternative<shard::advance_command>(inner)
         || std::holds_alternative<shard::checkpoint_command>(inner)
         || std::holds_alternative<shard::claim_command>(inner)
         || std::holds_alternative<shard::release_command>(inner)
         || std::holds_alternative<shard::subscribe_command>(inner)
         || std::holds_alternative<shard::hold_command>(inner)
         || std::holds_alternative<shard::inbound_command>(inner)
         || std::holds_alternative<shard::outbound_command>(inner)
         || std::holds_alternative<shard::fetch_read>(inner)
         || std::holds_alternative<shard::retained_read>(inner);
}

} // namespace

/// Otherwise each queued entry would wait for a read of its own, in series.
void applier::want_rows_of_later_entries(shard::row_wants& wants) {
  constexpr std::size_t commands_max = 1'024;
  constexpr std::size_t retained_max = 64; // Their messages may be large.
  std::size_t commands = 0;
  for (std::size_t i = 1; i < queue_.size(); ++i) {
    const auto& entry = *queue_[i].entry;
    commands += entry.commands.size() + 1;
    if (commands > commands_max || wants.retained_reads.size() >= retained_max)
      return;
    for (const auto& x : entry.commands)
      if (can_be_read_ahead(x))
        replica_.state().want(x, entry.at, wants);
  }
}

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
  want_rows_of_later_entries(wants);
  awaits_rows_ = true;
  replica_.read(std::move(wants));
  return false;
}

// A fleet that subscribes at once queues seconds of reads. Some stay ahead of
// each entry, so that they advance under any load. The first one may be waiting
// for its rows.
void applier::add_committed(shard::log_index index,
                            const shard::entry_ptr& entry) {
  constexpr std::size_t reads_ahead = 64;
  auto at = queue_.begin() + static_cast<std::ptrdiff_t>(committed_end_);
  for (std::size_t reads = 0; at != queue_.end() && reads < reads_ahead; ++at)
    reads += at->entry->commands.size();
  committed_end_ = static_cast<std::size_t>(at - queue_.begin()) + 1;
  queue_.insert(at, {index, entry});
  queued_terms_ += entry->commands.empty() ? 1 : 0;
  last_committed_ = index;
}

void applier::add_reads(std::vector<shard::command>&& reads) {
  auto entry = std::make_shared<shard::log_entry>();
  entry->at = replica_.time();
  entry->commands = std::move(reads);
  queue_.push_back({0, std::move(entry)});
}

shard::entry_ptr applier::take_ready() {
  if (awaits_rows_ || current_ != nullptr
      || (queue_.empty() && replica_.clustered()))
    return nullptr;
  auto entry = queue_.empty() ? proposer_.pending() : queue_.front().entry;
  if (entry == nullptr || !has_rows(entry))
    return nullptr;
  if (!queue_.empty()) {
    is_reads_ = queue_.front().index == 0;
    if (!is_reads_) {
      replica_.set_applied(queue_.front().index);
      queued_terms_ -= entry->commands.empty() ? 1 : 0;
    }
    queue_.pop_front();
    committed_end_ -= committed_end_ != 0 ? 1 : 0;
  } else if (proposer_.pending_is_logged()) {
    return nullptr;
  }
  return entry;
}

void applier::begin(const shard::entry_ptr& entry) {
  has_rows_ = nullptr;
  const bool clustered = replica_.clustered();
  is_own_ =
    clustered ? entry->from == replica_.life() : entry == proposer_.pending();
  if (entry->from != shard::node_life::alone)
    replica_.clock().take(entry->at, reactor_.exact_now());
  counts_ = is_reads_ || replica_.state().begin_entry(*entry);
  current_ = entry;
  // An entry that does not count was applied before, is behind a fence, or
  // comes from a dead node.
  applied_commands_ = counts_ ? 0 : entry->commands.size();
  if (is_own_ && !clustered) // else the feed tells the proposer
    proposer_.accepted();
}

shard::entry_ptr applier::run(bool whole) {
  auto entry = current_;
  auto& state = replica_.state();
  auto& slice = reactor_.slice();
  const auto& routing = reactor_.router();
  for (; applied_commands_ < entry->commands.size(); ++applied_commands_) {
    if (!whole && (slice.over() || routing.is_congested()))
      return nullptr;
    auto& next = entry->commands[applied_commands_];
    if (std::holds_alternative<shard::publish_command>(next))
      count(reactor_.numbers().shard_messages);
    state.apply(next, entry->at);
    slice.did(1);
  }
  state.end_entry();
  current_ = nullptr;
  count(reactor_.numbers().shard_commands,
        static_cast<std::uint64_t>(entry->commands.size()));
  return entry;
}

} // namespace troupe::actors
