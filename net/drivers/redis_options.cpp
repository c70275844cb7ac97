#include "net/drivers/redis_options.hpp"

namespace troupe::net::drivers {
namespace {

std::vector<endpoint> parse_redis_servers(const boost::json::object& checked,
                                          const std::string& name,
                                          bool is_single) {
  constexpr std::uint16_t default_port = 6379;
  constexpr std::size_t servers_max = 32;
  const auto text = text_of(checked, name);
  if (is_single && text.empty())
    throw bad_setting{name
                      + ": is missing. Give HOST or HOST:PORT, or servers with "
                        "the redis_type sentinel or cluster"};
  if (is_single)
    return {parse_endpoint(text, default_port, name)};
  const auto names = split(text, ',');
  if (names.empty() || names.size() > servers_max)
    throw bad_setting{
      name + ": must have 1 to 32 of HOST:PORT, separated by commas"};
  std::vector<endpoint> servers;
  servers.reserve(names.size());
  for (const auto one : names)
    servers.push_back(parse_endpoint(one, default_port, name));
  return servers;
}

} // namespace

std::vector<endpoint> redis_seeds::in_order() const {
  const std::lock_guard lock{mutex_};
  std::vector<endpoint> all;
  if (last_)
    all.push_back(*last_);
  for (const auto* list : {&configured_, &learned_})
    for (const auto& server : *list)
      if (std::find(all.begin(), all.end(), server) == all.end())
        all.push_back(server);
  return all;
}

void redis_seeds::answered(const endpoint& server) {
  const std::lock_guard lock{mutex_};
  last_ = server;
}

void redis_seeds::learn(std::vector<endpoint> nodes) {
  const std::lock_guard lock{mutex_};
  learned_ = std::move(nodes);
}

redis_options::redis_options(const boost::json::object& checked,
                             const std::string& prefix)
  : account{text_of(checked, prefix + "username"),
            secret_of(checked, prefix + "password"),
            integer_of(checked, prefix + "database")},
    tls{tls_options_of(checked)} {
  const auto name = text_of(checked, prefix + "redis_type");
  if (name == "sentinel") {
    type = topology::sentinel;
    primary_name = text_of(checked, prefix + "sentinel");
    sentinel_account = {text_of(checked, prefix + "sentinel_username"),
                        secret_of(checked, prefix + "sentinel_password")};
    if (primary_name.empty())
      throw bad_setting{prefix
                        + "sentinel: is missing. Give the name under which the "
                          "Sentinels monitor the primary"};
  } else if (name == "cluster") {
    type = topology::cluster;
    if (account.database != 0)
      throw bad_setting{prefix + "database: must be 0 in a cluster"};
  }
  const bool is_single = type == topology::single;
  seeds = std::make_shared<redis_seeds>(parse_redis_servers(
    checked, prefix + (is_single ? "server" : "servers"), is_single));
}

} // namespace troupe::net::drivers
