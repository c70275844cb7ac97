#include "net/drivers/redis_router.hpp"

#include "net/drivers/redis_slots.hpp"

namespace troupe::net::drivers {
namespace {

using redis_topology = redis_options::topology;

constexpr std::chrono::seconds sentinel_interval{1};
constexpr std::chrono::seconds sentinel_retry_interval{5};

/// @throws failure  unless the reply is an array of at least `least` items.
std::span<redisReply* const> redis_items(const redisReply& reply,
                                         std::size_t least) {
  if (reply.type != REDIS_REPLY_ARRAY || reply.elements < least)
    throw misconfigured("the server's answer does not fit redis_type");
  return {reply.element, reply.elements};
}

/// Empty unless the reply is a text or an integer.
std::string redis_word(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_INTEGER)
    return std::to_string(reply.integer);
  return reply.type == REDIS_REPLY_STRING ? std::string{reply.str, reply.len}
                                          : std::string{};
}

/// Reads an array that begins with a host and a port.
/// @param from  the server that has sent it. A missing host is its host.
endpoint redis_address(const redisReply& reply, const endpoint& from) {
  const auto items = redis_items(reply, 2);
  auto host = redis_word(*items[0]);
  if (host.empty())
    host = from.host;
  if (host.find(':') != std::string::npos)
    host = '[' + host + ']';
  try {
    return parse_endpoint(host + ':' + redis_word(*items[1]), 0, "");
  } catch (const bad_setting&) {
    throw unavailable(from.text() + " names the unusable address "
                      + cited(host + ':' + redis_word(*items[1])));
  }
}

/// A Sentinel that is cut off from the others still names the former primary.
/// A user who may not ask for the role gets an error, which is ignored.
void demand_redis_primary(redis_client& client, const patience& limit) {
  client.add({"ROLE"});
  const auto role = client.next_reply(limit);
  if (!error_of(*role) && redis_word(*redis_items(*role, 1)[0]) != "master")
    throw unavailable("the server that Sentinel names is not the primary");
}

} // namespace

redis_router::redis_router(const redis_options& options, const patience& limit,
                           client_use set_up)
  : options_{options},
    set_up_{std::move(set_up)} {
  const auto seeds = options.seeds->in_order();
  if (options.type == redis_topology::single) {
    set_ranges({{0, redis_slot_count - 1, seeds.front()}});
    with_server(seeds.front(), limit, [](redis_client&, const patience&) {});
    return;
  }
  auto left = std::ssize(seeds);
  auto worst = outcome::kind::unavailable;
  std::string reasons;
  for (const auto& seed : seeds) {
    // A large cluster must not leave too little time for its first node.
    const auto share = limit.share(std::min<std::ptrdiff_t>(left--, 4));
    try {
      if (options.type == redis_topology::cluster) {
        read_slots(seed, share);
      } else {
        sentinel_.reset();
        ask_sentinel(seed, share);
        with_server(ranges_.front().primary, share, demand_redis_primary);
      }
      options.seeds->answered(seed);
      return;
    } catch (const failure& failed) {
      reasons.append(reasons.empty() ? "" : "; ")
        .append(seed.text() + ": " + failed.what());
      if (failed.kind != outcome::kind::unavailable)
        worst = failed.kind;
    }
  }
  throw failure{worst, reasons};
}

void redis_router::ask_sentinel(const endpoint& server, const patience& limit) {
  if (!sentinel_)
    sentinel_.emplace(server, options_.sentinel_account, options_.tls, limit);
  sentinel_->add(
    {"SENTINEL", "get-master-addr-by-name", options_.primary_name});
  const auto reply = sentinel_->next_success(limit);
  if (reply->type == REDIS_REPLY_NIL)
    throw misconfigured("the Sentinel monitors no primary named "
                        + cited(options_.primary_name));
  set_ranges({{0, redis_slot_count - 1, redis_address(*reply, server)}});
  next_sentinel_query_ = std::chrono::steady_clock::now() + sentinel_interval;
}

// A replaced primary keeps answering until Sentinel demotes it, and what it
// accepts meanwhile is lost. Without a Sentinel, the known primary stays in
// use.
void redis_router::follow_sentinel(const patience& limit) {
  const auto now = std::chrono::steady_clock::now();
  if (options_.type != redis_topology::sentinel || now < next_sentinel_query_)
    return;
  const auto seeds = options_.seeds->in_order();
  auto share = limit.share(4);
  share.deadline = std::min(share.deadline, now + std::chrono::seconds{1});
  try {
    ask_sentinel(seeds[sentinel_failures_ % seeds.size()], share);
  } catch (const failure&) {
    sentinel_.reset();
    ++sentinel_failures_;
    next_sentinel_query_ = now + sentinel_retry_interval;
  }
}

void redis_router::read_slots(const endpoint& node, const patience& limit) {
  std::vector<slot_range> ranges;
  with_server(node, limit, [&](redis_client& client, const patience&) {
    client.add({"CLUSTER", "SLOTS"});
    const auto reply = client.next_success(limit);
    for (const auto* range : redis_items(*reply, 0)) {
      const auto items = redis_items(*range, 3);
      ranges.push_back(
        {items[0]->integer, items[1]->integer, redis_address(*items[2], node)});
    }
  });
  if (ranges.empty())
    throw unavailable("the node knows of no slots of a cluster");
  std::sort(ranges.begin(), ranges.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  set_ranges(std::move(ranges));
  options_.seeds->learn(primaries());
}

void redis_router::set_ranges(std::vector<slot_range> ranges) {
  ranges_ = std::move(ranges);
  const auto current = primaries();
  std::erase_if(clients_, [&](const auto& client) {
    return std::none_of(
      current.begin(), current.end(),
      [&](const endpoint& one) { return one.text() == client.first; });
  });
}

std::vector<endpoint> redis_router::primaries() const {
  std::vector<endpoint> all;
  for (const auto& range : ranges_)
    if (std::find(all.begin(), all.end(), range.primary) == all.end())
      all.push_back(range.primary);
  return all;
}

const redis_router::slot_range*
redis_router::range_of(std::uint16_t slot) const {
  const auto found = std::partition_point(
    ranges_.begin(), ranges_.end(),
    [slot](const auto& range) { return range.last < slot; });
  return found != ranges_.end() && found->first <= slot ? &*found : nullptr;
}

endpoint redis_router::primary_of(std::string_view key, const patience& limit) {
  follow_sentinel(limit);
  // For a slot without an owner, any node gives the error or the redirection.
  const auto* range = range_of(redis_slot_of(key));
  return (range != nullptr ? *range : ranges_.front()).primary;
}

void redis_router::with_server(const endpoint& server, const patience& limit,
                               const client_use& use) {
  const auto placed = clients_.try_emplace(
    server.text(), server, options_.account, options_.tls, limit);
  try {
    if (placed.second && set_up_)
      set_up_(placed.first->second, limit);
    use(placed.first->second, limit);
  } catch (...) {
    clients_.erase(placed.first);
    throw;
  }
}

void redis_router::with_each_primary(const patience& limit,
                                     const client_use& use) {
  follow_sentinel(limit);
  if (options_.type == redis_topology::cluster)
    read_slots(primaries().front(), limit);
  for (const auto& primary : primaries())
    with_server(primary, limit, use);
}

redis_reply redis_router::ask(const redis_client::command& words,
                              std::string_view key, const patience& limit) {
  constexpr int redirections_max = 5;
  redis_redirection next{true, 0, primary_of(key, limit)};
  for (int count = 0; count <= redirections_max; ++count) {
    redis_reply reply{nullptr, freeReplyObject};
    with_server(next.to, limit, [&](redis_client& client, const patience&) {
      if (!next.is_lasting)
        client.add({"ASKING"});
      client.add(words);
      if (!next.is_lasting)
        client.next_success(limit);
      reply = client.next_reply(limit);
    });
    const auto error = error_of(*reply);
    auto redirection = error && options_.type == redis_topology::cluster
                         ? redis_redirection_in(*error, next.to)
                         : std::nullopt;
    if (!redirection)
      return reply;
    next = std::move(*redirection);
    if (const auto* range = range_of(next.slot);
        next.is_lasting && (range == nullptr || range->primary != next.to))
      read_slots(next.to, limit);
  }
  throw unavailable("the nodes of the Redis cluster disagree about a slot");
}

} // namespace troupe::net::drivers
