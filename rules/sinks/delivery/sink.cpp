#include "rules/sinks/delivery/sink.hpp"

#include "rules/sinks/archive/archive_lane.hpp"
#include "shard/sink_names.hpp"

namespace troupe::rules::sinks {

sink::sink(sink_plan plan, std::shared_ptr<sink_inbox> inbox, shard_port& port,
           sql::context& world)
  : plan_(std::move(plan)),
    inbox_(std::move(inbox)) {
  const auto budget = plan_.action->workers;
  const auto count = std::min(budget, port.shards());
  const auto* archive =
    dynamic_cast<const connectors::s3_action*>(plan_.action->templates.get());
  for (std::size_t i = 0; i < count; ++i) {
    std::vector<std::uint16_t> shards;
    for (auto shard = i; shard < port.shards(); shard += count)
      shards.push_back(static_cast<std::uint16_t>(shard));
    if (archive != nullptr)
      lanes_.push_back(std::make_unique<archive_lane>(
        archive_context{plan_, *archive, port, world, stop_.get_token(),
                        shard::sink_holder(plan_.rule->id, plan_.id)},
        *inbox_, shards));
    else
      lanes_.push_back(
        std::make_unique<lane>(plan_, *inbox_, history_, port, world, shards,
                               (budget + i) / count, stop_.get_token()));
  }
  inbox_->listen(
    [this](std::uint16_t shard, bool enough) {
      const auto now = clock::now();
      workers().schedule(*lanes_[shard % lanes_.size()],
                         enough ? now : now + plan_.action->batch_time);
    },
    plan_.action->batch_size);
  for (const auto& x : lanes_)
    workers().schedule(*x, clock::now());
}

void sink::wind_down() {
  inbox_->listen({});
  const auto now = clock::now();
  ends_at_ = std::min(ends_at_, now + grace);
  for (const auto& x : lanes_)
    workers().retire(*x, now);
}

sink::~sink() {
  wind_down();
  for (const auto& x : lanes_)
    workers().retire(*x, ends_at_);
  stop_.request_stop();
  for (const auto& x : lanes_)
    workers().retire(*x);
}

sink_worker* sink::oldest_failing() const {
  sink_worker* found = nullptr;
  std::int64_t oldest_ms = 0;
  for (const auto& x : lanes_)
    if (const auto now = x->look();
        !now.trouble.empty()
        && (found == nullptr || now.oldest_ms < oldest_ms)) {
      found = x.get();
      oldest_ms = now.oldest_ms;
    }
  return found;
}

std::optional<std::int64_t> sink::oldest_failing_ms() const {
  const auto* found = oldest_failing();
  return found == nullptr ? std::nullopt
                          : std::optional{found->look().oldest_ms};
}

bool sink::skip(const std::shared_ptr<skip_request>& request) {
  auto* found = oldest_failing();
  if (found == nullptr)
    return false;
  found->skip(request);
  workers().schedule(*found, clock::now());
  return true;
}

progress sink::look() const {
  progress all;
  for (const auto& x : lanes_)
    all.add(x->look());
  return all;
}

} // namespace troupe::rules::sinks
