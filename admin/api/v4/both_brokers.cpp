#include "admin/api/v4/both_brokers.hpp"

#include "admin/api/v4/pages.hpp"
#include "net/drivers/failure.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <ranges>
#include <set>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

/// @param target  Its filters stay.
json::object remote_page(std::string_view target, std::size_t page,
                         std::size_t limit, const other_broker& ask) {
  const auto path = target.substr(0, target.find('?'));
  auto asked = std::string{path} + "?_page=" + std::to_string(page)
               + "&_limit=" + std::to_string(limit);
  target.remove_prefix(std::min(target.size(), path.size() + 1));
  for (const auto part : std::views::split(target, '&'))
    if (const std::string_view pair{part};
        !pair.starts_with("_page=") && !pair.starts_with("_limit="))
      asked.append("&").append(pair);
  return ask(asked);
}

std::int64_t count_in(const json::object& list) {
  return list.at("meta").at("count").to_number<std::int64_t>();
}

} // namespace

void continue_list(const forwardable& request, json::object& ours,
                   const other_broker& ask) {
  const auto paging = paging_of(request.fields);
  const auto limit = paging->limit;
  auto& rows = ours.at("data").as_array();
  auto& meta = ours.at("meta").as_object();
  const auto before = (paging->page - 1) * limit;
  // The other broker's rows on earlier pages; see `v4_request::is_joined`.
  const auto skip =
    rows.empty() && before != 0
      ? before - std::min(before, server::number_in(meta, "count"))
      : 0;
  const auto room = limit - rows.size();
  const auto size = room == 0 ? 1 : limit;
  auto page = skip / size + 1;
  auto list = remote_page(request.target, page, size, ask);
  const auto count = count_in(list);
  // Only some lists of EMQX have `hasnext`.
  const auto continues = [&] {
    const auto* says = list.at("meta").as_object().if_contains("hasnext");
    return says != nullptr ? says->as_bool()
                           : std::cmp_greater(count, page * size);
  };
  auto theirs = std::move(list.at("data").as_array());
  if (skip % size != 0 && continues()) {
    list = remote_page(request.target, ++page, size, ask);
    for (auto& row : list.at("data").as_array())
      theirs.push_back(std::move(row));
  }
  for (auto& row :
       theirs | std::views::drop(skip % size) | std::views::take(room))
    rows.push_back(std::move(row));
  meta["hasnext"] = meta.at("hasnext").as_bool() || continues()
                    || theirs.size() > skip % size + room;
  meta["count"] = count < 0 || count_in(ours) < 0 ? -1 : count + count_in(ours);
}

void join_bans(const forwardable& request, json::object& ours,
               const other_broker& ask) {
  auto theirs = remote_page(request.target, 1, page_rows_max + 1, ask);
  if (theirs.at("data").as_array().size() > page_rows_max)
    throw net::drivers::rejected("the other broker has more than "
                                 + std::to_string(page_rows_max) + " bans");
  const auto paging = paging_of(request.fields);
  std::set<std::string> seen;
  json::array rows;
  for (auto* list : {&ours, &theirs})
    for (auto& row : list->at("data").as_array())
      if (seen
            .insert(json::serialize(row.at("as"))
                    + json::serialize(row.at("who")))
            .second
          && (seen.size() - 1) / paging->limit + 1 == paging->page)
        rows.push_back(std::move(row));
  ours["data"] = std::move(rows);
  ours["meta"] = {{"page", paging->page},
                  {"limit", paging->limit},
                  {"hasnext", seen.size() > paging->page * paging->limit},
                  {"count", seen.size()}};
}

void add_data(const forwardable& request, json::object& ours,
              const other_broker& ask) {
  auto theirs = std::move(ask(request.target).at("data"));
  if (auto* numbers = ours.at("data").if_object()) {
    for (auto& one : *numbers)
      one.value() =
        server::number_of(one.value().to_number<double>()
                          + theirs.at(one.key()).to_number<double>());
    return;
  }
  auto& rows = ours.at("data").as_array();
  for (auto& row : theirs.as_array()) {
    const auto id = server::text_in(row.as_object(), "id");
    auto* same = id.empty()
                   ? rows.end()
                   : std::ranges::find_if(rows, [&id](const auto& x) {
                       return server::text_in(x.as_object(), "id") == id;
                     });
    if (same == rows.end())
      rows.push_back(std::move(row));
    else if (auto* by_node = same->as_object().if_contains("metrics"))
      for (auto& node : row.at("metrics").as_array())
        by_node->as_array().push_back(std::move(node));
  }
}

void ask_remote_node(const forwardable& request, json::object& ours,
                     const other_broker& ask) {
  if (std::ranges::any_of(ask("/nodes").at("data").as_array(),
                          [&](const json::value& row) {
                            return row.at("node") == request.path.at("node");
                          }))
    ours = ask(request.target);
}

} // namespace troupe::admin::v4
