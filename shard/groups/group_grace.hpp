#pragma once
// Lets a shared group outlive the node of its last member for a while.

#include "shard/groups/group_delivery.hpp"

namespace troupe::shard {

/// Renews and ends the grace periods that `group_table::begin_grace` has begun.
///
/// A single node stores a group of transient sessions only from the beginning
/// of such a period. It does not log who the members are, so it keeps the group
/// without an end while there are any.
class group_grace {
public:
  group_grace(shard_context& context, filter_table& filters,
              group_table& groups, group_delivery& delivery)
    : context_(context),
      filters_(filters),
      groups_(groups),
      delivery_(delivery) {}

  void on_single_node(const group_member_command& x);
  /// Begins all periods again after a node has started or failed, because the
  /// members may have had no node to return to.
  void renew_all();
  /// An operator has deleted the group, so it waits for nobody.
  void cancel(const filter_name& name);
  void expire(time_point now);
  time_point next_due() const;

private:
  void end(filter_state& row);

  shard_context& context_;
  filter_table& filters_;
  group_table& groups_;
  group_delivery& delivery_;
};

} // namespace troupe::shard
