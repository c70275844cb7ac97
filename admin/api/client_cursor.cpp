#include "admin/api/client_cursor.hpp"

#include "admin/operations/errors.hpp"
#include "base/secrets.hpp"
#include "server/text/json_fields.hpp"

#include <charconv>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// Written as `NODE-IN-HEX.PLACE` or `offline.CLIENT-ID-IN-HEX`.
struct client_position {
  bool offline = false;
  std::string name{}; ///< of the node, or of the last session that was listed
  std::uint64_t place = 0;

  std::string print() const {
    return offline ? "offline." + base::to_hex(name)
                   : base::to_hex(name) + '.' + std::to_string(place);
  }

  static std::optional<client_position> read(std::string_view text) {
    if (text.empty())
      return client_position{};
    const auto dot = text.find('.');
    if (dot == std::string_view::npos)
      return std::nullopt;
    const auto tail = text.substr(dot + 1);
    const bool is_offline = text.starts_with("offline.");
    auto decoded = base::from_hex(is_offline ? tail : text.substr(0, dot));
    std::uint64_t number = 0;
    if (!decoded
        || (!is_offline
            && std::from_chars(tail.begin(), tail.end(), number).ptr
                 != tail.end()))
      return std::nullopt;
    return client_position{is_offline, std::move(*decoded), number};
  }
};

} // namespace

base::result<cursor_page>
clients_by_cursor(api_server& api, const api_request& request,
                  ops::query_clients query,
                  const std::vector<std::string>& nodes, bool with_offline) {
  const auto start = client_position::read(request.parameter("cursor"));
  if (!start)
    return ops::invalid("the cursor is invalid; send meta.cursor of the "
                        "previous page, or no cursor for the first page");
  cursor_page page;
  const auto take = [&](const json::object& row) { page.rows.push_back(row); };
  for (const auto& node : nodes) {
    if (start->offline || node < start->name)
      continue;
    query.from = node == start->name ? start->place : 0;
    query.limit = request.limit() - page.rows.size();
    auto part = api.run_on(node, request, query);
    if (!part) {
      page.missing.push_back(
        json::object{{"node", node}, {"reason", part.error().message}});
      continue;
    }
    for (auto& row : part->at("data").as_array())
      page.rows.push_back(std::move(row));
    if (part->at("more").as_bool()) {
      page.next = client_position{false, node,
                                  server::number_in(part->as_object(), "next")}
                    .print();
      return page;
    }
  }
  if (!with_offline)
    return page;
  const auto connected = page.rows.size();
  query.offline = true;
  query.after = start->offline ? start->name : "";
  query.limit = request.limit() - connected;
  const auto offline = query.stream(api.node(), take);
  // The rows so far are returned, and the next request tries the shard again.
  if (!offline && page.rows.empty())
    return offline.error();
  if (!offline || offline->at("more").as_bool())
    page.next =
      client_position{
        true, page.rows.size() == connected
                ? query.after
                : server::text_in(page.rows.back().as_object(), "clientid")}
        .print();
  return page;
}

} // namespace troupe::admin
