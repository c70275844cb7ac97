#pragma once
// The sessions of a shard that have an owner, by the owner's node.

#include "shard/state/resident_table.hpp"
#include "shard/state/row_reads.hpp"
#include "shard/state/row_writer.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe::shard {

/// A session's key in family `owned`, after the shard: the byte 0xFF, the node
/// as four decimal digits, and the Client Identifier. UTF-8 never has 0xFF.
/// @param node  0: the key is just the Client Identifier, as on a single node
///              and in rows of format 1.
std::string owner_key(std::uint16_t node, std::string_view client_id);
std::string client_id_of_owner_key(std::string_view key);

/// Adjacent `owner_key`s.
struct owner_range {
  std::string prefix;
  bool without_node = false; ///< only the keys that have no node
  bool contains(std::string_view key) const noexcept;
};
/// The ranges that can have owners of `node`, ascending; of all nodes for 0.
std::vector<owner_range> owner_ranges(std::uint16_t node);

/// Lists owned sessions in pages. A page is the same on every replica, whatever
/// part of the rows each has on its disk or in memory. Not thread-safe.
class owner_index {
public:
  /// The keys of `owner_ranges(node)` behind `after`.
  struct position {
    std::uint16_t node = 0;
    std::string after;
  };
  struct page {
    std::vector<std::string> client_ids; ///< `row_wants::owned_at_once` at most
    std::optional<std::string> next;     ///< `after` of the next page
  };

  explicit owner_index(bool has_disk) : rows_(has_disk) {}

  void set(std::uint16_t node, const std::string& client_id, bool is_owned);

  /// Returns the page, or adds the disk read that it still needs to `wants`.
  std::optional<page> want(const position& from, row_wants& wants);
  /// Takes the result of that read.
  void supply(position&& from, std::vector<std::string>&& keys, bool more);
  /// Returns the page after `want` has, and calls `drop_page`.
  page take(const position& from);
  /// Forgets what was read for a page.
  void drop_page();

  void take_changes(std::uint64_t index, row_writer& writer);
  std::size_t change_count() const noexcept { return rows_.change_count(); }
  /// Frees the rows that the disk has, as of the log entry `stored`.
  void evict(std::uint64_t stored);

private:
  struct disk_keys {
    position from;
    std::vector<std::string> keys; ///< ascending
    bool more = false;
  };
  page merge(const position& from) const;

  resident_table<std::monostate> rows_;
  std::optional<disk_keys> read_;
  bool is_reading_ = false; ///< from the request for a page to its use
};

} // namespace troupe::shard
