#pragma once
// The part of a Will's origin that says what the ACL has allowed.

#include "protocol/message.hpp"

#include <optional>
#include <string_view>

namespace troupe::protocol {

/// A Will as its client asked for it, before a hook changed it.
struct requested_will {
  std::string_view topic; ///< without a delay and a mountpoint
  protocol::qos qos;
};

/// Appends the part. `origin` does not have it, so `with_origin` drops it.
message_ptr with_requested_will(const message& will, requested_will asked);
/// The topic is borrowed from `will`.
std::optional<requested_will> requested_will_of(const message& will) noexcept;

} // namespace troupe::protocol
