#include "shard/devices/hold_mirror.hpp"

#include "base/replayed_features.hpp"
#include "devices/topics.hpp"
#include "shard/rules.hpp"
#include "shard/sink_names.hpp"

#include <utility>

namespace troupe::shard {

std::optional<std::uint16_t> answering_shard_of(std::string_view filter,
                                                std::size_t shards) noexcept {
  const auto device = devices::answering_device(filter);
  if (device.empty())
    return std::nullopt;
  const auto answering = shard_of(device, shards);
  if (answering == shard_of(filter, shards))
    return std::nullopt;
  return answering;
}

std::optional<std::uint16_t> mirror_shard_of(std::string_view filter,
                                             std::uint16_t own,
                                             std::size_t shards) noexcept {
  const auto answering = answering_shard_of(filter, shards);
  return answering == own ? std::nullopt : answering;
}

base::replayed_feature mirroring_feature_of(std::string_view filter) noexcept {
  return devices::is_dotted_name(devices::answering_device(filter))
           ? base::features::dotted_names
           : base::features::devices;
}

void hold_mirror::mirror(hold_command& hold, bool hands_over) {
  if (const auto& options = context_.options; context_.split) {
    if (only_shard_of(hold.subscription.filter, options.shards,
                      options.topic_keys)
        != options.shard)
      return; // It is a copy, or all shards get the command.
    // Shard 0 may have messages from before the split for a group or a rule.
    if (options.shard != 0
        && (!hold.subscription.share_name.empty()
            || is_sink_holder(hold.client_id))) {
      auto copy = hold;
      copy.who = {};
      copy.token = 0;
      outbox_.forward(0, std::move(copy));
    }
  }
  const auto to = mirror_shard_of(
    hold.subscription.filter, context_.options.shard, context_.options.shards);
  if (!to || !context_.has(mirroring_feature_of(hold.subscription.filter))
      || !holds(rule::holds_are_mirrored))
    return;
  auto copy = hold;
  auto& unanswered = hands_over ? hold : copy;
  unanswered.who = {};
  unanswered.token = 0;
  outbox_.forward(*to, std::move(copy));
}

void hold_mirror::want(const devices::held_filter& held, row_wants& to) {
  holders_.want(held.client_id, to);
  filters_.want({held.share_name, held.filter}, to);
}

void hold_mirror::mirror(const devices::held_filter& held) {
  const auto* filter = filters_.find({held.share_name, held.filter});
  auto* all = holders_.find(held.client_id);
  const auto* holder = filter != nullptr && all != nullptr
                         ? find_holder(*all, filter->row.id)
                         : nullptr;
  if (holder == nullptr)
    return;
  hold_command hold;
  hold.client_id = held.client_id;
  hold.subscription = {held.share_name, held.filter, holder->row.options,
                       holder->row.identifier};
  mirror(hold, false);
}

std::vector<devices::held_filter> hold_mirror::resident_holds() const {
  std::vector<devices::held_filter> found;
  holders_.for_each_resident(
    [&](const std::string& client_id, const holder_rows& held) {
      for (const auto& one : held.all)
        if (const auto* filter = filters_.with_id(one.filter);
            filter != nullptr && !one.gone
            && mirror_shard_of(filter->name.filter, context_.options.shard,
                               context_.options.shards))
          found.push_back(
            {client_id, filter->name.share_name, filter->name.filter});
    });
  return found;
}

} // namespace troupe::shard
