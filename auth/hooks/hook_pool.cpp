#include "auth/hooks/hook_pool.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cerrno>
#include <set>
#include <sys/epoll.h>
#include <system_error>
#include <tuple>
#include <unistd.h>

namespace troupe::auth::hooks {

namespace {

constexpr std::chrono::milliseconds top_up_interval{100};

std::size_t capacity_of(const pooled_connection& member) {
  return member.is_retired || member.failure ? 0 : member.channel().capacity();
}

/// Of those with room and the lowest rank, the one that has waited longest.
template <class Rank>
auto choose_lowest(std::list<pooled_connection>& members, const Rank& rank_of) {
  auto best = members.end();
  for (auto at = members.begin(); at != members.end(); ++at)
    if (at->open.size() < capacity_of(*at)
        && (best == members.end() || rank_of(*at) < rank_of(*best)))
      best = at;
  return best;
}

bool watch_input(int epoll, int descriptor, pooled_connection* member) {
  epoll_event event{};
  // Nobody has to read an edge-triggered bell, so servers can share it.
  event.events = member != nullptr ? EPOLLIN : EPOLLIN | EPOLLET;
  event.data.ptr = member;
  return ::epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

template <class F>
void use_channel(pooled_connection& member, const F& work) {
  if (member.failure)
    return;
  const auto tried = net::drivers::attempt([&] { work(member.channel()); });
  if (tried.what != net::drivers::outcome::kind::done)
    member.failure = tried.reason;
}

} // namespace

hook_pool::hook_pool(const hook_mailbox& mailbox, broker_facts broker)
  : dialer_{mailbox, std::move(broker)},
    health_{mailbox.settings().request_timeout},
    epoll_{::epoll_create1(EPOLL_CLOEXEC)} {
  if (epoll_ >= 0 && watch_input(epoll_, mailbox.bell().descriptor(), nullptr))
    return;
  const int error = errno;
  if (epoll_ >= 0)
    ::close(epoll_);
  throw std::system_error{error, std::generic_category(), "epoll"};
}

hook_pool::~hook_pool() { ::close(epoll_); }

const hook_connection* hook_pool::maintain(hook_time now) {
  bool has_changed = dialer_.has_results();
  for (auto at = members_.begin(); at != members_.end();) {
    assert(!at->failure || at->open.empty());
    if (!at->is_retired && capacity_of(*at) == 0) {
      at->is_retired = has_changed = true;
      // Without the pause, a server that closes at once would cause a busy
      // loop.
      if (at->has_served)
        dialer_.hurry(at->address);
    }
    if (at->is_retired && at->open.empty()) {
      ::epoll_ctl(epoll_, EPOLL_CTL_DEL, at->channel().descriptor(), nullptr);
      at = members_.erase(at);
      has_changed = true;
    } else {
      ++at;
    }
  }
  if (!has_changed && now < next_top_up_)
    return nullptr;
  next_top_up_ = now + top_up_interval;
  const hook_connection* newest = nullptr;
  for (auto& made : dialer_.collect(now)) {
    members_.push_front(
      {made.address, std::move(made.connection), now, ++last_id_});
    auto& member = members_.front();
    if (watch_input(epoll_, member.channel().descriptor(), &member))
      newest = member.connection.get();
    else
      members_.pop_front();
  }
  std::map<std::string, std::size_t> usable;
  for (auto& member : members_) {
    member.is_retired = member.is_retired || !dialer_.knows(member.address);
    if (!member.is_retired)
      ++usable[member.address];
  }
  dialer_.top_up(usable, now);
  return newest;
}

std::size_t hook_pool::open_calls() const noexcept {
  std::size_t sum = 0;
  for (const auto& member : members_)
    sum += member.open.size();
  return sum;
}

std::size_t hook_pool::capacity() const {
  std::size_t sum = 0;
  for (const auto& member : members_)
    sum += capacity_of(member);
  return sum;
}

std::string hook_pool::outage() const {
  return capacity() != 0 ? std::string{} : dialer_.failure();
}

pooled_connection* hook_pool::choose() {
  const auto best =
    choose_lowest(members_, [](const pooled_connection& member) {
      return member.open.size();
    });
  if (best == members_.end())
    return nullptr;
  if (health_.empty()) // Otherwise `choose_for` follows, and takes the turn.
    members_.splice(members_.end(), members_, best);
  return &*best;
}

pooled_connection& hook_pool::choose_for(const queued_call& call,
                                         hook_time now) {
  const bool is_repetition = call.failures != 0 || call.verdicts != 0;
  // A new connection may lead to an instance that answers nothing but
  // OnProviderLoaded.
  const bool needs_proof = !call.failed_on.empty() || !health_.empty();
  const auto best =
    choose_lowest(members_, [&](const pooled_connection& member) {
      const auto last = needs_proof ? member.served_at[index_of(call.point)]
                                    : member.answered_at;
      return std::tuple{
        call.verdicts != 0 && has_tried(call, member.id, member.address),
        now < member.avoided_until
          || health_.avoids(member.address, call.point, now),
        call.verdicts != 0
          && std::ranges::count(call.failed_on, member.address,
                                &failed_route::address)
               != 0,
        is_repetition ? now - last : hook_time::duration{}, member.open.size()};
    });
  assert(best != members_.end());
  members_.splice(members_.end(), members_, best);
  health_.sent(best->address, call.point, now);
  return *best;
}

bool hook_pool::has_untried(const queued_call& call) const {
  return std::ranges::any_of(members_, [&](const pooled_connection& member) {
    return capacity_of(member) != 0
           && !has_tried(call, member.id, member.address);
  });
}

void hook_pool::served(pooled_connection& on, const queued_call& call,
                       hook_time now) {
  for (const auto& route : call.failed_on) {
    if (route.error.empty() || (call.verdicts == 0 && call.failures > 1))
      continue;
    health_.blame(route.address, call.point, route.error, now);
    for (auto& member : members_)
      if (member.id == route.connection)
        member.avoided_until = now + instance_health::trial_interval;
  }
  on.served_at[index_of(call.point)] = now;
  health_.served(on.address, call.point);
}

void hook_pool::missed(pooled_connection& on, const queued_call& call,
                       const std::string& reason, hook_time now) {
  const auto has_served = [&](const pooled_connection& member) {
    return member.served_at[index_of(call.point)] > call.sent_at;
  };
  const auto may_work = [&](const pooled_connection& member) {
    return capacity_of(member) != 0
           && (has_served(member)
               || (member.address != on.address
                   && !health_.avoids(member.address, call.point, now)));
  };
  if (has_served(on) || std::ranges::none_of(members_, may_work))
    return;
  health_.blame(on.address, call.point, reason, now);
  on.avoided_until = now + instance_health::trial_interval;
}

std::string hook_pool::review_instances(hook_time now) {
  using presence = instance_health::presence;
  return health_.review(now, [this](const std::string& address) {
    // An outage of the whole server has its own reason.
    if (!dialer_.knows(address) || !outage().empty())
      return presence::removed;
    return std::ranges::count(members_, address, &pooled_connection::address)
               != 0
             ? presence::connected
             : presence::unreachable;
  });
}

void hook_pool::distrust(const std::string& address, hook_time since) {
  for (auto& member : members_)
    if (member.address == address && member.answered_at <= since)
      member.is_retired = true;
}

void hook_pool::flush(const net::drivers::patience& limit) {
  for (auto& member : members_)
    use_channel(member, [&](auto& channel) { channel.flush(limit); });
}

void hook_pool::receive(std::chrono::milliseconds wait_max) {
  const bool has_news =
    std::any_of(members_.begin(), members_.end(), [](const auto& member) {
      return member.failure || member.channel().has_answers();
    });
  std::array<epoll_event, 32> events{};
  const int count =
    ::epoll_wait(epoll_, events.data(), static_cast<int>(events.size()),
                 has_news ? 0 : static_cast<int>(wait_max.count()));
  for (int i = 0; i < count; ++i)
    if (auto* member = static_cast<pooled_connection*>(events[i].data.ptr))
      use_channel(*member, [](auto& channel) { channel.receive(); });
}

void hook_pool::unload(const net::drivers::patience& limit) {
  assert(open_calls() == 0);
  std::set<std::string> told;
  for (auto& member : members_)
    if (capacity_of(member) != 0 && told.insert(member.address).second)
      net::drivers::attempt([&] { member.connection->unload(limit); });
}

} // namespace troupe::auth::hooks
