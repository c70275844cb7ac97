#include "actors/clients/permissions.hpp"

#include "devices/topics.hpp"

#include <algorithm>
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

bool permissions::begin_packet() noexcept {
  packet_ = packet_ == packet::ready ? packet::again : packet::fresh;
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

void permissions::hold_for(std::shared_ptr<hooked_packet> hooked) {
  packet_ = packet::hooked;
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
  if (!deliveries_)
    deliveries_ = std::make_unique<deliveries>();
  deliveries_->awaited.emplace(what);
  deliveries_->since = now;
}

std::optional<permissions::time_point>
permissions::delivery_awaited_since() const noexcept {
  if (!deliveries_ || !deliveries_->awaited)
    return std::nullopt;
  return deliveries_->since;
}

bool permissions::delivery_answered(const question& asked,
                                    auth::decision answer,
                                    std::uint64_t generation) {
  if (!deliveries_ || !deliveries_->awaited
      || !deliveries_->awaited->is(asked.request()))
    return false;
  deliveries_->awaited.reset();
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

known_devices& permissions::ensure_known() {
  if (!deliveries_)
    deliveries_ = std::make_unique<deliveries>();
  return deliveries_->known;
}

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
