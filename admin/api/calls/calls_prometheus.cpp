// Metrics for Prometheus, on the pages that EMQX has them on.

#include "actors/node.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/metrics_audience.hpp"
#include "admin/api/prometheus_page.hpp"
#include "admin/operations/node/node_reports.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace prometheus_routes {

using mode = prometheus_page::mode;
using server::emqx_page;

mode mode_of(const api_request& request) {
  const auto& name = request.parameter("mode");
  return name == "all_nodes_aggregated"     ? mode::sums
         : name == "all_nodes_unaggregated" ? mode::by_node
                                            : mode::one_node;
}

std::string as_text(const prometheus_page& page, const json::array& missing) {
  std::string text;
  for (const auto& x : missing)
    text +=
      "# node " + server::text_in(x.as_object(), "node") + " did not answer\n";
  for (const auto& [name, family] : page.families()) {
    text += family.comments;
    for (const auto& x : family.samples)
      text += x.series + ' ' + server::print(x.value) + '\n';
  }
  return text;
}

json::value as_json(const prometheus_page& page, const json::array& missing) {
  json::object all;
  for (const auto& [name, family] : page.families())
    for (const auto& x : family.samples)
      all[x.series] = x.value;
  if (!missing.empty())
    all["missing"] = missing;
  return all;
}

template <emqx_page Page>
api_result show_metrics(api_server& api, const api_request& request) {
  const auto how = mode_of(request);
  auto said = ask_node_or_all(
    api, request, ops::node_report{ops::report_kind::prometheus},
    how == mode::one_node ? api.node().options().name : "");
  if (said.failure)
    return to_api(*said.failure);
  const metrics_audience audience{request.who};
  prometheus_page page{how, Page};
  for (const auto& x : said.rows)
    page.add(server::text_in(x.as_object(), "node"),
             audience.filter(server::text_in(x.as_object(), "text")));
  if (request.wants_json)
    return as_json(page, said.missing);
  return api_result::bytes("text/plain; version=0.0.4; charset=utf-8",
                           as_text(page, said.missing));
}

constexpr api_field parameters[] = {
  text("mode", "node, the default, reports this node; all_nodes_aggregated "
               "adds up the counters and clients of all nodes; "
               "all_nodes_unaggregated reports each node under the label node")
    .one_of("node|all_nodes_aggregated|all_nodes_unaggregated")};
constexpr api_outcome outcomes[] = {api_outcome{
  200,
  "The metrics in the Prometheus text format, or as numbers by name with "
  "Accept: application/json.",
  any({}, "")}
                                      .sent_as("text/plain")};

constexpr api_call page(std::string_view path, std::string_view summary,
                        api_patient answer) {
  return {.method = api_method::get,
          .path = path,
          .summary = summary,
          .access = api_access::read,
          .answer = answer,
          .parameters = parameters,
          .outcomes = outcomes,
          .is_scraped = true};
}

/// Jobs that were written for EMQX would be down without these pages.
constexpr std::string_view empty =
  "Return an empty page, so that scrape jobs written for EMQX stay up";
constexpr api_patient show_nothing = &show_metrics<emqx_page::other>;

constexpr api_call calls[] = {
  page("/prometheus/stats", "Show all metrics",
       &show_metrics<emqx_page::stats>),
  page("/prometheus/auth",
       "Show the metrics of authentication and authorization",
       &show_metrics<emqx_page::auth>),
  page("/prometheus/data_integration",
       "Show the metrics of rules, actions, sources and connectors",
       &show_metrics<emqx_page::data_integration>),
  page("/prometheus/schema_validation",
       "Show the metrics of schema validations",
       &show_metrics<emqx_page::schema_validation>),
  page("/prometheus/message_transformation", empty, show_nothing),
  page("/prometheus/namespaced_stats", empty, show_nothing),
  page("/prometheus/topic_metrics", empty, show_nothing),
};

} // namespace prometheus_routes
} // namespace

std::span<const api_call> prometheus_calls() {
  return prometheus_routes::calls;
}

} // namespace troupe::admin
