#include "actors/clients/queue_relief.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/load_watch.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/observation/largest_queues.hpp"

#include <atomic>
#include <cassert>
#include <memory>
#include <string>
#include <vector>

namespace troupe::actors {

namespace {

/// One task visits this many connections, or releases about this many copies.
constexpr std::size_t relief_step = 8'192;

void end_for_memory(client_reactor& on, const session& holder) {
  static constexpr kick queues_full{
    .reason = protocol::reason_code::quota_exceeded,
    .cause = "the node's queues are full (overload.node_bytes), and this "
             "client's is among the largest",
    .after_failure = true};
  count(on.numbers().overload_ended);
  const auto text =
    std::string{queues_full.cause} + ": it is disconnected with "
    + std::to_string(holder.queued()) + " queued messages of "
    + std::to_string(holder.held_memory()) + " bytes, which "
    + (holder.expiry_interval() != 0 ? "its durable session keeps"
                                     : "end with its session");
  on.log({.level = log_level::warning,
          .cause = "overload.session_ended",
          .text = text,
          .client = holder.client_id(),
          .skips_rate_limit = true});
  on.clients().send(holder.self(), queues_full);
  on.clients().handle_mail();
}

/// The reactors survey in parallel, each into its own list. After that, only
/// one task at a time uses the round.
class relief_round : public std::enable_shared_from_this<relief_round> {
public:
  explicit relief_round(client_shared& node)
    : node_(node),
      surveys_(node.reactors.size()),
      surveying_(node.reactors.size()) {}

  void survey(client_reactor& on, std::size_t first_slot) {
    on.post([self = shared_from_this(), &on, first_slot] {
      const bool has_more = on.clients().for_each_connection(
        first_slot, relief_step, [&](const connection& client) {
          if (const auto* its = on.clients().session_of(client.self()))
            self->surveys_[on.index()].add({client.self(), its->held_memory()});
        });
      if (has_more)
        self->survey(on, first_slot + relief_step);
      else if (--self->surveying_ == 0)
        self->rank();
    });
  }

private:
  void rank() {
    largest_queues all;
    for (auto& one : surveys_)
      for (const auto& holder : one.take())
        all.add(holder);
    holders_ = all.take();
    go_on();
  }

  void go_on() {
    if (next_ == holders_.size()) {
      node_.relieves_queues.store(false);
      return;
    }
    auto& on = *node_.reactors[holders_[next_].who.reactor];
    on.post([self = shared_from_this(), &on] { self->end_next(on); });
  }

  void end_next(client_reactor& on) {
    assert(node_.relieves_queues.load());
    const auto& limits = on.overload_limits();
    for (std::size_t copies = 0;
         copies < relief_step && next_ != holders_.size()
         && holders_[next_].who.reactor == on.index();) {
      if (!overload_rules::are_queues_full(waiting_on(node_, limits), limits,
                                           has_ended_)) {
        next_ = holders_.size();
        break;
      }
      const auto [who, surveyed] = holders_[next_++];
      // A client that has caught up meanwhile is no longer among the largest.
      const auto* holder = on.clients().session_of(who);
      if (holder == nullptr || holder->held_memory() < surveyed / 2)
        continue;
      copies += holder->queued() + 64; // Closing has a cost of its own.
      has_ended_ = true;
      end_for_memory(on, *holder);
    }
    go_on();
  }

  client_shared& node_;
  std::vector<largest_queues> surveys_; ///< by reactor
  std::atomic<std::size_t> surveying_;  ///< reactors
  std::vector<largest_queues::holder> holders_;
  std::size_t next_ = 0;
  bool has_ended_ = false;
};

} // namespace

void relieve_queues(client_shared& node) {
  if (node.stopping.load() || node.relieves_queues.exchange(true))
    return;
  const auto round = std::make_shared<relief_round>(node);
  for (const auto& on : node.reactors)
    round->survey(*on, 0);
}

} // namespace troupe::actors
