#include "rules/connectors/rocketmq/route.hpp"

#include "rules/connectors/rocketmq/big_endian.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>

namespace troupe::rules::connectors::rocketmq {
namespace {

constexpr std::int64_t write_permission = 2;
constexpr std::int64_t read_permission = 4;
constexpr std::int64_t broker_queues_max = 10'000;

/// Name servers write numeric keys without quotes, as in `{0:"host:10911"}`.
boost::json::value parse_with_bare_keys(std::string_view text) {
  std::string quoted;
  for (std::size_t at = 0, end = 0; at < text.size(); at = end) {
    if (text[at] == '"') {
      for (end = at + 1; end < text.size() && text[end] != '"';)
        end += text[end] == '\\' ? 2 : 1;
      ++end;
    } else {
      end = std::max(at + 1, text.find_first_not_of("-0123456789", at));
    }
    const bool is_bare_key = end < text.size() && text[end] == ':'
                             && text[end - 1] >= '0' && text[end - 1] <= '9';
    const std::string_view quote = is_bare_key ? "\"" : "";
    quoted.append(quote).append(text.substr(at, end - at)).append(quote);
  }
  return boost::json::parse(quoted);
}

std::optional<net::drivers::endpoint>
master_of(const boost::json::value& broker) {
  const auto* master = broker.at("brokerAddrs").as_object().if_contains("0");
  if (master == nullptr)
    return std::nullopt;
  std::string address{std::string_view{master->as_string()}};
  // RocketMQ writes IPv6 addresses without brackets.
  if (std::ranges::count(address, ':') > 1 && !address.starts_with('['))
    address.insert(address.rfind(':'), 1, ']').insert(0, 1, '[');
  return net::drivers::parse_endpoint(address, 10'911, "brokerAddrs");
}

std::uint32_t count_of_queues(const boost::json::value& queues,
                              std::string_view name, std::int64_t permission) {
  const auto count = queues.at(name).as_int64();
  if (count < 0 || count > broker_queues_max)
    throw malformed("number of queues");
  return (queues.at("perm").as_int64() & permission) != 0
           ? static_cast<std::uint32_t>(count)
           : 0;
}

} // namespace

std::uint32_t java_hash(std::string_view text) {
  std::uint32_t sum = 0;
  for (const char byte : text)
    sum = 31 * sum + static_cast<unsigned char>(byte);
  return sum > INT32_MAX ? 0 - sum : sum;
}

route read_route(std::string_view body) try {
  const auto parsed = parse_with_bare_keys(body);
  route brokers;
  for (const auto& queues : parsed.at("queueDatas").as_array()) {
    const auto& name = queues.at("brokerName").as_string();
    broker_queues made{
      .name = std::string{std::string_view{name}},
      .readable = count_of_queues(queues, "readQueueNums", read_permission),
      .writable = count_of_queues(queues, "writeQueueNums", write_permission)};
    for (const auto& broker : parsed.at("brokerDatas").as_array())
      if (broker.at("brokerName").as_string() == name)
        made.master = master_of(broker);
    brokers.push_back(std::move(made));
  }
  std::ranges::sort(brokers, {}, &broker_queues::name);
  return brokers;
} catch (const std::exception&) {
  throw malformed("route");
}

std::vector<net::drivers::endpoint> read_masters(std::string_view body) try {
  const auto parsed = parse_with_bare_keys(body);
  std::vector<net::drivers::endpoint> masters;
  for (const auto& broker : parsed.at("brokerAddrTable").as_object())
    if (auto master = master_of(broker.value()))
      masters.push_back(std::move(*master));
  return masters;
} catch (const std::exception&) {
  throw malformed("list of brokers");
}

queue_address select_queue(const route& brokers, std::string_view key,
                           std::string_view topic) {
  using namespace net::drivers;
  std::uint64_t count = 0;
  for (const auto& broker : brokers)
    count += broker.master ? broker.writable : 0;
  auto index = count == 0 ? 0 : java_hash(key) % count;
  for (const auto& broker : brokers) {
    if (!broker.master)
      continue;
    if (index < broker.writable)
      return {*broker.master, static_cast<std::uint32_t>(index), broker.name,
              static_cast<std::uint32_t>(count)};
    index -= broker.writable;
  }
  if (std::ranges::any_of(brokers, [](const auto& x) { return !x.master; }))
    throw unavailable("topic " + cited(topic) + ": its broker has no master");
  throw misconfigured("topic " + cited(topic)
                      + " has no writable queue; set its perm to 6");
}

} // namespace troupe::rules::connectors::rocketmq
