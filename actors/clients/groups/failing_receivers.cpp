#include "actors/clients/groups/failing_receivers.hpp"

#include <algorithm>
#include <cassert>
#include <charconv>
#include <utility>

namespace troupe::actors {

namespace {

/// Devices on bad lines must leave room for groups, which get as many again.
constexpr std::size_t failing_clients_max = 1'000;
constexpr std::size_t reported_receivers_max = 10;
constexpr std::chrono::seconds failing_duration_min{5};
/// The receiver may be gone, or may have recovered on another node.
constexpr std::chrono::seconds failure_lifetime{60};
constexpr std::chrono::minutes failed_connection_age_max{10};

} // namespace

std::string handle_of(const suspect_id& id) {
  constexpr std::uint64_t odd = 0x9E37'79B9'7F4A'7C15;
  const auto hash = ((id.receiver * odd + id.topic) * odd + id.message) * odd;
  std::array<char, 16> digits{};
  auto* const first = digits.data();
  return {first, std::to_chars(first, first + digits.size(), hash, 16).ptr};
}

void failing_receivers::count(std::uint64_t receiver, int by) noexcept {
  by_hash_[receiver % by_hash_.size()] += by;
  count_ += by;
  assert(count_ >= 0);
}

void failing_receivers::note_failure(std::uint64_t receiver,
                                     failing_receiver&& who, time_point now,
                                     time_point::duration age) {
  const std::lock_guard lock(mutex_);
  auto at = entries_.find(receiver);
  if (at == entries_.end()) {
    if (entries_.size() >= failing_clients_max * (who.is_group ? 2 : 1))
      return;
    at = entries_.emplace(receiver, entry{{}, now, now, now}).first;
    count(receiver, 1);
  }
  at->second = {
    std::move(who), at->second.first, now,
    now + failure_lifetime
      + 3 * std::min<time_point::duration>(age, failed_connection_age_max)};
}

void failing_receivers::note_taken(const suspect_id& message,
                                   std::uint64_t client) {
  const std::lock_guard lock(mutex_);
  const auto at = entries_.find(message.receiver);
  if (at == entries_.end()
      || (at->second.who.client != client && at->second.who.message != message))
    return;
  entries_.erase(at);
  count(message.receiver, -1);
}

std::optional<failing_receiver>
failing_receivers::find(std::string_view handle) {
  const std::lock_guard lock(mutex_);
  for (const auto& x : entries_)
    if (const auto& who = x.second.who;
        who.message && handle_of(*who.message) == handle)
      return who;
  return std::nullopt;
}

std::vector<failing_receiver> failing_receivers::report(time_point now) {
  const std::lock_guard lock(mutex_);
  std::erase_if(entries_, [&](const auto& x) {
    if (x.second.forgotten_at > now)
      return false;
    count(x.first, -1);
    return true;
  });
  std::vector<const entry*> found;
  for (const auto& x : entries_)
    if (x.second.last - x.second.first >= failing_duration_min)
      found.push_back(&x.second);
  std::sort(found.begin(), found.end(), [](const auto* a, const auto* b) {
    return std::pair{!a->who.is_group, a->first}
           < std::pair{!b->who.is_group, b->first};
  });
  found.resize(std::min(found.size(), reported_receivers_max));
  std::vector<failing_receiver> receivers;
  receivers.reserve(found.size());
  for (const auto* x : found)
    receivers.push_back(x->who);
  return receivers;
}

} // namespace troupe::actors
