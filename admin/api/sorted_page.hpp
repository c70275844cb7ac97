#pragma once
// A page of a sorted list that is too long to be built whole.

#include "admin/api/api_call.hpp"
#include "base/result.hpp"

#include <boost/json/array.hpp>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::admin {

inline constexpr api_field list_cursor_parameter =
  text("cursor", "Continues after the page that returned this meta.cursor. "
                 "Unlike a high page number, it costs no more than the first "
                 "page");

/// Consecutive rows of a list.
struct list_part {
  std::vector<std::pair<std::string, boost::json::value>> rows{}; ///< by key
  std::string next{}; ///< the next `after`; empty at the end of the list
  std::optional<std::size_t> count{}; ///< of the whole list, in its first part
  bool is_estimate = false;           ///< the count is
  boost::json::array missing{};       ///< the nodes that did not answer

  /// Takes the rows of a `base::first_rows`.
  template <class Rows>
  static list_part of(Rows& found, std::size_t count) {
    list_part part{.count = count};
    for (auto& entry : found.rows())
      part.rows.emplace_back(entry.first, std::move(entry.second));
    if (!found.cut().empty())
      part.next = part.rows.back().first;
    return part;
  }
};

/// Returns about `limit` rows whose keys sort after `after`.
using list_reader = std::function<base::result<list_part>(
  const std::string& after, std::size_t limit)>;

/// The key that the request's `cursor` stands for; empty without one.
base::result<std::string> cursor_key(const api_request& request);

/// Answers with the page that `page` or `cursor`, and `limit`, select. It holds
/// one part at a time, also while it skips the rows of earlier pages.
api_result sorted_page(const api_request& request, const list_reader& read);

} // namespace troupe::admin
