#include "admin/ctl/ctl_commands.hpp"

#include "admin/ctl/ctl_alarms.hpp"
#include "admin/ctl/ctl_api_keys.hpp"
#include "admin/ctl/ctl_audit.hpp"
#include "admin/ctl/ctl_backends.hpp"
#include "admin/ctl/ctl_backlog.hpp"
#include "admin/ctl/ctl_backups.hpp"
#include "admin/ctl/ctl_bans.hpp"
#include "admin/ctl/ctl_certificates.hpp"
#include "admin/ctl/ctl_clients.hpp"
#include "admin/ctl/ctl_cluster.hpp"
#include "admin/ctl/ctl_dead_letters.hpp"
#include "admin/ctl/ctl_device_commands.hpp"
#include "admin/ctl/ctl_drain.hpp"
#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/ctl_hops.hpp"
#include "admin/ctl/ctl_leases.hpp"
#include "admin/ctl/ctl_listeners.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_messages.hpp"
#include "admin/ctl/ctl_move.hpp"
#include "admin/ctl/ctl_move_preparation.hpp"
#include "admin/ctl/ctl_placement.hpp"
#include "admin/ctl/ctl_rules.hpp"
#include "admin/ctl/ctl_settings.hpp"
#include "admin/ctl/ctl_sites.hpp"
#include "admin/ctl/ctl_split.hpp"
#include "admin/ctl/ctl_status.hpp"
#include "admin/ctl/ctl_streams.hpp"
#include "admin/ctl/ctl_tenants.hpp"
#include "admin/ctl/ctl_top.hpp"
#include "admin/ctl/ctl_trace.hpp"
#include "admin/ctl/ctl_upgrade.hpp"
#include "admin/ctl/ctl_users.hpp"
#include "admin/ctl/ctl_validations.hpp"
#include "admin/operations/access/backends.hpp"
#include "admin/operations/access/keys.hpp"
#include "admin/operations/access/users.hpp"
#include "admin/operations/certificates/certificates.hpp"
#include "admin/operations/clients/clients.hpp"
#include "admin/operations/clients/subscriptions.hpp"
#include "admin/operations/cluster/backups.hpp"
#include "admin/operations/cluster/cluster_nodes.hpp"
#include "admin/operations/cluster/upgrade.hpp"
#include "admin/operations/messages/dead_letters.hpp"
#include "admin/operations/messages/messages.hpp"
#include "admin/operations/messages/rule_status.hpp"
#include "admin/operations/node/configuration.hpp"
#include "admin/operations/node/listeners.hpp"
#include "admin/operations/node/maintenance.hpp"
#include "admin/operations/node/node_reports.hpp"

#include <vector>

namespace troupe::admin {

namespace {

constexpr auto flag = ctl_argument::kind::flag;
constexpr auto only = ctl_argument::kind::filter;

// ---- arguments -------------------------------------------------------------

constexpr ctl_argument join_places[] = {
  {"NUMBER", "number", "A number that no node of the cluster has, 1 to 4095"},
  {"NAME", "name", "The new node's node.name"},
  {"ADDRESS", "address",
   "The address at which the other nodes reach the new node, as HOST:PORT"},
  {"--site", "site", "The new node's cluster.site, if it has one"},
};
constexpr ctl_argument node_place[] = {
  {"NAME", "name", "A node of the cluster"},
};
constexpr ctl_argument transfer_places[] = {
  {"NAME", "name", "A node of the cluster"},
  {"--back", "back", "Allow the node to lead shards again", flag},
};
constexpr ctl_argument replicas_place[] = {
  {"COUNT", "replicas", "3, 5 or 7, or all for one on every storing node"},
};
constexpr ctl_argument leader_zones_place[] = {
  {"[ZONES]", "zones",
   "Such as 'A,B;C' in quotes: commas join equal zones, and a semicolon begins "
   "a lower rank; none makes all zones equal. cluster status shows the current "
   "ranks"},
};
constexpr ctl_argument verify_arguments[] = {
  {"--last", "last", "Show the last result instead of verifying again", flag},
};
constexpr ctl_argument drain_arguments[] = {
  {"[NODE]", "name", "A node of the cluster; by default the one that is asked"},
  {"--rate", "rate",
   "Clients per second and node; cluster.drain_rate by default"},
  {"--server-reference", "server_reference",
   "Where MQTT 5.0 clients are told to connect, such as HOST:PORT"},
  {"--wait", "wait",
   "Show the progress until the end; the exit code is 0 only after success",
   flag},
  {"--until-safe", "until_safe",
   "Like --wait, but retry a refused drain, and wait while the quorum needs "
   "this node",
   flag},
  {"--timeout", "timeout", "Stop waiting after this many seconds"},
  {"--cancel", "cancel", "Stop moving clients, and accept new ones again",
   flag},
};
constexpr auto rebalance_arguments = std::span{drain_arguments}.subspan(1);
constexpr ctl_argument client_place[] = {
  {"ID", "id", "Client identifier"},
};
constexpr ctl_argument list_clients[] = {
  {"--like", "like", "Only clients with this text in their identifier", only},
  {"--user", "user", "Only clients with this user name", only},
  {"--listener", "listener", "Only clients of this listener, e.g. tcp:default",
   only},
  limit_option,
  cursor_option,
};
constexpr ctl_argument disconnect_client[] = {
  {"ID", "id", "Client identifier"},
  {"--discard", "discard",
   "Also end the session, even if the client is offline", flag},
};
constexpr ctl_argument subscribe_client[] = {
  {"ID", "id", "Client identifier"},
  {"FILTER", "topic", "Topic filter"},
  {"--qos", "qos", "Quality of service: 0 (the default), 1 or 2"},
};
constexpr ctl_argument unsubscribe_client[] = {
  {"ID", "id", "Client identifier"},
  {"FILTER", "topic",
   "The topic filter, exactly as the client subscribed to it"},
};
constexpr ctl_argument list_subscriptions[] = {
  {"--client", "client", "Only subscriptions of this client identifier", only},
  {"--topic", "topic", "Only subscriptions with exactly this topic filter",
   only},
  {"--match", "match", "Only subscriptions that get messages of this topic",
   only},
  limit_option,
  cursor_option,
};
constexpr ctl_argument list_topics[] = {
  {"--like", "like", "Only topic filters that contain this text", only},
  limit_option,
  cursor_option,
};
constexpr ctl_argument list_retained[] = {
  {"[FILTER]", "filter", "Only topics that this filter matches; # if missing"},
  limit_option,
};
constexpr ctl_argument clean_retained[] = {
  {"FILTER", "filter", "Topic filter; # leaves out topics that begin with $"},
};
constexpr ctl_argument topic_place[] = {
  {"TOPIC", "topic", "Topic name"},
};
constexpr ctl_argument publish_message[] = {
  {"TOPIC", "topic", "Topic name"},
  {"--qos", "qos", "Quality of service: 0 (the default), 1 or 2"},
  {"--retain", "retain", "Store the message as the topic's retained message",
   flag},
  {"--payload", "payload", "The message's payload; empty by default",
   ctl_argument::kind::content},
  {"--payload-file", "payload_file",
   "The file with the payload; - is standard input"},
  {"--receipt-for", "receipt_for",
   "Record whether this client acknowledges the message, and print the "
   "receipt's ID"},
  {"--idempotency-key", "idempotency_key",
   "Publish nothing if an earlier call had this key and this topic"},
};
constexpr ctl_argument list_bans[] = {limit_option};
constexpr ctl_argument add_ban[] = {
  {"KIND", "as",
   "clientid, username, peerhost, peerhost_net, clientid_re or username_re"},
  {"WHO", "who", "Name, address, network or regular expression"},
  {"--for", "for", "How long the ban lasts, e.g. 1h; permanent by default"},
  {"--until", "until", "When the ban ends, e.g. 2026-07-01T12:00:00Z"},
  {"--reason", "reason", "The reason, which the list of bans shows"},
};
constexpr ctl_argument delete_ban[] = {
  {"KIND", "as", "The kind that the ban was added with"},
  {"WHO", "who", "The name, address or expression of the ban"},
};
constexpr ctl_argument bans_place[] = {
  {"FILE", "file",
   "A file with one JSON object per line, with the fields as and who, and "
   "optionally by, reason, at and until"},
  encoding_option,
};
constexpr ctl_argument unlock_places[] = {
  {"ADDRESS", "address", "The address that wrong passwords came from"},
  {"--user", "user", "The user name that the wrong passwords were sent for"},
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
constexpr ctl_argument setting_places[] = {
  {"KEY", "key", "Setting, e.g. mqtt.max_inflight"},
  {"VALUE", "value", "The value as for --set; a list may be JSON",
   ctl_argument::kind::content},
};
constexpr ctl_argument reset_place[] = {
  {"KEY", "key", "Setting or section, or all"},
};
constexpr ctl_argument level_place[] = {
  {"[LEVEL]", "level", "trace, debug, info, warning, error or off"},
};
constexpr ctl_argument top_options[] = {
  {"--once", "once", "Print the table once and exit", flag},
  {"--limit", "limit",
   "The maximum number of rows of each kind; 10 by default"},
};
constexpr ctl_argument group_places[] = {
  {"NAME", "name", "Share Name"},
  {"FILTER", "filter", "Topic filter, without $share/NAME/"},
};
constexpr ctl_argument lease_places[] = {
  {"IDS", "ids", "A comma-separated list of message ids"},
  {"--as", "as",
   "done acknowledges the messages (the default), returned gives them to other "
   "consumers, and a number extends their lease by that many seconds"},
};
constexpr ctl_argument api_key_places[] = {
  {"NAME", "name", "A unique name for the key"},
  {"--role", "role",
   "administrator (the default), viewer, auditor, publisher or consumer; for "
   "a tenant, "
   "ns:TENANT::administrator, ns:TENANT::viewer or ns:TENANT::publisher"},
  {"--scopes", "scopes",
   "The subjects that it may use, such as publish,monitoring, and extra "
   "rights, "
   "such as default,payloads; by default all subjects and no extra right"},
  {"--topics", "topics",
   "Restrict a publisher or consumer to these topic filters, such as a/#,b/+"},
  {"--groups", "groups", "Restrict a consumer to these shared groups"},
  {"--expires", "expires",
   "When the key expires, e.g. 2027-07-01T12:00:00Z; never by default"},
  {"--note", "note", "A description"},
};
constexpr ctl_argument api_key_place[] = {
  {"NAME", "name", "Name of the key"},
};
constexpr ctl_argument user_places[] = {
  {"NAME", "name", "The name to log in with"},
  {"--role", "role",
   "administrator, auditor, or viewer (the default); for a tenant, "
   "ns:TENANT::administrator, ns:TENANT::viewer or ns:TENANT::publisher"},
  {"--scopes", "scopes", "payloads lets a viewer see the payloads of messages"},
  {"--password-file", "password_file",
   "The file with the password, or - for standard input; by default a password "
   "is generated and printed"},
  {"--note", "note", "A description"},
};
constexpr ctl_argument user_place[] = {
  {"NAME", "name", "Name of the user"},
};
constexpr ctl_argument user_mfa_places[] = {
  {"NAME", "name", "Name of the user"},
  {"ACTION", "action",
   "require, reset (the user enrols again with a new secret) or disable"},
};
constexpr ctl_argument user_confirm_places[] = {
  {"NAME", "name", "Name of the user"},
  {"CODE", "code", "The confirmation code, from the user in person"},
};
constexpr ctl_argument user_unlock_places[] = {
  {"[NAME]", "name", "The user name to unlock"},
  {"--address", "address", "The client address to unlock"},
};
constexpr ctl_argument unencrypted_option{
  "--allow-unencrypted", "allow_unencrypted",
  "Let a node without a key write a readable backup of an encrypted cluster",
  flag};
constexpr ctl_argument directory_place[] = {
  {"DIR", "directory", "The absolute path of a new directory"},
  unencrypted_option,
};
constexpr ctl_argument backup_name_option[] = {
  {"--name", "name", "The backup's name; backup-DATE-TIME by default"},
  unencrypted_option,
};
constexpr ctl_argument backup_name_place[] = {
  {"NAME", "name", "A backup in storage.backup_dir"},
};

// ---- the table -------------------------------------------------------------

constexpr ctl_command commands[] = {
  {"status",
   "Show whether the broker is running, with its numbers of clients and "
   "messages",
   {},
   runs<ops::node_status>,
   print_status},
  {"cluster status",
   "Show the nodes, the leaders of the shards, and any problems",
   {},
   runs<ops::cluster_status>,
   print_cluster_status},
  {"cluster shards",
   "Show the nodes of each shard, and the replicas that are moving",
   {},
   runs<ops::show_placement>,
   print_placement},
  {"cluster split",
   "Split the only shard into several, also on a single node; this cannot be "
   "undone",
   split_arguments, split_handler, print_split, nullptr, follow_split},
  {"cluster replicas", "Set the number of replicas of each shard",
   replicas_place, reads<&read_replicas>, print_cluster_change},
  {"cluster leader-zones", "Set the zones in which shards are led",
   leader_zones_place, reads<&read_leader_zones>, print_cluster_change},
  {"cluster join", "Allow a new node to join the cluster and receive replicas",
   join_places, runs<ops::join_node>, print_cluster_change},
  {"cluster remove", "Remove a node permanently, whether it runs or is lost",
   node_place, runs<ops::remove_node>, print_cluster_change, nullptr,
   see_to_end},
  {"cluster transfer",
   "Transfer the leadership of a node's shards to other nodes before it is "
   "stopped",
   transfer_places, runs<ops::transfer_leadership>, print_cluster_change,
   nullptr, see_to_end},
  {"cluster drain",
   "Move all clients away from a node, and tell whether it can be stopped",
   drain_arguments, drain_handler, print_drain, nullptr, follow_drain},
  {"cluster rebalance",
   "Move clients away from nodes that have over 1.1 times the mean",
   rebalance_arguments, rebalance_handler, print_drain, nullptr, follow_drain},
  {"cluster progress",
   "Show the clients of each node, and any drain or rebalance",
   {},
   runs<ops::list_drains>,
   print_drain},
  {"cluster version",
   "Show the cluster version, and whether an upgrade can be finalized",
   {},
   runs<ops::show_version>,
   print_cluster_version},
  {"cluster finalize",
   "Enable the new version once all nodes are upgraded; this cannot be undone",
   {},
   runs<ops::finalize_upgrade>,
   print_cluster_change,
   nullptr,
   see_to_end},
  {"cluster verify", "Check that all replicas of each shard have the same data",
   verify_arguments, verify_handler, print_verification, nullptr,
   follow_verification},
  {"clients list", "List the clients that are connected", list_clients,
   runs<ops::list_clients>, print_clients},
  {"clients show", "Show a client, connected or not, and its subscriptions",
   client_place, runs<ops::show_client>, print_client},
  {"clients kick", "Disconnect a client and keep its session", client_place,
   runs<ops::kick_client>, print_disconnected},
  {"clients disconnect", "Disconnect a client; --discard ends its session",
   disconnect_client, runs<ops::disconnect_client>, print_disconnected},
  {"clients subscribe", "Subscribe on behalf of a connected client",
   subscribe_client, runs<ops::subscribe_client>, print_subscribed},
  {"clients unsubscribe", "End a subscription of a client", unsubscribe_client,
   runs<ops::unsubscribe_client>, print_subscribed},
  {"subscriptions", "List subscriptions, including those of offline clients",
   list_subscriptions, runs<ops::list_subscriptions>, print_subscriptions},
  {"topics", "List topic filters and how many subscribers each has",
   list_topics, runs<ops::list_topics>, print_topics},
  {"retained list", "List retained messages", list_retained,
   runs<ops::list_retained>, print_retained_list},
  {"retained show", "Show a retained message and its payload", topic_place,
   runs<ops::show_retained>, print_retained},
  {"retained delete", "Remove a retained message", topic_place,
   runs<ops::delete_retained>, print_retained_deleted},
  {"retained clean", "Remove the retained messages that a filter matches",
   clean_retained, runs<ops::clean_retained>, print_retained_cleaned},
  {"publish", "Publish a message and wait until it is accepted",
   publish_message, runs<ops::publish_message>, print_published,
   prepare_publish},
  {"ban list", "List the bans that are in force", list_bans,
   runs<ops::list_bans>, print_bans},
  {"ban add", "Ban clients, and disconnect those that are connected", add_ban,
   reads<read_ban>, print_banned},
  {"ban delete", "Lift a ban", delete_ban, runs<ops::delete_ban>,
   print_unbanned},
  checks_file({"ban import",
               "Add all bans of a file, or none if it has an error", bans_place,
               runs<ops::import_bans>, print_imported_bans,
               prepare_ban_import}),
  {"ban unlock",
   "Let an address or a user log in again after too many wrong "
   "passwords (login.locked in the log)",
   unlock_places, runs<ops::unlock_address>, print_unlocked},
  {"listeners list",
   "List the listeners and how many clients each has",
   {},
   runs<ops::list_listeners>,
   print_listeners},
  {"listeners start", "Open a listener that was stopped", listener_place,
   runs<ops::start_listener>, print_listener},
  {"listeners stop", "Close a listener and end its connections", listener_place,
   runs<ops::stop_listener>, print_listener},
  {"certificates",
   "List the certificates and CAs in use, with their expiry",
   {},
   runs<ops::list_certificates>,
   print_certificates},
  {"metrics", "Show all counters and gauges", filter_option,
   runs<ops::list_metrics>, print_metrics},
  checks_file({"reload",
               "Reload the configuration, users, ACL rules and certificates",
               {},
               runs<ops::reload_settings>,
               print_reload}),
  checks_file({"config diff", "Show what a configuration file would change",
               file_place, runs<ops::diff_settings>, print_diff, prepare_diff}),
  {"config set", "Change a hot setting on all nodes", setting_places,
   runs<ops::set_setting>, print_setting_changes},
  {"config reset", "Return to the values of each node's own configuration",
   reset_place, runs<ops::reset_settings>, print_setting_changes},
  {"config changes",
   "List the settings that were changed for all nodes",
   {},
   runs<ops::list_changed_settings>,
   print_changed_settings},
  {"log level", "Show the level of the log, or set it until the next reload",
   level_place, runs<ops::set_log_level>, print_log_level},
  {"log reopen",
   "Reopen log.file after it was renamed",
   {},
   runs<ops::reopen_log>,
   print_log_reopened},
  {"top", "Show the busiest clients and topics, every two seconds", top_options,
   runs<ops::show_top>, print_top, nullptr, watch_top},
  {"hops",
   "Show how long messages take between the stages of the broker",
   {},
   runs<ops::list_hops>,
   print_hops},
  {"slow",
   "List the subscribers that were slowest recently (slow_subs.enable)",
   {},
   runs<ops::list_slow_subscribers>,
   print_slow},
  {"backends list",
   "Show the status of authentication and authorization back ends",
   {},
   runs<ops::list_backends>,
   print_backends},
  {"backends reset-cache", "Empty the caches of the back ends on all nodes",
   backend_cache_places, runs<ops::reset_backend_cache>,
   print_backend_cache_reset},
  {"rules list",
   "Show the status of rules, actions, sources and connectors",
   {},
   runs<ops::list_rules>,
   print_rules},
  {"rules reset", "Reset the counters of a rule, an action or a source",
   rules_reset_places, runs<ops::reset_rule_metrics>, print_rules_reset},
  {"rules skip", "Make a dead letter of the record that blocks an action",
   skip_arguments, runs<ops::skip_records>, print_skipped},
  {"validation list",
   "List the schema validations in their order, with their counters",
   {},
   runs<ops::list_validations>,
   ctl_validations::print_table},
  {"validation show", "Print a schema validation as JSON",
   ctl_validations::name_place, runs<ops::show_validation>,
   ctl_validations::print_settings},
  checks_file({"validation set", "Create or replace a schema validation",
               ctl_validations::file_place, runs<ops::save_validation>,
               ctl_validations::print_saved, ctl_validations::prepare_file}),
  {"validation enable", "Enable a schema validation",
   ctl_validations::name_place, runs<ops::switch_validation>,
   ctl_validations::print_saved},
  {"validation disable", "Stop checking messages with a schema validation",
   ctl_validations::name_place, reads<&ctl_validations::read_disabling>,
   ctl_validations::print_saved},
  {"validation delete", "Delete a schema validation",
   ctl_validations::name_place, runs<ops::delete_validation>,
   ctl_validations::print_deleted},
  {"dead-letters list",
   "List the queues of dead letters",
   {},
   runs<ops::list_dead_letter_queues>,
   print_dead_letter_queues},
  {"dead-letters show", "List the dead letters of a queue, with their reasons",
   dead_letter_page_arguments, runs<ops::list_dead_letters>,
   print_dead_letters},
  {"dead-letters replay", "Deliver the dead letters of a queue again",
   dead_letter_range_arguments, runs<ops::replay_dead_letters>, print_replayed,
   nullptr, replay_to_end},
  {"dead-letters add",
   "Make a dead letter of the message that blocks a session or a group",
   failing_message_place, runs<ops::add_dead_letter>, print_given_up},
  {"dead-letters purge", "Delete the dead letters of a queue",
   dead_letter_range_arguments, runs<ops::purge_dead_letters>, print_purged},
  {"alarms", "List the active alarms", alarms_arguments, runs<ops::list_alarms>,
   print_alarms},
  {"trace start",
   "Record the events of a client, a topic or a rule in a file; with "
   "--all-nodes, the trace follows a client through the cluster",
   trace_start_arguments, reads<read_trace>, print_trace_started},
  {"trace stop", "End a trace and keep its file", trace_place,
   runs<ops::stop_trace>, print_trace_stopped},
  {"trace list",
   "List the traces and their files",
   {},
   runs<ops::list_traces>,
   print_traces},
  {"trace show", "Print the lines of a trace, each a JSON object",
   trace_show_arguments, runs<ops::show_trace>, print_trace, nullptr,
   show_trace},
  {"trace delete", "End a trace and delete its file", trace_place,
   runs<ops::delete_trace>, print_trace_deleted},
  {"backlog",
   "List the sessions with the most stored messages, as of the last "
   "sweep (storage.sweep_interval)",
   {},
   runs<ops::list_backlog>,
   print_backlog},
  {"groups list",
   "List the shared groups with their backlog, lag and members",
   {},
   runs<ops::list_groups>,
   print_groups},
  {"groups create", "Store messages for a shared group that has no members yet",
   group_places, runs<ops::declare_group>, print_group},
  {"groups delete",
   "Store messages for a shared group only while it has members", group_places,
   runs<ops::undeclare_group>, print_group},
  {"groups settle",
   "Acknowledge, return or extend messages that were fetched over HTTP",
   lease_places, reads<read_settlement>, print_settled},
  {"api-key create",
   "Create a key for the HTTP API and print key:secret, only this once",
   api_key_places, reads<read_new_api_key>, print_created_api_key},
  {"api-key list",
   "List the keys of the HTTP API",
   {},
   runs<ops::list_keys>,
   print_api_keys},
  {"api-key delete", "Delete a key of the HTTP API", api_key_place,
   runs<ops::delete_key>, print_deleted_api_key},
  {"user create", "Create a user of the dashboard", user_places,
   runs<ops::create_user>, print_created_user, prepare_user},
  {"user list",
   "List the users of the dashboard",
   {},
   runs<ops::list_users>,
   print_users},
  {"user delete", "Delete a user of the dashboard and end their logins",
   user_place, runs<ops::delete_user>, print_deleted_user},
  {"user mfa", "Require, reset or disable the TOTP codes of a user",
   user_mfa_places, runs<ops::change_user_mfa>, print_user_mfa},
  {"user confirm",
   "Let a user approve jobs again after a reset of the password",
   user_confirm_places, runs<ops::confirm_user>, print_confirmed_user},
  {"user unlock", "Allow logins again after too many wrong passwords",
   user_unlock_places, runs<ops::unlock_login>, print_unlocked_login},
  {"tenant create", "Create a tenant", tenant_limit_places,
   runs<ops::create_tenant>, print_tenant},
  {"tenant set", "Change the given limits of a tenant", tenant_limit_places,
   runs<ops::change_tenant>, print_tenant},
  {"tenant assign",
   "Give a tenant or @head-office to users without a namespace",
   tenant_assign_places, runs<ops::assign_users>, print_tenant},
  {"tenant list",
   "List the tenants with their sessions and limits",
   {},
   runs<ops::list_tenants>,
   print_tenants},
  {"tenant show", "Show a tenant's limits and its traffic on all nodes",
   tenant_place, runs<ops::show_tenant>, print_tenant},
  {"tenant delete",
   "Delete a tenant with its sessions, messages, users and keys", tenant_place,
   runs<ops::delete_tenant>, print_deleted_tenant},
  {"backup", "Copy the data of the running broker to a directory",
   directory_place, runs<ops::back_up>, print_backup},
  {"backups start", "Start a backup in storage.backup_dir without waiting",
   backup_name_option, runs<ops::start_backup>, print_started_backup},
  {"backups list",
   "List the backups of a node, with their progress",
   {},
   runs<ops::list_backups>,
   print_backups},
  {"backups schedule",
   "Show the schedule, the backups that it keeps, and its last failure",
   {},
   runs<ops::show_backup_schedule>,
   print_backup_schedule},
  {"backups delete", "Delete a backup, or cancel it while it runs",
   backup_name_place, runs<ops::delete_backup>, print_deleted_backup},
};

constexpr ctl_group groups[] = {
  {"cluster", "Look at the nodes of a cluster, add and remove them"},
  {"site", "Show the standby site, switch to it, or promote it"},
  {"move", "Move a fleet here from another broker, or back"},
  {"clients", "Inspect and disconnect clients and their sessions"},
  {"retained", "List, show and delete retained messages"},
  {"stream", "Keep the messages of a filter, and read them again"},
  {"audit", "Search, size and verify the audit log"},
  {"ban", "Ban clients and lift bans"},
  {"listeners", "List, start and stop listeners"},
  {"config", "Change settings on all nodes, or compare a file with them"},
  {"log", "Set the log level, or reopen the log file"},
  {"groups", "Manage shared groups and their stored messages"},
  {"rules",
   "Inspect the rules, actions, sources and connectors of the rule engine"},
  {"validation", "Check the payloads of topics against schemas"},
  {"dead-letters",
   "List, replay and purge messages that could not be delivered"},
  {"backends", "Inspect authentication and authorization back ends"},
  {"api-key", "Manage the keys of the HTTP API"},
  {"user", "Manage dashboard users, which are not MQTT users"},
  {"device", "Manage registered devices"},
  {"device-kind", "Manage the kinds of devices"},
  {"device-group", "Manage the tree of device groups"},
  {"tenant", "Manage tenants, which have their own topics, users and limits"},
  {"backups", "Start, list and delete backups, and show their schedule"},
  {"shadow", "Read and change the shadows of devices"},
  {"receipt", "Show whether clients have acknowledged their messages"},
  {"job", "Roll commands and firmware out to devices"},
  {"file", "List and delete firmware files, which the HTTP API uploads"},
  {"trace", "Record the events of clients, addresses and topics in files"},
};

} // namespace

std::span<const ctl_command> ctl_commands() {
  static const auto all = [] {
    std::vector<ctl_command> joined(std::begin(commands), std::end(commands));
    const auto for_devices = ctl_device_commands();
    joined.insert(joined.end(), for_devices.begin(), for_devices.end());
    const auto for_preparation = ctl_move_preparation_commands();
    joined.insert(joined.end(), for_preparation.begin(), for_preparation.end());
    const auto for_streams = ctl_stream_commands();
    joined.insert(joined.end(), for_streams.begin(), for_streams.end());
    const auto for_audit = ctl_audit_commands();
    joined.insert(joined.end(), for_audit.begin(), for_audit.end());
    const auto for_sites = ctl_site_commands();
    joined.insert(joined.end(), for_sites.begin(), for_sites.end());
    const auto for_move = ctl_move_commands();
    joined.insert(joined.end(), for_move.begin(), for_move.end());
    return joined;
  }();
  return all;
}

std::span<const ctl_group> ctl_groups() { return groups; }

} // namespace troupe::admin
