#pragma once
// Copies durable subscriptions to the shard that publishes their answers.

#include "devices/changes.hpp"
#include "shard/state/holder_table.hpp"
#include "shard/state/shard_outbox.hpp"

#include <optional>
#include <string_view>
#include <vector>

namespace troupe::shard {

/// The shard to which `own` copies the holds of a filter, if there is one.
std::optional<std::uint16_t> mirror_shard_of(std::string_view filter,
                                             std::uint16_t own,
                                             std::size_t shards) noexcept;
/// The feature from which the holds of such a filter are copied.
base::replayed_feature mirroring_feature_of(std::string_view filter) noexcept;

/// All holds of an exact filter pass through the filter's shard. If the filter
/// is the topic of a device's answers, that shard repeats them, in their order,
/// to the device's shard (ADR 34).
class hold_mirror {
public:
  hold_mirror(shard_context& context, shard_outbox& outbox,
              filter_table& filters, holder_table& holders)
    : context_(context),
      outbox_(outbox),
      filters_(filters),
      holders_(holders) {}

  /// Forwards a copy of the command if its filter needs one.
  /// @param hands_over  The other shard answers the waiting client instead, so
  ///                    SUBACK waits for both. The log must have that client.
  void mirror(hold_command& hold, bool hands_over);

  void want(const devices::held_filter& held, row_wants& to);
  /// Forwards a hold from before its feature, if it still exists.
  void mirror(const devices::held_filter& held);
  /// The holds that need a copy and may not be on the disk yet.
  std::vector<devices::held_filter> resident_holds() const;

private:
  shard_context& context_;
  shard_outbox& outbox_;
  filter_table& filters_;
  holder_table& holders_;
};

} // namespace troupe::shard
