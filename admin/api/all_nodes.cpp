#include "admin/api/all_nodes.hpp"

#include "actors/node.hpp"
#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

std::vector<std::string> node_names(api_server& api) {
  return api.runner().node_names();
}

namespace {

void add_rows(node_rows& to, json::value&& reply, const std::string& node) {
  if (reply.is_object() && reply.get_object().contains("data"))
    to.rows = std::move(reply.get_object()["data"].as_array());
  else if (reply.is_array())
    to.rows = std::move(reply.get_array());
  else
    to.rows.push_back(std::move(reply));
  for (auto& row : to.rows)
    if (auto* fields = row.if_object())
      fields->emplace("node", node);
}

void note_missing(node_rows& to, const std::vector<node_reply>& replies) {
  for (const auto& reply : replies) {
    if (reply.is_inconclusive())
      to.inconclusive = reply.node;
    if (reply.is_inconclusive() || reply.status == node_reply::state::dead)
      to.missing.push_back(json::object{
        {"node", reply.node}, {"reason", reply.result.error().message}});
  }
}

} // namespace

base::result<list_part> ask_for_part(api_server& api, const api_request& by,
                                     const operation& what, node_rows& about) {
  auto replies = api.runner().gather(what, caller_of(by));
  note_missing(about, replies);
  auto merged = merge_replies(operation_scope::list, std::move(replies));
  if (!merged)
    return merged.error();
  const auto& meta = merged->at("meta").as_object();
  list_part part{.is_estimate = meta.contains("count_estimated"),
                 .missing = about.missing};
  if (meta.contains("count"))
    part.count = server::number_in(meta, "count");
  for (auto& row : merged->at("data").as_array()) {
    auto key = row_key(row, api.node().options().name);
    part.rows.emplace_back(std::move(key), std::move(row));
  }
  if (meta.at("hasnext").as_bool() && !part.rows.empty())
    part.next = part.rows.back().first;
  return part;
}

node_rows ask_all(api_server& api, const api_request& by,
                  const operation& what) {
  node_rows all;
  auto replies = api.runner().gather(what, caller_of(by));
  note_missing(all, replies);
  auto merged = replies.size() == 1
                  ? std::move(replies.front().result)
                  : merge_replies(what.info().scope, std::move(replies));
  if (merged)
    add_rows(all, std::move(*merged), api.node().options().name);
  else
    all.failure = merged.error();
  return all;
}

node_rows ask_node_or_all(api_server& api, const api_request& by,
                          const operation& what, const std::string& node) {
  if (node.empty())
    return ask_all(api, by, what);
  node_rows one;
  if (auto reply = api.run_on(node, by, what))
    add_rows(one, std::move(*reply), node);
  else
    one.failure = reply.error();
  return one;
}

base::error absent_from(const node_rows& rows, std::string message) {
  if (rows.inconclusive.empty())
    return ops::not_found(std::move(message));
  return ops::unavailable(
    "node " + rows.inconclusive
    + " did not answer, so the result is not known; try again later");
}

api_result naming_missing(api_result answer, const node_rows& of) {
  std::string names;
  for (const auto& x : of.missing)
    names +=
      (names.empty() ? "" : ", ") + server::text_in(x.as_object(), "node");
  if (!names.empty())
    answer.headers.emplace_back("Troupe-Missing-Nodes", std::move(names));
  return answer;
}

api_result page_of_all(node_rows&& all, const api_request& request) {
  if (all.failure)
    return to_api(*all.failure);
  auto made = api_page(std::move(all.rows), request);
  if (!all.missing.empty())
    made.as_object()["meta"].as_object()["missing"] = std::move(all.missing);
  return made;
}

} // namespace troupe::admin
