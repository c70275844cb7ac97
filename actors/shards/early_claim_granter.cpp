#include "actors/shards/early_claim_granter.hpp"

#include "actors/clients/events/presence_reports.hpp"
#include "actors/shards/proposal_pacer.hpp"

#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

/// Answers a read of an `owner_audit`. The session's row must be in memory.
client_event audit_owner(const shard::shard_state_machine& state,
                         const claim_read& read, shard::time_point now) {
  const auto& claim = read.claim;
  const auto* row = state.resident_session(claim.client_id).value_or(nullptr);
  const bool owns = row != nullptr && row->owned && row->owner == claim.who;
  const auto* waiting = row != nullptr ? row->claim.get() : nullptr;
  if (read.what == claim_read::step::verify) {
    // The claim of another user waits without evicting the owner.
    if (owns
        && (waiting == nullptr
            || shard::right_to(row->user, *waiting)
                 == shard::session_right::none))
      return subscription_committed{};
    return eviction{owns && waiting->clean_start};
  }
  if (waiting != nullptr && waiting->who == claim.who)
    return subscription_committed{};
  if (!owns)
    return claim_superseded{};
  // Only its owner changes a session, so the row is as it was at the grant.
  auto grant = std::make_shared<shard::claim_granted>();
  grant->epoch = row->epoch;
  grant->incarnation = row->incarnation;
  grant->session_present = row->incarnation != row->epoch;
  if (grant->session_present)
    grant->record = std::make_shared<shard::session_record>(*row->record);
  grant->former = shard::former_owners{state.former()}.before(claim.client_id,
                                                              claim.who, now);
  return claim_granted_ptr{std::move(grant)};
}

} // namespace

void early_claim_granter::state_loaded() {
  table_.restart(replica_.applied());
  waiting_.clear();
  is_reading_ = false; // The installation of a snapshot drops the answer.
}

void early_claim_granter::check_term() {
  const auto term = replica_.log().term();
  if (std::exchange(term_, term) == term)
    return;
  table_.begin_term();
  waiting_.clear();
}

// ---- answers ---------------------------------------------------------------

void early_claim_granter::add(node_read&& read) {
  check_term();
  // A node claims only for its own clients.
  auto& claim = std::get<claim_read>(read.read.query).claim;
  claim.who.life = read.from;
  // The request lacks this flag, which all nodes derive alike.
  claim.announces = must_announce(replica_.here(), claim.client_id);
  waiting_.push_back(std::move(read));
}

void early_claim_granter::answer_claims() {
  if (waiting_.empty())
    return;
  check_term();
  std::vector<std::string> unknown;
  for (auto& one : std::exchange(waiting_, {})) {
    const auto& read = std::get<claim_read>(one.read.query);
    if (auto answer = decide(read)) {
      server_.answer(one.from, server_.window().place(),
                     {one.read.id, std::move(*answer)});
    } else {
      unknown.push_back(read.claim.client_id);
      waiting_.push_back(std::move(one));
    }
  }
  if (!unknown.empty() && !std::exchange(is_reading_, true))
    replica_.read(replica_.state().want_sessions(row_token::claims, unknown));
}

void early_claim_granter::rows_arrived() {
  is_reading_ = false;
  answer_claims();
}

std::optional<client_event>
early_claim_granter::decide(const claim_read& read) {
  using verdict = early_claim_table::verdict;
  auto& state = replica_.state();
  const auto has_row = state.keeps_session(read.claim.client_id);
  if (!has_row)
    return std::nullopt;
  if (read.what >= claim_read::step::verify)
    return audit_owner(state, read, replica_.time());
  auto grant = std::make_shared<shard::claim_granted>();
  const bool is_watched = !read.event_topic.empty()
                          && (relay_.may_have_subscriber(read.event_topic)
                              || replica_.state().may_store(read.event_topic));
  const auto decided =
    table_.decide(read, *has_row, replica_.here().now(), !is_watched);
  if (decided == verdict::granted || decided == verdict::held)
    return claim_granted_ptr{std::move(grant)};
  if (decided == verdict::withdrawn)
    count(replica_.here().numbers().claims_early_withdrawn);
  const auto* row =
    state.resident_session(read.claim.client_id).value_or(nullptr);
  if (row == nullptr || !row->owned || row->owner != read.claim.who)
    return claim_refused{};
  grant->epoch = row->epoch;
  return claim_granted_ptr{std::move(grant)};
}

// ---- the log ---------------------------------------------------------------

void early_claim_granter::log_if_due() {
  if (table_.due() == shard::never)
    return;
  check_term();
  const auto due = table_.due();
  if (due == shard::never)
    return;
  auto& here = replica_.here();
  if (due <= here.now() || here.shared().stopping.load())
    replica_.log().append(table_.take_entry());
  else if (std::exchange(wake_at_, due) != due)
    here.pacer().wake(replica_.number(), due);
}

void early_claim_granter::before_logging(const shard::entry_ptr& entry) {
  check_term();
  if (table_.must_precede(*entry))
    replica_.log().append(table_.take_entry());
  table_.note_logged(entry);
}

} // namespace troupe::actors
