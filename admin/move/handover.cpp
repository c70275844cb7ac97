#include "admin/move/handover.hpp"

#include "actors/node.hpp"
#include "admin/move/move_operations.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "auth/tenant_name.hpp"
#include "base/parallel_loop.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/access/shared_access.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin::move {

namespace drivers = net::drivers;

namespace {

constexpr std::size_t handover_threads = 16;

std::vector<std::string> ids_of(const clients& all) {
  std::vector<std::string> ids;
  ids.reserve(all.size());
  for (const auto* client : all)
    ids.push_back(client->id);
  return ids;
}

/// Keeps the value, or fails the client unless a shard has failed them all.
template <class T>
void take_result(moved_client& client, base::result<T>& result, T& to) {
  if (result || result.error().kind == base::error_kind::unavailable)
    to = demand(std::move(result));
  else
    client.fail(result.error().message);
}

} // namespace

void moved_client::set_subscriptions(const boost::json::array& rows) {
  subscriptions.clear();
  for (const auto& one : rows) {
    const auto& row = one.as_object();
    const auto qos = std::min<std::uint64_t>(server::number_in(row, "qos"), 2);
    subscriptions.push_back(
      {server::text_in(row, "topic"), static_cast<protocol::qos>(qos)});
  }
}

void moved_client::resolve_subscriptions(listed_filters& filters) {
  for (const auto& one : subscriptions)
    filters.note_group(one.filter);
  std::set<std::string> seen;
  for (auto& one : subscriptions) {
    auto exact = filters.exact(id, one.filter);
    if (!exact)
      return fail(exact.error().message);
    if (!seen.insert(*exact).second)
      return fail("the other broker lists two of its subscriptions as "
                  + drivers::cited(one.filter) + "; end one of them");
    one.filter = std::move(*exact);
  }
}

void moved_client::fail(std::string why) {
  result = outcome::failed;
  error = std::move(why);
  remote.reset();
}

clients open_of(const clients& all,
                const std::function<bool(const moved_client&)>& condition) {
  clients found;
  for (auto* client : all)
    if (client->result == moved_client::outcome::open
        && (!condition || condition(*client)))
      found.push_back(client);
  return found;
}

message_list queue_of(const moved_client& client) {
  auto queue = client.record->kept;
  std::erase_if(queue, [](const auto& one) { return one.released; });
  queue.insert(queue.end(), client.backlog.begin(), client.backlog.end());
  return queue;
}

void locate(const operation_context& context, const clients& all,
            const std::optional<std::string>& disconnects) {
  auto found =
    demand(actors::find_sessions(context.node.shared(), ids_of(all)));
  std::map<std::string, moved_client*> connected;
  ops::visit_moved_clients visit{.disconnects = disconnects.has_value(),
                                 .tenant = disconnects.value_or("")};
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto& client = *all[i];
    client.here = std::move(found[i]);
    if (client.here.offline)
      client.tenant = client.here.offline->tenant;
    if (client.here.owner)
      connected[visit.devices.emplace_back(client.id)] = &client;
  }
  if (connected.empty())
    return;
  for (const auto& row : demand(ops::ask_active_nodes(context, visit)))
    if (const auto at = connected.find(server::text_in(row.as_object(), "id"));
        at != connected.end())
      at->second->tenant = server::text_in(row.as_object(), "tenant");
  if (disconnects)
    locate(context, all);
}

handover::handover(const operation_context& context, std::string tenant,
                   std::string groups)
  : context_{context},
    tenant_{std::move(tenant)},
    groups_{std::move(groups)} {
  const auto settings =
    context.services.runner->on_control([this](server::broker& broker) {
      rules_ = &broker.rules();
      accounts_ = &broker.shared_accounts();
      for (const auto& one : broker.node().known_listeners()) {
        has_own_listener_ = has_own_listener_ || one.of.tenant == tenant_;
        if (const auto& pattern = one.of.mountpoint; !pattern.empty())
          mountpoints_.push_back(pattern.substr(0, pattern.find("${")));
      }
      keeps_qos0_ = broker.settings().mqtt.offline_qos0;
      return broker.settings().move;
    });
  link_ = server::link_options_of(settings);
  if (!link_)
    throw drivers::misconfigured(
      "the configuration has no section [move], which names the other broker");
  barrier_.emplace(link_, *rules_);
  for (std::size_t i = 0; i < handover_threads; ++i)
    workers_.emplace_back(link_->api, rules_->stopping());
}

std::stop_token handover::stopping() const { return rules_->stopping(); }

void handover::each(const clients& all,
                    const std::function<void(moved_client&, worker&)>& step) {
  const auto open = open_of(all);
  std::atomic<std::size_t> next = 0;
  // Each client would wait for its own timeout at a broker that hangs.
  std::atomic<std::size_t> outages = 0;
  std::string outage;
  const auto work = [&](std::size_t thread) {
    auto& with = workers_[thread];
    for (auto i = next++; i < open.size() && outages < 2 * handover_threads;
         i = next++) {
      const auto tried = drivers::attempt([&] { step(*open[i], with); });
      if (tried.what == drivers::outcome::kind::done)
        continue;
      open[i]->fail(tried.reason);
      if (tried.what == drivers::outcome::kind::unavailable
          && ++outages == 2 * handover_threads)
        outage = tried.reason;
    }
    return true;
  };
  base::for_each_in_parallel(std::min(open.size(), handover_threads),
                             handover_threads, work);
  if (outages >= 2 * handover_threads)
    throw drivers::unavailable(outage);
}

void handover::look_up(const clients& all) {
  locate(context_, all);
  each(all, [this](moved_client& client, worker& with) {
    if (client.here.offline && client.tenant != tenant_)
      return client.fail("its session belongs to another tenant");
    client.there = demand(with.api.client(client.id));
  });
}

void handover::find_nodes() {
  for (const auto& row : demand(api().nodes())) {
    const auto name = server::text_in(row.as_object(), "node");
    if (const auto at = name.find('@'); at != std::string::npos)
      hosts_[name] = name.substr(at + 1);
  }
  if (hosts_.size() == 1) // The name of a single node often has 127.0.0.1.
    hosts_.clear();
}

void handover::check_logins() const {
  connect_own()->leave(true);
  for (const auto& node : hosts_)
    if (const auto tried =
          drivers::attempt([&] { connect_own(node.first)->leave(true); });
        tried.what != drivers::outcome::kind::done)
      throw drivers::misconfigured(
        "the node " + drivers::cited(node.first)
        + " of the other broker is not reachable at "
        + drivers::endpoint{node.second, link_->mqtt.server.port}.text() + ": "
        + tried.reason
        + "; open the link's listener there, or pause the clients' commands "
          "and add --any-node");
}

std::unique_ptr<remote_session>
handover::connect(const std::string& client_id, std::uint32_t expiry_s,
                  const std::string& node) const {
  const auto host = hosts_.find(node);
  return std::make_unique<remote_session>(
    context_.node.shared(), *link_, client_id, expiry_s,
    host == hosts_.end() ? std::string{} : host->second, rules_->stopping());
}

std::unique_ptr<remote_session>
handover::connect_own(const std::string& node) const {
  return connect(link_->mqtt.clientid_prefix + '-'
                   + rules::connectors::unique_name(),
                 0, node);
}

bool handover::is_foreign_user(std::string_view name) const {
  const auto user = accounts_->find_user(name);
  if (!user || user->tenant.empty())
    return user && !tenant_.empty() && !has_own_listener_;
  return user->tenant
         != (tenant_.empty() ? auth::head_office : std::string_view{tenant_});
}

bool handover::was_last_there(const moved_client& client) const {
  if (!client.there)
    return false;
  const auto user = server::text_in(*client.there, "username");
  return (user == "undefined" ? "" : user) == link_->mqtt.username;
}

void handover::wait_for_link(const clients& all, server::link_direction way) {
  if (!open_of(all).empty())
    wait_for_link(way);
}

base::result<void> handover::test_link(server::link_direction way) {
  return barrier_->wait(std::chrono::seconds{5}, rules_->stopping(), way);
}

void handover::wait_for_link(server::link_direction way) {
  // In parts, so that a shutdown does not wait for a minute.
  for (int parts = 12;;) {
    const auto waited = test_link(way);
    if (waited)
      return;
    if (--parts == 0 || context_.node.shared().no_more_questions.load())
      throw drivers::unavailable(waited.error().message);
  }
}

void handover::edit(
  const clients& all,
  const std::function<void(moved_client&, actors::session_edit&)>& fill) {
  // The messages of other clients wait for the log entries of one call.
  constexpr std::size_t call_bytes_max = std::size_t{2} << 20;
  const auto open = open_of(all);
  for (std::size_t next = 0; next < open.size();) {
    const auto first = next;
    std::vector<actors::session_edit> edits;
    for (std::size_t bytes = 0; next < open.size() && bytes < call_bytes_max;) {
      auto& client = *open[next++];
      auto& edit = edits.emplace_back();
      edit.client_id = client.id;
      edit.tenant = tenant_;
      edit.base = client.record;
      edit.expiry_interval = client.here.offline.value().expiry_interval;
      if (fill)
        fill(client, edit);
      bytes += edit.kept   ? bytes_of(*edit.kept)
               : edit.base ? bytes_of(edit.base->kept)
                           : client.here.offline->kept * 1'024;
    }
    auto stored =
      actors::edit_sessions(context_.node.shared(), std::move(edits));
    for (auto i = first; i < next; ++i)
      take_result(*open[i], stored[i - first], open[i]->record);
  }
}

void handover::read_backlogs(const clients& all) {
  const auto open = open_of(all);
  if (open.empty())
    return;
  std::vector<std::pair<std::string, actors::record_ptr>> sessions;
  for (const auto* client : open)
    sessions.emplace_back(client->id, client->record);
  auto read = actors::read_backlogs(context_.node.shared(), sessions);
  for (std::size_t i = 0; i < open.size(); ++i)
    take_result(*open[i], read[i], open[i]->backlog);
}

void handover::end_here(
  const clients& all, const std::string& reason,
  const std::function<message_list(moved_client&)>& take) {
  std::vector<rules::sinks::dead_letter> letters;
  for (auto* client : open_of(all))
    for (const auto& one : take(*client)) {
      letters.push_back({.kind = rules::sinks::dead_letter_kind::session,
                         .name = client->id,
                         .reason = reason,
                         .message = one.what.message});
      ++client->dead_letters;
    }
  if (!letters.empty())
    if (const auto stored =
          rules_->dead_letters().add(letters, rules_->stopping());
        !stored)
      throw drivers::unavailable(stored.error().message);
  edit(all,
       [](moved_client&, actors::session_edit& edit) { edit.ends = true; });
}

} // namespace troupe::admin::move
