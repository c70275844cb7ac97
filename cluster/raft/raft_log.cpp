#include "cluster/raft/raft_log.hpp"

#include "cluster/raft/log_opening.hpp"
#include "shard/flat_record.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "shard/rules.hpp"
#include "storage/log_store.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <random>
#include <utility>

namespace troupe::cluster {

namespace {

std::span<const std::uint8_t> bytes_of(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// Reads an entry whose bytes stay in the core's memory until its next turn.
shard::raft_entry lent_entry(std::span<const std::uint8_t> in) {
  const auto next = [&] { return shard::take_number<std::uint64_t>(in); };
  const auto term = next();
  const auto type = static_cast<shard::entry_type>(next());
  const auto* data = std::bit_cast<const std::uint8_t*>(next());
  return {term, type, {data, next()}};
}

/// A number to count from that nobody else is likely to come to.
std::uint64_t unlike_others() {
  std::random_device random;
  return std::uint64_t{random()} << 32U | random();
}

} // namespace

raft_log::raft_log(raft_options options, raft_engine& engine,
                   storage::log_store& store, const shard::time_base& times,
                   raft_callbacks callbacks)
  : options_(std::move(options)),
    engine_(engine),
    store_(store),
    times_(times),
    callbacks_(std::move(callbacks)),
    slot_(engine.add(*this)),
    reads_(unlike_others(), std::max(1U, options_.election_ticks / 4),
           2 * options_.election_ticks) {
  try {
    open();
  } catch (...) {
    engine_.logs_[slot_] = nullptr;
    throw;
  }
}

raft_log::~raft_log() { engine_.remove(slot_); }

void raft_log::open() {
  auto found = find_log(options_, store_);
  history_ = std::move(found.history);
  opened_marks_ = std::move(found.marks);
  last_ = found.last;
  term_ = found.term;
  engine_.put(raft_engine::input::open, slot_, {}, bytes_of(found.for_core));
  const auto loss =
    options_.is_blank ? std::nullopt : store_.lost(options_.shard);
  if (!loss)
    return;
  auto in = bytes_of(*loss);
  const auto index = shard::take_number<std::uint64_t>(in);
  lost_end_ = {shard::take_number<std::uint64_t>(in), index};
  engine_.put(raft_engine::input::lost, slot_, {}, bytes_of(*loss));
}

void raft_log::end_repair_at(std::uint64_t term, shard::log_index index) {
  if (!lost_end_ || std::pair{term, index} < *lost_end_)
    return;
  lost_end_.reset();
  store_.set_lost(options_.shard, {});
}

// ---- what the shard wants --------------------------------------------------

shard::log_index raft_log::propose(shard::entry_ptr entry) {
  const auto bytes = shard::encode_entry(*entry, times_);
  return propose(std::move(entry), bytes_of(bytes));
}

shard::log_index raft_log::propose(shard::entry_ptr entry,
                                   std::span<const std::uint8_t> bytes) {
  const auto& x = add_proposal(std::move(entry));
  engine_.put(raft_engine::input::propose, slot_, {x.number, x.term, x.index},
              bytes);
  return x.index;
}

const raft_log::proposal& raft_log::add_proposal(shard::entry_ptr entry) {
  // Nobody else adds to a leader's term, but for its first entry; in a term
  // that another one leads, this replica has none.
  const auto term = role_ == raft_role::leader ? term_ : 0;
  auto index = last_ + 1;
  if (!waiting_.empty() && waiting_.back().term == term)
    index = std::max(index, waiting_.back().index + 1);
  waiting_.push_back({++proposed_, term, index, std::move(entry)});
  return waiting_.back();
}

void raft_log::change(const shard::member_change& x) {
  const auto& as = add_proposal(nullptr);
  engine_.put(raft_engine::input::change, slot_,
              {as.number, as.term, as.index, static_cast<std::uint64_t>(x.kind),
               static_cast<std::uint64_t>(x.node)});
}

std::size_t raft_log::take_size() noexcept { return std::exchange(size_, 0); }

void raft_log::appended(shard::log_index) {
  written(store_.progress().written());
}

void raft_log::written(storage::log_ticket up_to) {
  if (!shard::holds(shard::rule::writes_count_singly))
    up_to = storage::log_ticket::all;
  std::uint64_t count = 0;
  for (; !unwritten_.empty() && unwritten_.front() <= up_to; ++count)
    unwritten_.pop_front();
  if (count != 0)
    engine_.put(raft_engine::input::synced, slot_, {count});
}

void raft_log::step(std::span<const std::uint8_t> message) {
  engine_.put(raft_engine::input::step, slot_, {}, message);
}

void raft_log::trim(shard::log_index up_to,
                    const std::vector<shard::node_id>& ignored) {
  std::string nodes;
  put_nodes(nodes, ignored);
  engine_.put(raft_engine::input::trim, slot_, {up_to}, bytes_of(nodes));
}

void raft_log::fetched(const older_entries& entries) {
  engine_.put(raft_engine::input::fetched, slot_, {entries.from},
              bytes_of(entries.bytes));
}

void raft_log::state_sent(shard::node_id to,
                          std::optional<shard::log_index> index) {
  engine_.put(raft_engine::input::state_sent, slot_,
              {static_cast<std::uint64_t>(to), index.value_or(0)});
}

bool raft_log::may_begin_with(const shard::log_start& x) const {
  const auto& all = x.members.voters;
  return !members().voters.empty() || lost_end_
         || std::find(all.begin(), all.end(), engine_.self()) == all.end();
}

bool raft_log::expect(shard::log_index index) {
  if (expected_ || index <= history_.last())
    return false;
  expected_ = index;
  engine_.put(raft_engine::input::expect, slot_, {index});
  return true;
}

void raft_log::install(const shard::log_start& start) {
  assert(expected_ == start.index);
  expected_.reset();
  installing_ = start;
  std::string in;
  shard::put_number(in, start.index);
  shard::put_number(in, start.term);
  put_nodes(in, start.members.voters);
  put_nodes(in, start.members.learners);
  engine_.put(raft_engine::input::install, slot_, {}, bytes_of(in));
}

void raft_log::leader_is_dead() {
  engine_.put(raft_engine::input::leader_dead, slot_, {});
}

void raft_log::read_index(const read_done& done) {
  engine_.put(raft_engine::input::read, slot_, {reads_.add(done)});
}

void raft_log::commit_index(const read_done& done) {
  engine_.put(raft_engine::input::read, slot_, {reads_.add(done, false)});
}

void raft_log::time_passed(std::uint64_t ticks) {
  for (const auto number : reads_.tick(ticks))
    engine_.put(raft_engine::input::read, slot_, {number});
}

void raft_log::campaign() {
  engine_.put(raft_engine::input::campaign, slot_, {});
}

void raft_log::transfer(shard::node_id to) {
  engine_.put(raft_engine::input::transfer, slot_,
              {static_cast<std::uint64_t>(to)});
}

// ---- what the core answers -------------------------------------------------

void raft_log::carry_out(raft_engine::output kind,
                         std::span<const std::uint8_t> in) {
  const auto next = [&] { return shard::take_number<std::uint64_t>(in); };
  switch (kind) {
  case raft_engine::output::status: {
    const auto role = static_cast<raft_role>(next());
    const auto leader = static_cast<shard::node_id>(next());
    return set_status(role, leader, next());
  }
  case raft_engine::output::hard: {
    shard::hard_state x;
    x.term = next();
    x.vote = next();
    x.commit = next();
    return unwritten_.push_back(
      store_.set_hard(options_.shard, shard::encode_hard_state(x)));
  }
  case raft_engine::output::ahead:
    if (!unwritten_.empty() && shard::holds(shard::rule::states_wait_for_logs))
      store_.progress().hold_state_for(unwritten_.back());
    return;
  case raft_engine::output::append: {
    const auto index = next();
    return store_entry(index, lent_entry(in));
  }
  case raft_engine::output::send: {
    const auto to = static_cast<shard::node_id>(next());
    const auto is = static_cast<raft_message_class>(next());
    if (is == raft_message_class::other || !callbacks_.send_append)
      return callbacks_.send(to, in);
    return callbacks_.send_append(to, in, is);
  }
  case raft_engine::output::committed: {
    const auto index = next();
    return commit(index, lent_entry(in));
  }
  case raft_engine::output::refused:
    return refuse(next());
  case raft_engine::output::trimmed: {
    const auto up_to = next();
    history_.trim(up_to);
    return store_.trim(options_.shard, up_to,
                       shard::encode_log_start(history_.at(up_to)));
  }
  case raft_engine::output::fetch: {
    const auto from = next();
    return callbacks_.fetch(from, next());
  }
  case raft_engine::output::state: {
    const auto to = static_cast<shard::node_id>(next());
    const auto index = next();
    return callbacks_.send_state(to, index, next());
  }
  case raft_engine::output::installed:
    return installed(next() != 0);
  case raft_engine::output::read: {
    const auto index = next();
    reads_.answered(next(), index);
    return reads_.reached(history_.last());
  }
  case raft_engine::output::blank:
    if (callbacks_.blank)
      callbacks_.blank(static_cast<shard::node_id>(next()));
    return;
  case raft_engine::output::conflict: {
    const auto leader = static_cast<shard::node_id>(next());
    throw raft_conflict{"the committed entry " + std::to_string(next())
                          + " of shard " + std::to_string(options_.shard)
                          + " differs from the leader's",
                        leader};
  }
  case raft_engine::output::failed: // the engine's
    break;
  }
  throw raft_failure{"libtroupe_raft.so and the program have different "
                     "versions: install the whole package again"};
}

void raft_log::set_status(raft_role role, shard::node_id leader,
                          std::uint64_t term) {
  if (role != raft_role::leader || term != term_)
    leads_ = false;
  role_ = role;
  leader_ = leader;
  term_ = term;
  if (callbacks_.status_changed)
    callbacks_.status_changed();
}

void raft_log::store_entry(shard::log_index index, const shard::raft_entry& x) {
  if (index <= last_)
    store_.truncate(options_.shard, index);
  auto bytes = shard::encode_raft_entry(x);
  size_ += bytes.size();
  unwritten_.push_back(store_.append(options_.shard, index, std::move(bytes)));
  last_ = index;
  end_repair_at(x.term, index);
}

void raft_log::commit(shard::log_index index, const shard::raft_entry& x) {
  if (installing_) // the state has it, or it is reported again
    return;
  lose_before(x.term);
  const bool changes = x.type == shard::entry_type::members;
  auto members = changes ? history_.members() : shard::log_members{};
  if (changes)
    shard::change_members(members, shard::decode_member_change(x.bytes));
  history_.add(index, x.term, changes ? &members : nullptr);
  shard::entry_ptr entry;
  if (x.bytes.empty()) {
    leads_ = role_ == raft_role::leader && x.term == term_;
  } else if (!waiting_.empty() && waiting_.front().term == x.term
             && waiting_.front().index == index) {
    // This replica was the leader of that term, so the term's entries are its
    // proposals. Those before a state that was installed are not here any more.
    entry = std::move(waiting_.front().entry);
    waiting_.pop_front();
  } else if (!changes) {
    entry =
      std::make_shared<shard::log_entry>(shard::decode_entry(x.bytes, times_));
  }
  if (!entry)
    entry = std::make_shared<shard::log_entry>();
  callbacks_.committed(index, entry);
  if (changes && callbacks_.members_changed)
    callbacks_.members_changed();
  if (!reads_.empty())
    reads_.reached(index);
}

void raft_log::installed(bool goes_on) {
  const auto start = *std::exchange(installing_, std::nullopt);
  const auto bytes = shard::encode_log_start(start);
  if (goes_on) {
    store_.trim(options_.shard, start.index, bytes);
  } else if (!shard::holds(shard::rule::states_reset_logs)) {
    last_ = start.index;
  } else {
    store_.restart(options_.shard, start.index, bytes);
    last_ = start.index;
  }
  end_repair_at(start.term, start.index);
  history_ = log_history{start};
  leads_ = false;
  while (!waiting_.empty()) {
    const auto entry = std::move(waiting_.front().entry);
    waiting_.pop_front();
    if (entry)
      callbacks_.undecided(entry);
  }
  if (callbacks_.members_changed)
    callbacks_.members_changed();
}

void raft_log::lose(const shard::entry_ptr& entry) {
  if (entry)
    callbacks_.lost(entry);
  else if (callbacks_.change_refused)
    callbacks_.change_refused();
}

void raft_log::refuse(std::uint64_t number) {
  const auto found =
    std::find_if(waiting_.begin(), waiting_.end(),
                 [&](const proposal& x) { return x.number == number; });
  if (found == waiting_.end())
    return; // an entry of a later term has told so already
  const auto entry = std::move(found->entry);
  waiting_.erase(found);
  lose(entry);
}

/// Behind a committed entry of `term` there are none of earlier terms.
void raft_log::lose_before(std::uint64_t term) {
  while (!waiting_.empty() && waiting_.front().term < term) {
    const auto entry = std::move(waiting_.front().entry);
    waiting_.pop_front();
    lose(entry);
  }
}

} // namespace troupe::cluster
