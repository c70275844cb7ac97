#pragma once
// Rules as EMQX's API writes them: `[{"topic":"a/#","permission":"allow",
// "action":"all","qos":[0,1,2],"retain":"all"}]`.

#include "auth/acl.hpp"

#include <boost/json.hpp>

#include <string>
#include <vector>

namespace troupe::auth {

/// Whom rules are about.
enum class rule_subject : std::uint8_t { client, user, all };

struct read_rules {
  std::vector<acl_rule> rules;
  boost::json::array as_written; ///< with what was left out
  std::string problem; ///< what is wrong with the first that is; else empty
};

/// @param who  the client or user; of `all` empty.
read_rules rules_of_json(const boost::json::array& from, rule_subject of,
                         const std::string& who);
/// The `where` of such a rule: "API, user ann, rule 2".
std::string place_of_rule(rule_subject of, std::string_view who,
                          std::size_t number);

} // namespace troupe::auth
