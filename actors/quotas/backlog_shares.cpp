#include "actors/quotas/backlog_shares.hpp"

#include "shard/sink_names.hpp"

#include <algorithm>
#include <iterator>
#include <map>

namespace troupe::actors {

namespace {

/// Whether it is a group, and its name. A client ID can look like a group.
using receiver_key = std::pair<bool, std::string_view>;

/// The name is empty for a small backlog of a group.
receiver_key receiver_of(const shard::clean_finds::pin& x) {
  return {x.client_id.empty(), x.client_id.empty() ? x.group : x.client_id};
}

struct client {
  std::string user;
  std::uint64_t bytes = 0;
  bool full = false;
  bool by_user = false;
};

/// A user beyond `most` bytes gets nothing more, except for the sessions that
/// keep up. Their backlogs together stay below an eighth of `most` and of
/// `free`, so many small ones cannot fill the disk either.
void cut_users(std::map<receiver_key, client>& clients, double most,
               double free) {
  std::map<std::string, std::vector<client*>> users;
  for (auto& [id, x] : clients)
    if (!x.user.empty())
      users[x.user].push_back(&x);
  for (auto& [name, all] : users) {
    double bytes = 0;
    for (const auto* x : all)
      bytes += static_cast<double>(x->bytes);
    if (bytes <= most)
      continue;
    const auto small =
      std::min(most, free) / 8 / static_cast<double>(all.size());
    for (auto* x : all)
      if (static_cast<double>(x->bytes) > small)
        x->by_user = !std::exchange(x->full, true);
  }
}

} // namespace

std::vector<full_filter> find_full(std::span<const shard_backlog> shards,
                                   std::uint64_t free,
                                   const share_limits& limits) {
  auto room = static_cast<double>(free);
  std::map<receiver_key, client> clients;
  for (const auto& shard : shards) {
    room += static_cast<double>(shard.bytes);
    for (const auto& x : shard.pins)
      if (const auto key = receiver_of(x); !key.second.empty()) {
        auto& its = clients[key];
        its.user = x.user;
        its.bytes += x.bytes;
      }
  }
  const auto beyond = [&](std::uint64_t bytes) {
    return static_cast<double>(bytes) > limits.of_client * room;
  };
  for (auto& [id, x] : clients)
    x.full = beyond(x.bytes);
  // A message for several sessions counts for each, so a sum can exceed `room`.
  if (limits.of_user < 1)
    cut_users(clients, limits.of_user * room, static_cast<double>(free));
  std::vector<full_filter> found;
  for (std::size_t i = 0; i < shards.size(); ++i)
    for (const auto& x : shards[i].pins) {
      const auto shard = static_cast<std::uint16_t>(i);
      const auto its = clients.find(receiver_of(x));
      if (its == clients.end()) {
        if (beyond(x.bytes))
          found.push_back({shard, x.filter, {}, {}, x.bytes});
      } else if (const auto& charged = its->second; charged.full) {
        found.push_back({shard, x.filter, x.client_id,
                         charged.by_user ? charged.user : std::string{},
                         charged.bytes, !x.alone && !beyond(x.common_bytes)});
      }
    }
  std::sort(found.begin(), found.end());
  return found;
}

std::vector<full_filter>
backlog_shares::update(std::uint16_t shard, shard_backlog&& found,
                       std::optional<std::uint64_t> free) {
  const std::lock_guard lock(mutex_);
  shards_.at(shard) = std::move(found);
  over_ =
    free ? find_full(shards_, *free, limits_) : std::vector<full_filter>{};
  const auto before = std::exchange(verdicts_, {});
  for (const auto& x : over_) {
    const auto known = before.find({x.shard, x.filter});
    auto now = known != before.end() ? known->second : verdict::awaited;
    if (now == verdict::awaited
        && (!wake_reviewer_ || (known != before.end() && x.shard == shard)))
      now = verdict::full;
    verdicts_[{x.shard, x.filter}] = now;
    if (now == verdict::awaited)
      wake_reviewer_();
  }
  select_full();
  std::vector<full_filter> fresh;
  std::set_difference(full_.begin(), full_.end(), reported_.begin(),
                      reported_.end(), std::back_inserter(fresh));
  reported_ = full_;
  return fresh;
}

void backlog_shares::select_full() {
  full_ = over_;
  std::erase_if(full_, [this](const full_filter& x) {
    return verdicts_.at({x.shard, x.filter}) != verdict::full;
  });
  any_.store(!full_.empty());
}

void backlog_shares::await_reviews(std::function<void()> wake) {
  const std::lock_guard lock(mutex_);
  wake_reviewer_ = std::move(wake);
}

std::vector<held_backlog> backlog_shares::held() const {
  std::vector<held_backlog> all;
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < shards_.size(); ++i)
    for (const auto& x : shards_[i].pins) {
      const filter_place place{static_cast<std::uint16_t>(i), x.filter};
      auto names = x.client_id.empty() ? x.members : std::vector{x.client_id};
      if (std::ranges::any_of(names, [](const std::string& name) {
            return name == shard::declared_holder
                   || shard::is_sink_holder(name);
          }))
        names.clear();
      all.push_back(
        {place, std::move(names), x.bytes, verdicts_.contains(place)});
    }
  return all;
}

void backlog_shares::review(const std::map<filter_place, bool>& is_spared) {
  const std::lock_guard lock(mutex_);
  for (const auto& [place, spared] : is_spared)
    if (const auto at = verdicts_.find(place); at != verdicts_.end())
      at->second = spared ? verdict::spared : verdict::full;
  select_full();
}

std::vector<large_backlog> backlog_shares::largest(std::uint64_t free) const {
  constexpr std::size_t count_max = 10;
  // On a disk that other files have filled, any backlog has all the room.
  constexpr double bytes_min = 1 << 20;
  auto room = static_cast<double>(free);
  std::map<receiver_key, large_backlog> receivers;
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    room += static_cast<double>(shards_[i].bytes);
    for (const auto& x : shards_[i].pins) {
      auto& sum = receivers[receiver_of(x)];
      sum.members = x.members;
      sum.bytes += x.bytes;
      sum.is_over_quota |= std::binary_search(
        full_.begin(), full_.end(),
        full_filter{static_cast<std::uint16_t>(i), x.filter, {}, {}, 0});
    }
  }
  const auto early = std::max(bytes_min, limits_.of_client * room / 2);
  std::vector<large_backlog> found;
  for (auto& [key, sum] : receivers)
    if (!key.second.empty()
        && (sum.is_over_quota || static_cast<double>(sum.bytes) > early)) {
      sum.is_group = key.first;
      sum.receiver = key.second;
      found.push_back(std::move(sum));
    }
  std::stable_sort(
    found.begin(), found.end(),
    [](const auto& a, const auto& b) { return a.bytes > b.bytes; });
  found.resize(std::min(found.size(), count_max));
  return found;
}

std::vector<std::uint32_t> backlog_shares::full_in(std::uint16_t shard,
                                                   bool only_skippable) const {
  std::vector<std::uint32_t> found;
  if (!any_.load(std::memory_order_relaxed))
    return found;
  const std::lock_guard lock(mutex_);
  for (const auto& x : full_)
    if (x.shard == shard && !(only_skippable && x.has_others))
      found.push_back(x.filter);
  return found;
}

bool backlog_shares::may_skip_in(std::uint16_t shard) const {
  const std::lock_guard lock(mutex_);
  return std::none_of(full_.begin(), full_.end(), [shard](const auto& x) {
    return x.shard == shard && x.has_others;
  });
}

} // namespace troupe::actors
