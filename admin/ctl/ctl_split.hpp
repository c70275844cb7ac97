#pragma once
// `troupe ctl cluster split`.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/cluster/shard_split.hpp"

namespace troupe::admin {

inline constexpr ctl_argument split_arguments[] = {
  {"[COUNT]", "shards",
   "The number of shards, from 2 to 256; without it, the present number or the "
   "progress is shown"},
  {"--topic-key", "topic_keys",
   "A pattern such as cmd/+, whose topics keep their order for each value of "
   "the +; may be repeated. Without any, the present keys stay",
   ctl_argument::kind::list},
  {"--yes", "yes", "Split without asking for confirmation",
   ctl_argument::kind::flag}};

base::result<operation> translate_split(const boost::json::object& with);
inline constexpr ctl_handler split_handler{&ops::split_shard::traits,
                                           &translate_split};

/// Shows the preview, asks at a terminal, and waits for the end of the split.
int follow_split(const ctl_exchange& ask, const boost::json::object& with,
                 bool as_json);
std::string print_split(const boost::json::value& answer);

} // namespace troupe::admin
