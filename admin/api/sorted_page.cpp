#include "admin/api/sorted_page.hpp"

#include "admin/api/api_errors.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "base/secrets.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>

namespace troupe::admin {

namespace json = boost::json;

base::result<std::string> cursor_key(const api_request& request) {
  auto key = key_of_cursor(request.parameter("cursor"));
  if (key && !key->empty() && request.page() != 1)
    return ops::invalid("cursor and page exclude each other; leave out page");
  return key;
}

api_result sorted_page(const api_request& request, const list_reader& read) {
  constexpr auto part_rows_max = static_cast<std::size_t>(limit_parameter.most);
  constexpr std::size_t page_bytes_max = std::size_t{16} << 20;
  constexpr std::chrono::seconds skip_time_max{30};
  const auto start = cursor_key(request);
  if (!start)
    return to_api(start.error());
  const auto deadline = std::chrono::steady_clock::now() + skip_time_max;
  const auto skip = (request.page() - 1) * request.limit();
  const auto end = skip + request.limit();
  json::array rows;
  list_part whole; // without rows
  std::string last_key;
  std::size_t seen = 0;
  std::size_t bytes = 0;
  auto after = *start;
  do {
    auto part = read(after, std::min(end + 1 - seen, part_rows_max + 1));
    if (!part)
      return to_api(part.error());
    if (after.empty()) {
      whole.count = part->count;
      whole.is_estimate = part->is_estimate;
    }
    if (!part->missing.empty())
      whole.missing = std::move(part->missing);
    for (auto& row : part->rows) {
      if (++seen <= skip || seen > end)
        continue;
      bytes += json::serialize(row.second).size();
      rows.push_back(std::move(row.second));
      last_key = std::move(row.first);
    }
    after = std::move(part->next);
    if (bytes > page_bytes_max)
      return to_api(ops::invalid(
        "the page would have more than 16 MB; request a smaller limit"));
    if (seen < skip && std::chrono::steady_clock::now() > deadline)
      return to_api(ops::invalid(
        "skipping the rows before this page takes more than 30 seconds; "
        "follow meta.cursor from the first page instead"));
  } while (!after.empty() && seen <= end
           && (whole.is_estimate || skip < whole.count.value_or(end)));
  if (start->empty() && after.empty()) {
    whole.count = seen;
    whole.is_estimate = false;
  } else if (whole.count) {
    whole.count = std::max(*whole.count, seen);
  }
  auto page = api_page(std::move(rows), request, whole.count, seen > end);
  auto& meta = page.at("meta").as_object();
  if (whole.count && whole.is_estimate)
    meta["count_estimated"] = true;
  if (seen > end)
    meta["cursor"] = base::to_hex(last_key);
  if (!whole.missing.empty())
    meta["missing"] = std::move(whole.missing);
  return page;
}

} // namespace troupe::admin
