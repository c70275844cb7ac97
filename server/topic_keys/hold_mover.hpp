#pragma once
// Moves durable subscriptions to the shards of new topic keys.

#include "actors/shards/backup/offline_shards.hpp"

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::server {

/// Adds each hold to its filter's new shards, and removes it from the others,
/// unless a session still has messages or receipts there. The outboxes must be
/// empty, and `require_adoptable` must have passed.
class hold_mover final : private shard::row_target {
public:
  /// `session_record::former_backlogs` by Client Identifier.
  using backlogs = std::unordered_map<std::string, std::vector<shard::cursor>>;

  hold_mover(actors::offline_shards& shards, const protocol::topic_keys& keys)
    : shards_(shards),
      keys_(keys),
      commands_(shards.count()) {}

  void run();
  std::uint64_t moved() const noexcept { return moved_; }
  const backlogs& former_backlogs() const noexcept { return former_; }

private:
  struct moving_filter {
    shard::filter_name name;
    bool is_copied = false; ///< The new shards get its holds from this one.
    bool leaves = false;
    std::uint64_t floor = 0;
    std::uint64_t last = 0; ///< the sequence of its last stored message
  };

  void load_filter(shard::filter_name&& name,
                   const shard::filter_row& row) override;
  void load_page(std::uint32_t filter, std::uint64_t last,
                 shard::page_row&& page) override;
  void load_holder_cursor(const std::string& holder,
                          std::uint64_t sequence) override;
  void load_holder(const std::string& holder, std::uint32_t filter,
                   const shard::holder_row& row) override;

  /// Notes a former backlog. @returns false if the holder has none here.
  bool keep_backlog(const std::string& holder, const moving_filter& filter,
                    const shard::holder_row& row);
  void add_command(std::uint16_t number, const shard::hold_command& command);
  void apply_commands(std::uint16_t number);

  actors::offline_shards& shards_;
  const protocol::topic_keys& keys_;
  std::vector<std::vector<shard::command>> commands_; ///< by shard
  std::size_t command_count_ = 0;
  backlogs former_;
  std::uint64_t moved_ = 0;

  std::uint16_t scanned_ = 0; ///< the shard that the rest belongs to
  std::unordered_map<std::uint32_t, moving_filter> filters_; ///< by number
  std::string cursor_holder_;
  std::uint64_t cursor_ = 0;
};

} // namespace troupe::server
