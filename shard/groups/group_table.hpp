#pragma once
// The durable shared groups of a shard.

#include "shard/state/backlog_store.hpp"

#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

namespace troupe::shard {

/// Why the messages of a group are being read from the disk.
struct handing_out {
  std::uint32_t filter;
  std::uint64_t floor;
  std::uint64_t behind;       ///< `handed` of the group when the disk was asked
  std::uint64_t revision = 0; ///< likewise, in a cluster
  std::vector<std::uint64_t> refused{}; ///< if not empty, only these are read
};

/// Owns the rows of family `group`, which are always in memory, and the open
/// reads and retries of groups. A `group_assignment` decides which member
/// gets a message.
class group_table {
public:
  /// So many messages of a group are with its members at once.
  static constexpr std::size_t most_leased = 10'000;
  /// The limit of leased and refused messages together, since the row lists
  /// them.
  static constexpr std::size_t most_open = 50'000;

  /// How many more messages of its backlog the group's members may get.
  static std::size_t room(const group_state& group) noexcept;
  /// How many refused messages may be offered now.
  static std::size_t room_for_refused(const group_state& group) noexcept;

  group_table(shard_context& context, filter_table& filters,
              backlog_store& backlog)
    : context_(context),
      filters_(filters),
      backlog_(backlog) {}

  filter_state& make(const filter_name& name);
  /// Removes the group, its filter and its messages.
  /// @param client_id  the member that has left last, if it is known.
  void remove(filter_state& row, const std::string& client_id);
  /// Has the group's row written with the next changes.
  void changed(const filter_state& row) { context_.note(changed_, row.row.id); }

  /// Reports the messages of a group that has a prompt member.
  void note_flow(const filter_state& row, std::size_t stored,
                 std::size_t finished);

  /// Gives `wants` a token and asks the disk.
  void read(backlog_wants&& wants, const handing_out& why);
  /// Returns the reason for the read with this token, and forgets the read.
  handing_out take_read(std::uint64_t token);

  /// Has the group's members, which have no room, asked again in a second.
  void retry_later(const filter_state& row);
  /// Has the group's resting refused messages offered again later.
  void retry_refused_later(const filter_state& row);
  time_point next_retry() const {
    return retries_.empty() ? never : retries_.begin()->first;
  }
  /// Removes the first retry if it is due, and returns its filter number.
  std::optional<std::uint32_t> take_retry(time_point now);

  /// Keeps the group until then, even without holders and members.
  /// @param until  nullopt: it is not kept any more.
  void keep(filter_state& row, std::optional<time_point> until);
  /// The groups that are kept, the first to end first.
  const std::set<std::pair<time_point, std::uint32_t>>& kept() const noexcept {
    return kept_;
  }
  /// Keeps a group whose last member a node has disconnected, or has lost.
  void begin_grace(filter_state& row, std::uint32_t grace_s);
  /// Corrects the counts for the messages that a sweep deletes by itself.
  void note_swept(const clean_finds& found);

  /// Call after the group's filter is loaded.
  filter_state& load(std::uint32_t filter, group_row&& x);
  void take_changes(row_writer& to);
  std::size_t change_count() const noexcept { return changed_.size(); }

private:
  static std::optional<group_nodes_row> row_of(const group_state& x);
  void update_count(const filter_state& row);

  shard_context& context_;
  filter_table& filters_;
  backlog_store& backlog_;
  std::set<std::uint32_t> changed_;
  std::set<std::uint32_t> removed_;
  std::unordered_map<std::uint64_t, handing_out> reading_; ///< by token
  std::multimap<time_point, std::uint32_t> retries_;       ///< of the leader
  std::set<std::pair<time_point, std::uint32_t>> kept_;
};

} // namespace troupe::shard
