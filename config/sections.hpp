#pragma once

#include "config/listeners.hpp"

/// @file
/// What can be set: a struct per section, its defaults being the member
/// initialisers. Range, unit, help and reload class of each member are beside
/// its name in `fields_*.hpp`.
namespace troupe::config {

using namespace std::chrono_literals;

/// Which member of a shared subscription receives a message.
enum class share_strategy : std::uint8_t {
  random,
  round_robin,
  round_robin_per_group,
  sticky,
  local,
  hash_clientid,
  hash_topic
};
template <>
inline constexpr std::array choices<share_strategy> =
  std::to_array<std::string_view>({"random", "round_robin",
                                   "round_robin_per_group", "sticky", "local",
                                   "hash_clientid", "hash_topic"});

/// The clients that get one copy of a message for each matching subscription.
enum class copy_clients : std::uint8_t { none, mqtt5, all };
template <>
inline constexpr std::array choices<copy_clients> =
  std::to_array<std::string_view>({"none", "mqtt5", "all"});

/// What an acknowledgement of something durable waits for.
enum class ack_policy : std::uint8_t { quorum_fsync, quorum_memory };
template <>
inline constexpr std::array choices<ack_policy> =
  std::to_array<std::string_view>({"quorum-fsync", "quorum-memory"});

/// Whether a member of a cluster stores shards.
enum class node_role : std::uint8_t { storage, edge };
template <>
inline constexpr std::array choices<node_role> =
  std::to_array<std::string_view>({"storage", "edge"});

/// When a connection's output is written to its socket.
enum class flush_policy : std::uint8_t { turn, message };
template <>
inline constexpr std::array choices<flush_policy> =
  std::to_array<std::string_view>({"turn", "message"});

enum class log_level : std::uint8_t { trace, debug, info, warning, error, off };
template <>
inline constexpr std::array choices<log_level> =
  std::to_array<std::string_view>(
    {"trace", "debug", "info", "warning", "error", "off"});

enum class log_format : std::uint8_t { text, json };
template <>
inline constexpr std::array choices<log_format> =
  std::to_array<std::string_view>({"text", "json"});

/// Clients whose connections the log tells of.
enum class client_lines : std::uint8_t { all, dropped, none };
template <>
inline constexpr std::array choices<client_lines> =
  std::to_array<std::string_view>({"all", "dropped", "none"});

/// What a user name that is in no line of the file means.
enum class unknown_user : std::uint8_t { ignore, deny };
template <>
inline constexpr std::array choices<unknown_user> =
  std::to_array<std::string_view>({"ignore", "deny"});

enum class password_precedence : std::uint8_t { clientid, username, either };
template <>
inline constexpr std::array choices<password_precedence> =
  std::to_array<std::string_view>({"clientid", "username", "either"});

enum class password_algorithm : std::uint8_t {
  argon2id,
  plain,
  md5,
  sha,
  sha256,
  sha512,
  bcrypt,
  pbkdf2
};
template <>
inline constexpr std::array choices<password_algorithm> =
  std::to_array<std::string_view>({"argon2id", "plain", "md5", "sha", "sha256",
                                   "sha512", "bcrypt", "pbkdf2"});

/// What of a certificate is the user name.
enum class certificate_name : std::uint8_t { cn, dn, fingerprint };
template <>
inline constexpr std::array choices<certificate_name> =
  std::to_array<std::string_view>({"cn", "dn", "fingerprint"});

/// What becomes of a client that publishes what it may not.
enum class deny_action : std::uint8_t { ignore, disconnect };
template <>
inline constexpr std::array choices<deny_action> =
  std::to_array<std::string_view>({"ignore", "disconnect"});

enum class no_match_policy : std::uint8_t { automatic, allow, deny };
template <>
inline constexpr std::array choices<no_match_policy> =
  std::to_array<std::string_view>({"auto", "allow", "deny"});

/// `[mqtt]`: what the standard leaves to a server, and its limits.
struct mqtt {
  milliseconds idle_timeout = 15s;
  byte_size max_packet_size = 1_MB;
  byte_size max_connect_size = 128_KB;
  std::uint32_t max_clientid_len = 65'535;
  std::uint32_t max_topic_levels = 128;
  std::uint16_t max_topic_alias = 65'535;
  byte_size max_topic_alias_bytes = 1_MB;
  std::uint16_t max_topic_alias_out = 16;
  bool empty_clientid_allowed = true;
  bool strict_clientid_length_3_1 = true;
  bool retain_available = true;
  bool wildcard_subscription = true;
  bool shared_subscription = true;
  bool exclusive_subscription = false;
  share_strategy shared_subscription_strategy = share_strategy::round_robin;
  std::optional<milliseconds> shared_ack_timeout;
  bool ignore_loop_deliver = false;
  copy_clients copy_per_subscription = copy_clients::none;
  std::optional<std::uint16_t> server_keepalive; ///< seconds
  std::optional<std::uint16_t> max_keepalive;    ///< seconds
  double keepalive_multiplier = 1.5;
  std::optional<milliseconds> session_expiry_interval;
  std::optional<milliseconds> max_session_expiry_interval;
  bool session_owner_check = true;
  table_list client_attrs_init;
  std::optional<milliseconds> message_expiry_interval;
  std::uint8_t max_qos_allowed = 2;
  bool upgrade_qos = false;
  std::uint16_t receive_maximum = 65'535;
  std::optional<std::uint32_t> max_awaiting_rel = 100;
  std::uint16_t max_inflight = 32;
  std::optional<milliseconds> retry_interval;
  auto_limit<std::uint32_t> max_mqueue_len;
  auto_limit<byte_size> max_mqueue_bytes;
  bool mqueue_store_qos0 = true;
  bool offline_qos0 = false;
  std::optional<std::uint32_t> max_subscriptions;
  std::string response_information;
};

/// `[retainer]`: retained messages.
struct retainer {
  bool enable = true;
  byte_size max_payload_size = 256_MB;
  std::uint64_t max_retained_messages = 0; ///< 0: unlimited
  milliseconds msg_expiry_interval = 0s;   ///< 0: never
};

/// `[delayed]`: publications to `$delayed/{seconds}/{topic}`.
struct delayed {
  bool enable = true;
  std::uint64_t max_delayed_messages = 0; ///< 0: unlimited
};

/// `[auto_subscribe]`: subscriptions that every client gets when it connects.
struct auto_subscribe {
  table_list topics; ///< see `read_auto_subscription`
};

/// `[rewrite]`: rules that change the topics of messages and subscriptions.
struct rewrite {
  table_list rules; ///< see `actors::topic_rewrites`
};

/// `[sys_topics]`: what the broker publishes about itself below `$SYS/`.
struct sys_topics {
  std::optional<milliseconds> sys_msg_interval = 1min;
  std::optional<milliseconds> sys_heartbeat_interval = 30s;
  bool client_connected = true;
  bool client_disconnected = true;
  std::uint8_t event_qos = 0;
};

/// `[node]`: this process.
struct node {
  std::string name = "troupe";
  std::string data_dir = "data";
  std::uint32_t reactors = 0; ///< 0: one per core, less one
  bool pinning = false;
  bool own_file_tables = false;
  std::uint32_t worker_threads = 1;
  milliseconds shutdown_timeout = 10s;
};

/// `[actors]`: dials of the reactors and of the actors on them.
struct actors {
  byte_size read_buffer = 256_KB;
  byte_size read_budget = 256_KB;
  std::uint32_t sockets_per_turn = 256;
  byte_size bytes_per_turn = 256_KB;
  std::uint32_t credit = 65'536;
  flush_policy flush = flush_policy::turn;
  std::optional<milliseconds> idle_buffer_release = 5s;
  milliseconds wheel_tick = 100ms;
  std::uint32_t match_cache_entries = 4'096; ///< 0: no cache
};

/// `[shards]`: the shards of the node's state, and their log.
struct shards {
  std::uint32_t count = 0; ///< 0: that of the data or the cluster
  text_list topic_keys;
  milliseconds log_commit_delay = 0ms;
  milliseconds batch_interval = 4ms;
};

/// `[cluster]`: several nodes that serve as one.
struct cluster {
  bool enable = false;
  std::string name = "troupe";
  node_role role = node_role::storage;
  std::uint32_t node = 0; ///< 0: by node.name
  text_list nodes;        ///< see `read_cluster_node`
  std::string discovery;  ///< a DNS name; empty: `nodes` has them all
  std::uint32_t discovery_nodes = 3;
  std::string discovery_server; ///< as `address`; empty: the system's
  bool auto_join = false;
  address bind{"0.0.0.0", 7883};
  std::string cacertfile;
  std::string crlfile;
  std::string certfile;
  std::string keyfile;
  std::string password;
  milliseconds election_timeout = 1s;
  milliseconds node_timeout = 10s;
  std::uint32_t drain_rate = 1'000;
  milliseconds drain_wait = 5s;
  milliseconds drain_will_hold = 0s;
  milliseconds slow_disk_threshold = 200ms; ///< 0: no disk counts as slow
  milliseconds order_wait = 500ms;          ///< 0: acknowledgements do not wait
  std::uint32_t max_version = 0;            ///< 0: the newest one
  std::string zone;
  std::uint32_t replicas = 3;         ///< 0: every storing node has every shard
  byte_size move_rate = 32_MB;        ///< per second
  milliseconds replace_after = 15min; ///< 0: never
  milliseconds verify_interval = 24h; ///< 0: only on request
  std::string site;
  std::uint32_t standby_replicas = 3;
  milliseconds standby_max_lag = 30s;
  byte_size standby_log = 8'192_MB;
  milliseconds switch_will_hold = 10min;
};

/// `[durable]`: what is kept for sessions that are away.
struct durable {
  std::optional<byte_size> max_bytes;
  std::optional<milliseconds> max_age;
  milliseconds group_grace = 5min;
  double client_share = 0.25;
  double user_share = 0.5;
  double tenant_share = 0.5;
  double stream_share = 0.5;
  byte_size stream_read_memory = 64_MB;
  bool skip_over_share = false;
  byte_size reply_reserve = 64_MB;
  std::optional<byte_size> dead_letter_max_bytes;
  bool set_poison_aside = true;
};

/// `[durability]`: what an acknowledgement promises.
struct durability {
  ack_policy ack = ack_policy::quorum_fsync;
  std::optional<milliseconds> max_clock_jump = 24h;
};

/// `[storage]`: the databases in the data directory.
struct storage {
  bool enable = true;
  byte_size cache = 256_MB;
  milliseconds flush_interval = 5s;
  byte_size flush_size = 2_MB;
  byte_size tail = 16_MB;
  milliseconds sweep_interval = 1min;
  byte_size low_space = 1'024_MB;
  byte_size full_space = 256_MB;
  byte_size reserve = 16_MB;
  byte_size verify_rate = 1_MB;
  std::string backup_dir = "backups";
  std::string encryption_key_file;
  std::string encryption_key_command;
  milliseconds encryption_key_timeout = 30s;
};

/// `[backup]`: scheduled backups.
struct backup {
  std::string schedule; ///< empty: none
  std::uint32_t keep = 7;
  bool allow_unencrypted = false;
};

/// Whether a client verifies the certificate of its server.
enum class server_verify : std::uint8_t { verify_peer, verify_none };
template <>
inline constexpr std::array choices<server_verify> =
  std::to_array<std::string_view>({"verify_peer", "verify_none"});

/// `[backup.s3]`
struct backup_s3 {
  std::string url;
  std::string bucket;
  std::string prefix;
  std::string region = "us-east-1";
  bool path_style = true;
  std::string access_key_id;
  std::string secret_access_key;
  server_verify tls_verify = server_verify::verify_peer;
  std::string cacertfile;
  std::string certfile;
  std::string keyfile;
};

/// `[move]`: the link to the broker from which a fleet moves.
struct move_link {
  std::string server; ///< empty: there is no link
  std::string username;
  std::string password;
  std::string api;
  std::string api_key;
  text_list topics;
  bool all_tenants = false;
  std::string clientid_prefix = "troupe-move";
  server_verify tls_verify = server_verify::verify_peer;
  std::string cacertfile;
  std::string certfile;
  std::string keyfile;
  std::string server_name;
};

/// `[auth]`
struct auth {
  milliseconds timeout = 15s;
  bool explicit_head_office = true;
  std::string bans_file;
};

/// `[auth.users]`
struct auth_users {
  std::string file;
  std::string clientid_file;
  std::string import_file;
  password_precedence precedence = password_precedence::clientid;
  unknown_user unknown = unknown_user::ignore;
  bool scram = true;
  password_algorithm hash_algorithm = password_algorithm::argon2id;
  std::uint32_t bcrypt_cost = 10;
  std::uint32_t pbkdf2_iterations = 4'096;
  std::string hashed_with = "sha256-suffix"; ///< empty: each upload says it
  std::uint32_t hash_threads = 1;
  std::uint32_t hash_queue = 1'000;
  std::uint32_t cache_entries = 131'072;
};

/// `[auth.certificate]`
struct auth_certificate {
  bool enable = false;
  certificate_name user_name = certificate_name::cn;
  bool user_must_exist = false;
};

/// `[auth.guard]`
struct auth_guard {
  std::optional<std::uint32_t> max_failures = 20;
  std::optional<std::uint32_t> max_address_failures = 200;
  milliseconds window = 1min;
  milliseconds lock = 5min;
};

/// `[auth.acl]`
struct auth_acl {
  std::string file;
  deny_action deny = deny_action::ignore;
  bool sees_delayed_prefix = false;
  bool sees_rewritten_filter = false;
  bool check_all_wills = false;
  milliseconds outage_wait = 5min;
  std::uint32_t cache_entries = 32;
  milliseconds cache_ttl = 1min;
};

/// `[auth.cache]`
struct auth_cache {
  milliseconds cache_ttl = 1min;
  std::uint32_t max_count = 1'000'000;
  bool authentication = true;
  bool authorization = true;
};

/// `[authorization]`, without its sources.
struct authorization {
  no_match_policy no_match = no_match_policy::automatic;
};

/// `[flapping_detect]`
struct flapping_detect {
  bool enable = false;
  std::uint32_t max_count = 15;
  milliseconds window_time = 1min;
  milliseconds ban_time = 5min;
};

/// `[overload]`: what happens when too much waits.
struct overload {
  bool enable = true;
  std::optional<byte_size> node_bytes; ///< nullopt: by the memory
  byte_size connection_bytes = 16_MB;
  byte_size max_inflight_bytes = 32_MB;
  double shed_part = 0.5;
  double memory_high = 0.85;
  std::optional<byte_size> memory_limit;
  std::uint32_t max_handshakes = 2'000; ///< 0: no limit
};

/// `[slow_subs]`
struct slow_subs {
  bool enable = false;
  milliseconds threshold = 500ms;
  std::uint32_t top = 10;
  milliseconds expire = 5min;
};

/// `[alarms]`
struct alarms {
  double files_high = 0.8;
  double memory_high = 0.7;
  milliseconds certificate_expiry = 720h;
  byte_size queued_bytes = 256_MB;
  std::uint32_t blocked_connections = 1'000;
  milliseconds clock_jump = 2s;
  milliseconds reactor_stall = 1s;
  double shard_busy = 0.8;
  milliseconds shard_busy_for = 5min;
  std::uint32_t history = 1'000;
};

/// `[http]`: `/status`, `/metrics`, the API and the dashboard.
struct http {
  bool enable = true;
  address bind{"127.0.0.1", 18083};
  std::uint32_t max_connections = 512;
  byte_size max_body_size = 4_MB;
  /// Of each caller; nullopt: none. The burst covers all pages of 1,200,000
  /// clients.
  std::optional<rate> client_list_rate_limit = rate{12'000, 10min};
  std::uint32_t consumer_max_deliveries = 0; ///< 0: no limit
  bool emqx_memory_format = false;
  bool api_v4 = true;
  bool metrics_needs_key = false;
  bool prometheus_needs_key = true;
  text_list trusted_proxies; ///< addresses and networks
  text_list allowed_origins;
};

/// `[https]`: the same with TLS, on an address of its own.
struct https {
  bool enable = false;
  address bind{"127.0.0.1", 18084};
};

/// `[devices]`
struct devices {
  std::optional<rate> request_rate = rate{20, 1s};
  std::uint32_t max_open_jobs = 200;
  milliseconds job_retention = 2'160h;
  milliseconds job_stall_timeout = 300s;
  byte_size import_max_size = 256_MB;
  milliseconds receipt_retention = 72h;
  std::uint32_t max_receipts = 4'000'000;
  bool sole_authenticator = false;
};

/// `[devices.files]`: firmware files and their listener.
struct device_files {
  bool enable = false;
  address bind{"127.0.0.1", 18080};
  bool tls = false;
  std::string public_url; ///< empty: the listener's address
  std::uint32_t max_connections = 1'024;
  milliseconds url_lifetime = 1h;
  byte_size upload_rate = 8_MB; ///< per second
  byte_size max_total_size = 4'096_MB;
};

/// `[devices.renewal]`
struct device_renewal {
  bool enable = false;
  std::string url;
  std::string token;
  text_list headers;
  std::string body;
  std::string certificate_path = "certificate";
  std::string cacertfile;
  std::string certfile;
  std::string keyfile;
  std::string ca_certfile;
  std::string ca_keyfile;
  milliseconds validity = 8'760h;
  milliseconds timeout = 10s;
  std::optional<rate> device_rate = rate{10, 1h};
  std::optional<rate> node_rate = rate{50, 1s};
};

/// `[api_key]`: programs that use the HTTP API.
struct api_key {
  std::string bootstrap_file;     ///< empty: none
  std::optional<rate> rate_limit; ///< of each key; nullopt: none
};

/// `[log]`
struct log {
  log_level level = log_level::info;
  log_format format = log_format::text;
  std::string file; ///< empty: standard error
  std::optional<rate> rate_limit = rate{10, 1s};
  client_lines clients = client_lines::all;
};

/// `[ctl]`: the socket that `troupe ctl` talks to.
struct ctl {
  std::string socket = "troupe.sock"; ///< below node.data_dir unless absolute
  bool group_access = false;
};

enum class mfa_mechanism : std::uint8_t { none, totp };
template <>
inline constexpr std::array choices<mfa_mechanism> =
  std::to_array<std::string_view>({"none", "totp"});

/// `[dashboard]`
struct dashboard {
  std::string root; ///< empty: the files in the program
  mfa_mechanism default_mfa = mfa_mechanism::none;
  milliseconds password_expired_time{0}; ///< 0: passwords do not expire
  milliseconds token_expired_time = 8h;
};

/// `[dashboard.sso.ldap]`
struct dashboard_ldap {
  bool enable = false;
  std::string server;
  std::string username;
  std::string password;
  std::string base_dn;
  std::string filter = "(&(objectClass=person)(uid=${username}))";
  std::string username_attribute = "uid";
  std::string group_base_dn; ///< empty: `base_dn`
  std::string group_filter;  ///< empty: the attribute memberOf has the groups
  bool nested_groups = true;
  text_list roles;
  milliseconds query_timeout = 5s;
  bool tls = false;
  server_verify tls_verify = server_verify::verify_peer;
  std::string cacertfile;
  std::string certfile;
  std::string keyfile;
  std::string server_name;
};

/// `[dashboard.sso.oidc]`
struct dashboard_oidc {
  bool enable = false;
  std::string issuer;
  std::string clientid;
  std::string secret;
  std::string dashboard_addr;
  text_list scopes{{"openid", "profile"}};
  std::string name_var = "${preferred_username}";
  std::string roles_claim = "groups";
  text_list roles;
  text_list preferred_auth_methods{
    {"client_secret_basic", "client_secret_post"}};
  milliseconds request_timeout = 5s;
  server_verify tls_verify = server_verify::verify_peer;
  std::string cacertfile;
  std::string certfile;
  std::string keyfile;
};

/// All of it. The member `root_keys` holds the keys outside any section.
struct settings {
  struct top_level {
    bool allow_anonymous = false;
    std::string imported_rules_file;
  } root_keys;

  config::mqtt mqtt;
  config::retainer retainer;
  config::delayed delayed;
  config::auto_subscribe auto_subscribe;
  config::rewrite rewrite;
  config::sys_topics sys_topics;
  config::listeners listeners;
  config::node node;
  config::actors actors;
  config::shards shards;
  config::cluster cluster;
  config::durable durable;
  config::durability durability;
  config::storage storage;
  config::backup backup;
  config::backup_s3 backup_s3; ///< `[backup.s3]`
  config::move_link move;
  config::auth auth;
  config::auth_users auth_users;
  config::auth_certificate auth_certificate;
  config::auth_guard auth_guard;
  config::auth_acl auth_acl;
  config::auth_cache auth_cache;
  config::authorization authorization;
  config::flapping_detect flapping_detect;
  config::overload overload;
  config::slow_subs slow_subs;
  config::alarms alarms;
  config::http http;
  config::https https;
  config::ssl_options https_tls; ///< `[https.ssl_options]`
  config::devices devices;
  config::device_files device_files;     ///< `[devices.files]`
  config::device_renewal device_renewal; ///< `[devices.renewal]`
  config::api_key api_key;
  config::log log;
  config::ctl ctl;
  config::dashboard dashboard;
  config::dashboard_ldap dashboard_ldap; ///< `[dashboard.sso.ldap]`
  config::dashboard_oidc dashboard_oidc; ///< `[dashboard.sso.oidc]`

  /// The whole file, if it has sections of `rule_sections`: what these may hold
  /// depends on the type of a connector, and is checked by who knows that.
  std::string text_with_rules;
  /// The whole file, if it has `[[authentication]]` or
  /// `[[authorization.sources]]`, which `server::backends_of_file` checks.
  std::string text_with_backends;
  bool has_authenticators = false; ///< The file has `[[authentication]]`.
  bool has_hook_servers = false;   ///< The file has `[[exhook.servers]]`.

  /// Whether anything is answered over HTTP.
  [[nodiscard]] bool serves_http() const { return http.enable || https.enable; }
};

inline constexpr std::string_view rule_sections[] = {
  "connectors",  "actions",         "sources",
  "rule_engine", "schema_registry", "schema_validation"};

} // namespace troupe::config
