#include "actors/clients/groups/suspect_table.hpp"

#include "actors/clients/groups/witness_choice.hpp"
#include "protocol/properties.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

namespace {

/// Three quick hang-ups give this many, as do two slow ones.
constexpr unsigned points_per_stage = 6;
/// A client that needs longer to hang up has waited for a timeout of its own.
constexpr std::chrono::seconds quick_reaction{10};
/// Trials of a slower receiver would withhold its messages for too long.
constexpr std::chrono::minutes slowest_reaction{5};
constexpr std::chrono::seconds trial_margin{1};
constexpr std::chrono::hours suspect_lifetime{2};
constexpr std::chrono::hours suspect_topic_lifetime{24};
/// A poison topic is tried again after this time, in case the receiver has been
/// repaired. A slow receiver gets longer, so trials take little of its time.
constexpr std::chrono::minutes poison_topic_duration{5};
constexpr int poison_topic_reactions = 100;

unsigned points_for(bool is_hang_up, suspect_table::duration reaction) {
  if (!is_hang_up)
    return 1;
  return reaction > quick_reaction ? 3 : 2;
}

/// A connection of this age has clearly outlived one of the age `earlier`.
suspect_table::duration age_beyond(suspect_table::duration earlier) {
  return earlier > quick_reaction
           ? earlier * 3 / 2
           : std::max<suspect_table::duration>(earlier * 2, trial_margin);
}

/// The bytes of the first character if it is odd, and otherwise 0.
std::size_t odd_character_size(std::string_view text) noexcept {
  const auto byte = static_cast<unsigned char>(text.front());
  if (byte < 0x80)
    return byte < 0x20 || byte == 0x7F ? 1 : 0;
  const auto is_within = [&](std::string_view first, std::string_view last) {
    const auto character = text.substr(0, first.size());
    return first <= character && character <= last;
  };
  if (is_within("\xC2\x80", "\xC2\x9F"))
    return 2;
  if (is_within("\xEF\xB7\x90", "\xEF\xB7\xAF")
      || is_within("\xEF\xBF\xBE", "\xEF\xBF\xBF"))
    return 3;
  return byte >= 0xF0 ? std::min<std::size_t>(4, text.size()) : 0;
}

} // namespace

void suspect_table::set_enabled(bool enabled) {
  {
    const std::lock_guard lock(mutex_);
    is_enabled_ = enabled;
  }
  if (!enabled)
    expire(time_point::max());
}

void suspect_table::count_active(std::uint64_t topic, int by) noexcept {
  by_topic_[topic % by_topic_.size()] += by;
  active_ += by;
  assert(active_ >= 0);
}

suspect_table::suspects::iterator suspect_table::erase(suspects::iterator at) {
  if (at->second.now != stage::blamed)
    count_active(at->first.topic, -1);
  return suspects_.erase(at);
}

void suspect_table::erase_unproved(std::uint64_t receiver) {
  for (auto at = suspects_.lower_bound({receiver});
       at != suspects_.end() && at->first.receiver == receiver;)
    at = at->second.now < stage::poison ? erase(at) : std::next(at);
}

void suspect_table::begin_trials(const suspect_id& id, suspect& x) {
  assert(x.now == stage::blamed);
  x.now = stage::on_trial;
  x.points = 0;
  x.min_age = age_beyond(x.reaction);
  x.timeout = x.reaction * 3 / 2 + trial_margin;
  count_active(id.topic, 1);
}

std::optional<suspect_table::ruling> suspect_table::find(const suspect_id& id,
                                                         time_point now) {
  const std::lock_guard lock(mutex_);
  if (const auto topic = topics_.find({id.receiver, id.topic});
      topic != topics_.end()) {
    auto& x = suspects_[id];
    if (x.now == stage::blamed) {
      x.reaction = topic->second.reaction;
      begin_trials(id, x);
      x.points = 2; // Two trials remain.
      x.wants_witness = x.is_repeated = true;
    }
    if (x.now == stage::on_trial && now < topic->second.poison_until) {
      x.now = stage::poison;
      x.is_by_topic = true;
    }
  }
  const auto at = suspects_.find(id);
  if (at == suspects_.end() || at->second.now == stage::blamed)
    return std::nullopt;
  at->second.seen_at = now;
  return static_cast<const ruling&>(at->second);
}

bool suspect_table::blame(std::span<const suspect_id> unacknowledged,
                          bool is_own, const loss& end) {
  const std::lock_guard lock(mutex_);
  assert(!unacknowledged.empty());
  const auto& oldest = unacknowledged.front();
  if (const auto at = suspects_.find(oldest);
      is_own && (at == suspects_.end() || !at->second.was_oldest))
    erase_unproved(oldest.receiver);
  for (const auto& id : unacknowledged) {
    const bool is_known = suspects_.contains(id);
    if (!is_known && suspects_.size() >= suspects_max)
      continue;
    auto& x = suspects_[id];
    if (x.now != stage::blamed)
      continue;
    x.reaction =
      is_known ? std::min<duration>(end.age, end.at - x.seen_at) : end.age;
    x.seen_at = end.at;
    x.was_oldest = id == oldest;
    x.is_repeated = is_known;
    x.points += points_for(end.is_hang_up, x.reaction);
    if (is_enabled_ && x.points >= points_per_stage
        && x.reaction <= slowest_reaction)
      begin_trials(id, x);
  }
  const auto at = suspects_.find(oldest);
  return at != suspects_.end()
         && (at->second.now != stage::blamed
             || at->second.points >= points_per_stage);
}

void suspect_table::fail_trial(const failed_trial& trial, const loss& end) {
  const std::lock_guard lock(mutex_);
  auto at = suspects_.find(trial.suspect);
  if (at == suspects_.end() || at->second.now != stage::on_trial)
    return;
  const auto& id = trial.sent_as;
  if (id != trial.suspect) {
    assert(id.topic == trial.suspect.topic);
    if (const auto earlier = suspects_.find(id); earlier != suspects_.end())
      erase(earlier);
    auto renamed = suspects_.extract(at);
    renamed.key() = id;
    at = suspects_.insert(std::move(renamed)).position;
  }
  auto& x = at->second;
  x.wants_witness = true;
  if (!trial.had_witness)
    return;
  // A group's member may have been connected for days.
  x.min_age = age_beyond(std::min(end.age, 2 * (x.min_age + x.timeout)));
  x.points += std::max(2U, points_for(end.is_hang_up, x.reaction));
  if (x.points < points_per_stage)
    return;
  x.now = stage::poison;
  if (trial.has_odd_topic)
    convict_topic(id, x, end.at);
  erase_unproved(id.receiver);
}

// The payload may be what was wrong with one message, so it takes two.
void suspect_table::convict_topic(const suspect_id& id, const suspect& x,
                                  time_point now) {
  if (topics_.size() >= suspects_max)
    return;
  const auto [at, is_first] = topics_.try_emplace({id.receiver, id.topic});
  if (is_first)
    count_active(id.topic, 1);
  const auto proved_for = std::max<duration>(
    poison_topic_duration, x.reaction * poison_topic_reactions);
  at->second = {x.reaction, is_first ? time_point::min() : now + proved_for,
                now + suspect_topic_lifetime};
}

void suspect_table::fail_witness(const suspect_id& id, std::uint64_t origin) {
  const std::lock_guard lock(mutex_);
  const auto at = suspects_.find(id);
  if (at == suspects_.end() || at->second.now != stage::on_trial)
    return;
  auto& x = at->second;
  x.wants_witness = false;
  // A receiver that fails on one more message may be failing at random.
  if (std::erase(x.failed_witnesses, origin) == 0) {
    x.points = 0;
    x.min_age = age_beyond(x.reaction);
  }
  if (x.failed_witnesses.size() == witnesses_max)
    x.failed_witnesses.erase(x.failed_witnesses.begin());
  x.failed_witnesses.push_back(origin);
}

std::vector<std::uint64_t>
suspect_table::failed_witnesses(const suspect_id& id) {
  const std::lock_guard lock(mutex_);
  const auto at = suspects_.find(id);
  return at == suspects_.end() ? std::vector<std::uint64_t>{}
                               : at->second.failed_witnesses;
}

void suspect_table::condemn(const suspect_id& id, time_point now) {
  const std::lock_guard lock(mutex_);
  auto& x = suspects_[id];
  if (x.now == stage::blamed)
    count_active(id.topic, 1);
  x.now = std::max(x.now, stage::poison);
  x.seen_at = now;
  x.is_repeated = true;
}

void suspect_table::forget(const suspect_id& id) {
  const std::lock_guard lock(mutex_);
  if (const auto at = suspects_.find(id); at != suspects_.end())
    erase(at);
}

void suspect_table::acquit_all(std::uint64_t receiver) {
  const std::lock_guard lock(mutex_);
  erase_unproved(receiver);
}

void suspect_table::pardon_topic(const suspect_id& id) {
  const std::lock_guard lock(mutex_);
  if (topics_.erase({id.receiver, id.topic}) != 0)
    count_active(id.topic, -1);
}

void suspect_table::expire(time_point now) {
  const std::lock_guard lock(mutex_);
  const bool is_crowded = suspects_.size() > suspects_max * 3 / 4;
  for (auto at = suspects_.begin(); at != suspects_.end();)
    at = at->second.seen_at + suspect_lifetime <= now
             || (is_crowded && !at->second.is_repeated)
           ? erase(at)
           : std::next(at);
  std::erase_if(topics_, [&](const auto& topic) {
    if (topic.second.forgotten_at > now)
      return false;
    count_active(topic.first.second, -1);
    return true;
  });
}

void suspect_table::set_aside(poison_message&& what) {
  const std::lock_guard lock(mutex_);
  const auto at = suspects_.find(what.id);
  if (at == suspects_.end() || at->second.now != stage::poison)
    return;
  at->second.now = stage::storing;
  letters_.push_back(std::move(what));
  has_letters_.notify_one();
}

void suspect_table::set_withheld_aside(std::vector<poison_message>&& batch) {
  const std::lock_guard lock(mutex_);
  for (auto& x : batch)
    letters_.push_back(std::move(x));
  has_letters_.notify_one();
}

std::vector<poison_message>
suspect_table::take_letters(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  has_letters_.wait_for(lock, stop, std::chrono::seconds{1},
                        [this] { return !letters_.empty(); });
  return std::exchange(letters_, {});
}

void suspect_table::note_stored(const suspect_id& id) {
  const std::lock_guard lock(mutex_);
  if (const auto at = suspects_.find(id);
      at != suspects_.end() && at->second.now == stage::storing)
    at->second.now = stage::stored;
}

bool is_odd_topic(std::string_view topic) noexcept {
  for (; !topic.empty(); topic.remove_prefix(1))
    if (odd_character_size(topic) != 0)
      return true;
  return false;
}

bool has_odd_text(const protocol::message& message,
                  bool with_properties) noexcept {
  using namespace protocol::detail;
  for (wire_reader rest{message.properties()};
       with_properties && !rest.at_end();) {
    property one;
    if (read_property(rest, one) != protocol::reason_code::success)
      break;
    if (one.id == property_id::user_property) {
      wire_reader pair{one.wire.subspan(1)};
      if (is_odd_topic(pair.unchecked_text()))
        return true;
      one.text = pair.unchecked_text();
    }
    if (is_odd_topic(one.text))
      return true;
  }
  return is_odd_topic(message.topic());
}

std::string without_odd_characters(std::string_view text) {
  std::string plain;
  plain.reserve(text.size());
  while (!text.empty()) {
    const auto odd = odd_character_size(text);
    plain += odd == 0 ? text.front() : '_';
    text.remove_prefix(std::max<std::size_t>(odd, 1));
  }
  return plain;
}

} // namespace troupe::actors
