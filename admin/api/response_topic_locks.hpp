#pragma once
// Lets one question at a time wait on a response topic, in the whole cluster.

#include "actors/routing/metadata/record_table.hpp"
#include "base/result.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::admin {

/// A lock is a record of the cluster metadata, so it outlives the node that
/// holds it. The record states a duration, which each node counts from when it
/// saw the record; the nodes' clocks need not agree. Any node removes a lock
/// that has expired. On the thread that runs `io`.
class response_topic_locks {
public:
  using clock = std::chrono::steady_clock;
  using granted = std::function<void(base::result<void>)>;
  /// A place in the queue for a lock, and then the lock itself.
  struct ticket;
  using ticket_ptr = std::shared_ptr<ticket>;

  /// Both are borrowed.
  response_topic_locks(boost::asio::io_context& io, actors::node& node);

  /// Calls `then` later: when the lock is held, and this node has applied all
  /// that was published to the topic before; or with an error.
  /// @param until  nobody else gets the lock before then, unless it is released
  ticket_ptr acquire(std::string_view topic, clock::time_point until,
                     granted then);
  /// Leaves the queue, or frees the lock. `then` is not called any more.
  void release(const ticket_ptr& lock);
  /// Whether an earlier question is why the ticket still waits.
  bool is_contended(const ticket_ptr& lock) const;

private:
  struct entry {
    std::uint64_t revision = 0; ///< of the record; 0: the topic is free
    clock::time_point expires{};
    std::deque<ticket_ptr> queue{};
    bool writing = false;
  };

  void record_changed(const std::string& key, std::uint64_t revision,
                      std::chrono::milliseconds duration);
  /// Tries to take the lock for the first in its queue, or to remove it.
  void advance(const std::string& key);
  void locked(const ticket_ptr& lock, std::uint64_t revision);
  void watch_expiry();

  boost::asio::io_context& io_;
  actors::node& node_;
  actors::text_table records_;
  std::map<std::string, entry> entries_; ///< by the name of the record
  boost::asio::steady_timer timer_;
  bool timer_runs_ = false;
};

} // namespace troupe::admin
