#pragma once
// The stored messages of shared groups that wait on a reactor for a member.

#include "actors/clients/groups/line_credit.hpp"
#include "actors/routing/batch.hpp"

#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <tuple>

namespace troupe::actors {

class client_reactor;

/// Gives the stored messages of this reactor's shards to members, in order.
/// When a message finds no room, it begins a line for its shard, group and
/// taker, and later messages join that line. `line_credit` keeps the line
/// short. Belongs to its reactor's thread.
class group_lines {
public:
  using time_point = line_credit::time_point;

  explicit group_lines(client_reactor& on) : reactor_(on) {}

  /// The shard gets the message back if its taker has no member on this node.
  /// @param failures  see `shard::group_failure_command`.
  void deliver(const std::string& share_name, const std::string& filter,
               const message_ptr& message, shard_position position,
               std::uint32_t failures, const shard::lease_terms& terms);
  /// Returns a line to its shard, and the unsent messages of overdue members;
  /// see `shard::lease_terms::recall`.
  void recall(std::uint16_t shard, const std::string& share_name,
              const std::string& filter, const shard::lease_terms& terms);
  /// A stalled member has unsent messages of this shard and group. If no member
  /// on this node goes on, the shard leases it no more, and may recall them.
  void report_stall(std::uint16_t shard, const std::string& share_name,
                    const std::string& filter, bool is_overdue);
  /// Has these reactors try their lines again.
  void wake(reactor_set reactors);

  time_point next_review() const noexcept { return next_review_; }
  /// Tells the shards about lines that wait, and forgets those that are unused.
  void review();

private:
  /// The shard, the share name, the filter and `group_taker::member`.
  using line_name =
    std::tuple<std::uint16_t, std::string, std::string, std::uint64_t>;
  struct waiting_message {
    to_member what;
    time_point came;
  };
  struct line {
    std::deque<waiting_message> waiting;
    std::size_t bytes = 0;
    line_credit credit;
    time_point used_at{};
  };
  /// The members that may get a line's messages. Valid within an iteration.
  struct takers {
    shared_group* group = nullptr;
    const group_members* all = nullptr;
    std::span<const group_member> members{};

    /// Is also true if there is none.
    bool have_all_stalled() const;
  };

  takers takers_of(const std::string& share_name, const std::string& filter,
                   std::uint64_t member) const;
  /// @param is_owed  see `member_load::has_spare_room`.
  /// @returns false if the message has to wait; this reactor is then woken.
  bool try_send(const takers& to, to_member& what, bool is_owed);
  void give_back(const std::string& share_name, const std::string& filter,
                 const to_member& what);
  void give_back(const line_name& name, line& all);
  void keep(line& its);
  std::uint32_t next_number() noexcept;
  void send(const line_name& name, shard::group_credit_command&& command);
  void report(const line_name& name, line& its, const takers& to);
  /// @returns the number of messages that members have got.
  std::size_t serve(const line_name& name, line& its, std::size_t owed);
  void serve_later();
  void serve();

  client_reactor& reactor_;
  std::map<line_name, line, std::less<>> lines_;
  line_name last_served_;
  time_point next_review_ = shard::never;
  std::size_t owed_ = 0;          ///< messages, since the last `wake`
  std::uint32_t last_number_ = 0; ///< see `line_credit::decide`
  bool is_scheduled_ = false;
};

} // namespace troupe::actors
