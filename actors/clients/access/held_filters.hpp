#pragma once
// Which filters the ACL decides about when a client keeps a subscription.

#include "actors/clients/client_info.hpp"
#include "actors/options/mqtt_options.hpp"
#include "auth/identity.hpp"

#include <string_view>
#include <vector>

namespace troupe::actors {

/// The filters as the ACL sees them, without the mountpoint and mostly before
/// their rewrite. They lie in `one`. None: they are not known.
std::vector<std::string_view> filters_for_acl(const mqtt_options& mqtt,
                                              const auth::identity& who,
                                              const subscription_info& one);

/// Whether an entry of `auto_subscribe.topics` has this filter, so that the ACL
/// cannot take it away.
/// @param filter  without a mountpoint and without `$share/NAME/`
bool is_auto_subscribed(const mqtt_options& mqtt, const auth::identity& who,
                        std::string_view filter);

/// The subscription stays if the ACL allows one of these filters, or if there
/// is none.
std::vector<std::string_view> filters_to_hold(const mqtt_options& mqtt,
                                              const auth::identity& who,
                                              const subscription_info& one);

} // namespace troupe::actors
