#include "cluster/members/placement.hpp"

#include <charconv>
#include <sstream>
#include <utility>

// The record is a line such as `replicas 3`, and then a line for each shard.
// `2 3 +4 -1` says that nodes 2, 3 and 4 should vote, that node 4 is arriving,
// and that node 1 is retiring. `~5` is a learner, and the word `switching` says
// that the votes come from another site.

namespace troupe::cluster::members {

namespace {

std::optional<shard_placement> parse_shard_line(const std::string& line) {
  shard_placement parsed;
  std::istringstream words{line};
  for (std::string word; words >> word;) {
    if (word == "switching") {
      parsed.is_switching = true;
      continue;
    }
    const char mark = word.front();
    const char* const first =
      word.data() + (mark == '+' || mark == '-' || mark == '~' ? 1 : 0);
    const char* const last = word.data() + word.size();
    std::uint64_t number = 0;
    const auto read = std::from_chars(first, last, number);
    const shard::node_id node{number};
    if (read.ec != std::errc{} || read.ptr != last || number == 0
        || parsed.has_replica_on(node))
      return std::nullopt;
    if (mark == '-')
      parsed.retiring.push_back(node);
    else if (mark == '~')
      parsed.learners.push_back(node);
    else
      parsed.add(node);
    if (mark == '+')
      parsed.arriving = node;
  }
  if (parsed.nodes.empty())
    return std::nullopt;
  return parsed;
}

} // namespace

void shard_placement::add(shard::node_id node) {
  std::erase(retiring, node);
  std::erase(learners, node);
  if (!wants(node))
    nodes.insert(std::lower_bound(nodes.begin(), nodes.end(), node), node);
}

void shard_placement::retire(shard::node_id node) {
  if (std::erase(nodes, node) != 0)
    retiring.push_back(node);
  if (arriving == node)
    arriving = shard::node_id::none;
}

void shard_placement::finish_move() noexcept {
  retiring.clear();
  is_switching = false;
  arriving = shard::node_id::none;
}

placement placement::on_all(std::vector<shard::node_id> hosts,
                            std::size_t shard_count,
                            std::uint32_t replica_count) {
  std::sort(hosts.begin(), hosts.end());
  placement result;
  result.replicas = replica_count;
  result.shards.assign(shard_count, shard_placement{.nodes = std::move(hosts)});
  return result;
}

std::optional<placement> placement::parse(std::string_view record) {
  std::istringstream lines{std::string{record}};
  placement parsed;
  std::string line;
  if (!(lines >> line >> parsed.replicas) || line != "replicas"
      || !std::getline(lines, line) || !line.empty())
    return std::nullopt;
  while (std::getline(lines, line)) {
    auto one = parse_shard_line(line);
    if (!one)
      return std::nullopt;
    parsed.shards.push_back(std::move(*one));
  }
  if (parsed.shards.empty())
    return std::nullopt;
  return parsed;
}

std::string placement::text() const {
  const auto number = [](shard::node_id node) {
    return std::to_string(static_cast<std::uint64_t>(node));
  };
  auto record = "replicas " + std::to_string(replicas) + '\n';
  for (const auto& one : shards) {
    std::string line;
    for (const auto node : one.nodes)
      line += (node == one.arriving ? " +" : " ") + number(node);
    for (const auto node : one.retiring)
      line += " -" + number(node);
    for (const auto node : one.learners)
      line += " ~" + number(node);
    if (one.is_switching)
      line += " switching";
    record += line.erase(0, 1) + '\n';
  }
  return record;
}

bool placement::is_moving() const noexcept {
  return std::any_of(shards.begin(), shards.end(),
                     [](const auto& one) { return one.is_moving(); });
}

bool placement::has_replica_on(shard::node_id node) const noexcept {
  return std::any_of(shards.begin(), shards.end(),
                     [&](const auto& one) { return one.has_replica_on(node); });
}

std::set<shard::node_id> placement::nodes() const {
  std::set<shard::node_id> found;
  for (const auto& one : shards) {
    found.insert(one.nodes.begin(), one.nodes.end());
    found.insert(one.retiring.begin(), one.retiring.end());
    found.insert(one.learners.begin(), one.learners.end());
  }
  return found;
}

} // namespace troupe::cluster::members
