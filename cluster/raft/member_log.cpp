#include "cluster/raft/member_log.hpp"

#include "shard/log_codec.hpp"

#include <utility>

namespace troupe::cluster {

namespace {

std::span<const std::uint8_t> stored_bytes(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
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
  made.send_append = callbacks_.send_append;
  made.fetch = callbacks_.fetch;
  made.send_state = callbacks_.send_state;
  made.blank = callbacks_.blank;
  made.status_changed = callbacks_.status_changed;
  return made;
}

void member_log::offer(const shard::entry_ptr& entry) {
  if (callbacks_.logging && entry->from == self_)
    callbacks_.logging(entry);
  entry->at = callbacks_.now();
  raft_.propose(entry);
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
  if (callbacks_.logging)
    callbacks_.logging(x);
  x->at = callbacks_.now();
  std::string bytes{reinterpret_cast<const char*>(entry.data()), entry.size()};
  if (shard::set_entry_time(bytes, x->at, times_))
    raft_.propose(std::move(x), stored_bytes(bytes));
  else
    raft_.propose(std::move(x));
}

void member_log::lost(const shard::entry_ptr& entry) {
  if (entry->from == self_)
    callbacks_.lost(entry);
  else
    taken_.erase(shard::node_of(entry->from)); // it is handed over again
}

} // namespace troupe::cluster
