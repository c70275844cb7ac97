#pragma once
// `troupe ctl trace`: events of clients and messages, in files.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/clients/traces.hpp"

namespace troupe::admin {

base::result<ops::start_trace> read_trace(const boost::json::object& with);
std::string print_trace_started(const boost::json::value& answer);
std::string print_trace_stopped(const boost::json::value& answer);
std::string print_trace_deleted(const boost::json::value& answer);
std::string print_traces(const boost::json::value& answer);
/// Asks for all parts and prints them; with `follow`, until the trace ends.
int show_trace(const ctl_exchange& ask, const boost::json::object& with,
               bool as_json);
std::string print_trace(const boost::json::value& answer);

inline constexpr ctl_argument trace_place[] = {
  {"NAME", "name", "The name of the trace"},
};
inline constexpr ctl_argument trace_start_arguments[] = {
  {"NAME", "name", "The name of the trace and of its file"},
  {"--client", "client", "Follow this client identifier"},
  {"--topic", "topic", "Follow messages that this topic filter matches"},
  {"--address", "address", "Follow clients of this address or network"},
  {"--user", "user", "Follow clients with this user name"},
  {"--rule", "rule", "Follow the data rule with this id"},
  {"--for", "for", "How long, such as 1h (10m)"},
  {"--size", "size", "Most bytes of the file, such as 1GB (128MB)"},
  {"--payload", "payload", "How payloads are shown: none, text or hex (text)"},
  {"--payload-limit", "payload_limit", "Most bytes of each payload (1KB)"},
};
inline constexpr ctl_argument trace_show_arguments[] = {
  {"NAME", "name", "The name of the trace"},
  {"--follow", "follow", "Go on with what comes, until the trace ends",
   ctl_argument::kind::flag},
};

} // namespace troupe::admin
