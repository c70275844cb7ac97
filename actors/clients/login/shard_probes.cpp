#include "actors/clients/login/shard_probes.hpp"

#include "actors/routing/routing_reactor.hpp"
#include "actors/routing/shard_queries.hpp"

#include <algorithm>

namespace troupe::actors {

void shard_probes::advance() {
  const auto now = reactor_.now();
  const bool begins = probes_.empty();
  probes_.resize(reactor_.dials().shards, {{}, {0, now}, {0, now}, now});
  for (std::size_t i = 0; i < probes_.size(); ++i) {
    const auto number = static_cast<std::uint16_t>(i);
    const auto answered = [this, number](client_event&) {
      probes_[number].question = {};
      if (std::none_of(probes_.begin(), probes_.end(), [](const probe& x) {
            return static_cast<bool>(x.question);
          })) {
        probes_.clear();
        ++passes_;
      }
      return false;
    };
    auto& open = probes_[i];
    if (begins)
      open.question = reactor_.questions().add(answered);
    if (!open.question)
      continue;
    // A probe can be lost like any request.
    if (begins || now - open.sent_at >= stuck_after)
      send(number);
    inspect(number);
  }
}

void shard_probes::stop() {
  for (const auto& open : probes_)
    if (open.question)
      reactor_.questions().remove(open.question);
  probes_.clear();
}

bool shard_probes::is_any_stuck() const {
  const auto limit = reactor_.now() - stuck_after;
  return std::any_of(probes_.begin(), probes_.end(), [limit](const probe& x) {
    return x.question && std::min(x.entry.since, x.read.since) <= limit;
  });
}

void shard_probes::send(std::uint16_t number) {
  probes_[number].sent_at = reactor_.now();
  // No forwarded command has the sequence 0, and no session an empty name.
  reactor_.outboxes().to_shard(number, shard::forwarded_command{});
  reactor_.outboxes().to_shard(number,
                               shard::fetch_read{{}, probes_[number].question});
}

void shard_probes::inspect(std::uint16_t number) {
  reactor_.shared().port->read_heads(number, [this, number](queue_heads heads) {
    reactor_.post([this, number, heads] { note_heads(number, heads); });
  });
}

void shard_probes::note_heads(std::uint16_t number, const queue_heads& heads) {
  // A shard without work makes no progress towards the probe's answer.
  if (probes_.empty() || (heads.entry == 0 && heads.read == 0))
    return;
  const auto note = [now = reactor_.now()](head& known, std::uint64_t id) {
    if (id == 0 || id != known.id)
      known = {id, now};
  };
  note(probes_[number].entry, heads.entry);
  note(probes_[number].read, heads.read);
}

} // namespace troupe::actors
