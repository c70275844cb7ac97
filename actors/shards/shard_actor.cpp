#include "actors/shards/shard_actor.hpp"

#include "actors/clients/session.hpp"
#include "actors/shards/node_storage.hpp"
#include "shard/log/memory_log.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <iterator>

namespace troupe::actors {

namespace {

shard::shard_options options_of(reactor& at, std::uint16_t shard) {
  const auto& limits = at.mqtt();
  const auto shards = at.dials().shards;
  const auto share = [&](std::size_t whole) {
    return whole == 0 ? 0 : std::max<std::size_t>(1, whole / shards);
  };
  shard::shard_options options;
  options.shard = shard;
  options.shards = shards;
  options.in_cluster = at.shared().clustered();
  // For entries that were written before they had their limits with them.
  options.retain = limits.retain_available && limits.retainer_enable;
  options.retained_payload_max = limits.retainer_max_payload_size;
  options.has_disk = at.keeps_on_disk();
  options.stored_bytes_max = limits.stored_bytes_max;
  if (options.has_disk) {
    options.stored_age_max = limits.stored_age_max;
    options.tail_bytes = at.shared().options.storage->tail_bytes / shards;
  } else {
    options.stored_bytes_max = share(limits.stored_bytes_max);
  }
  options.exact_filters = &at.shared().index.exact_durable();
  return options;
}

/// Who asks for rows.
constexpr std::uint64_t for_others = 0;
constexpr std::uint64_t for_entry = 1;
constexpr std::uint64_t for_claims = 2;

/// Retained messages are read by so many pages for an entry.
constexpr std::size_t most_pages = 64;
/// An entry has so many commands: it is written, and its rows are looked for,
/// in one go.
constexpr std::size_t most_commands = 8'192;
/// The last entry of a log stays there, and a start reads it. One of this size
/// is not to be the last.
constexpr std::size_t large_entry = std::size_t{1} << 20;
/// When a log that leads does not take an entry.
constexpr std::chrono::milliseconds again_after{10};

bool ends_node(const shard::command& x) {
  return std::holds_alternative<shard::node_ended_command>(x);
}

/// What the client may have had of the shard, on whatever node: a replica that
/// is not as new must not answer yet.
std::uint64_t had(const shard::fetch_read& x) {
  return x.only.empty() ? x.after : x.only.back();
}

bool lets_time_pass(const std::vector<shard::command>& all) {
  return std::any_of(all.begin(), all.end(), [](const shard::command& x) {
    return std::holds_alternative<shard::time_command>(x);
  });
}

/// The rows for an entry are read before any of it is applied. So time passes
/// once, and first: else it would meet timers that nobody has read rows for.
/// Before that, clients of a node that has ended are looked for, which others
/// would change.
void put_time_first(std::vector<shard::command>& next) {
  const auto found = std::erase_if(next, [](const shard::command& x) {
    return std::holds_alternative<shard::time_command>(x);
  });
  if (found != 0)
    next.emplace(next.begin(), shard::time_command{});
  if (const auto end = std::find_if(next.begin(), next.end(), ends_node);
      end != next.end())
    std::rotate(next.begin(), end, end + 1);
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

shard_actor::shard_actor(caf::actor_config& config, reactor& on,
                         std::uint16_t shard)
  : typed_pinned_actor(config, on),
    shard_(shard),
    state_(make_state()),
    registry_(*this),
    log_(std::make_unique<shard::memory_log>(
      on.dials().log_commit_delay,
      [this](std::chrono::milliseconds delay, std::function<void()> f) {
        auto* call = new delayed_call;
        call->what = [this, alive = caf::strong_actor_ptr{ctrl()},
                      run = std::move(f)] {
          if (!ended())
            run();
        };
        if (delay.count() == 0)
          here().post([call] { call->on_timer(); });
        else
          here().wheel().arm(*call, here().now() + delay);
      },
      [this](shard::log_index index, const shard::entry_ptr& entry) {
        committed(index, entry);
      })) {}

std::unique_ptr<shard::shard_state_machine> shard_actor::make_state() {
  shard::shard_effects& effects = *this; // a private base
  return std::make_unique<shard::shard_state_machine>(
    options_of(here(), shard_), effects);
}

// ---- commands --------------------------------------------------------------

void shard_actor::handle(const command_batch_ptr& in) {
  here().may_fail("shard");
  owed_.push_back({in->from, static_cast<std::uint32_t>(in->commands.size())});
  if (!gone_.empty())
    std::erase_if(gone_,
                  [&](const auto& x) { return x.second <= here().now(); });
  std::int64_t weight = 0;
  for (auto& x : in->commands) {
    if (!gone_.empty() && is_late(x)) {
      count(here().numbers().accepted_too_late);
      continue;
    }
    weight += weight_of(x);
    take(std::move(x));
  }
  if (weight != 0)
    count(here().numbers().uncommitted_bytes, weight);
  ask_for_claims();
  propose();
}

void shard_actor::take(shard::command&& x) {
  if (here().shared().clustered()) { // it is decided where it is applied
    auto* read = std::get_if<shard::fetch_read>(&x);
    if (read != nullptr && had(*read) > state_->last_sequence()) {
      early_.push_back(std::move(*read));
      return;
    }
    if (auto* claim = std::get_if<shard::claim_command>(&x)) {
      claim->only_resumes =
        here().shared().disk_full.load(std::memory_order_relaxed);
      if (claim->fresh_until != shard::never)
        claim->fresh_until =
          here().shared().as_stored(clock_.shard_time(claim->fresh_until));
    }
    gathered_.push_back(std::move(x));
  } else if (auto* claim = std::get_if<shard::claim_command>(&x)) {
    registry_.claim(std::move(*claim));
  } else if (auto* release = std::get_if<shard::release_command>(&x)) {
    if (!registry_.release(release->client_id, release->who))
      return;
    if (release->epoch != 0)
      gathered_.push_back(std::move(x));
    else
      registry_.released(release->client_id);
  } else {
    gathered_.push_back(std::move(x));
  }
}

client_ref shard_actor::owner_of(const std::string& client_id) const {
  if (!here().shared().clustered())
    return registry_.owner_of(client_id);
  const auto row = state_->resident_session(client_id);
  const bool is_here = row && *row != nullptr && (*row)->owned
                       && (*row)->owner.life == here().clients().whose().life;
  return is_here ? (*row)->owner : client_ref{};
}

void shard_actor::take_early() {
  std::erase_if(early_, [&](shard::fetch_read& x) {
    if (had(x) > state_->last_sequence())
      return false;
    gathered_.emplace_back(std::move(x));
    return true;
  });
}

void shard_actor::admit(shard::claim_command&& x) {
  const auto kept = state_->keeps_session(x.client_id);
  if (!kept) {
    unsure_.push_back(std::move(x));
  } else if (!*kept && x.expiry_interval != 0
             && here().shared().disk_full.load(std::memory_order_relaxed)) {
    here().router().to_client(x.who, claim_refused{});
    registry_.refused(x.client_id);
  } else if (*kept || x.expiry_interval != 0 || x.will != nullptr) {
    gathered_.emplace_back(std::move(x));
  } else { // nothing of it outlives its connection
    granted(x.who, x.client_id, {});
  }
}

void shard_actor::ask_for_claims() {
  if (unsure_.empty() || std::exchange(asked_for_claims_, true))
    return;
  std::vector<std::string> client_ids;
  for (const auto& x : unsure_)
    client_ids.push_back(x.client_id);
  ask_disk(state_->want_sessions(for_claims, client_ids));
}

shard::time_point shard_actor::shard_time() const {
  const auto now =
    std::max(clock_.shard_time(here().now()), state_->last_time());
  return storage_ == nullptr ? now : storage_->times().rounded(now);
}

void shard_actor::keep_time(const shard::log_entry& entry) {
  if (entry.from == shard::node_life::alone)
    return;
  if (applies_own_)
    clock_.take_own(entry.at, proposed_at_, here().now());
  else
    clock_.take(entry.at, here().now());
}

/// Only so many, and fewer reads of retained messages: their pages are in
/// memory together. One end of a node, as each looks for clients of its own.
/// What is behind them waits.
std::vector<shard::command> shard_actor::take_gathered() {
  auto end = gathered_.begin();
  const auto last =
    end
    + static_cast<std::ptrdiff_t>(std::min(gathered_.size(), most_commands));
  std::size_t ends = 0;
  for (std::size_t pages = 0; end != last; ++end)
    if ((std::holds_alternative<shard::retained_read>(*end)
         && ++pages > most_pages)
        || (ends_node(*end) && ++ends > 1))
      break;
  std::vector rest(std::make_move_iterator(end),
                   std::make_move_iterator(gathered_.end()));
  gathered_.erase(end, gathered_.end());
  return std::exchange(gathered_, std::move(rest));
}

bool shard_actor::leads() const noexcept {
  return applying_ == nullptr && committed_.empty() && !replaced_
         && log_->leads();
}

bool shard_actor::may_propose() const noexcept {
  return here().shared().clustered()
           ? applying_ == nullptr && committed_.empty() && !replaced_
               && !pause_.armed()
           : leads();
}

void shard_actor::propose() {
  const bool is_paced = here().shared().clustered();
  if (is_paced && next_ == nullptr)
    here().pacer().finished(shard_);
  // Gather while the entry before is being written, or somebody else leads.
  if (next_ != nullptr || !may_propose() || (replaying_ && !to_begin_))
    return;
  // What has become due meanwhile comes before clients that come back.
  if (leads() && !std::exchange(led_, true)) {
    gathered_.emplace(gathered_.begin(), shard::time_command{});
    if (!to_begin_)
      forward_again();
    state_->go_on_ending(gathered_);
  }
  if (to_begin_)
    begin_now();
  if (gathered_.empty()) {
    owed_in_log_ = std::exchange(owed_, {});
    give_credit_back();
    return;
  }
  if (is_paced && holds_back())
    return;
  end_lives_first();
  next_ = std::make_shared<shard::log_entry>();
  next_->at = shard_time();
  next_->commands = take_gathered();
  put_time_first(next_->commands);
  state_->log_what_is_held(next_->commands);
  put_limits(next_->commands);
  owed_in_log_ = gathered_.empty() ? std::exchange(owed_, {})
                                   : take_owed(next_->commands.size());
  next_is_logged_ = std::any_of(
    next_->commands.begin(), next_->commands.end(), [&](const auto& x) {
      // A retained message must not be older than one that another node has
      // acknowledged: what is committed before this entry is here then.
      return shard::needs_log(x)
             || (here().shared().clustered()
                 && std::holds_alternative<shard::retained_read>(x));
    });
  proposed_at_ = here().now();
  next_->fences = state_->fences_of(here().shared().options.life);
  if (is_paced && next_is_logged_)
    here().pacer().proposed(shard_, proposed_at_);
  if (next_is_logged_)
    log_->propose(next_);
  else
    count(here().numbers().shard_unlogged,
          static_cast<std::uint64_t>(next_->commands.size()));
  apply_next();
}

/// Rows that an entry needs are read while it is written.
bool shard_actor::has_rows(const shard::entry_ptr& entry) {
  // Its time is the leader's when it is committed, and more is due by then.
  if (has_rows_ == entry
      && (rows_at_ == entry->at || !lets_time_pass(entry->commands)))
    return true;
  prefetch_messages(*entry);
  shard::row_wants wants;
  wants.token = for_entry;
  for (const auto& x : entry->commands)
    state_->want(x, entry->at, wants);
  if (wants.empty()) {
    has_rows_ = entry;
    rows_at_ = entry->at;
    return true;
  }
  asked_for_entry_ = true;
  ask_disk(std::move(wants));
  return false;
}

void shard_actor::ask_disk(shard::disk_wants&& what) {
  ++questions_;
  storage_->read(shard_, std::move(what));
}

void shard_actor::answered(shard::disk_finds&& found) {
  --questions_;
  if (ended())
    return;
  if (replaced_) { // the rows may be those of the old state
    go_on_replacing();
    return;
  }
  const auto* rows = std::get_if<shard::row_finds>(&found);
  const auto token = rows == nullptr ? for_others : rows->token;
  std::optional<std::uint64_t> kept_bytes;
  if (const auto* clean = std::get_if<shard::clean_finds>(&found);
      clean != nullptr && clean->swept) {
    // A tenth of a reader's time at most.
    sweep_at_ =
      std::max(sweep_at_, here().now() + 10 * (here().now() - sweep_began_));
    kept_bytes = clean->kept_bytes;
  }
  state_->answer(std::move(found), shard_time());
  if (kept_bytes && storage_->space() != storage::space_level::enough)
    update_shares({state_->pins(), *kept_bytes});
  if (token == for_entry) {
    asked_for_entry_ = false;
    apply_next();
  } else if (token == for_claims) {
    asked_for_claims_ = false;
    for (auto& x : std::exchange(unsure_, {}))
      admit(std::move(x));
    ask_for_claims();
    propose();
  } else {
    propose();
    flush_if_due();
    arm();
  }
}

void shard_actor::committed(shard::log_index index,
                            const shard::entry_ptr& entry) {
  if (replaced_) // the new state has it, or it is reported again
    return;
  const auto size = log_->take_size();
  unflushed_bytes_ += size;
  if (size >= large_entry && entry == next_)
    gathered_.emplace_back(shard::time_command{});
  count(here().numbers().shard_entries);
  committed_.emplace_back(index, entry);
  apply_next();
}

/// Committed entries in their order, then one that needs no log; as far as
/// there are the rows that they need.
void shard_actor::apply_next() {
  while (!asked_for_entry_ && applying_ == nullptr && !replaced_) {
    const auto entry = committed_.empty() ? next_ : committed_.front().second;
    if (entry == nullptr || !has_rows(entry))
      return;
    if (!committed_.empty()) {
      applied_ = committed_.front().first;
      committed_.pop_front();
    } else if (next_is_logged_) {
      return;
    }
    apply(entry);
  }
}

void shard_actor::apply(const shard::entry_ptr& entry) {
  has_rows_ = nullptr;
  applies_own_ = entry == next_;
  keep_time(*entry);
  const bool counts = state_->begin_entry(*entry);
  const bool over = !counts && state_->is_over(here().shared().options.life);
  if (over)
    here().shared().given_up();
  if (!counts && !over && applies_own_) { // behind a `fence_command`
    log_->refused();
    drop(entry->commands, &shard_actor::is_late);
    lost(entry);
    serve_readers();
    propose();
    return;
  }
  applying_ = entry;
  applied_commands_ = 0;
  if (applies_own_) {
    next_ = nullptr;
    note_commits(*entry, next_is_logged_);
  }
  if (entry->commands.empty()) // it begins somebody's term, perhaps our own
    led_ = false;
  if (!counts)
    applied_commands_ = entry->commands.size(); // it counted before
  apply_some(false);
}

void shard_actor::apply_some(bool whole) {
  const auto entry = applying_;
  auto& slice = here().slice();
  for (; applied_commands_ < entry->commands.size(); ++applied_commands_) {
    if (!whole && (slice.over() || here().router().is_congested())) {
      here().go_on_later([this, alive = caf::strong_actor_ptr{ctrl()}] {
        if (ended())
          return;
        if (applying_ != nullptr) // `flush` may have finished it meanwhile
          apply_some(false);
        apply_next();
      });
      return;
    }
    state_->apply(entry->commands[applied_commands_], entry->at);
    slice.did(1);
  }
  applying_ = nullptr;
  count_kept(applies_own_);
  count(here().numbers().shard_commands,
        static_cast<std::uint64_t>(entry->commands.size()));
  for (const auto& x : std::exchange(to_confirm_, {}))
    here().outboxes().to_shard(x.shard,
                               shard::forwarded_command{shard_, x.sequence});
  if (!lost_owners_.empty())
    report_lost_owners(*entry);
  if (barrier_.has_wills())
    release_grants();
  if (applies_own_)
    give_credit_back();
  update_gauges();
  flush_if_due();
  give_memory_back();
  take_early();
  if (readers_.index())
    serve_readers();
  arm();
  propose();
}

std::int64_t shard_actor::weight_of(const shard::command& x) noexcept {
  const auto* its = std::get_if<shard::publish_command>(&x);
  return its == nullptr || !its->message
           ? 0
           : static_cast<std::int64_t>(its->message->memory());
}

void shard_actor::note_commits(const shard::log_entry& entry, bool logged) {
  std::int64_t weight = 0;
  std::optional<std::chrono::steady_clock::time_point> now;
  for (const auto& x : entry.commands) {
    weight += weight_of(x);
    const auto* its = std::get_if<shard::publish_command>(&x);
    if (its == nullptr || !its->message)
      continue;
    if (here().tracing())
      here().trace_message(logged ? "committed" : "in its turn", *its->message,
                           {shard_, 0});
    if (!logged || !its->logged || !its->message->is_live())
      continue;
    if (!now)
      now = here().exact_now();
    here()
      .numbers()
      .of(hop::committed)
      .record(*now - its->message->received_exactly());
  }
  if (weight != 0)
    count(here().numbers().uncommitted_bytes, -weight);
}

std::vector<shard_actor::credit_owed>
shard_actor::take_owed(std::size_t commands) {
  auto left = commands; // the shard's own ones among them do no harm
  std::vector<credit_owed> taken;
  auto at = owed_.begin();
  for (; at != owed_.end() && left != 0; ++at) {
    const auto part =
      static_cast<std::uint32_t>(std::min<std::size_t>(at->count, left));
    taken.push_back({at->from, part});
    left -= part;
    at->count -= part;
    if (at->count != 0)
      break;
  }
  owed_.erase(owed_.begin(), at);
  return taken;
}

void shard_actor::give_credit_back() {
  for (const auto& x : std::exchange(owed_in_log_, {})) {
    if (here().shared().credits.to_shards(x.from).give_back(x.count))
      here().shared().reactors[x.from]->wake();
  }
}

void shard_actor::update_gauges() {
  auto& numbers = here().numbers();
  const std::array<std::int64_t, 6> now{
    static_cast<std::int64_t>(state_->retained_count()),
    static_cast<std::int64_t>(state_->delayed_count()),
    static_cast<std::int64_t>(state_->stored_count()),
    static_cast<std::int64_t>(state_->offline_count()),
    static_cast<std::int64_t>(state_->backlog_bytes()),
    static_cast<std::int64_t>(state_->resident_count())};
  count(numbers.retained, now[0] - shown_[0]);
  count(numbers.delayed, now[1] - shown_[1]);
  count(numbers.stored, now[2] - shown_[2]);
  count(numbers.offline_sessions, now[3] - shown_[3]);
  count(numbers.backlog_bytes, now[4] - shown_[4]);
  count(numbers.resident_rows, now[5] - shown_[5]);
  shown_ = now;
}

void shard_actor::arm() {
  auto due = shard::never;
  if (next_ == nullptr && leads()) { // else `apply` comes here again
    const auto next = state_->next_due();
    due = !gathered_.empty() ? here().now() + again_after
          : next             ? clock_.node_time(*next)
                             : shard::never;
  }
  if (storage_ != nullptr) {
    if (applied_ != flushed_ || state_->change_count() != 0)
      due =
        std::min(due, std::max(flush_at_ + storage_->options().flush_interval,
                               here().now() + std::chrono::milliseconds{100}));
    if (state_->resident_count() != resident_)
      due = std::min(due, give_back_at_);
    due = std::min(due, sweep_at_);
  }
  if (due != shard::never)
    here().wheel().arm(*this, due);
}

void shard_actor::on_timer() {
  if (ended() || replaced_)
    return;
  const auto now = here().now();
  if (next_ == nullptr && leads()) {
    if (const auto due = state_->next_due();
        due && clock_.node_time(*due) <= now)
      gathered_.emplace_back(shard::time_command{});
    if (!gathered_.empty())
      propose();
  }
  flush_if_due();
  give_memory_back();
  if (storage_ != nullptr && now >= sweep_at_)
    sweep();
  arm();
}

void shard_actor::on_end() {
  net::timing_wheel::disarm(*this);
  net::timing_wheel::disarm(pause_);
}

} // namespace troupe::actors
