#include "tests/cluster/links/hub_support.hpp"

#include <thread>

namespace troupe::test {

using namespace cluster::links;
using namespace std::chrono_literals;

net::certificate_authority::validity cluster_files::today() {
  const auto now = std::chrono::system_clock::now();
  return {now - 1h, now + 24h};
}

cluster_files::cluster_files()
  : authority(net::certificate_authority::make("Cluster authority", today())) {
  folder.write("ca.pem", authority.own().certificate);
}

certificate_files cluster_files::files_of(const std::string& name) const {
  return {folder.path(name + ".pem"),
          folder.path(name + ".key"),
          {},
          folder.path("ca.pem")};
}

certificate_files cluster_files::node(const std::string& name) {
  const auto made = authority.issue_node(name, today());
  folder.write(name + ".pem", made.certificate);
  folder.write(name + ".key", made.key);
  return files_of(name);
}

test_node::test_node(cluster_files& files, std::uint64_t number,
                     const std::function<void(hub_options&)>& change) {
  auto& own = options.own;
  own.cluster.fill(7);
  own.cluster_name = "plant";
  own.node = node_id{number};
  own.node_name = "node" + std::to_string(number);
  own.incarnation = 1;
  options.bind = "127.0.0.1:0";
  options.limits.ping_interval = 100ms;
  options.limits.silence_max = 60s;
  options.limits.handshake_timeout = 60s;
  options.retry_max = 200ms;
  options.certificates = files.node(own.node_name);
  if (change)
    change(options);
  hub = std::make_unique<cluster::links::hub>(options, *this);
  hub->start();
}

test_node::~test_node() { hub->stop(); }

bool test_node::wait(const std::function<bool()>& holds) {
  std::unique_lock lock(mutex);
  return changed.wait_for(lock, 20s, holds);
}

bool test_node::is_up(const test_node& peer, lane x) const {
  return up.contains({peer.id(), x});
}

bool test_node::wait_up(const test_node& peer) {
  return wait(
    [&] { return is_up(peer, lane::consensus) && is_up(peer, lane::bulk); });
}

bool test_node::wait_log(const std::string& words) {
  return wait([&] {
    return std::any_of(lines.begin(), lines.end(), [&](const auto& line) {
      return line.find(words) != std::string::npos;
    });
  });
}

/// Nothing tells when the numbers change, so it looks again and again.
bool test_node::wait_status(
  const std::function<bool(const peer_status&)>& holds, node_id peer) {
  const auto end = std::chrono::steady_clock::now() + 20s;
  while (std::chrono::steady_clock::now() < end) {
    for (const auto& one : hub->status())
      if (one.node == peer && holds(one))
        return true;
    std::this_thread::sleep_for(5ms);
  }
  return false;
}

std::optional<ending> test_node::admit(const hello& own, const hello& theirs) {
  const std::lock_guard lock(mutex);
  if (strangers.contains(theirs.node))
    return not_a_member(own, theirs);
  return std::nullopt;
}

void test_node::on_up(lane x, const hello& theirs) {
  const std::lock_guard lock(mutex);
  up.insert({theirs.node, x});
  ++ups;
  changed.notify_all();
}

void test_node::on_down(node_id peer, lane x, const ending& why) {
  const std::lock_guard lock(mutex);
  up.erase({peer, x});
  downs.push_back({peer, x, why.why, why.text});
  changed.notify_all();
}

void test_node::on_unreachable(node_id peer, lane x, const ending& why) {
  const std::lock_guard lock(mutex);
  unreachable.push_back({peer, x, why.why, why.text});
  changed.notify_all();
}

bool test_node::on_message(node_id, lane x, std::uint16_t channel,
                           const troupe::base::shared_bytes& bytes) {
  if (taker)
    return taker(x, channel, bytes);
  const std::lock_guard lock(mutex);
  received.emplace_back(channel, std::string{bytes.begin(), bytes.end()});
  changed.notify_all();
  return true;
}

void test_node::on_full(node_id, bool full) {
  const std::lock_guard lock(mutex);
  fulls.push_back(full);
  changed.notify_all();
}

void test_node::log(severity, std::string_view line) {
  const std::lock_guard lock(mutex);
  lines.emplace_back(line);
  changed.notify_all();
}

void introduce(const std::vector<test_node*>& all) {
  std::vector<peer_address> peers;
  peers.reserve(all.size());
  for (const auto* one : all)
    peers.push_back({one->id(), one->address()});
  for (auto* one : all)
    one->hub->set_peers(peers);
}

} // namespace troupe::test
