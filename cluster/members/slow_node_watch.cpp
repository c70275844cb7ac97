#include "cluster/members/slow_node_watch.hpp"

#include "net/reactor.hpp"

namespace troupe::cluster::members {

namespace {

std::int64_t probe_clock_ns() {
  return std::chrono::nanoseconds{
    std::chrono::steady_clock::now().time_since_epoch()}
    .count();
}

} // namespace

slow_node_watch::slow_node_watch(std::chrono::milliseconds threshold,
                                 post& transport)
  : probes_(threshold.count() != 0),
    transport_(transport),
    delays_(threshold) {}

std::optional<delay_probe> slow_node_watch::next_probe() {
  if (!probes_)
    return std::nullopt;
  const std::lock_guard lock(mutex_);
  return delay_probe{probes_sent_++, probe_clock_ns(), false};
}

void slow_node_watch::receive(net::reactor& on, links::node_id from,
                              delay_probe probe) {
  if (probe.is_answer) {
    const std::lock_guard lock(mutex_);
    if (probe.sent_ns >= 0)
      delays_.answered(
        from, std::chrono::nanoseconds{probe_clock_ns() - probe.sent_ns});
    return;
  }
  probe.is_answer = true;
  on.post([this, from, probe, &on, before = on.cpu_time()]() mutable {
    // While the reactor has worked, it was busy and not slow.
    const auto worked_ns = (on.cpu_time() - before).count();
    if (worked_ns > 0 && probe.sent_ns < INT64_MAX - worked_ns)
      probe.sent_ns += worked_ns;
    std::vector answer{links::letter{from, links::lane::consensus,
                                     channel_of(letter_kind::probe, 0),
                                     encode(probe)}};
    transport_.send(answer);
  });
}

void slow_node_watch::look(const cluster_view& view) {
  const std::lock_guard lock(mutex_);
  late_peers_ = delays_.sample();
  policy_.look(view);
}

std::vector<links::node_id> slow_node_watch::late_peers() const {
  const std::lock_guard lock(mutex_);
  return late_peers_;
}

void slow_node_watch::describe(cluster_view& view) const {
  const std::lock_guard lock(mutex_);
  for (auto& node : view.nodes)
    node.is_slow = policy_.is_slow(node.number);
}

} // namespace troupe::cluster::members
