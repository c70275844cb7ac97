#include "admin/operations/node/troubles.hpp"

#include "actors/clients/groups/member_watch.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/operations.hpp"
#include "actors/shards/reactor.hpp"
#include "server/monitoring/log.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "shard/sink_names.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t queued_least = 100;
constexpr std::chrono::milliseconds blocked_least{1'000};
constexpr std::size_t each_reactor = 1'000; ///< clients that are listed
constexpr std::size_t found_max = 1'000;    ///< rows that are kept
/// The control thread waits, so a shard that takes longer is left out.
constexpr std::chrono::milliseconds backlog_timeout{300};

/// What is known of a client.
struct entry {
  json::object row;
  std::vector<trouble_reason> reasons;
};

json::object row_of(const std::string& client, const std::string& node) {
  return {{"clientid", client},
          {"node", node},
          {"username", nullptr},
          {"ip_address", nullptr},
          {"connected", false}};
}

void describe(json::object& row, const actors::client_info& x) {
  row["connected"] = true;
  if (!x.user_name.empty())
    row["username"] = x.user_name;
  row["ip_address"] = x.peer.substr(0, x.peer.rfind(':'));
}

struct refusal_cause {
  std::string_view name;
  std::string_view advice;
};

refusal_cause cause_of(const server::recent_refusals::refusal& x) {
  using enum protocol::reason_code;
  switch (protocol::reason_code{x.reason}) {
  case bad_user_name_or_password:
  case bad_authentication_method:
  case not_authorized:
    return {"credentials",
            "Check the client's user name, password and certificate"};
  case banned:
    return {"banned", "Lift the ban, or wait until it ends"};
  case use_another_server:
  case server_unavailable:
  case server_busy:
    return {"unavailable",
            "The client is not at fault. Check the node and its back ends, or "
            "connect the client to another node"};
  case quota_exceeded:
  case connection_rate_exceeded:
    return {"limit", "Raise the limit, or connect fewer clients"};
  default:
    return {"other", "Correct what the client sends in its CONNECT packet"};
  }
}

trouble_reason reason_of_denial(const server::recent_refusals::refusal& x) {
  return {"denied",
          x.times,
          x.why + ": " + x.topic,
          "Correct the client's topic, or add an ACL rule that allows it",
          static_cast<double>(x.times),
          denial_details(x)};
}

void add_refusal(entry& to, const server::recent_refusals::refusal& x,
                 actors::node& of) {
  const auto live = actors::operations(of).client(x.client_id);
  if (live && std::chrono::steady_clock::now() - live->connected_for >= x.at)
    return; // it has got in since
  to.row["connected"] = live.has_value();
  if (!x.user_name.empty())
    to.row["username"] = x.user_name;
  to.row["ip_address"] = x.peer.substr(0, x.peer.rfind(':'));
  to.reasons.push_back({"login", x.times, x.why, cause_of(x).advice,
                        static_cast<double>(x.times), refusal_details(x)});
}

trouble_reason reason_of(const actors::hung_member& x) {
  const auto ms = static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(x.waited).count());
  return {"slow", ms,
          "the client has not acknowledged a message of " + x.subscription
            + " for " + server::print_duration(ms / 1'000),
          "Restart or kick the client, so that other members get its messages",
          static_cast<double>(ms)};
}

json::object finished(entry&& x) {
  std::sort(x.reasons.begin(), x.reasons.end(),
            [](const auto& a, const auto& b) { return a.weight > b.weight; });
  json::array reasons;
  for (auto& one : x.reasons) {
    one.details.insert({{"kind", one.kind},
                        {"value", one.value},
                        {"text", one.text},
                        {"advice", one.advice}});
    reasons.push_back(std::move(one.details));
  }
  x.row["reasons"] = std::move(reasons);
  return std::move(x.row);
}

} // namespace

json::object refusal_details(const server::recent_refusals::refusal& x) {
  return {{"authenticator", text_or_null(x.by)}, {"cause", cause_of(x).name}};
}

json::object denial_details(const server::recent_refusals::refusal& x) {
  return {{"action", x.is_publish ? "publish" : "subscribe"},
          {"topic", x.topic},
          {"source", text_or_null(x.by)},
          {"rule", text_or_null(x.rule)}};
}

std::vector<trouble_reason> reasons_of(const actors::client_info& x,
                                       std::size_t queue_max) {
  std::vector<trouble_reason> all;
  const auto queued = static_cast<double>(x.queued);
  if (queue_max != 0 && x.queued >= queue_max)
    all.push_back({"drops", x.queued,
                   "the client's queue is full with " + std::to_string(x.queued)
                     + " messages, so new messages are dropped",
                   "Make the client read faster or subscribe to fewer topics, "
                   "or use a shared subscription ($share)",
                   1e9 + queued});
  else if (x.queued >= queued_least)
    all.push_back(
      {"backlog", x.queued,
       std::to_string(x.queued) + " messages are waiting for this client",
       "The client acknowledges messages more slowly than they arrive. Check "
       "its processing and max_inflight",
       queued});
  if (x.blocked_for >= blocked_least) {
    const auto ms = static_cast<std::uint64_t>(x.blocked_for.count());
    all.push_back({"slow", ms,
                   "the client has not read from its connection for "
                     + server::print_duration(ms / 1'000),
                   "Check the client's network. The client is disconnected "
                   "after send_timeout",
                   static_cast<double>(ms)});
  }
  return all;
}

double weight_of(const json::object& row) {
  const auto& reasons = row.at("reasons").as_array();
  if (reasons.empty())
    return 0;
  const auto& worst = reasons.front().as_object();
  const auto value = static_cast<double>(server::number_in(worst, "value"));
  const auto kind = server::text_in(worst, "kind");
  return kind == "drops" || kind == "refused" ? 1e9 + value : value;
}

json::array troubles::find(actors::node& of, const server::log_writer& log,
                           std::size_t most) {
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (at_ != std::chrono::steady_clock::time_point{} && now < at_ + fresh) {
    auto all = found_;
    all.resize(std::min(all.size(), most));
    return all;
  }
  const auto& node = of.options().name;
  std::map<std::string, entry> all;
  for (const auto& x : actors::operations(of).behind(
         queued_least, blocked_least, each_reactor)) {
    auto& to = all[x.client_id];
    to.row = row_of(x.client_id, node);
    describe(to.row, x);
    to.reasons = reasons_of(x, of.options().mqtt.max_mqueue_len.value_or(0));
  }
  const auto known = [&](const std::string& client) -> entry& {
    auto& to = all[client];
    if (to.row.empty())
      to.row = row_of(client, node);
    return to;
  };
  // Sessions whose client is away, as of the last sweep.
  const auto backlogs = actors::find_backlogs(
    of.shared(), {actors::freshness::recent, backlog_timeout});
  for (const auto& x : backlogs.rows) {
    if (x.client_id.empty() || x.messages < queued_least
        || shard::is_sink_holder(x.client_id))
      continue;
    const auto count = std::to_string(x.messages);
    auto& to = known(x.client_id).reasons;
    if (x.refused)
      to.push_back(
        {"refused", x.messages,
         count
           + " messages are stored for this client, and no more are accepted",
         "Reconnect the client, or end its session with DELETE "
         "/clients/{clientid}",
         1e9 + static_cast<double>(x.messages)});
    else
      to.push_back(
        {"backlog", x.messages,
         count + " stored messages are waiting for this client",
         "Reconnect the client, or end its session if it will not return",
         static_cast<double>(x.messages)});
  }
  const auto described = [&](const std::string& client) -> entry& {
    auto& to = known(client);
    if (!to.row.at("connected").as_bool())
      if (const auto live = actors::operations(of).client(client))
        describe(to.row, *live);
    return to;
  };
  for (const auto& reactor : of.shared().reactors)
    for (const auto& x : reactor->members().hung())
      described(x.client_id).reasons.push_back(reason_of(x));
  for (const auto& x : of.slow_subscribers()) {
    const auto ms = static_cast<std::uint64_t>(x.took.count());
    described(x.client_id)
      .reasons.push_back({"slow", ms,
                          "the client took " + std::to_string(ms)
                            + " ms to acknowledge a message",
                          "Check the client's network, and what it does before "
                          "it acknowledges a "
                          "message",
                          static_cast<double>(ms)});
  }
  std::size_t flapping = 0;
  of.admission().bans()->for_each([&](const auth::ban& x) {
    if (x.as == auth::ban_kind::clientid && x.by.starts_with("flapping")
        && ++flapping <= found_max)
      known(x.who).reasons.push_back(
        {"flapping", 1, "the client was banned for reconnecting too often",
         "Two devices may use the same client ID, or the network may be "
         "unstable",
         1e6});
  });
  for (const auto& x : log.refusals().latest(now))
    add_refusal(known(x.client_id), x, of);
  for (const auto& x : log.denials().latest(now))
    described(x.client_id).reasons.push_back(reason_of_denial(x));
  std::vector<entry> rows;
  for (auto& [client, x] : all)
    if (!x.reasons.empty())
      rows.push_back(std::move(x));
  found_.clear();
  for (auto& x : rows)
    found_.push_back(finished(std::move(x)));
  std::stable_sort(found_.begin(), found_.end(),
                   [](const json::value& a, const json::value& b) {
                     return weight_of(a.as_object()) > weight_of(b.as_object());
                   });
  found_.resize(std::min(found_.size(), found_max));
  at_ = now;
  auto first = found_;
  first.resize(std::min(first.size(), most));
  return first;
}

} // namespace troupe::admin
