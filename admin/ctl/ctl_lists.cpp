#include "admin/ctl/ctl_lists.hpp"

#include "admin/ctl/ctl_nodes.hpp"
#include "admin/operations/node_replies.hpp"
#include "server/text/json_fields.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

ctl_answer join_parts(const ctl_exchange& ask, json::object with) {
  std::size_t limit = 0;
  if (!with.contains("limit") || !field_codec::decode(with.at("limit"), limit)
      || limit <= list_part_rows_max || limit > list_rows_max)
    return ask(with);
  json::array rows;
  json::object first_meta;
  for (;;) {
    with["limit"] =
      std::to_string(std::min(limit - rows.size(), list_part_rows_max));
    auto answer = ask(with);
    auto* part = std::get_if<json::value>(&answer);
    if (part == nullptr)
      return answer;
    auto& meta = part->at("meta").as_object();
    const bool has_more = meta.at("hasnext").as_bool();
    if (rows.empty())
      first_meta = meta;
    for (auto& row : part->at("data").as_array())
      rows.push_back(std::move(row));
    // The rows of a node that has not answered would be lost without a word.
    if (meta.contains("cursor") && rows.size() < limit
        && missing_in(*part).empty()) {
      with["cursor"] = meta.at("cursor");
      continue;
    }
    meta["limit"] = limit;
    if (!has_more)
      meta["count"] = rows.size();
    else
      for (const auto* key : {"count", "count_estimated"})
        if (first_meta.contains(key))
          meta[key] = first_meta.at(key);
    part->at("data") = std::move(rows);
    return answer;
  }
}

} // namespace

ctl_answer ask_in_parts(const ctl_exchange& ask, json::object with) {
  const auto cursor = server::text_in(with, "cursor");
  if (cursor == "first")
    with.erase("cursor");
  auto answer = join_parts(ask, std::move(with));
  if (auto* list = std::get_if<json::value>(&answer);
      list != nullptr && cursor.empty())
    list->at("meta").as_object().erase("cursor");
  return answer;
}

std::string print_list(const server::table& rows, const json::value& answer) {
  auto text = rows.text();
  const auto& meta = answer.at("meta").as_object();
  if (!meta.at("hasnext").as_bool())
    return text;
  const auto shown = answer.at("data").as_array().size();
  if (const auto count = server::number_in(meta, "count"); count > shown)
    return text
           + fmt::format("… and {}{} more; --limit says how many to show\n",
                         meta.contains("count_estimated") ? "about " : "",
                         count - shown);
  return text + "… and more; --limit says how many to show\n";
}

} // namespace troupe::admin
