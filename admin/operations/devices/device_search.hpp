#pragma once
// Finds the devices that match a filter, page by page.

#include "actors/devices/device_store.hpp"
#include "admin/operations/devices/device_filter.hpp"
#include "rules/sql/statement.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// Scans the narrowest index that the filter allows, and checks the rest of the
/// filter on this thread, which it blocks.
class device_search {
public:
  using page = actors::device_page<devices::device>;

  /// The error is `invalid` for an unknown group or kind, or a wrong condition.
  static base::result<device_search> open(actors::shared_state& node,
                                          const device_filter& filter);

  /// Returns at most `limit` devices, and fewer after about a second.
  /// @param after  the `next` of the previous page; empty: the beginning.
  base::result<page> next(std::string after, std::size_t limit) const;

private:
  device_search(actors::shared_state& node, device_filter filter)
    : node_(node),
      filter_(std::move(filter)) {}

  base::result<void> choose_index();
  bool matches_fields(const devices::device& subject) const;
  /// Returns the positions of the devices that match, ascending.
  base::result<std::vector<std::size_t>>
  matches_in(const std::vector<devices::device>& candidates) const;

  actors::shared_state& node_;
  device_filter filter_;
  std::vector<std::string> prefixes_; ///< empty: nothing can match
  /// The index has no other devices than those that match.
  bool is_index_exact_ = false;
  std::optional<rules::sql::statement> condition_;
};

} // namespace troupe::admin
