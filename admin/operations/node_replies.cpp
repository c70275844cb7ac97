#include "admin/operations/node_replies.hpp"

#include "actors/operations/subscription_lists.hpp"
#include "admin/operations/errors.hpp"
#include "base/secrets.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace troupe::admin {

namespace json = boost::json;

namespace {

json::object state_of(const node_reply& reply) {
  json::object state{{"node", reply.node},
                     {"answered", reply.status == node_reply::state::answered}};
  if (!reply.result)
    state["reason"] = reply.result.error().message;
  return state;
}

void add_row(json::array& to, json::value&& row, const std::string& node) {
  if (auto* x = row.if_object(); x != nullptr && !x->contains("node"))
    x->emplace("node", node);
  to.push_back(std::move(row));
}

using keyed_rows = std::vector<std::pair<std::string, json::value>>;

/// An estimate of a filter's offline subscribers begins as all its holders on
/// other nodes, too. @param rows  sorted, so the estimate is a filter's first.
/// @returns how many rows were left without a subscriber, and removed.
std::size_t subtract_connected(keyed_rows& rows) {
  json::object* estimate = nullptr;
  for (auto& entry : rows) {
    auto& row = entry.second.as_object();
    if (row.contains("estimated")) {
      estimate = &row;
    } else if (estimate != nullptr
               && estimate->at("topic") == row.at("topic")) {
      const auto offline = server::number_in(*estimate, "subscribers_offline");
      (*estimate)["subscribers_offline"] =
        offline - std::min(offline, server::number_in(row, "holding"));
    }
    row.erase("holding");
  }
  return std::erase_if(rows, [](const auto& entry) {
    const auto& row = entry.second.as_object();
    return row.contains("estimated") && row.at("subscribers") == 0
           && row.at("subscribers_offline") == 0;
  });
}

/// What all lists say behind their rows, which it sorts and cuts.
/// @param end  no row after this key is kept; empty: there is no such key.
json::object meta_of(json::array& rows, const std::vector<json::object>& all,
                     const std::string& here, const std::string& end) {
  std::uint64_t limit = 0;
  std::uint64_t count = 0;
  bool more = false;
  bool counted = true;
  bool is_estimate = false;
  for (const auto& x : all) {
    limit = std::max(limit, server::number_in(x, "limit"));
    count += server::number_in(x, "count");
    counted = counted && x.contains("count");
    is_estimate = is_estimate || x.contains("count_estimated");
    more = more || x.at("hasnext").as_bool();
  }
  keyed_rows sorted;
  sorted.reserve(rows.size());
  for (auto& row : rows) {
    auto key = row_key(row, here);
    sorted.emplace_back(std::move(key), std::move(row));
  }
  std::stable_sort(
    sorted.begin(), sorted.end(),
    [](const auto& a, const auto& b) { return a.first < b.first; });
  count -= std::min<std::uint64_t>(count, subtract_connected(sorted));
  rows.clear();
  for (auto& entry : sorted)
    if (rows.size() < limit && (end.empty() || entry.first <= end))
      rows.push_back(std::move(entry.second));
  json::object made{{"limit", limit},
                    {"hasnext", more || rows.size() < sorted.size()}};
  if (counted)
    made["count"] = count;
  if (counted && is_estimate)
    made["count_estimated"] = true;
  return made;
}

/// A node ends its list before the limit if the rows are very long.
bool ends_early(const json::value& list) {
  const auto& meta = list.at("meta").as_object();
  const auto& rows = list.at("data").as_array();
  return meta.at("hasnext").as_bool() && !rows.empty()
         && rows.size() < server::number_in(meta, "limit");
}

} // namespace

json::value list_reply(json::array&& rows, std::optional<std::size_t> count,
                       std::size_t limit) {
  json::object meta{{"limit", limit},
                    {"hasnext", !count || *count > rows.size()}};
  if (count)
    meta["count"] = *count;
  json::object reply;
  reply["data"] = std::move(rows);
  reply["meta"] = std::move(meta);
  return reply;
}

std::string row_key(const json::value& row, const std::string& here) {
  const auto& fields = row.as_object();
  const auto topic = server::text_in(fields, "topic");
  if (fields.contains("clientid"))
    return actors::list_key(server::text_in(fields, "clientid"), topic);
  const auto node = server::text_in(fields, "node");
  return actors::list_key(topic, node == here ? "" : node);
}

void add_cursor(json::value& list, const std::string& here) {
  const auto& rows = list.at("data").as_array();
  auto& meta = list.at("meta").as_object();
  if (meta.at("hasnext").as_bool() && !rows.empty())
    meta["cursor"] = base::to_hex(row_key(rows.back(), here));
}

base::result<std::string> key_of_cursor(const std::string& cursor) {
  if (auto key = base::from_hex(cursor))
    return std::move(*key);
  return ops::invalid("the cursor is invalid; send meta.cursor of the previous "
                      "page, or no cursor for the first page");
}

bool node_reply::is_inconclusive() const {
  return status != state::dead && !result
         && (result.error().kind == base::error_kind::unavailable
             || result.error().kind == base::error_kind::internal);
}

operation_result merge_replies(operation_scope scope,
                               std::vector<node_reply>&& replies) {
  const bool lists = scope == operation_scope::list;
  // The first node alone lists what the shards store.
  if (lists && replies.front().is_inconclusive())
    return std::move(replies.front().result);
  json::array rows;
  json::array nodes;
  std::vector<json::object> meta;
  const auto& here = replies.front().node;
  std::string end;
  bool any = false;
  for (auto& reply : replies) {
    nodes.push_back(state_of(reply));
    if (!reply.result)
      continue;
    any = true;
    auto& value = *reply.result;
    if (scope == operation_scope::objects) {
      add_row(rows, std::move(value), reply.node);
      continue;
    }
    if (lists)
      meta.push_back(value.at("meta").as_object());
    if (lists && ends_early(value)) {
      const auto last = row_key(value.at("data").as_array().back(), here);
      end = end.empty() ? last : std::min(end, last);
    }
    for (auto& row : (lists ? value.as_object().at("data") : value).as_array())
      add_row(rows, std::move(row), reply.node);
  }
  if (!any)
    return std::move(replies.front().result);
  json::object merged;
  if (lists)
    merged["meta"] = meta_of(rows, meta, here, end);
  merged["data"] = std::move(rows);
  merged["nodes"] = std::move(nodes);
  return json::value(std::move(merged));
}

void drop_repeated_rows(json::value& merged) {
  auto& rows = merged.as_object().at("data").as_array();
  std::set<std::string> seen;
  json::array kept;
  for (auto& row : rows)
    if (seen.insert(json::serialize(row)).second)
      kept.push_back(std::move(row));
  rows = std::move(kept);
}

operation_result owner_reply(std::vector<node_reply>&& replies) {
  for (auto& reply : replies)
    if (reply.result)
      return with_node_name(std::move(reply.result), reply.node);
  // A refusal comes from the node that has the client.
  for (const auto& reply : replies)
    if (reply.status == node_reply::state::answered && !reply.is_inconclusive()
        && reply.result.error().kind != base::error_kind::not_found)
      return reply.result.error();
  auto error = replies.back().result.error();
  replies.pop_back();
  for (const auto& reply : replies)
    if (reply.is_inconclusive()) {
      error.kind = base::error_kind::unavailable;
      error.message += "\nnode " + server::printable(reply.node)
                       + " did not answer, so the result may be incomplete: "
                       + reply.result.error().message;
    }
  return error;
}

operation_result with_node_name(operation_result&& result,
                                const std::string& node) {
  if (result && result->is_object())
    result->get_object().emplace("node", node);
  return std::move(result);
}

bool has_nodes(const json::value& reply) {
  const auto* fields = reply.if_object();
  return fields != nullptr && fields->contains("nodes")
         && fields->contains("data") && fields->at("nodes").is_array();
}

} // namespace troupe::admin
