#include "cluster/raft/entry_submitter.hpp"

#include "shard/log_codec.hpp"

#include <cassert>

namespace troupe::cluster {

namespace {

/// A leader that says nothing is asked again after so many `retry`.
constexpr unsigned retries_until_resend = 10;
/// A large entry is more often slow than lost, and copies make it slower.
constexpr unsigned retries_until_large_resend = 50;
constexpr std::size_t large_entry_bytes = std::size_t{64} << 10;

std::span<const std::uint8_t> entry_bytes(const std::string& x) {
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

void entry_submitter::propose(shard::entry_ptr entry) {
  entry->from = self_;
  entry->number = ++number_;
  waiting_.push_back({std::move(entry)});
  submit(waiting_.back());
}

void entry_submitter::settle(bool counted) noexcept {
  assert(!waiting_.empty());
  number_ -= counted ? 0 : waiting_.size();
  waiting_.erase(waiting_.begin(),
                 counted ? waiting_.begin() + 1 : waiting_.end());
  lost_ = (std::exchange(was_silent_, false) || lost_) && !waiting_.empty();
  retries_ = 0;
}

/// The fate of an entry is not waited for when another node leads: that one
/// gets it at once, and it counts once.
void entry_submitter::set_leader(shard::node_id leader) {
  leader_ = leader;
  submit_again();
}

void entry_submitter::retry() {
  if (lost_)
    return submit_again();
  if (waiting_.empty() || ++retries_ % retries_until_resend != 0
      || (retries_ < retries_until_large_resend
          && shard::encode_entry(*waiting_.front().entry, times_).size()
               > large_entry_bytes))
    return;
  // A leader that is only slow recognizes the repetitions of one entry.
  retries_ = 0;
  was_silent_ = true;
  submit(waiting_.front());
}

void entry_submitter::lost(const shard::entry_ptr& entry) noexcept {
  for (const auto& x : waiting_)
    lost_ = lost_ || entry == x.offered;
}

void entry_submitter::submit_again() {
  lost_ = was_silent_ = false;
  retries_ = 0;
  for (auto& x : waiting_)
    submit(x);
}

void entry_submitter::submit(submission& x) {
  if (leader_ == static_cast<shard::node_id>(shard::node_of(self_))) {
    // What was offered before may be committed still, at its own time. Who
    // applies that takes from its commands, so a repetition shares nothing.
    x.offered = std::make_shared<shard::log_entry>(
      x.offered == nullptr && x.bytes.empty()
        ? logged_part(*x.entry)
        : shard::decode_entry(
          entry_bytes(shard::encode_entry(*x.entry, times_)), times_));
    callbacks_.offer(x.offered);
  } else if (leader_ != shard::node_id::none) {
    if (x.bytes.empty())
      x.bytes = shard::encode_entry(*x.entry, times_);
    callbacks_.send(leader_, entry_bytes(x.bytes));
  }
}

} // namespace troupe::cluster
