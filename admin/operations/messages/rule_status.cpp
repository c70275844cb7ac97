#include "admin/operations/messages/rule_status.hpp"

#include "actors/node.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "cluster/members/cluster_view.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "shard/command.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

json::value rule_status_rows(const rules::sinks::figures& now) {
  json::array rows;
  for (const auto& x : now.rows) {
    json::object numbers;
    for (const auto& [name, value] : x.numbers)
      numbers[name] = server::number_of(value);
    rows.push_back(
      json::object{{"kind", name_of(x.of)},
                   {"id", x.id},
                   {"revision", x.revision},
                   {"status", x.status},
                   {"reason", server::printable(x.reason)},
                   {"last_failure", server::printable(x.last_failure)},
                   {"metrics", std::move(numbers)}});
  }
  return rows;
}

/// Adds `runs_on` to each source that another node runs, if that node is known.
void add_source_nodes(const control_context& context, json::array& rows) {
  std::optional<cluster::members::cluster_view> seen;
  for (auto& one : rows) {
    auto& row = one.as_object();
    if (server::text_in(row, "kind") != "source"
        || !server::text_in(row, "status").empty())
      continue;
    if (!seen)
      seen = context.broker.cluster().view();
    if (!seen)
      return;
    const auto* group = seen->find_shard(shard::shard_of(
      server::text_in(row, "id"), context.node.shared().shard_count()));
    const auto* leader = group != nullptr ? seen->find(group->leader) : nullptr;
    if (leader != nullptr && !leader->here)
      row["runs_on"] = leader->name;
  }
}

} // namespace

operation_result list_rules::run(const control_context& context) const {
  auto rows = rule_status_rows(*context.broker.rules().engine().look());
  add_source_nodes(context, rows.as_array());
  return rows;
}

operation_result show_rule::run(const control_context& context) const {
  return rule_status_rows(*context.broker.rules().engine().look(kind, id));
}

operation_result reset_rule_metrics::run(const control_context& context) const {
  auto& service = context.broker.rules();
  for (const auto subject : rules::sinks::all_subjects)
    if (name_of(subject) == kind && service.catalog().find(subject, id)) {
      service.engine().reset(subject, id);
      return json::value{{"kind", kind}, {"id", id}};
    }
  return not_found("there is no " + server::printable(kind + ' ' + id)
                   + ": see troupe ctl rules list");
}

std::string reset_rule_metrics::log_text() const {
  return log_word(kind) + ' ' + log_word(id);
}

operation_list rule_operations() {
  return entries_of<list_rules, show_rule, reset_rule_metrics>;
}

} // namespace troupe::admin::ops
