#pragma once
// The features of listeners. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature lenient_listeners{"a lenient listener", 10};
inline constexpr feature strict_topics{"storing strict_topics", 10};
inline constexpr feature http_proxies{"storing a listener's proxies", 10};
inline constexpr feature crl_downloads{"storing ssl_options.crl", 11};
inline constexpr feature listener_timeouts{"storing a listener's timeouts", 12};

} // namespace troupe::base::features
