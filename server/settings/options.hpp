#pragma once
// From the settings to the options of the node.

#include "actors/clients/client_news.hpp"
#include "actors/options/node_options.hpp"
#include "config/load.hpp"
#include "server/membership/drain_progress.hpp"
#include "server/monitoring/health_rules.hpp"

namespace troupe::server {

/// Every setting that the node uses; the rest is used by `serve` itself.
actors::node_options node_options_of(const config::settings& from);
/// The same with listeners that are made already.
actors::node_options
node_options_of(const config::settings& from,
                std::vector<actors::listener_options> listeners);

/// `overload.*` and `slow_subs.*`.
actors::observation_options observation_of(const config::settings& from);
/// `log.clients` and `sys_topics.sys_event_messages.*`.
actors::client_news_options client_news_of(const config::settings& from);
/// `alarms.*`.
health_options health_options_of(const config::settings& from);
/// `durable.dead_letter_max_bytes`, which is capped without storage; 0: none.
std::uint64_t dead_letter_limit_of(const config::settings& from);

/// For a drain that a switchover or a repair begins. It holds the Wills back.
drain_request unattended_drain_of(const config::cluster& from);

} // namespace troupe::server
