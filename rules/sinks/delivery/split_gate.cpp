#include "rules/sinks/delivery/split_gate.hpp"

#include "rules/sinks/parking/parking_entry.hpp"
#include "shard/parking_names.hpp"

namespace troupe::rules::sinks {

std::optional<bool> has_parked_before(shard_port& port,
                                      const std::string& holder,
                                      std::uint64_t sequence,
                                      const std::stop_token& stop) {
  const auto is_older = [&](const parked_output& one) {
    return one.at.sequence != 0 && one.at.sequence < sequence;
  };
  for (shard_port::place from; !stop.stop_requested();) {
    const auto pages =
      port.read(holder + shard::parked_suffix, {&from, 1}, 16, stop);
    if (pages.empty())
      break;
    for (const auto& one : pages.front().messages)
      if (std::ranges::any_of(
            decode_parking_entry(*one.message, 0, one.position.sequence)
              .outputs,
            is_older))
        return true;
    if (pages.front().complete)
      return false;
    from.after = pages.front().up_to;
  }
  return std::nullopt;
}

split_gate::split_gate(const sink_plan& plan, shard_port& port,
                       std::span<const std::uint16_t> shards,
                       std::stop_token stop)
  : plan_(plan),
    port_(port),
    stop_(std::move(stop)),
    is_open_(shards.back() == 0 || !port.split_sequence()) {}

void split_gate::review() {
  using std::chrono::milliseconds;
  if (is_open_ || clock::now() < due_at_)
    return;
  const auto split = port_.split_sequence().value_or(0);
  const auto holder = shard::sink_holder(plan_.rule->id, plan_.id);
  // The cursor passes a parked message only after its entry is committed.
  if (split != 0 && is_drained(holder, split)) {
    is_open_ =
      std::ranges::count(plan_.rule->parking, plan_.id) == 0
      || !has_parked_before(port_, holder, split, stop_).value_or(true);
    if (!is_open_ && !std::exchange(has_warned_, true))
      port_.log(true, "action.waits",
                "rule " + plan_.rule->id + ": new messages wait for "
                  + plan_.action->id
                  + " until the records that were parked before the split "
                    "are delivered or skipped");
  }
  const auto now = clock::now();
  due_at_ = now
            + std::clamp<clock::duration>(
              (now - started_at_) / 4, milliseconds{50}, milliseconds{1'000});
}

bool split_gate::is_drained(const std::string& holder, std::uint64_t split) {
  for (shard_port::place from; !stop_.stop_requested();) {
    const auto pages = port_.read(holder, {&from, 1}, 1, stop_);
    if (pages.empty())
      return false;
    const auto& page = pages.front();
    if (!page.messages.empty())
      return page.messages.front().position.sequence > split;
    if (page.complete)
      return true;
    from.after = page.up_to;
  }
  return false;
}

} // namespace troupe::rules::sinks
