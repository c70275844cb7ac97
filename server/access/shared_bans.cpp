#include "server/access/shared_bans.hpp"

#include "actors/clients/shared_refusals.hpp"
#include "auth/address.hpp"
#include "auth/ban_file.hpp"
#include "base/wall_time.hpp"

#include <boost/asio/post.hpp>

#include <chrono>
#include <cstdlib>

namespace troupe::server {

namespace {

constexpr auto any = shard::put_record_command::any;
using refusals = actors::shared_refusals;

/// As tables keep it. @returns nothing: it cannot be banned.
std::optional<auth::ban> canonical(const auth::ban& what, std::string& wrong) {
  auth::ban_table one{{}};
  wrong = one.add(what);
  std::optional<auth::ban> made;
  if (wrong.empty())
    one.snapshot()->for_each([&](const auth::ban& x) { made = x; });
  return made;
}

std::optional<net::endpoint> endpoint_of(const std::string& address) {
  return net::endpoint::parse(
    (address.find(':') == std::string::npos ? address : '[' + address + ']')
    + ":0");
}

} // namespace

shared_bans::shared_bans(actors::record_board& records,
                         actors::admission& table, log_writer& log,
                         boost::asio::io_context& control)
  : records_(records),
    table_(table),
    log_(log),
    control_(control) {}

void shared_bans::watch() {
  for (const auto prefix : {refusals::bans, refusals::locks})
    records_.watch(
      std::string{prefix},
      [this](const std::string& key, const actors::record_board::record* now) {
        changed(key, now);
      });
}

void shared_bans::changed(const std::string& key,
                          const actors::record_board::record* now) {
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = news_.empty();
    news_.push_back(
      {key, now == nullptr ? std::nullopt : std::optional{now->value}});
  }
  if (first) // what follows until then goes with it
    boost::asio::post(control_, [this] { apply(); });
}

void shared_bans::apply() {
  std::vector<change> all;
  {
    const std::lock_guard lock(mutex_);
    all.swap(news_);
  }
  if (all.empty())
    return;
  std::string lines;
  for (auto& x : all) {
    if (x.key.starts_with(refusals::locks)) {
      if (x.value)
        known_[x.key] = std::move(*x.value);
      else if (const auto old = known_.extract(x.key))
        lift(old.mapped());
    } else if (x.value) {
      lines += *x.value;
      known_[x.key] = std::move(*x.value);
    } else if (const auto old = known_.extract(x.key)) {
      auth::ban_table one{{}};
      auth::read_bans(old.mapped(), "record", 0, one);
      one.snapshot()->for_each(
        [&](const auth::ban& was) { lines += auth::to_deletion(was); });
    }
  }
  if (lines.empty())
    return;
  auth::ban_reading read;
  table_.load([&](auth::ban_table& to) {
    read = auth::read_bans(lines, "a ban of the cluster", base::wall_ms(), to);
  });
  for (const auto& x : read.problems)
    log_.warning("bans", x.where + ": " + x.text);
}

/// The node that counted the wrong passwords has a lock of its own.
void shared_bans::lift(const std::string& lock) {
  const auto host = lock.find('\n');
  if (host == std::string::npos)
    return;
  const auto user = lock.find('\n', host + 1);
  const auto at = endpoint_of(lock.substr(host + 1, user - host - 1));
  if (at)
    table_.unlock(at,
                  user == std::string::npos
                    ? std::nullopt
                    : std::optional{std::string_view{lock}.substr(user + 1)},
                  std::chrono::steady_clock::now());
}

void shared_bans::take_over(const std::filesystem::path& file) {
  apply(); // what the cluster has, at once
  std::error_code error;
  if (!std::filesystem::exists(file, error))
    return;
  std::size_t count = 0;
  table_.bans()->for_each([&](const auth::ban& x) {
    const auto key = refusals::key_of(x);
    if (records_.find(key))
      return;
    last_ = {key, auth::to_text(x)};
    records_.put(last_->key, last_->value, 0, {});
    ++count;
  });
  if (const auto why = commit(); !why.empty()) {
    log_.warning("bans", "the bans of " + file.string()
                           + " are in force on this node alone until its next "
                             "start: "
                           + why);
    return;
  }
  auto kept = file;
  kept += ".taken-over";
  std::filesystem::rename(file, kept, error);
  log_.info("bans", std::to_string(count) + " bans of " + file.string()
                      + " are in force on all nodes now; the file is "
                      + kept.string());
}

std::string shared_bans::add(const auth::ban& what) {
  std::string wrong;
  const auto made = canonical(what, wrong);
  if (made) {
    last_ = {refusals::key_of(*made), auth::to_text(*made)};
    records_.put(last_->key, last_->value, any, {});
  }
  return wrong;
}

void shared_bans::remove(const auth::ban& like) {
  std::string wrong;
  if (const auto made = canonical(like, wrong)) {
    last_ = {refusals::key_of(*made), std::nullopt};
    records_.put(last_->key, std::nullopt, any, {});
  }
}

bool shared_bans::remove(auth::ban_kind as, const std::string& who) {
  bool any_there = false;
  table_.bans()->for_each_named(as, who, [&](const auth::ban& x) {
    any_there = true;
    last_ = {refusals::key_of(x), std::nullopt};
    records_.put(last_->key, std::nullopt, any, {});
  });
  return any_there;
}

bool shared_bans::unlock(const std::string& address,
                         std::optional<std::string_view> user_name) {
  const auto at = endpoint_of(address);
  if (!at)
    return false;
  const auto key = refusals::key_of(auth::host_of(*at), user_name);
  if (!records_.find(key))
    return false;
  last_ = {key, std::nullopt};
  records_.put(key, std::nullopt, any, {});
  return true;
}

std::string shared_bans::commit() {
  if (!last_)
    return {};
  // The log has them in their order, so that the last one tells of all.
  const auto last = *std::exchange(last_, std::nullopt);
  const auto said = records_.put_and_wait(last.key, last.value, any);
  if (said.what == actors::record_board::outcome::no_majority)
    return "the cluster has no quorum; the change takes effect when a majority "
           "of the nodes answers again";
  apply();
  return {};
}

void shared_bans::expire(std::int64_t wall_ms) {
  // Unless somebody has made it anew meanwhile.
  const auto erase = [&](const auto& one) {
    records_.put(one.first, std::nullopt, one.second.revision, {});
  };
  for (const auto& one : records_.all(refusals::bans)) {
    auth::ban_table into{{}};
    if (auth::read_bans(one.second.value, {}, wall_ms, into).over != 0)
      erase(one);
  }
  for (const auto& one : records_.all(refusals::locks))
    if (std::strtoll(one.second.value.c_str(), nullptr, 10) <= wall_ms)
      erase(one);
}

} // namespace troupe::server
