#include "admin/api/response_topic_locks.hpp"

#include "actors/node.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "base/secrets.hpp"
#include "protocol/hash.hpp"

#include <boost/asio/post.hpp>

#include <charconv>
#include <utility>

namespace troupe::admin {

namespace {

constexpr std::chrono::milliseconds lock_expiry_step{250};

/// The value of a record: the duration, and a text that no other lock has.
std::string lock_value(std::chrono::steady_clock::duration duration) {
  return std::to_string(
           std::chrono::ceil<std::chrono::milliseconds>(duration).count())
         + ' ' + base::to_hex(base::random_bytes(8));
}

std::chrono::milliseconds lock_duration(std::string_view value) {
  std::int64_t ms = 0;
  std::from_chars(value.data(), value.data() + value.size(), ms);
  return std::chrono::milliseconds{ms};
}

} // namespace

struct response_topic_locks::ticket {
  std::string topic;
  std::string key;
  clock::time_point until;
  granted then;               ///< empty once it was called
  std::uint64_t revision = 0; ///< not 0: the lock is held
  bool released = false;

  void tell(base::result<void> outcome) {
    if (!released)
      std::exchange(then, {})(std::move(outcome));
  }
};

response_topic_locks::response_topic_locks(boost::asio::io_context& io,
                                           actors::node& node)
  : io_(io),
    node_(node),
    records_(node.shared().records, "api/response-topic/"),
    timer_(io) {
  records_.watch([this, &io](actors::record_update update) {
    boost::asio::post(io, [this, now = std::move(update)] {
      record_changed(now.name, now.revision,
                     lock_duration(now.value.value_or("0")));
    });
  });
}

response_topic_locks::ticket_ptr
response_topic_locks::acquire(std::string_view topic, clock::time_point until,
                              granted then) {
  // A topic may be longer than a key. Topics with equal hashes only take turns.
  auto lock = std::make_shared<ticket>(
    ticket{std::string{topic}, std::to_string(protocol::hash64(topic)), until,
           std::move(then)});
  entries_[lock->key].queue.push_back(lock);
  advance(lock->key);
  return lock;
}

void response_topic_locks::release(const ticket_ptr& lock) {
  lock->released = true;
  lock->then = {};
  if (const auto revision = std::exchange(lock->revision, 0))
    records_.propose(lock->key, std::nullopt, revision);
  advance(lock->key);
}

bool response_topic_locks::is_contended(const ticket_ptr& lock) const {
  const auto found = entries_.find(lock->key);
  return lock->revision == 0 && found != entries_.end()
         && (found->second.revision != 0 || found->second.queue.size() > 1);
}

void response_topic_locks::record_changed(const std::string& key,
                                          std::uint64_t revision,
                                          std::chrono::milliseconds duration) {
  auto& state = entries_[key];
  state.revision = revision;
  state.expires = clock::now() + duration;
  advance(key);
  watch_expiry();
}

void response_topic_locks::advance(const std::string& key) {
  const auto found = entries_.find(key);
  if (found == entries_.end())
    return;
  auto& state = found->second;
  while (!state.queue.empty() && state.queue.front()->released)
    state.queue.pop_front();
  const auto now = clock::now();
  if (state.writing || (state.revision != 0 && now < state.expires))
    return;
  if (state.revision == 0 && state.queue.empty()) {
    entries_.erase(found);
    return;
  }
  state.writing = true;
  const auto next = state.queue.empty() ? ticket_ptr{} : state.queue.front();
  const auto written = [this, key,
                        next](const base::result<std::uint64_t>& answer) {
    auto& after = entries_[key];
    after.writing = false;
    if (next
        && (answer || answer.error().kind == base::error_kind::unavailable)) {
      std::erase(after.queue, next);
      if (answer)
        locked(next, *answer);
      else
        next->tell(base::error{base::error_kind::unavailable,
                               "the question was not sent, because no quorum "
                               "reserved its response topic; try again later"});
    }
    advance(key);
  };
  records_.propose(
    key, next ? std::optional{lock_value(next->until - now)} : std::nullopt,
    state.revision,
    [&io = io_, written](const base::result<std::uint64_t>& answer) {
      boost::asio::post(io, [written, answer] { written(answer); });
    });
}

void response_topic_locks::locked(const ticket_ptr& lock,
                                  std::uint64_t revision) {
  lock->revision = revision;
  if (lock->released)
    return release(lock);
  // This node's feed may not have brought the previous answer yet, and would
  // deliver it to a subscription that is made now.
  actors::when_shard_is_current(node_, lock->topic, [&io = io_, lock] {
    boost::asio::post(io, [lock] { lock->tell({}); });
  });
}

void response_topic_locks::watch_expiry() {
  if (entries_.empty() || std::exchange(timer_runs_, true))
    return;
  timer_.expires_after(lock_expiry_step);
  timer_.async_wait([this](const boost::system::error_code& stopped) {
    if (stopped)
      return;
    timer_runs_ = false;
    for (auto at = entries_.begin(); at != entries_.end();)
      advance(std::string{(at++)->first}); // It may erase the entry.
    watch_expiry();
  });
}

} // namespace troupe::admin
