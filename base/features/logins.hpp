#pragma once
// The features that serve a returning fleet. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// The metadata key `shard::added_logins_key`.
inline constexpr feature added_logins{"logging only new logins", 13};
/// `actors::feed_frame::claim_share`.
inline constexpr feature claim_shares{"a limit of open claims", 13};
/// Dashboard users with `user_backend::oidc`.
inline constexpr feature oidc_users{"single sign-on with OpenID Connect", 13};
inline constexpr feature shared_ticket_keys{"shared keys of TLS tickets", 13};

} // namespace troupe::base::features
