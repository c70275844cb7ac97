#pragma once
// The stored messages of shared groups that wait on a reactor for a member.

#include "actors/routing/batch.hpp"

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <tuple>

namespace troupe::actors {

class reactor;

/// Gives the stored messages of this reactor's shards to members, in order.
/// When a message finds no room, it begins a line for its shard and group, and
/// later messages join that line. A shard adds at most a few pages before it
/// sees `is_backed_up`, and is told when the line has ended
/// (`command_batch::resumed_groups`). Belongs to its reactor's thread.
class group_lines {
public:
  explicit group_lines(reactor& on) : reactor_(on) {}

  /// The shard gets the message back if the group has no member on this node.
  /// @param failures  see `shard::group_failure_command`.
  void deliver(const std::string& share_name, const std::string& filter,
               const message_ptr& message, shard_position position,
               std::uint32_t failures);
  bool is_backed_up(std::uint16_t shard, const std::string& share_name,
                    const std::string& filter) const {
    return lines_.contains(std::tie(shard, share_name, filter));
  }
  /// Has these reactors try their lines again.
  void wake(reactor_set reactors);

private:
  /// The shard, the share name and the filter.
  using line_name = std::tuple<std::uint16_t, std::string, std::string>;

  /// @param is_owed  see `member_load::has_spare_room`.
  /// @returns false if the message has to wait; this reactor is then woken.
  bool try_send(const std::string& share_name, const std::string& filter,
                to_member& what, bool is_owed);
  void serve_later();
  void serve();

  reactor& reactor_;
  std::map<line_name, std::deque<to_member>, std::less<>> lines_;
  line_name last_served_;
  std::size_t owed_ = 0; ///< messages, since the last `wake`
  bool is_scheduled_ = false;
};

} // namespace troupe::actors
