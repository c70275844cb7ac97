#pragma once
// Topic rewrites for senders that are no clients, and the receivers that new
// rules have not reached.

#include "actors/operations/outside_messages.hpp"
#include "base/result.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

struct outside_sender {
  std::string_view client_id = http_publisher_id;
  std::string_view tenant{};
  std::optional<std::string_view> user_name{};
};

/// Rewrites the topic of the API, `troupe ctl`, a rule or a source.
/// @param topic  without the prefix of the sender's tenant, as is the result
base::result<std::string> rewrite_outside(const topic_rewrites& rules,
                                          const shared_state& node,
                                          const outside_sender& from,
                                          std::string_view topic);

/// Warns of the sessions and declared groups whose filters do not follow the
/// node's rules. It blocks, and is for the thread that changes the settings.
std::vector<std::string> find_unreached_receivers(node& of);

} // namespace troupe::actors
