#include "server/access/shared_bans.hpp"

#include "actors/clients/access/shared_refusals.hpp"
#include "auth/address.hpp"
#include "auth/ban_file.hpp"
#include "base/wall_time.hpp"

#include <boost/asio/post.hpp>

#include <chrono>
#include <cstdlib>

namespace troupe::server {

namespace {

using refusals = actors::shared_refusals;

std::string record_name_of(const auth::ban& ban) {
  return refusals::key_of(ban).substr(refusals::bans.size());
}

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
  : bans_(records, refusals::bans),
    locks_(records, refusals::locks),
    table_(table),
    log_(log),
    control_(control) {}

void shared_bans::watch() {
  for (const auto* records : {&bans_, &locks_})
    records->watch([this, records](actors::record_update now) {
      changed({records, std::move(now.name), std::move(now.value)});
    });
}

void shared_bans::propose(change wanted, std::uint64_t expected) {
  last_ = std::move(wanted);
  last_->records->propose(last_->name, last_->value, expected);
}

void shared_bans::changed(change now) {
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = news_.empty();
    news_.push_back(std::move(now));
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
    if (x.records == &locks_) {
      if (x.value)
        known_locks_[x.name] = std::move(*x.value);
      else if (const auto old = known_locks_.extract(x.name))
        lift(old.mapped());
    } else if (x.value) {
      lines += *x.value;
      known_bans_[x.name] = std::move(*x.value);
    } else if (const auto old = known_bans_.extract(x.name)) {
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
    const auto name = record_name_of(x);
    if (bans_.contains(name))
      return;
    propose({&bans_, name, auth::to_text(x)}, 0);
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
  if (made)
    propose({&bans_, record_name_of(*made), auth::to_text(*made)});
  return wrong;
}

void shared_bans::remove(const auth::ban& like) {
  std::string wrong;
  if (const auto made = canonical(like, wrong))
    propose({&bans_, record_name_of(*made), std::nullopt});
}

bool shared_bans::remove(auth::ban_kind as, const std::string& who) {
  bool any_there = false;
  table_.bans()->for_each_named(as, who, [&](const auth::ban& x) {
    any_there = true;
    propose({&bans_, record_name_of(x), std::nullopt});
  });
  return any_there;
}

bool shared_bans::unlock(const std::string& address,
                         std::optional<std::string_view> user_name) {
  const auto at = endpoint_of(address);
  if (!at)
    return false;
  const auto name = refusals::key_of(auth::host_of(*at), user_name)
                      .substr(refusals::locks.size());
  if (!locks_.contains(name))
    return false;
  propose({&locks_, name, std::nullopt});
  return true;
}

std::string shared_bans::commit() {
  if (!last_)
    return {};
  // The log has them in their order, so that the last one tells of all.
  const auto last = *std::exchange(last_, std::nullopt);
  if (!last.records->put(last.name, last.value, actors::any_revision))
    return "the cluster has no quorum; the change takes effect when a majority "
           "of the nodes answers again";
  apply();
  return {};
}

void shared_bans::expire(std::int64_t wall_ms) {
  // The revision spares a record that has been made anew meanwhile.
  for (const auto& one : bans_.all()) {
    auth::ban_table into{{}};
    if (auth::read_bans(one.value, {}, wall_ms, into).over != 0)
      bans_.propose(one.name, std::nullopt, one.revision);
  }
  for (const auto& one : locks_.all())
    if (std::strtoll(one.value.c_str(), nullptr, 10) <= wall_ms)
      locks_.propose(one.name, std::nullopt, one.revision);
}

} // namespace troupe::server
