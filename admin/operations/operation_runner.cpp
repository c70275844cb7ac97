#include "admin/operations/operation_runner.hpp"

#include "actors/operations/operations.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/peer_protocol.hpp"
#include "cluster/members/site_record.hpp"
#include "server/broker.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace {

constexpr std::size_t peer_threads_max = 64;
constexpr std::size_t peer_requests_max = 4'096;
/// How long standby nodes may take after all other nodes have replied.
constexpr std::chrono::milliseconds standby_reply_grace{500};

using pending_replies = std::future<std::vector<node_reply>>;

bool is_not_found(const operation_result& result) {
  return !result && result.error().kind == base::error_kind::not_found;
}

node_reply reply_of(server::membership::said&& message) {
  if (message.came) {
    if (auto result = decode_reply(message.text))
      return {std::move(message.node), std::move(*result)};
    message.text = "its reply is malformed; check that all nodes run the same "
                   "version";
  }
  return {std::move(message.node), ops::unavailable(std::move(message.text)),
          node_reply::state::silent};
}

pending_replies ask_peers(server::broker& broker,
                          boost::asio::io_context& control,
                          const std::vector<std::string>& nodes,
                          const std::string& message,
                          std::chrono::milliseconds timeout) {
  const auto replies =
    std::make_shared<std::promise<std::vector<node_reply>>>();
  auto future = replies->get_future();
  const auto receive = [replies](std::vector<server::membership::said> all) {
    std::vector<node_reply> decoded;
    decoded.reserve(all.size());
    for (auto& one : all)
      decoded.push_back(reply_of(std::move(one)));
    replies->set_value(std::move(decoded));
  };
  boost::asio::post(control, [&broker, nodes, timeout, receive, message] {
    if (!broker.stopping())
      return broker.cluster().ask(nodes, message, timeout, receive);
    std::vector<server::membership::said> unsent;
    unsent.reserve(nodes.size());
    for (const auto& name : nodes)
      unsent.push_back(
        {name, false, "the node that sent the request is stopping"});
    receive(std::move(unsent));
  });
  return future;
}

std::vector<node_reply>
await_both_sites(pending_replies active,
                 std::map<std::string, pending_replies>&& standby) {
  auto replies = active.get();
  const auto until = std::chrono::steady_clock::now() + standby_reply_grace;
  for (auto& [name, pending] : standby) {
    if (pending.wait_until(until) != std::future_status::ready) {
      replies.push_back({name, ops::unavailable("it did not answer in time"),
                         node_reply::state::silent});
      continue;
    }
    for (auto& reply : pending.get())
      replies.push_back(std::move(reply));
  }
  return replies;
}

} // namespace

operation_runner::operation_runner(server::broker& broker,
                                   boost::asio::io_context& control,
                                   node_services& services)
  : broker_(broker),
    control_(control),
    services_(services),
    peer_workers_(peer_threads_max, peer_requests_max) {}

actors::node& operation_runner::node() { return broker_.node(); }

bool operation_runner::lacks_quorum() { return node().shared().cut_off.load(); }

void operation_runner::log_error(std::string_view cause,
                                 const std::string& text) {
  broker_.log().error(cause, text);
}

void operation_runner::wait_for_control(const std::function<void()>& f) {
  // The control thread owns the promise, which it may still touch when this
  // thread wakes up.
  std::promise<void> done;
  auto finished = done.get_future();
  boost::asio::post(control_, [&f, done = std::move(done)]() mutable {
    f();
    done.set_value();
  });
  finished.get();
}

std::vector<std::string> operation_runner::other_nodes() {
  if (!node().shared().clustered())
    return {};
  return on_control(
    [](server::broker& broker) { return broker.cluster().others(); });
}

std::vector<std::string> operation_runner::node_names() {
  auto names = other_nodes();
  names.push_back(node().options().name);
  std::sort(names.begin(), names.end());
  return names;
}

std::set<std::string> operation_runner::standby_names() {
  std::set<std::string> names;
  if (node().shared().records.revision_of(cluster::members::site_record::key)
      == 0)
    return names;
  if (const auto view = on_control(
        [](server::broker& broker) { return broker.cluster().view(); }))
    for (const auto& member : view->nodes)
      if (member.is_standby && !member.here)
        names.insert(member.name);
  return names;
}

operation_result operation_runner::run_here(const operation& what,
                                            const std::string& caller,
                                            bool connected_only) {
  if (node().shared().no_more_questions.load())
    return ops::unavailable("the broker is stopping");
  const control_context context{{node(), services_, caller, connected_only},
                                broker_};
  const auto run_guarded = [&](server::broker&) -> operation_result {
    try {
      return what.run(context);
    } catch (const std::exception& failure) { // The storage layer throws.
      return base::error{base::error_kind::internal, failure.what()};
    }
  };
  auto result = what.needs_control_thread() ? on_control(run_guarded)
                                            : run_guarded(broker_);
  if (is_not_found(result)) {
    if (connected_only) // Another node has the client and writes the log line.
      return result;
    if (what.info().replicated && lacks_quorum())
      result = ops::unknown_without_majority();
  }
  if (!what.log_line().empty())
    broker_.log().audit(
      caller + ": " + what.log_line()
      + (result
           ? ""
           : "; it failed: " + server::shortened(result.error().message, 256)));
  return result;
}

std::future<std::vector<node_reply>>
operation_runner::send(const std::vector<std::string>& nodes,
                       const operation& what, const std::string& caller,
                       bool connected_only) {
  const auto message = encode_request(
    {what, caller + " on node " + node().options().name, connected_only});
  const auto timeout = what.info().changes ? change_timeout : read_timeout;
  // A request to one named node has its whole timeout.
  const auto standby =
    connected_only ? standby_names() : std::set<std::string>{};
  std::vector<std::string> active;
  std::map<std::string, pending_replies> from_standby;
  for (const auto& name : nodes)
    if (standby.contains(name))
      from_standby.emplace(
        name, ask_peers(broker_, control_, {name}, message, timeout));
    else
      active.push_back(name);
  auto from_active = ask_peers(broker_, control_, active, message, timeout);
  if (from_standby.empty())
    return from_active;
  return std::async(std::launch::deferred, await_both_sites,
                    std::move(from_active), std::move(from_standby));
}

std::vector<node_reply>
operation_runner::mark_dead(std::vector<node_reply> replies) {
  const auto is_silent = [](const node_reply& reply) {
    return reply.status == node_reply::state::silent;
  };
  // Without a quorum, this node would not learn that a dead node is back.
  if (std::none_of(replies.begin(), replies.end(), is_silent) || lacks_quorum())
    return replies;
  const auto view =
    on_control([](server::broker& broker) { return broker.cluster().view(); });
  if (!view)
    return replies;
  for (auto& reply : replies)
    for (const auto& member : view->nodes)
      if (is_silent(reply) && member.name == reply.node
          && (member.is_standby
              || !actors::operations(node()).may_have_clients(
                static_cast<std::uint32_t>(member.number))))
        reply.status = node_reply::state::dead;
  return replies;
}

operation_result operation_runner::run(const operation& what,
                                       const std::string& caller) {
  const bool spreads =
    what.info().everywhere || what.info().scope == operation_scope::owner;
  return spreads && !other_nodes().empty() ? run_on_all(what, caller)
                                           : run_here(what, caller, false);
}

operation_result operation_runner::run_on(const std::string& name,
                                          const operation& what,
                                          const std::string& caller) {
  if (name == node().options().name)
    return with_node_name(run_here(what, caller, false), name);
  auto names = other_nodes();
  if (std::find(names.begin(), names.end(), name) == names.end()) {
    names.insert(names.begin(), node().options().name);
    return ops::invalid("there is no node " + server::printable(name)
                        + "; there are: "
                        + boost::algorithm::join(names, ", "));
  }
  if (what.info().takes_long)
    return ops::invalid("this command takes too long to be forwarded to "
                        "another node; run it on node "
                        + name + " itself");
  auto replies = send({name}, what, caller, false).get();
  if (replies.empty())
    return ops::unavailable("node " + name + " has left the cluster");
  auto& reply = replies.front();
  if (reply.status != node_reply::state::answered)
    return ops::unavailable(
      "node " + name + " does not answer: " + reply.result.error().message);
  return with_node_name(std::move(reply.result), name);
}

operation_result operation_runner::run_on_all(const operation& what,
                                              const std::string& caller) {
  const auto scope = what.info().scope;
  if (scope == operation_scope::node)
    return ops::invalid(std::string{what.info().name}
                        + " runs on one node only");
  if (scope == operation_scope::shared)
    return run_here(what, caller, false);
  if (scope == operation_scope::owner)
    return run_on_owner(what, caller);
  auto merged = merge_replies(scope, gather(what, caller));
  if (merged && what.info().shares_rows)
    drop_repeated_rows(*merged);
  if (merged && scope == operation_scope::list)
    add_cursor(*merged, node().options().name);
  return merged;
}

std::vector<node_reply> operation_runner::gather(const operation& what,
                                                 const std::string& caller) {
  const auto others = other_nodes();
  std::future<std::vector<node_reply>> pending;
  if (!others.empty())
    pending = send(others, what, caller, true);
  std::vector<node_reply> replies;
  replies.push_back({node().options().name, run_here(what, caller, false)});
  if (pending.valid())
    for (auto& reply : mark_dead(pending.get()))
      replies.push_back(std::move(reply));
  return replies;
}

operation_result operation_runner::run_on_owner(const operation& what,
                                                const std::string& caller) {
  const auto& here = node().options().name;
  // A client of this node is served without waiting for any other node.
  if (auto local = run_here(what, caller, true); !is_not_found(local))
    return with_node_name(std::move(local), here);
  auto replies = mark_dead(send(other_nodes(), what, caller, true).get());
  const auto has_client = [](const node_reply& reply) {
    return reply.status == node_reply::state::answered
           && !reply.is_inconclusive() && !is_not_found(reply.result);
  };
  if (std::none_of(replies.begin(), replies.end(), has_client))
    replies.push_back({here, run_here(what, caller, false)});
  return owner_reply(std::move(replies));
}

void operation_runner::answer_peer(
  const std::string& message, const std::function<void(std::string)>& reply) {
  const auto accepted = peer_workers_.submit([this, message, reply] {
    const auto request = decode_request(message);
    auto text = encode_reply(request ? run_here(request->what, request->caller,
                                                request->connected_only)
                                     : operation_result{request.error()});
    boost::asio::post(control_, [reply, text = std::move(text)]() mutable {
      reply(std::move(text));
    });
  });
  if (!accepted)
    reply(encode_reply(accepted.error()));
}

} // namespace troupe::admin
