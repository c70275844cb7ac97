#pragma once
// The acknowledgements that wait for the nodes of their messages' subscribers.

#include "actors/feed/feed_items.hpp"

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include <vector>

namespace troupe::actors {

/// Follows the `delivery_note`s of one feed on the publishers' node. The
/// acknowledgements of one connection keep their order. Not thread-safe.
class held_acks {
public:
  using notes = boost::container::small_vector<delivery_note, 2>;
  struct held_ack {
    client_ref who;
    publish_acked what;
    notes awaited;
  };

  bool empty() const noexcept { return held_.empty(); }
  /// The next acknowledgement waits for that delivery.
  void await(const delivery_note& note) { next_.push_back(note); }
  /// Nobody waits for the next acknowledgement.
  void skip() noexcept { next_.clear(); }
  /// @returns false if the caller has to send the acknowledgement now.
  bool hold(client_ref who, const publish_acked& what);
  /// Returns the acknowledgements that wait no longer, in order.
  std::vector<held_ack> confirm(const delivery_note& note);

private:
  bool must_wait(client_ref who, const notes& awaited);

  notes next_;
  std::vector<held_ack> held_;
  /// The `connection_number`s in `held_`.
  boost::unordered_flat_set<std::uint64_t> clients_;
};

} // namespace troupe::actors
