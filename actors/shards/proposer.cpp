#include "actors/shards/proposer.hpp"

#include "actors/clients/connection/publish_window.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "protocol/hash.hpp"
#include "shard/inbound_probe.hpp"
#include "shard/shares.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <optional>

namespace troupe::actors {

namespace {

/// Retained messages are read by so many pages for the entries of all shards.
constexpr std::size_t most_pages = 1'024;
/// An entry has so many commands: it is written, and its rows are looked for,
/// in one go.
constexpr std::size_t most_commands = 8'192;
/// An entry ends with the message that reaches its shard's part of this size,
/// so that it delays neither the next entry nor the other shards for long.
constexpr std::size_t most_entry_bytes = std::size_t{4} << 20;
/// So many large entries may be in flight to one leader.
constexpr std::size_t large_entries_max = 4;
/// A shard that has committed nothing for this long may have lost its leader.
/// Its messages then leave the gate's window, so that the other shards go on.
constexpr std::chrono::milliseconds stall_duration{400};
/// The only shard has no others to protect. If it is merely slow, each message
/// that the gate admits in addition delays all clients further.
constexpr std::chrono::milliseconds only_shard_stall_duration{5'000};
/// For this long after a return, the leader may pace the group's backlog by the
/// acknowledgements of this node; see `shard::member_room`.
constexpr std::chrono::seconds lease_pacing_duration{10};
/// An entry with this many commands gains little from more.
constexpr std::size_t paced_commands_max = 256;
/// For this long after an eviction no release is deferred. To a claim that has
/// waited longer, the pacer's delay adds little.
constexpr std::chrono::milliseconds eviction_duration{300};

bool ends_node(const shard::command& x) {
  return std::holds_alternative<shard::node_ended_command>(x);
}

bool starts_or_ends_node(const shard::command& x) {
  const auto* restart = std::get_if<shard::restart_command>(&x);
  return ends_node(x) || (restart != nullptr && restart->after.empty());
}

/// The rows for an entry are read before any of it is applied. So time passes
/// once, and first: else it would meet timers that nobody has read rows for.
/// Before that, clients of a node that has ended are looked for, which others
/// would change, and the grace periods of groups are renewed.
void put_time_first(std::vector<shard::command>& next) {
  auto widest = shard::time_command::scope::punctual;
  const auto found = std::erase_if(next, [&widest](const shard::command& x) {
    const auto* time = std::get_if<shard::time_command>(&x);
    if (time != nullptr)
      widest = std::max(widest, time->of);
    return time != nullptr;
  });
  if (found != 0)
    next.emplace(next.begin(), shard::time_command{widest});
  if (const auto end =
        std::find_if(next.begin(), next.end(), starts_or_ends_node);
      end != next.end())
    std::rotate(next.begin(), end, end + 1);
}

bool changes_metadata(const shard::command& x) {
  return std::holds_alternative<shard::put_record_command>(x);
}

/// Whether the command need not wait behind messages that fill an entry.
bool overtakes_messages(const shard::command& x) {
  return std::holds_alternative<shard::group_done_command>(x)
         || std::holds_alternative<shard::group_hand_command>(x)
         || std::holds_alternative<shard::group_offer_command>(x)
         || std::holds_alternative<shard::group_credit_command>(x)
         || changes_metadata(x);
}

/// Nobody waits for the checkpoints at the end, but other nodes' messages would
/// wait for their rows. A part of them goes, which grows with their number.
/// @returns how many of the commands are due.
std::size_t count_due(const std::vector<shard::command>& commands) {
  constexpr std::size_t part_min = 512;
  const auto idle = static_cast<std::size_t>(
    std::find_if_not(commands.rbegin(), commands.rend(),
                     [](const shard::command& x) {
                       return std::holds_alternative<shard::checkpoint_command>(
                         x);
                     })
    - commands.rbegin());
  return commands.size() - idle + std::min(idle, std::max(part_min, idle / 16));
}

bool is_client_publish(const shard::command& x) {
  const auto* publish = std::get_if<shard::publish_command>(&x);
  return publish != nullptr && publish->publisher;
}

/// @param commands  begin with those that need the log.
std::vector<std::uint64_t>
publishers_of(const std::vector<shard::command>& commands) {
  std::vector<std::uint64_t> found;
  found.reserve(commands.size());
  for (const auto& x : commands) {
    if (!shard::needs_log(x))
      break;
    const auto* publish = std::get_if<shard::publish_command>(&x);
    found.push_back(
      publish != nullptr ? shard::connection_number(publish->publisher) : 0);
  }
  return found;
}

} // namespace

// ---- gathering -------------------------------------------------------------

void proposer::weight::add(const shard::command& x) noexcept {
  const auto* its = std::get_if<shard::publish_command>(&x);
  if (its == nullptr || !its->message)
    return;
  bytes += static_cast<std::int64_t>(its->message->memory());
  ++messages;
}

void proposer::count_uncommitted(weight change, int sign) {
  if (change.messages == 0)
    return;
  if (load_ == 0)
    progress_at_ = reactor_.now();
  const auto load =
    sign * (change.bytes + change.messages * publish_window::message_load);
  load_ += load;
  count(reactor_.numbers().uncommitted_bytes, sign * change.bytes);
  if (!is_stalled_)
    count(reactor_.numbers().commit_load, load);
}

void proposer::set_stalled(bool is_stalled) {
  if (std::exchange(is_stalled_, is_stalled) != is_stalled)
    count(reactor_.numbers().commit_load, is_stalled ? -load_ : load_);
}

void proposer::tick() {
  const auto patience =
    reactor_.dials().shards == 1 ? only_shard_stall_duration : stall_duration;
  set_stalled(load_ != 0 && reactor_.now() - progress_at_ >= patience);
}

void proposer::hurry_group_acks() {
  paces_leases_until_ = reactor_.now() + lease_pacing_duration;
}

void proposer::convert_arrival(shard::claim_command& claim) {
  auto& arrival = claim.arrival;
  if (!arrival.is_known())
    return;
  const auto& clock = access_.clock();
  arrival.error += clock.error(arrival.at);
  // A single node's time stands still while its last entry is ahead of it.
  arrival.at = reactor_.shared().as_stored(
    access_.clustered() ? clock.past_shard_time(arrival.at)
                        : arrival.at + (access_.time() - reactor_.now()));
}

void proposer::prepare_claim(shard::command& x) {
  auto* claim = std::get_if<shard::claim_command>(&x);
  if (claim == nullptr)
    return;
  reactor_.pacer().note_request(protocol::hash64(claim->client_id),
                                reactor_.now());
  const auto& node = reactor_.shared();
  claim->only_resumes = node.disk_full.load(std::memory_order_relaxed);
  convert_arrival(*claim);
  if (claim->fresh_until != shard::never)
    claim->fresh_until =
      node.as_stored(access_.clock().shard_time(claim->fresh_until));
}

void proposer::add(shard::command&& what) {
  weight its;
  its.add(what);
  count_uncommitted(its, 1);
  gathered_.push_back(std::move(what));
}

void proposer::add_first(shard::command&& what) {
  gathered_.insert(gathered_.begin(), std::move(what));
}

std::size_t proposer::claims() const {
  const auto is_claim = [](const shard::command& x) {
    return std::holds_alternative<shard::claim_command>(x);
  };
  return static_cast<std::size_t>(
    std::ranges::count_if(gathered_, is_claim)
    + (pending_ ? std::ranges::count_if(pending_->commands, is_claim) : 0));
}

bool proposer::has_claim_or_release(const std::string& client_id) const {
  const auto is_one = [&](const shard::command& x) {
    if (const auto* claim = std::get_if<shard::claim_command>(&x))
      return claim->client_id == client_id;
    const auto* release = std::get_if<shard::release_command>(&x);
    return release != nullptr && release->client_id == client_id;
  };
  return std::any_of(gathered_.begin(), gathered_.end(), is_one)
         || (pending_ != nullptr
             && std::any_of(pending_->commands.begin(),
                            pending_->commands.end(), is_one));
}

template <class Predicate>
void proposer::drop(std::vector<shard::command>& from, Predicate which) {
  weight sum;
  std::erase_if(from, [&](const shard::command& x) {
    if (!which(x))
      return false;
    sum.add(x);
    count_too_late(std::get<shard::publish_command>(x));
    return true;
  });
  count_uncommitted(sum, -1);
}

bool proposer::is_fenced(const shard::command& x) const {
  const auto* its = std::get_if<shard::publish_command>(&x);
  return its != nullptr && its->publisher
         && fenced_.contains(shard::connection_number(its->publisher));
}

void proposer::count_too_late(const shard::publish_command& x) {
  if (!shard::is_inbound_survey(x))
    count(reactor_.numbers().accepted_too_late);
}

void proposer::fence(client_ref former) {
  ++fences_;
  fenced_.insert(shard::connection_number(former));
  drop(gathered_, [this](const shard::command& x) { return is_fenced(x); });
}

void proposer::for_each_publisher(
  const std::function<void(client_ref)>& visit) const {
  const auto visit_all = [&](const std::vector<shard::command>& commands) {
    for (const auto& command : commands)
      if (const auto* publish = std::get_if<shard::publish_command>(&command))
        visit(publish->publisher);
  };
  visit_all(gathered_);
  if (pending_ != nullptr)
    visit_all(pending_->commands);
  for (const auto& x : followers_)
    visit_all(x.entry->commands);
}

void proposer::note_eviction() {
  claim_waits_until_ = reactor_.now() + eviction_duration;
}

void proposer::note_incarnation(shard::node_life life) {
  std::erase_if(shard_lives_, [life](shard::node_life known) {
    return shard::node_of(known) == shard::node_of(life);
  });
  shard_lives_.push_back(life);
}

void proposer::begin_term() {
  add_first(
    access_.state().pass_time(shard::time_command::scope::with_expiries));
  access_.state().go_on_ending(gathered_);
}

void proposer::share_incarnations() {
  for (const auto life : shard_lives_)
    reactor_.shared().latest_lives.tell(life, lives_);
}

bool proposer::has_seen(shard::node_life life) const {
  return std::any_of(shard_lives_.begin(), shard_lives_.end(), [&](auto known) {
    return shard::is_before(shard::last_life(life), known);
  });
}

bool proposer::has_ended_incarnations() {
  reactor_.shared().latest_lives.refresh(lives_);
  if (seen_revision_ == lives_.revision
      || std::all_of(lives_.lives.begin(), lives_.lives.end(),
                     [this](auto life) { return has_seen(life); })) {
    seen_revision_ = lives_.revision;
    return true;
  }
  if (pending_ == nullptr)
    end_incarnations_first();
  return false;
}

// ---- proposing -------------------------------------------------------------

void proposer::end_incarnations_first() {
  reactor_.shared().latest_lives.refresh(lives_);
  for (const auto life : lives_.lives) {
    if (has_seen(life))
      continue;
    std::erase_if(gathered_, [&](const shard::command& x) {
      const auto* end = std::get_if<shard::node_ended_command>(&x);
      return end != nullptr && end->before == life;
    });
    gathered_.emplace(gathered_.begin(), shard::node_ended_command{life, {}});
  }
}

bool proposer::holds_back(bool connack_waits) {
  const auto& node = reactor_.shared();
  if (node.stopping.load(std::memory_order_relaxed))
    return false;
  // Gathered commands use credit, and a reactor without credit stops reading.
  const auto credit_share =
    reactor_.tuning().credit / (2 * reactor_.dials().shards);
  const auto batch_max = std::min(paced_commands_max, credit_share);
  const proposal_waiters waiters{.claim = reactor_.now() < claim_waits_until_,
                                 .connack = connack_waits,
                                 .leases =
                                   reactor_.now() < paces_leases_until_};
  const auto urgency = urgency_of(gathered_, waiters, batch_max);
  return !reactor_.pacer().may_propose(access_.number(), urgency,
                                       reactor_.now());
}

/// Only so many, and fewer reads of retained messages: their pages are in
/// memory together. One end of a node, as each looks for clients of its own.
/// What is behind them waits.
std::vector<shard::command> proposer::take_gathered() {
  auto end = gathered_.begin();
  const auto due =
    access_.clustered() ? count_due(gathered_) : gathered_.size();
  const auto last =
    end + static_cast<std::ptrdiff_t>(std::min(due, most_commands));
  const std::size_t shards = reactor_.dials().shards;
  const auto pages_max = shard::node_share(most_pages, shards);
  const auto bytes_max =
    static_cast<std::int64_t>(shard::link_share(most_entry_bytes, shards));
  std::size_t ends = 0;
  weight taken;
  for (std::size_t pages = 0; end != last && taken.bytes < bytes_max; ++end) {
    if ((std::holds_alternative<shard::retained_read>(*end)
         && ++pages > pages_max)
        || (ends_node(*end) && ++ends > 1))
      break;
    taken.add(*end);
  }
  if (taken.bytes >= bytes_max) // they keep their order among the rest
    end = std::stable_partition(end,
                                std::find_if(end, last,
                                             [](const shard::command& x) {
                                               return !is_client_publish(x)
                                                      && !overtakes_messages(x);
                                             }),
                                overtakes_messages);
  // The metadata waits for no flood of clients' commands, but for a node's end.
  if (const auto stop = std::find_if(end, gathered_.end(), ends_node);
      std::any_of(end, stop, changes_metadata))
    end = std::stable_partition(end, stop, changes_metadata);
  std::vector rest(std::make_move_iterator(end),
                   std::make_move_iterator(gathered_.end()));
  gathered_.erase(end, gathered_.end());
  return std::exchange(gathered_, std::move(rest));
}

// A shard counts an entry only behind its predecessor, and never with fewer
// fences than that. So the followers of a refused entry are refused too.
bool proposer::has_room() const {
  if (pending_ == nullptr)
    return true;
  if (last_ == plain_entry::no || pending_->fences != fences_)
    return false;
  const bool has_slot = last_ == plain_entry::large
                          ? entries_in_flight() < shard::link_share(
                              large_entries_max, reactor_.dials().shards)
                          : entries_in_flight() < proposal_pacer::pipeline_depth
                              && reactor_.pacer().pipelines(access_.number());
  return has_slot && classify_entry(gathered_) == last_;
}

bool proposer::propose(bool connack_waits) {
  if (gathered_.empty()) {
    if (pending_ == nullptr) {
      credit_.propose_all();
      return_credit();
    }
    return false;
  }
  const bool clustered = access_.clustered();
  if (clustered && holds_back(connack_waits))
    return false;
  end_incarnations_first();
  if (!has_room())
    return false;
  const auto entry = std::make_shared<shard::log_entry>();
  entry->at = access_.time();
  auto& commands = entry->commands;
  commands = take_gathered();
  put_time_first(commands);
  if (clustered) // answers name a command by its index in the log
    std::stable_partition(commands.begin(), commands.end(), shard::needs_log);
  else
    access_.local_state()->log_what_is_held(commands, reactor_.keeps_qos0());
  quota_.put_limits(commands);
  if (gathered_.empty())
    credit_.propose_all();
  else
    credit_.propose(commands.size());
  pending_is_logged_ =
    std::any_of(commands.begin(), commands.end(), shard::needs_log);
  last_ = clustered ? classify_entry(commands) : plain_entry::no;
  if (clustered)
    entry->publishers = publishers_of(commands);
  entry->fences = fences_;
  if (pending_ == nullptr) {
    pending_ = entry;
    proposed_at_ = reactor_.now();
  } else {
    assert(pending_is_logged_);
    followers_.push_back({entry, reactor_.now()});
  }
  if (clustered && pending_is_logged_)
    reactor_.pacer().proposed(access_.number(), reactor_.now());
  if (pending_is_logged_)
    access_.log().propose(entry);
  else
    count(reactor_.numbers().shard_unlogged,
          static_cast<std::uint64_t>(commands.size()));
  return true;
}

// ---- the outcome of the pending entry --------------------------------------

void proposer::note_commits(const shard::log_entry& entry, bool logged) {
  weight sum;
  std::optional<std::chrono::steady_clock::time_point> now;
  for (const auto& x : entry.commands) {
    sum.add(x);
    const auto* its = std::get_if<shard::publish_command>(&x);
    if (its == nullptr || !its->message)
      continue;
    if (reactor_.tracing())
      reactor_.trace_message(logged ? "committed" : "in its turn",
                             *its->message, {access_.number(), 0});
    if (!logged || !its->logged || !its->message->is_live())
      continue;
    if (!now)
      now = reactor_.exact_now();
    reactor_.numbers()
      .of(hop::committed)
      .record(*now - reactor_.arrival_of(*its->message));
  }
  count_uncommitted(sum, -1);
}

shard::entry_ptr proposer::accepted() {
  auto entry = std::exchange(pending_, nullptr);
  if (pending_is_logged_)
    access_.log().settle(true);
  note_commits(*entry, pending_is_logged_);
  if (pending_is_logged_)
    reactor_.clock().committed(access_.number(), *entry, proposed_at_);
  progress_at_ = reactor_.now();
  set_stalled(false);
  if (pending_is_logged_ && access_.clustered())
    reactor_.pacer().committed(access_.number(), proposed_at_, reactor_.now());
  if (!followers_.empty()) {
    pending_ = std::move(followers_.front().entry);
    proposed_at_ = followers_.front().proposed_at;
    followers_.erase(followers_.begin());
  }
  return entry;
}

void proposer::take_back() {
  assert(followers_.empty());
  auto& commands = pending_->commands;
  std::erase_if(commands, [](const shard::command& x) {
    return std::holds_alternative<shard::limits_command>(x);
  });
  quota_.count_kept(true);
  gathered_.insert(gathered_.begin(), std::make_move_iterator(commands.begin()),
                   std::make_move_iterator(commands.end()));
  credit_.take_back();
  pending_ = nullptr;
}

void proposer::refused() {
  access_.log().settle(false);
  for (auto& x : std::exchange(followers_, {}))
    std::move(x.entry->commands.begin(), x.entry->commands.end(),
              std::back_inserter(pending_->commands));
  drop(pending_->commands,
       [this](const shard::command& x) { return is_fenced(x); });
  take_back();
}

void proposer::reconcile_with_gap(std::uint16_t fences) {
  fences_ = fences;
  if (pending_ != nullptr && pending_->fences != fences)
    refused(); // it was, or it will be
  // Some of the clients may have gone on elsewhere, and what they published
  // here must not come behind that.
  drop(gathered_, is_client_publish);
}

} // namespace troupe::actors
