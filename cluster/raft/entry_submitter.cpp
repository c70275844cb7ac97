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
  assert(waiting_ == nullptr);
  entry->from = self_;
  entry->number = ++number_;
  waiting_ = std::move(entry);
  offered_ = nullptr;
  bytes_.clear();
  submit_again();
}

void entry_submitter::settle(bool counted) noexcept {
  waiting_ = offered_ = nullptr;
  number_ -= counted ? 0 : 1;
}

/// The fate of an entry is not waited for when another node leads: that one
/// gets it at once, and it counts once.
void entry_submitter::set_leader(shard::node_id leader) {
  leader_ = leader;
  submit_again();
}

void entry_submitter::retry() {
  if (waiting_ == nullptr || (!lost_ && ++retries_ % retries_until_resend != 0))
    return;
  if (lost_ || retries_ >= retries_until_large_resend
      || shard::encode_entry(*waiting_, times_).size() <= large_entry_bytes)
    submit_again();
}

void entry_submitter::lost(const shard::entry_ptr& entry) noexcept {
  lost_ = lost_ || (waiting_ != nullptr && entry == offered_);
}

void entry_submitter::submit_again() {
  if (waiting_ == nullptr)
    return;
  lost_ = false;
  retries_ = 0;
  if (leader_ == static_cast<shard::node_id>(shard::node_of(self_))) {
    // What was offered before may be committed still, at its own time. Who
    // applies that takes from its commands, so a repetition shares nothing.
    offered_ = std::make_shared<shard::log_entry>(
      offered_ == nullptr && bytes_.empty()
        ? logged_part(*waiting_)
        : shard::decode_entry(
          entry_bytes(shard::encode_entry(*waiting_, times_)), times_));
    callbacks_.offer(offered_);
  } else if (leader_ != shard::node_id::none) {
    if (bytes_.empty())
      bytes_ = shard::encode_entry(*waiting_, times_);
    callbacks_.send(leader_, entry_bytes(bytes_));
  }
}

} // namespace troupe::cluster
