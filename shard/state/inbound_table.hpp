#pragma once
// Unfinished QoS 2 publications, so that each is applied once.

#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::shard {

/// Owns the rows of family `inbound`, which are always in memory.
class inbound_table {
public:
  explicit inbound_table(shard_context& context) : context_(context) {}

  /// Notes a QoS 2 publication, in the place of one with another digest.
  /// @returns whether it was noted already.
  bool seen_before(const inbound_identity& x);
  void forget(const inbound_identity& x);
  /// All publications of the session in `of`, without their `shard`.
  std::vector<inbound_place> publications(const inbound_identity& of) const;
  void on(inbound_end_command& x, time_point now);
  void on(inbound_forget_command& x, time_point now);

  void load(const std::string& client_id, std::uint16_t identifier,
            inbound_row row);
  void take_changes(row_writer& to);
  std::size_t change_count() const noexcept { return changed_.size(); }

private:
  /// Client Identifier and Packet Identifier.
  using row_id = std::pair<std::string, std::uint16_t>;

  shard_context& context_;
  std::map<row_id, inbound_row> rows_;
  std::set<row_id> changed_;
};

} // namespace troupe::shard
