#pragma once
// Lists with `_page`, `_limit` and `meta`.

#include "admin/api/v4/translation.hpp"
#include "base/result.hpp"

namespace troupe::admin::v4 {

/// The most rows in one answer, whatever `_limit` says.
inline constexpr std::size_t page_rows_max = 100'000;

/// A list of /api/v5, and how its rows become those of EMQX 4.
struct listing {
  std::string target; ///< ends with `?` or `&`
  boost::json::object (*convert)(const boost::json::object& row) = nullptr;
  /// A filter that /api/v5 lacks. The list is then read from its beginning.
  std::function<bool(const boost::json::object& row)> keeps{};

  /// Adds a parameter to `target`.
  void filter(std::string_view name, std::string_view value);
  /// Does that if `from` has the member `old_name`.
  void pass_on(const boost::json::object& from, std::string_view old_name,
               std::string_view name);
};

struct paging {
  std::size_t page = 1;
  std::size_t limit = 0;
};
/// Reads `_page` and `_limit`.
base::result<paging> paging_of(const boost::json::object& fields);

/// Answers with the page that the request names.
step one_page(listing source, const v4_request& request);
/// Answers with all rows, and without `meta`.
step all_pages(listing source);

} // namespace troupe::admin::v4
