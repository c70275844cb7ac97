#include "admin/move/remote_nodes.hpp"

#include "base/background_task.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin::move {

using rules::connectors::emqx_api;

remote_nodes::remote_nodes(const handover& batch) : batch_{batch} {
  emqx_api api{batch.link().api, batch.stopping()};
  for (const auto& row : demand(api.nodes()))
    names_.push_back(server::text_in(row.as_object(), "node"));
  if (names_.size() == 1)
    names_.clear();
}

std::string remote_nodes::node_of(const std::string& client_id,
                                  emqx_api& api) const {
  using namespace std::chrono_literals;
  if (names_.empty())
    return {};
  // The tables of EMQX follow a login with a delay.
  const net::drivers::patience limit{5s, batch_.stopping()};
  for (auto pause = 1ms; !limit.over(); pause *= 2) {
    const auto rows =
      demand(api.rows("/clients/" + net::drivers::percent_encoded(client_id)));
    if (rows.size() == 1
        && server::text_in(rows[0].as_object(), "connected") == "true")
      return server::text_in(rows[0].as_object(), "node");
    base::sleep_for(pause, limit.stop);
  }
  throw net::drivers::rejected(
    "the other broker's API does not show its session; check that the listener "
    "of move.server leaves client IDs as they are");
}

std::unique_ptr<remote_session>
remote_nodes::take_publisher(const std::string& node, emqx_api& api) {
  // With `--any-node`, the load balancer chooses the node of each connection.
  for (auto tries = 8 * names_.size() + 1; tries != 0; --tries) {
    if (const std::lock_guard lock(mutex_); auto idle = idle_.extract(node))
      return std::move(idle.mapped());
    const auto id = batch_.link().mqtt.clientid_prefix + '-'
                    + rules::connectors::unique_name();
    auto made = batch_.connect(id, 0, node);
    const auto found = node_of(id, api);
    if (found == node)
      return made;
    const std::lock_guard lock(mutex_);
    idle_.emplace(found, std::move(made));
  }
  throw net::drivers::rejected(
    "no connection through move.server reaches the node "
    + net::drivers::cited(node)
    + ", which has its session; open the link's listener there, and leave out "
      "--any-node");
}

void remote_nodes::publish(const std::string& node,
                           const message_list& messages, emqx_api& api) {
  auto publisher = take_publisher(node, api);
  for (const auto& one : messages)
    publisher->publish(one);
  const std::lock_guard lock(mutex_);
  idle_.emplace(node, std::move(publisher));
}

void remote_nodes::await_routes() const {
  // The marker must not use a device's session, in which a late one would stay.
  std::vector<std::unique_ptr<remote_session>> all;
  all.reserve(names_.size());
  for (const auto& name : names_)
    all.push_back(batch_.connect_own(name));
  for (const auto& subscriber : all)
    for (const auto& publisher : all)
      if (publisher != subscriber)
        publisher->await_routes(*subscriber);
}

} // namespace troupe::admin::move
