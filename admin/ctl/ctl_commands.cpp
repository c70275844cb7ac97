#include "admin/ctl/ctl_commands.hpp"

#include "admin/ctl/ctl_alarms.hpp"
#include "admin/ctl/ctl_api_keys.hpp"
#include "admin/ctl/ctl_backlog.hpp"
#include "admin/ctl/ctl_bans.hpp"
#include "admin/ctl/ctl_clients.hpp"
#include "admin/ctl/ctl_cluster.hpp"
#include "admin/ctl/ctl_hops.hpp"
#include "admin/ctl/ctl_leases.hpp"
#include "admin/ctl/ctl_listeners.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_messages.hpp"
#include "admin/ctl/ctl_rules.hpp"
#include "admin/ctl/ctl_settings.hpp"
#include "admin/ctl/ctl_status.hpp"
#include "admin/ctl/ctl_subscribe.hpp"
#include "admin/ctl/ctl_top.hpp"
#include "admin/ctl/ctl_trace.hpp"
#include "admin/ctl/ctl_users.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <cstdio>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr auto flag = ctl_argument::kind::flag;
constexpr auto only = ctl_argument::kind::filter;

// ---- arguments -------------------------------------------------------------

constexpr ctl_argument join_places[] = {
  {"NUMBER", "number", "A number that no node of the cluster has, 1 to 4095"},
  {"NAME", "name", "The new node's node.name"},
  {"ADDRESS", "address", "Where the others reach it, HOST:PORT"},
};
constexpr ctl_argument node_place[] = {
  {"NAME", "name", "A node of the cluster"},
};
constexpr ctl_argument transfer_places[] = {
  {"NAME", "name", "A node of the cluster"},
  {"--back", "back", "It may lead shards again", flag},
};
constexpr ctl_argument client_place[] = {
  {"ID", "id", "Client identifier"},
};
constexpr ctl_argument list_clients[] = {
  {"--like", "like", "Only clients with this text in their identifier", only},
  {"--user", "user", "Only clients with this user name", only},
  {"--listener", "listener", "Only clients of this listener, e.g. tcp:default",
   only},
  limit_option,
};
constexpr ctl_argument disconnect_client[] = {
  {"ID", "id", "Client identifier"},
  {"--discard", "discard", "End the session, too, even if the client is away",
   flag},
};
constexpr ctl_argument subscribe_client[] = {
  {"ID", "id", "Client identifier"},
  {"FILTER", "topic", "Topic filter"},
  {"--qos", "qos", "Quality of service: 0 (the default), 1 or 2"},
};
constexpr ctl_argument unsubscribe_client[] = {
  {"ID", "id", "Client identifier"},
  {"FILTER", "topic", "Topic filter, as it subscribed"},
};
constexpr ctl_argument list_subscriptions[] = {
  {"--client", "client", "Only subscriptions of this client identifier", only},
  {"--topic", "topic", "Only subscriptions with exactly this topic filter",
   only},
  {"--match", "match", "Only subscriptions that get messages of this topic",
   only},
  limit_option,
};
constexpr ctl_argument list_topics[] = {
  {"--like", "like", "Only filters that have this text in them", only},
  limit_option,
};
constexpr ctl_argument list_retained[] = {
  {"[FILTER]", "filter", "Only topics that this filter matches; # if missing"},
  limit_option,
};
constexpr ctl_argument topic_place[] = {
  {"TOPIC", "topic", "Topic name"},
};
constexpr ctl_argument publish_message[] = {
  {"TOPIC", "topic", "Topic name"},
  {"--qos", "qos", "Quality of service: 0 (the default), 1 or 2"},
  {"--retain", "retain", "Keep the message as the topic's retained one", flag},
  {"--payload", "payload", "The message's payload; empty by default",
   ctl_argument::kind::content},
  {"--payload-file", "payload_file",
   "The file with the payload; - is standard input"},
};
constexpr ctl_argument list_bans[] = {limit_option};
constexpr ctl_argument add_ban[] = {
  {"KIND", "as",
   "clientid, username, peerhost, peerhost_net, clientid_re or username_re"},
  {"WHO", "who", "Name, address, network or regular expression"},
  {"--for", "for", "How long the ban lasts, e.g. 1h; for ever by default"},
  {"--until", "until", "When the ban ends, e.g. 2026-07-01T12:00:00Z"},
  {"--reason", "reason", "The reason, which the list of bans shows"},
};
constexpr ctl_argument delete_ban[] = {
  {"KIND", "as", "The kind that the ban was added with"},
  {"WHO", "who", "The name, address or expression of the ban"},
};
constexpr ctl_argument bans_place[] = {
  {"FILE", "file",
   "One JSON object a line: as, who; by, reason, at, until may be left out"},
};
constexpr ctl_argument unlock_places[] = {
  {"ADDRESS", "address", "The address that wrong passwords came from"},
  {"--user", "user", "The user name that they were sent for"},
};
constexpr ctl_argument listener_place[] = {
  {"ID", "id", "Listener, e.g. tcp:default"},
};
constexpr ctl_argument filter_option[] = {
  {"--filter", "filter", "Only metrics with this text in their name", only},
};
constexpr ctl_argument file_place[] = {
  {"FILE", "file", "Configuration file (TOML)"},
};
constexpr ctl_argument level_place[] = {
  {"[LEVEL]", "level", "trace, debug, info, warning, error or off"},
};
constexpr ctl_argument top_options[] = {
  {"--once", "once", "Print the table once and end", flag},
  {"--limit", "limit", "The most rows of each kind; 10 by default"},
};
constexpr ctl_argument group_places[] = {
  {"NAME", "name", "Share Name"},
  {"FILTER", "filter", "Topic filter, without $share/NAME/"},
};
constexpr ctl_argument lease_places[] = {
  {"IDS", "ids", "Ids of messages, with commas between them"},
  {"--as", "as",
   "done, the default; returned: others get them; or the seconds that they are "
   "kept from now"},
};
constexpr ctl_argument api_key_places[] = {
  {"NAME", "name", "A name for people; no two keys have the same"},
  {"--role", "role",
   "What it may do: administrator (all, the default), viewer (read) or "
   "publisher (publish)"},
  {"--scopes", "scopes",
   "The only subjects that it may use, e.g. publish,monitoring; all by "
   "default"},
  {"--expires", "expires",
   "When it ends, e.g. 2027-07-01T12:00:00Z; never by default"},
  {"--note", "note", "A note for people"},
};
constexpr ctl_argument api_key_place[] = {
  {"NAME", "name", "Name of the key"},
};
constexpr ctl_argument user_places[] = {
  {"NAME", "name", "The name to log in with"},
  {"--role", "role", "administrator, or viewer (the default)"},
  {"--password-file", "password_file",
   "The file with the password, - is standard input; otherwise one is made and "
   "printed"},
  {"--note", "note", "A note for people"},
};
constexpr ctl_argument user_place[] = {
  {"NAME", "name", "Name of the user"},
};
constexpr ctl_argument directory_place[] = {
  {"DIR", "directory", "A new directory on the same file system"},
};

// ---- the table -------------------------------------------------------------

constexpr ctl_command changing(ctl_command x) {
  x.changes = true;
  return x;
}

/// With `--all-nodes`.
constexpr ctl_command spread(ctl_spread how, ctl_command x) {
  x.spread = how;
  return x;
}

/// Answers for the cluster in any case: nobody knows on which node a client is.
constexpr ctl_command everywhere(ctl_spread how, ctl_command x) {
  x.spread = how;
  x.everywhere = true;
  return x;
}

using enum ctl_spread;

constexpr ctl_command commands[] = {
  spread(objects, {"status",
                   "Whether the broker is well, and how much it holds",
                   {},
                   status,
                   print_status}),
  spread(same,
         {"cluster status",
          "Which nodes are there, who leads the shards, and what is wrong",
          {},
          cluster_status,
          print_cluster_status}),
  changing({"cluster join", "Let a new node join, which then gets all data",
            join_places, cluster_join, print_cluster_change}),
  changing({"cluster remove",
            "Take a node out for good, whether it runs or is lost", node_place,
            cluster_remove, print_cluster_change, nullptr, see_to_end}),
  changing({"cluster transfer",
            "Have other nodes lead the shards of a node, before it is stopped",
            transfer_places, cluster_transfer, print_cluster_change, nullptr,
            see_to_end}),
  everywhere(lists, {"clients list", "List the clients that are connected",
                     list_clients, clients_list, print_clients}),
  everywhere(finds, {"clients show",
                     "Show a client, connected or not, and its subscriptions",
                     client_place, clients_show, print_client}),
  everywhere(
    finds, changing({"clients kick", "Disconnect a client and keep its session",
                     client_place, clients_kick, print_disconnected})),
  everywhere(finds, changing({"clients disconnect",
                              "Disconnect a client; --discard ends its session",
                              disconnect_client, clients_disconnect,
                              print_disconnected})),
  everywhere(
    finds,
    changing({"clients subscribe", "Subscribe for a client that is connected",
              subscribe_client, clients_subscribe, print_subscribed})),
  everywhere(
    finds,
    changing({"clients unsubscribe", "End a subscription of a client",
              unsubscribe_client, clients_unsubscribe, print_subscribed})),
  everywhere(lists, {"subscriptions",
                     "List subscriptions, also of clients that are away",
                     list_subscriptions, subscriptions, print_subscriptions}),
  everywhere(lists,
             {"topics", "List topic filters and how many subscribers each has",
              list_topics, topics, print_topics}),
  spread(same, {"retained list", "List retained messages", list_retained,
                retained_list, print_retained_list}),
  spread(same, {"retained show", "Show a retained message and its payload",
                topic_place, retained_show, print_retained}),
  changing({"retained delete", "Remove a retained message", topic_place,
            retained_delete, print_retained_deleted}),
  changing({"publish", "Publish a message and wait until it is accepted",
            publish_message, publish, print_published, prepare_publish}),
  spread(same, {"ban list", "List the bans that are in force", list_bans,
                ban_list, print_bans}),
  changing({"ban add", "Ban clients; those that are connected are dropped",
            add_ban, ban_add, print_banned}),
  changing(
    {"ban delete", "Lift a ban", delete_ban, ban_delete, print_unbanned}),
  changing({"ban import", "Add all bans of a file, or none if it has a mistake",
            bans_place, ban_import, print_imported_bans, prepare_ban_import}),
  changing({"ban unlock",
            "Let an address or a user log in again after too many wrong "
            "passwords (login.locked in the log)",
            unlock_places, ban_unlock, print_unlocked}),
  spread(rows, {"listeners list",
                "List the listeners and how many clients each has",
                {},
                listeners_list,
                print_listeners}),
  changing({"listeners start", "Open a listener that was stopped",
            listener_place, listeners_start, print_listener}),
  changing({"listeners stop", "Close a listener and end its connections",
            listener_place, listeners_stop, print_listener}),
  spread(rows, {"metrics", "Show all counters and gauges", filter_option,
                metrics, print_metrics}),
  spread(objects,
         changing({"reload",
                   "Read configuration, users, rules and certificates again",
                   {},
                   reload,
                   print_reload})),
  {"config diff", "Show what a configuration file would change", file_place,
   config_diff, print_diff, prepare_diff},
  spread(objects,
         changing({"log level",
                   "Show the level of the log, or set it until the next reload",
                   level_place, log_level, print_log_level})),
  spread(objects, {"log reopen",
                   "Go on in a new file after log.file was renamed",
                   {},
                   log_reopen,
                   print_log_reopened}),
  {"top", "Show the busiest clients and topics, every two seconds", top_options,
   top, print_top, nullptr, watch_top},
  spread(rows, {"hops",
                "Show how long messages take from hop to hop",
                {},
                hops,
                print_hops}),
  spread(rows, {"slow",
                "List the slowest subscribers of late (slow_subs.enable)",
                {},
                slow,
                print_slow}),
  spread(rows, {"rules list",
                "Show how rules, actions, sources and connectors are doing",
                {},
                rules_list,
                print_rules}),
  spread(objects,
         changing({"rules reset", "Set the counters of one of them to 0",
                   rules_reset_places, rules_reset, print_rules_reset})),
  spread(rows, {"alarms", "List what is wrong with the broker now",
                alarms_arguments, alarms, print_alarms}),
  changing({"trace start",
            "Write what a client does, or what becomes of messages, to a file",
            trace_start_arguments, trace_start, print_trace_started}),
  changing({"trace stop", "End a trace and keep its file", trace_place,
            trace_stop, print_trace_stopped}),
  spread(rows, {"trace list",
                "List the traces and their files",
                {},
                trace_list,
                print_traces}),
  {"trace show", "Print the lines of a trace, a JSON object each",
   trace_show_arguments, trace_show, print_trace, nullptr, show_trace},
  changing({"trace delete", "End a trace and delete its file", trace_place,
            trace_delete, print_trace_deleted}),
  {"backlog",
   "List the sessions that most stored messages are kept for, as of the last "
   "sweep (storage.sweep_interval)",
   {},
   backlog,
   print_backlog},
  spread(same, {"groups list",
                "List shared groups that messages are kept for",
                {},
                groups_list,
                print_groups}),
  changing({"groups create",
            "Keep messages for a shared group that has no members yet",
            group_places, groups_create, print_group}),
  changing({"groups delete",
            "Keep messages for a shared group only while it has members",
            group_places, groups_delete, print_group}),
  everywhere(
    objects,
    changing({"groups settle",
              "Say what became of messages that were fetched over HTTP",
              lease_places, groups_settle, print_settled})),
  changing({"api-key create",
            "Make a key for the HTTP API; prints key:secret, this once",
            api_key_places, api_key_create, print_created_api_key}),
  spread(same, {"api-key list",
                "List the keys of the HTTP API",
                {},
                api_key_list,
                print_api_keys}),
  changing({"api-key delete", "Refuse a key from now on", api_key_place,
            api_key_delete, print_deleted_api_key}),
  changing({"user create", "Let somebody log in to the dashboard", user_places,
            user_create, print_created_user, prepare_user}),
  spread(same, {"user list",
                "List who may log in to the dashboard",
                {},
                user_list,
                print_users}),
  changing({"user delete", "Log somebody out of the dashboard for good",
            user_place, user_delete, print_deleted_user}),
  changing({"backup", "Copy the data of the running broker to a directory",
            directory_place, backup, print_backup, nullptr, nullptr, true}),
};

constexpr ctl_group groups[] = {
  {"cluster", "Look at the nodes of a cluster, add and remove them"},
  {"clients", "Look at clients and their sessions, disconnect them"},
  {"retained", "List, show and delete retained messages"},
  {"ban", "Ban clients and lift bans"},
  {"listeners", "Look at listeners, start and stop them"},
  {"config", "Compare the configuration of the running broker"},
  {"log", "Set the log's level, open its file again"},
  {"groups", "Keep messages for shared groups without members"},
  {"rules", "Rules over messages, and their targets"},
  {"api-key", "Keys of programs that use the HTTP API"},
  {"user", "People who log in to the dashboard; not clients of MQTT"},
  {"trace", "Follow clients, addresses and topics in files"},
};

bool is_required(const ctl_argument& x) {
  return !x.name.starts_with("--") && !x.name.starts_with("[");
}

} // namespace

std::span<const ctl_command> ctl_commands() { return commands; }

std::span<const ctl_group> ctl_groups() { return groups; }

std::variant<ctl_request, ctl_failure> read_ctl(std::string_view request,
                                                const std::string& by) {
  boost::system::error_code error;
  const auto parsed = json::parse(request, error);
  if (error || !parsed.is_object())
    return ctl_failure{server::exit_usage, "the request is no JSON object"};
  const auto& asked = parsed.get_object();
  const auto name = server::text_in(asked, "command");
  const auto* found =
    std::find_if(std::begin(commands), std::end(commands),
                 [&](const ctl_command& x) { return x.name == name; });
  if (found == std::end(commands))
    return ctl_failure{server::exit_usage, "the broker knows no command \""
                                             + server::printable(name)
                                             + "\": is it of another version?"};
  json::object with;
  if (const auto* x = asked.if_contains("with"); x != nullptr && x->is_object())
    with = x->get_object();
  for (const auto& x : found->arguments)
    if (is_required(x) && server::text_in(with, x.key).empty())
      return ctl_failure{server::exit_usage,
                         std::string{x.name} + " is missing"};
  with["by"] = by;
  return ctl_request{found, std::move(with), server::text_in(asked, "node"),
                     !server::text_in(asked, "all_nodes").empty()};
}

std::string account_of(const ctl_request& asked, const ctl_answer& answer) {
  const auto& what = *asked.command;
  if (!what.changes)
    return {};
  constexpr std::size_t longest = 256;
  std::string said;
  for (const auto& x : what.arguments) {
    if (!asked.with.contains(x.key) || x.as == ctl_argument::kind::content)
      continue;
    if (x.name.starts_with("--"))
      said += ' ' + std::string{x.name};
    if (x.as != flag)
      said += ' '
              + server::one_word(
                server::shortened(server::text_in(asked.with, x.key), longest));
  }
  // What may be left out, such as the level of the log, is what it changes.
  if (said.empty() && !what.arguments.empty())
    return {};
  auto text =
    server::text_in(asked.with, "by") + ": " + std::string{what.name} + said;
  if (const auto* why = std::get_if<ctl_failure>(&answer))
    text += "; it failed: " + server::shortened(why->text, longest);
  return text;
}

std::string ctl_reply(ctl_answer&& answer) {
  json::object made;
  if (const auto* why = std::get_if<ctl_failure>(&answer))
    made["error"] = {{"code", static_cast<int>(why->code)},
                     {"text", why->text}};
  else
    made["answer"] = std::move(std::get<json::value>(answer));
  return json::serialize(made);
}

int tell_failure(const ctl_failure& why) {
  // Problems stand on lines of their own.
  std::string text = "troupe: ";
  for (std::string_view rest = why.text; !rest.empty();) {
    const auto end = std::min(rest.find('\n'), rest.size());
    text += server::printable(rest.substr(0, end)) + '\n';
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  std::fputs(text.c_str(), stderr);
  return why.code;
}

} // namespace troupe::admin
