#pragma once

#include "base/result.hpp"
#include "config/values.hpp"
#include "protocol/auto_subscription.hpp"

/// @file
/// The entries of `auto_subscribe.topics`.
namespace troupe::config {

/// Each connection subscribes to all of them in one event loop iteration.
inline constexpr std::size_t auto_subscriptions_max = 100;

base::result<protocol::auto_subscription>
read_auto_subscription(const text_table& entry);

} // namespace troupe::config
