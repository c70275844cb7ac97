#pragma once
// The messages of HTTP, `troupe ctl` and rules on their way through the hooks.

#include "actors/operations/outside_messages.hpp"

#include <deque>
#include <map>

namespace troupe::actors {

/// Passes a message through the hooks, if any wants it. Then the item has the
/// changed message, or a `reason` other than success.
/// @param then  keeps the item alive, and is called in a later task of `on`.
/// @returns false, and does nothing, if no server wants the message.
bool hook_outside(reactor& on, outside_batch::item& item, bool has_followers,
                  std::function<void()> then);

/// The messages of one origin and shard wait behind one that a hook has. For
/// one reactor.
class hook_lines {
public:
  /// Whether the item has to go through `add`.
  bool takes(const reactor& on, const outside_batch::item& item) const;
  /// @param then  as for `hook_outside`; it also keeps this object alive.
  void add(reactor& on, outside_batch::item& item, std::function<void()> then);

private:
  using key = std::pair<std::uint64_t, std::uint16_t>;
  struct waiter {
    outside_batch::item* item;
    protocol::time_point since;
    std::function<void()> then;
  };
  using line = std::deque<waiter>;

  static key key_of(const reactor& on, const outside_batch::item& item);
  void advance(reactor& on, key at, const std::shared_ptr<line>& waiters,
               bool is_first_done);

  std::map<key, std::weak_ptr<line>> lines_; ///< The open call owns a line.
};

} // namespace troupe::actors
