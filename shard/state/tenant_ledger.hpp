#pragma once
// Counts the retained and delayed messages of each tenant.

#include "shard/state/shard_context.hpp"

#include <string_view>

namespace troupe::shard {

/// Owns `applied_row::tenant_usage`. A shard does not know the tenants, so it
/// begins to count below a prefix when the limits of an entry name that tenant,
/// and forgets the tenant when the last counted message is gone.
class tenant_ledger {
public:
  explicit tenant_ledger(shard_context& context) : context_(context) {}

  /// What the current entry may still add below the topic's tenant; may be
  /// null.
  tenant_room* room_of(std::string_view topic) const;

  void add_retained(const retained_row& row);
  void remove_retained(const retained_row& row);
  void add_delayed(const protocol::message& message, std::uint64_t number);
  void remove_delayed(const protocol::message& message, std::uint64_t number);

private:
  /// Null if the topic is not counted. `fresh` begins the counting.
  tenant_usage* open(std::string_view topic, const tenant_usage& fresh);
  void subtract(tenant_usages::iterator from, const tenant_usage& gone);

  shard_context& context_;
};

/// Whether the message asks to become the retained message of its topic.
inline bool asks_to_be_retained(const protocol::message& message) {
  return message.retain() && !message.payload().empty();
}

} // namespace troupe::shard
