#include "server/monitoring/health_rules.hpp"

#include "server/text/table.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::server {

namespace {

using std::chrono::milliseconds;

/// What is over in a moment is shown for so long.
constexpr milliseconds remembered{600'000};
constexpr milliseconds stall_remembered{60'000};

double part_of(std::uint64_t x, std::uint64_t all) {
  return all == 0 ? 0 : static_cast<double>(x) / static_cast<double>(all);
}

std::string percent(double part) { return fmt::format("{:.0f} %", part * 100); }

std::string certificate_warning(const health_figures::certificate& x,
                                milliseconds left) {
  const auto days = left / std::chrono::days{1};
  return "the certificate " + x.subject + " in " + x.file
         + (left.count() <= 0 ? " has expired"
                              : " expires in " + std::to_string(days) + " days")
         + (x.links_nodes ? "; without a valid one, this node cannot start or "
                            "reconnect to other nodes"
                          : "")
         + "; renew it and reload. troupe ctl certificates shows its users";
}

std::string crl_warning(const health_figures::certificate& list,
                        milliseconds left) {
  const auto hours = left / std::chrono::hours{1};
  return "the revocation list of " + list.subject + " from " + list.file
         + (left.count() <= 0
              ? " has expired, so "
              : " expires in " + std::to_string(hours) + " hours, and then ")
         + "new connections with a certificate of that CA are refused; let the "
           "CA issue a new list, and reload. ssl_options.crl.urls keeps lists "
           "up to date";
}

} // namespace

std::vector<health_rules::finding>
health_rules::look(const health_figures& now) {
  std::vector<finding> all{files(now), memory(now), pressure(now),
                           clock(now), stall(now),  admission(now)};
  all.push_back(busy_shard(now));
  all.push_back(full_queues(now));
  const auto free = print_bytes(now.disk_free) + " are free";
  all.push_back({"disk_full",
                 now.disk == 2,
                 "the disk is full (storage.full_space): messages and sessions "
                 "that would be stored are refused, unless this node is in a "
                 "cluster in which a majority has space; "
                   + free,
                 {{"free_bytes", std::to_string(now.disk_free)}}});
  all.push_back({"disk_low",
                 now.disk == 1,
                 "the disk is getting full (storage.low_space); " + free,
                 {{"free_bytes", std::to_string(now.disk_free)}}});
  all.push_back({"overload",
                 now.overload >= 2,
                 now.overload >= 3 ? "new connections are refused: see "
                                     "docs/operating/overload.md"
                                   : "publishers are slowed down: see "
                                     "docs/operating/overload.md",
                 {{"step", std::to_string(now.overload)},
                  {"waiting_bytes", std::to_string(now.waiting)}}});
  all.push_back({"wrong_passwords",
                 !now.locked_address.empty(),
                 "too many wrong passwords come from " + now.locked_address
                   + ", so clients that have not logged in from there before "
                     "may be refused. See login.locked in the log; troupe "
                     "ctl ban unlock lifts the lock",
                 {{"address", now.locked_address}}});
  certificates(now, all);
  return all;
}

health_rules::finding health_rules::files(const health_figures& now) {
  const auto part = part_of(now.files, now.files_max);
  return {"files",
          files_.look(part, how_.files_high),
          percent(part)
            + " of the allowed files are open: raise the limit (LimitNOFILE, "
              "ulimit -n) before clients are refused",
          {{"open", std::to_string(now.files)},
           {"limit", std::to_string(now.files_max)}}};
}

health_rules::finding health_rules::memory(const health_figures& now) {
  const auto part = part_of(now.memory, now.memory_max);
  return {"memory",
          memory_.look(part, how_.memory_high),
          "the process has " + print_bytes(now.memory) + ", " + percent(part)
            + " of the memory of this machine or of its cgroup",
          {{"bytes", std::to_string(now.memory)},
           {"limit", std::to_string(now.memory_max)}}};
}

health_rules::finding health_rules::pressure(const health_figures& now) {
  const bool queued = queued_.look(static_cast<double>(now.waiting),
                                   static_cast<double>(how_.queued_bytes));
  const bool blocked = blocked_.look(static_cast<double>(now.blocked),
                                     static_cast<double>(how_.blocked));
  return {
    "queue_pressure",
    queued || blocked,
    print_bytes(now.waiting) + " wait in the node, and "
      + std::to_string(now.blocked)
      + " sockets are blocked: find the slow subscribers with troupe ctl top",
    {{"waiting_bytes", std::to_string(now.waiting)},
     {"blocked", std::to_string(now.blocked)}}};
}

health_rules::finding health_rules::full_queues(const health_figures& now) {
  if (std::exchange(ended_, now.sessions_ended) != now.sessions_ended)
    ended_at_ = now.steady;
  else if (now.steady - ended_at_ > remembered)
    ended_before_ = ended_;
  const auto clients = std::to_string(ended_ - ended_before_);
  return {"queues_full",
          ended_ != ended_before_,
          "the queues have used up overload.node_bytes, so the clients with "
          "the largest ones were disconnected ("
            + clients
            + "), and clean sessions have lost their messages. See "
              "overload.session_ended in the log",
          {{"clients", clients}}};
}

health_rules::finding health_rules::admission(const health_figures& now) {
  // A short burst is no alarm, and a short break does not end one.
  constexpr unsigned lasting = 3;
  constexpr std::array<std::string_view, actors::slowed_by_names.size()> why{
    "messages arrive faster than they can be committed",
    "this node's state database is behind its log",
    "another node is behind with its state database or its feed",
    "consumers are catching up and are served first",
    "too many large packets are arriving at once"};
  std::uint64_t most = 0;
  for (std::size_t i = 0; i < slowed_.size(); ++i)
    if (const auto waits =
          now.slowed.at(i) - std::exchange(slowed_.at(i), now.slowed.at(i));
        waits > most) {
      most = waits;
      slowed_by_ = static_cast<actors::slowed_by>(i);
    }
  if (now.publishers_waiting != 0)
    slowed_looks_ = std::min(slowed_looks_ + 1, lasting);
  else if (slowed_looks_ != 0)
    --slowed_looks_;
  is_slowed_ = slowed_looks_ >= (is_slowed_ ? 1 : lasting);
  const auto cause = static_cast<std::size_t>(slowed_by_);
  return {"publishers_slowed",
          is_slowed_,
          "publishers are read more slowly than they send, because "
            + std::string{why.at(cause)}
            + ". Nothing is lost; see docs/operating/overload.md",
          {{"cause", std::string{actors::slowed_by_names.at(cause)}},
           {"publishers", std::to_string(now.publishers_waiting)}}};
}

health_rules::finding health_rules::clock(const health_figures& now) {
  if (std::exchange(looked_, true)) {
    const auto passed = now.steady - last_steady_;
    const auto shown = milliseconds{now.wall_ms - last_wall_ms_};
    if (std::chrono::abs(shown - passed) > how_.clock_jump) {
      jump_ = shown - passed;
      jumped_at_ = now.steady;
    }
  }
  last_wall_ms_ = now.wall_ms;
  last_steady_ = now.steady;
  if (jump_.count() != 0 && now.steady - jumped_at_ > remembered)
    jump_ = {};
  const auto seconds =
    fmt::format("{:+.1f}", static_cast<double>(jump_.count()) / 1e3);
  return {
    "clock_jump",
    jump_.count() != 0,
    "the clock of this machine jumped by " + seconds
      + " s. Sessions and messages still expire on time, but log timestamps "
        "and the expiry of bans and certificates follow that clock",
    {{"seconds", seconds}}};
}

health_rules::finding health_rules::stall(const health_figures& now) {
  milliseconds longest{0};
  for (const auto x : now.reactor_delays)
    longest = std::max(longest, x);
  if (longest > how_.reactor_stall) {
    stalled_at_ = now.steady;
    stall_ = std::max(stall_, longest);
  } else if (stall_.count() != 0
             && now.steady - stalled_at_ > stall_remembered) {
    stall_ = {};
  }
  return {
    "reactor_stall",
    stall_.count() != 0,
    "the event loop of a reactor was delayed by "
      + std::to_string(stall_.count())
      + " ms, so its clients had to wait. The machine may be short of CPU",
    {{"milliseconds", std::to_string(stall_.count())}}};
}

health_rules::finding health_rules::busy_shard(const health_figures& now) {
  // A short dip neither restarts the count nor ends the alarm. A split does.
  constexpr milliseconds look_interval{1'000};
  shard_busy_time_ = std::clamp(
    shard_busy_time_
      + (now.shard_load > how_.shard_busy ? look_interval : -look_interval),
    milliseconds{0},
    now.shard_load > 0 ? how_.shard_busy_for : milliseconds{0});
  is_shard_busy_ = is_shard_busy_ ? shard_busy_time_ > how_.shard_busy_for / 2
                                  : shard_busy_time_ >= how_.shard_busy_for;
  return {"shard_busy",
          is_shard_busy_,
          "the only shard stays busy, and limits the rate of "
          "messages: troupe ctl cluster split 16 spreads its work over more "
          "reactors and storing nodes, and first shows which order that gives "
          "up",
          {{"load", percent(now.shard_load)}}};
}

void health_rules::certificates(const health_figures& now,
                                std::vector<finding>& to) {
  std::vector<std::string> found;
  for (const auto& x : now.certificates) {
    auto name = (x.crl_warning_max ? "crl:" : "certificate:") + x.file;
    const milliseconds left{x.ends_ms - now.wall_ms};
    if (left >= how_.certificate_expiry
        || left > x.crl_warning_max.value_or(left)
        || std::find(found.begin(), found.end(), name) != found.end())
      continue;
    to.push_back(
      {name,
       true,
       x.crl_warning_max ? crl_warning(x, left) : certificate_warning(x, left),
       {{"file", x.file}, {"subject", x.subject}}});
    found.push_back(std::move(name));
  }
  for (auto& x : expiring_)
    if (std::find(found.begin(), found.end(), x) == found.end())
      to.push_back({x, false});
  expiring_ = std::move(found);
}

} // namespace troupe::server
