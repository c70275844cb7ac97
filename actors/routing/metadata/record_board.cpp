#include "actors/routing/metadata/record_board.hpp"

#include "actors/routing/answer_box.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "shard/state/login_marks.hpp"

#include <algorithm>
#include <cassert>
#include <stdexcept>

namespace troupe::actors {

using shard::shared_records;

std::optional<record_board::record>
record_board::find(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  if (shared_records::is_packed(key)) {
    const base::packed_map::cursor found{packed_, key};
    if (!found.is_at(key))
      return std::nullopt;
    return record{found->revision, std::string{found->value}};
  }
  const auto at = all_.find(key);
  return at == all_.end() ? std::nullopt : std::optional{at->second};
}

std::uint64_t record_board::revision_of(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  const auto at = all_.find(key);
  return at == all_.end() ? 0 : at->second.revision;
}

std::uint64_t record_board::last_revision() const {
  const std::lock_guard lock(mutex_);
  return last_revision_;
}

std::vector<std::pair<std::string, record_board::record>>
record_board::all(std::string_view prefix) const {
  assert(!shared_records::is_packed(prefix));
  std::vector<std::pair<std::string, record>> found;
  const std::lock_guard lock(mutex_);
  for (auto at = all_.lower_bound(prefix);
       at != all_.end() && at->first.starts_with(prefix); ++at)
    found.emplace_back(*at);
  return found;
}

std::vector<std::pair<std::string, record_board::record>>
record_board::next(std::string_view prefix, std::string_view after) const {
  constexpr std::size_t bytes_max = std::size_t{64} << 10;
  std::vector<std::pair<std::string, record>> found;
  std::size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  for (auto at = all_.upper_bound(std::max(prefix, after));
       at != all_.end() && at->first.starts_with(prefix) && bytes < bytes_max;
       ++at) {
    found.emplace_back(*at);
    bytes += sizeof *at + at->first.size() + at->second.value.size();
  }
  return found;
}

std::vector<std::pair<std::string, std::uint64_t>>
record_board::revisions(std::string_view prefix) const {
  std::vector<std::pair<std::string, std::uint64_t>> found;
  const std::lock_guard lock(mutex_);
  for (auto at = all_.lower_bound(prefix);
       at != all_.end() && at->first.starts_with(prefix); ++at)
    found.emplace_back(at->first, at->second.revision);
  return found;
}

void record_board::watch(std::string prefix, told f) {
  of_.reactors.front()->post(
    [this, prefix = std::move(prefix), f = std::move(f)] {
      for (const auto& [key, x] : all(prefix))
        f(key, &x);
      watchers_.emplace_back(prefix, f);
    });
}

base::packed_map record_board::packed() const {
  const std::lock_guard lock(mutex_);
  return packed_;
}

std::vector<std::pair<std::string, record_board::record>>
record_board::next_packed(std::string_view prefix,
                          std::string_view from) const {
  constexpr std::size_t bytes_max = std::size_t{32} << 10;
  std::vector<std::pair<std::string, record>> found;
  std::size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  for (base::packed_map::cursor at{packed_, std::max(prefix, from)};
       at.is_in(prefix) && bytes < bytes_max; at.next()) {
    found.emplace_back(at->key, record{at->revision, std::string{at->value}});
    bytes += at->key.size() + at->value.size();
  }
  return found;
}

void record_board::watch_packed(packed_watcher watcher) {
  packed_watcher_ = std::move(watcher);
}

void record_board::put(std::string key, std::optional<std::string> value,
                       std::uint64_t expected, std::function<void(answer)> done,
                       std::vector<shard::hold_command> holds) {
  if (key.empty() || key.size() > shared_records::key_max
      || (value && value->size() > shared_records::value_max))
    throw std::length_error{"a record of the cluster metadata has a key of "
                            + std::to_string(key.size()) + " bytes and "
                            + std::to_string(value ? value->size() : 0)
                            + " bytes: at most "
                            + std::to_string(shared_records::key_max) + " and "
                            + std::to_string(shared_records::value_max)};
  auto& on = *of_.reactors.front();
  on.post(
    [this, &on, done = std::move(done),
     x = shard::put_record_command{std::move(key), std::move(value), expected,
                                   0, std::move(holds)}]() mutable {
      if (done) {
        x.token = ++last_token_;
        waiting_[x.token] = {on.now() + patience, std::move(done)};
        if (!timer_.armed())
          on.wheel().arm(timer_, on.now() + patience);
      }
      on.outboxes().to_shard(shared_records::shard, std::move(x));
    });
}

record_board::answer
record_board::put_and_wait(std::string key, std::optional<std::string> value,
                           std::uint64_t expected,
                           std::vector<shard::hold_command> holds) {
  const answer_box<answer> box;
  put(
    std::move(key), std::move(value), expected,
    [box](answer x) { box.fill(0, x); }, std::move(holds));
  return box.wait_one(
    of_, wait_limit::or_shutdown(patience + std::chrono::seconds{1}));
}

// ---- on the reactor of shard 0 ----------------------------------------------

void record_board::replace(const shared_records::table& by,
                           const base::packed_map& packed) {
  auto other = packed;
  {
    const std::lock_guard lock(mutex_);
    std::swap(packed_, other);
  }
  const auto before = all();
  for (const auto& [key, x] : before)
    if (!by.contains(key))
      changed(key, nullptr);
  for (const auto& [key, x] : by)
    if (const auto old = find(key); !old || old->revision != x.revision)
      changed(key, &x);
  if (packed_watcher_.replaced)
    packed_watcher_.replaced(std::move(other));
}

void record_board::changed(const std::string& key, const record* now) {
  const bool is_packed = shared_records::is_packed(key);
  {
    const std::lock_guard lock(mutex_);
    if (is_packed && now != nullptr) {
      packed_.put({key, now->revision, now->value});
    } else if (is_packed) {
      packed_.erase(key);
    } else if (now != nullptr && key == shard::added_logins_key) {
      logins_.add(all_, *now, nullptr);
    } else if (now != nullptr) {
      all_.insert_or_assign(key, *now);
      last_revision_ = std::max(last_revision_, now->revision);
    } else {
      all_.erase(key);
      logins_.note_erased(key);
    }
  }
  if (is_packed && packed_watcher_.changed)
    packed_watcher_.changed(key);
  for (std::size_t i = 0; i < watchers_.size(); ++i) // `f` may add one
    if (key.starts_with(watchers_[i].first)) {
      const auto f = watchers_[i].second;
      f(key, now);
    }
}

void record_board::put_applied(std::uint32_t token, answer what) {
  const auto at = waiting_.find(token);
  if (at == waiting_.end())
    return;
  const auto done = std::move(at->second.done);
  waiting_.erase(at);
  done(what);
}

void record_board::give_up() {
  auto& on = *of_.reactors.front();
  while (!waiting_.empty() && waiting_.begin()->second.until <= on.now())
    put_applied(waiting_.begin()->first, {});
  if (!waiting_.empty())
    on.wheel().arm(timer_, waiting_.begin()->second.until);
}

void record_board::close() { net::timing_wheel::disarm(timer_); }

} // namespace troupe::actors
