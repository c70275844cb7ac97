#include "cluster/raft/member_log.hpp"

#include "shard/log_codec.hpp"

#include <cassert>
#include <utility>

namespace troupe::cluster {

namespace {

/// A leader that says nothing is asked again after so many `retry`.
constexpr unsigned patience = 10;

std::span<const std::uint8_t> stored_bytes(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// The commands that need the log. They share their messages with `from`.
shard::log_entry logged_part(const shard::log_entry& from) {
  auto copy = from;
  std::erase_if(copy.commands,
                [](const shard::command& x) { return !shard::needs_log(x); });
  return copy;
}

} // namespace

member_log::member_log(shard::node_life self, raft_options options,
                       raft_engine& engine, storage::log_store& store,
                       const shard::time_base& times,
                       member_callbacks callbacks)
  : self_(self),
    times_(times),
    callbacks_(std::move(callbacks)),
    raft_(std::move(options), engine, store, times, callbacks_of_raft()) {}

raft_callbacks member_log::callbacks_of_raft() {
  raft_callbacks made;
  made.committed = callbacks_.committed;
  made.lost = [this](const shard::entry_ptr& entry) { lost(entry); };
  made.undecided = made.lost;
  made.send = callbacks_.send;
  made.fetch = callbacks_.fetch;
  made.send_state = callbacks_.send_state;
  made.blank = callbacks_.blank;
  made.status_changed = [this] { status_changed(); };
  return made;
}

shard::log_index member_log::propose(shard::entry_ptr entry) {
  assert(waiting_ == nullptr);
  entry->from = self_;
  entry->number = ++number_;
  waiting_ = std::move(entry);
  offered_ = nullptr;
  bytes_.clear();
  hand_over_again();
  return 0; // nobody can tell
}

void member_log::settle(bool counted) noexcept {
  waiting_ = offered_ = nullptr;
  number_ -= counted ? 0 : 1;
}

void member_log::retry() {
  if (waiting_ != nullptr && (lost_ || ++retries_ >= patience))
    hand_over_again();
}

void member_log::hand_over_again() {
  if (waiting_ == nullptr)
    return;
  lost_ = false;
  retries_ = 0;
  if (raft_.role() == raft_role::leader) {
    // What was offered before may be committed still, at its own time. Who
    // applies that takes from its commands, so a repetition shares nothing.
    offered_ = std::make_shared<shard::log_entry>(
      offered_ == nullptr && bytes_.empty()
        ? logged_part(*waiting_)
        : shard::decode_entry(
          stored_bytes(shard::encode_entry(*waiting_, times_)), times_));
    offered_->at = callbacks_.now();
    raft_.propose(offered_);
    return;
  }
  const auto leader = raft_.leader();
  if (leader == shard::node_id::none)
    return; // `status_changed` tells of the next one
  if (bytes_.empty())
    bytes_ = shard::encode_entry(*waiting_, times_);
  callbacks_.hand_over(leader, stored_bytes(bytes_));
}

void member_log::take(std::span<const std::uint8_t> entry) {
  if (raft_.role() != raft_role::leader)
    return; // its node hears of another leader, and asks that one
  auto x =
    std::make_shared<shard::log_entry>(shard::decode_entry(entry, times_));
  if (shard::node_of(x->from) == 0
      || shard::node_of(x->from) == shard::node_of(self_))
    throw shard::record_error{
      "a forwarded entry does not come from another node"};
  if (std::exchange(term_, raft_.term()) != raft_.term())
    taken_.clear();
  const taken_entry now{x->from, x->number, x->fences};
  auto& last = taken_[shard::node_of(x->from)];
  if (last == now)
    return;
  last = now;
  x->at = callbacks_.now();
  std::string bytes{entry.begin(), entry.end()};
  if (shard::set_entry_time(bytes, x->at, times_))
    raft_.propose(std::move(x), stored_bytes(bytes));
  else
    raft_.propose(std::move(x));
}

/// The fate of an entry is not waited for when another node leads: that one
/// gets it at once, and it counts once.
void member_log::lost(const shard::entry_ptr& entry) {
  if (waiting_ != nullptr && entry == offered_)
    lost_ = true;
  else if (entry->from != self_)
    taken_.erase(shard::node_of(entry->from)); // it is handed over again
}

void member_log::status_changed() {
  if (callbacks_.status_changed)
    callbacks_.status_changed();
  hand_over_again();
}

} // namespace troupe::cluster
