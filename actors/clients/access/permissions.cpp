#include "actors/clients/access/permissions.hpp"

#include "devices/topics.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

std::optional<auth::decision> permissions::cached(const auth::request& what,
                                                  std::uint64_t generation,
                                                  time_point now) {
  const auto known = cache_.find(what, generation, now);
  if (known == auth::decision::allow && what.what == auth::action::publish) {
    allowed_.topic = what.topic;
    allowed_.turn = now;
    allowed_.generation = generation;
    allowed_.qos = what.qos;
    allowed_.retain = what.retain;
  }
  return known;
}

std::optional<auth::decision>
permissions::decided_late(const auth::request& what) const {
  for (const auto& x : late_)
    if (!x.hooked && x.asked.is(what))
      return x.answer;
  return std::nullopt;
}

void permissions::note_denial(denial made, std::size_t most) {
  auto& all = ensure_deliveries().denials;
  std::erase_if(
    all, [&](const denial& x) { return x.asked.is(made.asked.request()); });
  if (!all.empty() && all.size() >= most)
    all.erase(all.begin());
  all.push_back(std::move(made));
}

const permissions::denial*
permissions::denial_of(const auth::request& what) const {
  if (deliveries_)
    for (const auto& x : deliveries_->denials)
      if (x.asked.is(what))
        return &x;
  return nullptr;
}

bool permissions::begin_packet() noexcept {
  packet_ = packet_ == packet::ready ? packet::again : packet::fresh;
  if (deliveries_ && !looks_again())
    deliveries_->packet_outage = {};
  return looks_again();
}

void permissions::hold(const auth::request& what, time_point now) {
  packet_ = packet::held;
  asked_.emplace(what);
  asked_at_ = now;
}

bool permissions::end_packet() noexcept {
  if (holds())
    return true;
  packet_ = packet::fresh;
  late_.clear();
  return false;
}

bool permissions::answered(const question& asked, auth::decision answer,
                           std::uint64_t generation, bool current,
                           time_point now, auth::validity valid_for) {
  cache_.store(asked.request(), answer, generation, false, now, valid_for);
  if (!awaits_rules() || !asked_->is(asked.request()))
    return false;
  if (current)
    late_.push_back({asked, answer});
  packet_ = packet::ready;
  return true;
}

std::string permissions::give_up() {
  auto topic = asked_->topic;
  late_.push_back({std::move(*asked_), auth::decision::failure});
  packet_ = packet::ready;
  return topic;
}

bool permissions::pause_packet(time_point now, outage_wait::duration limit) {
  late_.clear(); // No failure may answer the next attempt.
  if (!ensure_deliveries().packet_outage.pause(now, limit))
    return false;
  packet_ = packet::paused;
  return true;
}

bool permissions::end_pause(time_point now) noexcept {
  if (!deliveries_ || !deliveries_->packet_outage.take_due_retry(now)
      || packet_ != packet::paused) // An operator's question may be under way.
    return false;
  packet_ = packet::ready;
  return true;
}

permissions::time_point permissions::retry_at() const noexcept {
  return deliveries_ ? std::min(deliveries_->packet_outage.retry_at(),
                                deliveries_->outage.retry_at())
                     : time_point::max();
}

void permissions::hold_for(std::shared_ptr<hooked_packet> hooked,
                           time_point now) {
  packet_ = packet::hooked;
  asked_at_ = now;
  late_.push_back(
    {question{auth::request{}}, auth::decision::later, std::move(hooked)});
}

bool permissions::hook_answered(const hooked_packet& hooked) noexcept {
  if (packet_ != packet::hooked || late_.back().hooked.get() != &hooked)
    return false;
  late_.back().answer = auth::decision::allow;
  packet_ = packet::ready;
  return true;
}

hooked_packet* permissions::hook_answer() const noexcept {
  return late_.empty() || late_.back().answer == auth::decision::later
           ? nullptr
           : late_.back().hooked.get();
}

auth::kept_acls& permissions::kept_rules(std::uint64_t generation) {
  if (std::exchange(kept_generation_, generation) != generation)
    kept_.clear();
  return kept_;
}

void permissions::await_delivery(const auth::request& what, time_point now) {
  assert(!awaits_delivery());
  ensure_deliveries().awaited.emplace(what);
  deliveries_->since = now;
}

std::optional<permissions::time_point>
permissions::delivery_asked_at() const noexcept {
  if (!awaits_delivery() || deliveries_->outage.is_paused())
    return std::nullopt;
  return deliveries_->since;
}

bool permissions::pause_delivery(const question* failed, time_point now,
                                 outage_wait::duration limit) noexcept {
  return awaits_delivery()
         && (failed == nullptr || deliveries_->awaited->is(failed->request()))
         && deliveries_->outage.pause(now, limit);
}

std::optional<permissions::question>
permissions::take_delivery_retry(time_point now) {
  if (!deliveries_ || !deliveries_->outage.take_due_retry(now))
    return std::nullopt;
  assert(awaits_delivery());
  deliveries_->since = now;
  return deliveries_->awaited;
}

bool permissions::delivery_answered(const question& asked,
                                    auth::decision answer,
                                    std::uint64_t generation) {
  if (!awaits_delivery() || !deliveries_->awaited->is(asked.request()))
    return false;
  deliveries_->awaited.reset();
  deliveries_->outage = {};
  auto& answers = deliveries_->answers;
  // An answer is left over only if its message expired meanwhile.
  constexpr std::size_t answers_max = 256;
  if (std::exchange(deliveries_->generation, generation) != generation
      || answers.size() == answers_max)
    answers.clear();
  answers.push_back({asked, answer});
  return true;
}

std::optional<auth::decision>
permissions::take_delivery_answer(const auth::request& what,
                                  std::uint64_t generation) {
  if (!deliveries_ || deliveries_->generation != generation)
    return std::nullopt;
  auto& answers = deliveries_->answers;
  const auto found =
    std::find_if(answers.begin(), answers.end(),
                 [&](const late_answer& x) { return x.asked.is(what); });
  if (found == answers.end())
    return std::nullopt;
  const auto answer = found->answer;
  answers.erase(found);
  return answer;
}

permissions::deliveries& permissions::ensure_deliveries() {
  if (!deliveries_)
    deliveries_ = std::make_unique<deliveries>();
  return *deliveries_;
}

known_devices& permissions::ensure_known() { return ensure_deliveries().known; }

bool permissions::device_found(std::string_view name) noexcept {
  if (!awaits_rules() || devices::parse_topic(asked_->topic).device != name)
    return false;
  packet_ = packet::ready;
  return true;
}

void permissions::recheck_later(time_point now) noexcept {
  constexpr std::chrono::seconds interval{10};
  recheck_at_ = std::min<time_point>(recheck_at_, now + interval);
}

bool permissions::take_due_recheck(time_point now) noexcept {
  if (now < recheck_at_)
    return false;
  recheck_at_ = time_point::max();
  return true;
}

} // namespace troupe::actors
