#include "admin/operations/node_replies.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>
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

/// The name that a list is sorted by.
std::string name_in(const json::value& row) {
  const auto& x = row.as_object();
  return x.contains("clientid")
           ? server::text_in(x, "clientid") + server::text_in(x, "topic")
           : server::text_in(x, "topic");
}

/// What all lists say behind their rows.
json::object meta_of(json::array& rows, const std::vector<json::object>& all) {
  std::uint64_t limit = 0;
  std::uint64_t count = 0;
  bool more = false;
  bool counted = true;
  for (const auto& x : all) {
    limit = std::max(limit, server::number_in(x, "limit"));
    count += server::number_in(x, "count");
    counted = counted && x.contains("count");
    more = more || x.at("hasnext").as_bool();
  }
  std::stable_sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) {
    return name_in(a) < name_in(b);
  });
  if (rows.size() > limit) {
    rows.resize(limit);
    more = true;
  }
  json::object made{{"limit", limit}, {"hasnext", more}};
  if (counted)
    made["count"] = count;
  return made;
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
    for (auto& row : (lists ? value.as_object().at("data") : value).as_array())
      add_row(rows, std::move(row), reply.node);
  }
  if (!any)
    return std::move(replies.front().result);
  json::object merged;
  if (lists)
    merged["meta"] = meta_of(rows, meta);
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
