#include "admin/ctl/ctl_rules.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// A batch that the target has not acknowledged is still waiting.
std::string waiting_cell(const json::object& metrics) {
  if (!metrics.contains("queuing"))
    return {};
  return std::to_string(server::number_in(metrics, "queuing")
                        + server::number_in(metrics, "inflight"));
}

std::string lag_cell(const json::object& metrics) {
  const auto* seconds = metrics.if_contains("lag_seconds");
  if (seconds == nullptr)
    return {};
  return server::print_duration(
    static_cast<std::uint64_t>(seconds->to_number<double>()));
}

/// For a source that this node does not run, and therefore has no status for.
std::vector<std::string> cells_of_remote_source(const json::object& row) {
  const auto node = server::text_in(row, "runs_on");
  auto note = (node.empty() ? "another node" : "node " + node)
              + " runs it; --all-nodes shows its status";
  if (const auto reason = server::text_in(row, "reason"); !reason.empty())
    note += "; " + reason;
  return {"source", server::text_in(row, "id"), "elsewhere", "", "", "", "",
          note};
}

} // namespace

std::string print_rules(const json::value& answer) {
  server::table rows(
    {"kind", "id", "status", "matched", "failed", "waiting", "lag", ""});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    if (x.at("kind") == "source" && server::text_in(x, "status").empty()) {
      rows.add(cells_of_remote_source(x));
      continue;
    }
    const auto& numbers = x.at("metrics").as_object();
    rows.add(
      {server::text_in(x, "kind"), server::text_in(x, "id"),
       server::text_in(x, "status"), server::text_in(numbers, "matched"),
       server::text_in(numbers,
                       x.at("kind") == "rule" ? "failed.exception" : "failed"),
       waiting_cell(numbers), lag_cell(numbers), server::text_in(x, "reason")});
  }
  if (answer.as_array().empty())
    return rows.text();
  return rows.text()
         + "matched, failed, waiting and lag are per node; --all-nodes shows "
           "each node of a cluster\n";
}

std::string print_rules_reset(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "kind") + ' ' + server::text_in(x, "id")
         + ": the counters were reset\n";
}

} // namespace troupe::admin
