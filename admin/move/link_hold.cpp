#include "admin/move/link_hold.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/move/move_operations.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/features/moves.hpp"
#include "rules/sinks/delivery/connection_pool.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin::ops {

/// Calls a method of the link's `send_gate`. A node that runs the link returns
/// a row, with `done` and the pairs of shard and sequence that have `crossed`.
struct hold_link {
  static constexpr operation_traits traits{
    .name = "move hold", .scope = operation_scope::rows, .changes = true};
  std::string step{}; ///< `watch`, `close` or `open`
  std::string token{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(hold_link, (), (step, token))

operation_result hold_link::run(const operation_context& context) const {
  constexpr std::chrono::seconds lease{20};
  const auto plan =
    context.services.runner
      ->on_control([](server::broker& broker) { return &broker.rules(); })
      ->engine()
      .plan_of(std::string{server::link_rule_id}, {},
               std::string{server::link_id});
  boost::json::array rows;
  if (!plan || !plan->action->pool)
    return boost::json::value(std::move(rows));
  auto& gate = plan->action->pool->gate();
  bool is_done = true;
  boost::json::array crossed;
  if (step == "watch")
    gate.watch(plan->id, token);
  else if (step == "open")
    is_done = gate.open(token);
  else if (const auto taken = gate.close(token, lease))
    for (const auto& [shard, sequence] : *taken)
      crossed.push_back(
        boost::json::object{{"shard", shard}, {"sequence", sequence}});
  else
    is_done = false;
  rows.push_back(boost::json::object{{"done", is_done}, {"crossed", crossed}});
  return boost::json::value(std::move(rows));
}

operation_list link_hold_operations() { return entries_of<hold_link>; }

} // namespace troupe::admin::ops

namespace troupe::admin::move {

link_hold::link_hold(const handover& batch)
  : batch_{&batch},
    token_{rules::connectors::unique_name()} {
  if (actors::has_feature(batch.context().node.shared(),
                          base::features::link_holds))
    nodes_ = demand(ops::ask_active_nodes(batch.context(),
                                          ops::hold_link{"watch", token_}))
               .size();
}

link_hold::~link_hold() {
  if (is_closed_)
    net::drivers::attempt([this] { end(); });
}

std::optional<boost::json::array>
link_hold::ask(const std::string& step) const {
  auto rows = demand(
    ops::ask_active_nodes(batch_->context(), ops::hold_link{step, token_}));
  // A node that has died took with it how far it had got.
  if (rows.size() != nodes_ || std::ranges::any_of(rows, [](const auto& row) {
        return row.at("done") != true;
      }))
    return std::nullopt;
  return rows;
}

bool link_hold::begin(const clients& all) {
  is_closed_ = nodes_ != 0;
  const auto rows = is_closed_ ? ask("close") : std::nullopt;
  if (!rows)
    return false;
  auto& crossed = crossed_.emplace();
  const auto add = [&crossed](std::uint64_t shard, std::uint64_t sequence) {
    auto& latest = crossed[static_cast<std::uint16_t>(shard)];
    latest = std::max(latest, sequence);
  };
  for (const auto* client : open_of(all))
    for (const auto& one : client->backlog)
      add(one.what.position.shard, one.what.position.sequence);
  for (const auto& row : *rows)
    for (const auto& at : row.at("crossed").as_array())
      add(server::number_in(at.as_object(), "shard"),
          server::number_in(at.as_object(), "sequence"));
  return true;
}

void link_hold::end() {
  if (std::exchange(is_closed_, false) && !ask("open"))
    crossed_.reset();
}

bool link_hold::holds(const shard::kept_message& one) const {
  if (!crossed_)
    return false;
  const auto& message = *one.what.message;
  const auto& link = batch_->link();
  const auto latest = crossed_->find(one.what.position.shard);
  const bool is_from_there =
    rules::connectors::user_property(message.properties(),
                                     rules::connectors::origin_name)
    == link.mqtt.origin;
  // The link sends a message of QoS 0 without its position.
  return is_linked(link, message.topic()) && !is_from_there
         && message.qos() != protocol::qos::at_most_once
         && (latest == crossed_->end()
             || latest->second < one.what.position.sequence);
}

} // namespace troupe::admin::move
