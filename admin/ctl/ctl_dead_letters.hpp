#pragma once
// `troupe ctl dead-letters`, and `troupe ctl rules skip`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

inline constexpr ctl_argument dead_letter_page_arguments[] = {
  {"QUEUE", "queue", "The queue, as dead-letters list shows it"},
  {"--after", "after", "Begin behind the dead letter with this id"},
  {"--limit", "limit", "Show at most this many; the default is 100"},
};
inline constexpr ctl_argument dead_letter_range_arguments[] = {
  {"QUEUE", "queue", "The queue, as dead-letters list shows it"},
  {"--up-to", "up_to",
   "End at the dead letter with this id; the default is all"},
};
inline constexpr ctl_argument failing_message_place[] = {
  {"ID", "id", "The message, as the alarm receiver_failing names it"},
};
inline constexpr ctl_argument skip_arguments[] = {
  {"ACTION", "action", "The action, as rules list shows it"},
  {"--count", "count",
   "Also skip the next records that fail, up to this many in all"},
};

std::string print_dead_letter_queues(const boost::json::value& answer);
std::string print_dead_letters(const boost::json::value& answer);
std::string print_replayed(const boost::json::value& answer);
std::string print_given_up(const boost::json::value& answer);
std::string print_purged(const boost::json::value& answer);
std::string print_skipped(const boost::json::value& answer);

/// Repeats the request until every letter was tried once. The exit code is that
/// of a failure if a letter has failed again.
int replay_to_end(const ctl_exchange& ask, const boost::json::object& with,
                  bool as_json);

} // namespace troupe::admin
