#pragma once
// The actions that need no other system: `republish` and `console`.

#include "protocol/topic_keys.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/sinks/delivery/shard_port.hpp"

namespace troupe::rules::sinks {

/// The `args` of `republish`.
connectors::settings republish_arguments();
/// Its records need their origin, see `running_action::publishes`.
/// @param arguments  checked.
/// @throws connectors::bad_setting
std::unique_ptr<connectors::action>
make_republish(const boost::json::object& arguments);
/// Its actions are those of `make_republish`.
std::unique_ptr<connectors::connector> republish_connector(shard_port& to);
/// Its actions write each output to the log, and have the parameter `rule`.
std::unique_ptr<connectors::connector> console_connector(shard_port& to);

/// Like `shard_port::publish`. A message whose `lacks_room` is still set from
/// its last try has to succeed before later ones of its topic or key are sent.
std::vector<std::size_t>
publish_refused_first(shard_port& to, std::span<shard_port::publication> all,
                      const protocol::topic_keys& keys,
                      const std::stop_token& stop);

/// Why rules and sources cannot publish to a topic; empty: they can.
std::string_view wrong_with_topic(std::string_view topic);

} // namespace troupe::rules::sinks
