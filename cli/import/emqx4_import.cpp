#include "cli/import/emqx4_import.hpp"

#include "cli/import/emqx4_access.hpp"
#include "cli/import/emqx4_listeners.hpp"
#include "cli/import/emqx4_rule_engine.hpp"
#include "cli/import/emqx4_web_hooks.hpp"
#include "cli/import/emqx_bans.hpp"
#include "cli/import/emqx_definitions.hpp"
#include "cli/import/emqx_deliveries.hpp"
#include "cli/import/emqx_effects.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_schemas.hpp"
#include "cli/import/emqx_values.hpp"
#include "cli/import/emqx_variables.hpp"
#include "cli/import/erlang_terms.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <array>
#include <filesystem>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// The beginnings of the names of plugins that restrict no MQTT client, and
/// that are not carried over.
constexpr auto harmless_plugins = std::to_array<std::string_view>(
  {"emqx_backend_", "emqx_bridge_", "emqx_coap", "emqx_exproto", "emqx_lwm2m",
   "emqx_psk_file", "emqx_sasl", "emqx_sn", "emqx_statsd", "emqx_stomp"});

/// Plugins whose work this broker does anyway, or does not need.
constexpr auto ordinary_plugins = std::to_array<std::string_view>(
  {"emqx_dashboard", "emqx_eviction_agent", "emqx_management",
   "emqx_node_rebalance", "emqx_recon", "emqx_reloader", "emqx_retainer",
   "emqx_rule_engine", "emqx_schema_registry", "emqx_telemetry",
   "emqx_web_hook"});

/// The modules of EMQX itself. Any other one may restrict clients.
constexpr auto own_modules = std::to_array<std::string_view>(
  {"emqx_mod_acl_internal", "emqx_mod_delayed", "emqx_mod_presence",
   "emqx_mod_rewrite", "emqx_mod_slow_subs", "emqx_mod_subscription",
   "emqx_mod_topic_metrics", "emqx_mod_trace"});

/// The first parts of keys that restrict no MQTT client. Any other key that is
/// left over may do so, and closes the listeners.
constexpr auto harmless_groups =
  std::to_array<std::string_view>({"alarm",
                                   "bridge",
                                   "broker",
                                   "cluster",
                                   "coap",
                                   "crl_cache_http_timeout",
                                   "crl_cache_refresh_interval",
                                   "dashboard",
                                   "exhook",
                                   "exproto",
                                   "license",
                                   "log",
                                   "lwm2m",
                                   "management",
                                   "module",
                                   "modules",
                                   "node",
                                   "os_mon",
                                   "plugins",
                                   "prometheus",
                                   "psk",
                                   "retainer",
                                   "rpc",
                                   "rule_engine",
                                   "statsd",
                                   "stomp",
                                   "sysmon",
                                   "telemetry",
                                   "vm_mon"});

/// The beginnings of such keys below `mqtt` and in a zone, besides the tuning
/// settings that EMQX 5 has too.
constexpr auto harmless_zone_keys = std::to_array<std::string_view>(
  {"conn_congestion.", "enable_ban", "enable_flapping_detect", "enable_stats",
   "exclusive_subscription", "force_", "hibernate_after", "latency_samples",
   "quota.", "sn.", "tcp_keepalive"});

/// Settings with a counterpart that gives no client a right.
constexpr auto renamed_settings =
  std::to_array<std::pair<const char*, const char*>>(
    {{"broker.shared_subscription_strategy",
      "mqtt.shared_subscription_strategy"},
     {"broker.sys_heartbeat", "sys_topics.sys_heartbeat_interval"},
     {"broker.sys_interval", "sys_topics.sys_msg_interval"},
     {"node.name", "node.name"},
     {"retainer.max_payload_size", "retainer.max_payload_size"},
     {"retainer.max_retained_messages", "retainer.max_retained_messages"}});

template <class Prefixes>
bool begins_with_any(const Prefixes& prefixes, std::string_view name) {
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [name](auto prefix) { return name.starts_with(prefix); });
}

bool is_named_like(const import_file& file, std::string_view beginning) {
  return file.own_name().starts_with(beginning);
}

/// The names that loaded_plugins or loaded_modules turns on, in their order.
std::vector<emqx4_plugin> loaded_names(const import_file& file) {
  if (file.is_blank())
    throw std::runtime_error(
      file.name
      + ": the file is empty; copy it again, or write a % into it "
        "if EMQX loads nothing");
  const auto parsed = parse_erlang_terms(file.text);
  if (const auto* const why = std::get_if<erlang_mistake>(&parsed))
    throw std::runtime_error(import_place{file.name, why->line}.text() + ": "
                             + why->text);
  std::vector<emqx4_plugin> loaded;
  for (const auto& term : std::get<std::vector<erlang_term>>(parsed)) {
    const import_place at{file.name, term.line};
    const bool is_switch =
      term.items.size() == 2
      && (term.items[1].is_atom("true") || term.items[1].is_atom("false"));
    const auto& name = is_switch ? term.items[0] : term;
    if (name.what != erlang_term::kind::atom)
      throw std::runtime_error(at.text()
                               + ": a line must be {NAME, true}. or "
                                 "{NAME, false}.");
    const auto is_it = [&name](const auto& x) { return x.name == name.text; };
    if (is_switch && term.items[1].is_atom("false"))
      std::erase_if(loaded, is_it);
    else if (std::none_of(loaded.begin(), loaded.end(), is_it))
      loaded.push_back({name.text, at});
  }
  return loaded;
}

class emqx4_importer {
public:
  emqx4_importer(import_draft& into, const import_files& from,
                 const emqx_environment& environment)
    : into_(into),
      from_(from),
      environment_(environment),
      conf_(into, from) {}

  void run() {
    apply_emqx4_variables(into_, environment_, conf_);
    read_named_files();
    complete_listeners_of_variables();
    apply_emqx4_image_limits(environment_, conf_);
    const emqx4_export exported{export_};
    read_plugins(exported);
    read_modules();
    emqx4_data data{into_, conf_, exported, environment_};
    access_.listeners = import_emqx4_listeners(into_, from_, conf_);
    import_emqx4_access(into_, from_, conf_, data, access_);
    if (has_management_)
      data.carry_api_keys(from_);
    data.check_enterprise_modules();
    import_emqx4_bans(into_, exported);
    carry_definitions(exported);
    carry_settings();
    delivering_.has_acl =
      into_.rules() != 0 || into_.backends() != 0 || into_.has_hook_servers();
    delivering_.may_assume = may_assume_modules();
    delivering_.is_before_4_3 = is_before_4_3(exported);
    import_emqx4_deliveries(into_, conf_, delivering_, access_.at);
    report_leftovers();
    review_emqx4_effects(into_, conf_, access_.at);
    if (!environment_.is_known())
      into_.leave_out(
        access_.at, "if EMQX has environment variables that begin with EMQX_, "
                    "add its Compose file or a file with them to the command");
    if (!data.is_known())
      into_.leave_out(
        access_.at,
        "banned clients can connect, and rules are missing, because both are "
        "in EMQX's database; add the file of emqx_ctl data export");
  }

private:
  void carry_definitions(const emqx4_export& exported) {
    hocon_value root;
    convert_emqx4_schemas(exported, root);
    if (has_web_hooks_)
      convert_emqx4_web_hooks(into_, conf_, root);
    convert_emqx4_rules(into_, exported, root);
    import_emqx_definitions(into_, from_, root);
  }

  /// Without emqx.conf, the listeners would escape the variables of their zone.
  void complete_listeners_of_variables() {
    if (!environment_.is_known() || conf_.has_file_with("listener."))
      return;
    into_.leave_out(environment_.at,
                    "emqx.conf is missing, so its listeners and settings are "
                    "too; add it to the command");
    for (const std::string type : {"tcp", "ssl", "ws", "wss"}) {
      const auto key = "listener." + type + ".external";
      if (const auto* first = conf_.first_below(key);
          first != nullptr && conf_.first_below(key + ".zone") == nullptr)
        conf_.override_with(key + ".zone", text_from(*first, "external"));
    }
  }

  /// The image's start script turns on what a variable names, in its old place.
  /// @param defaults  the list if only the variable is known
  std::optional<import_file> with_variable(std::optional<import_file> list,
                                           const std::string& variable,
                                           const char* defaults) const {
    for (const auto& name : names_in_variable(environment_, variable)) {
      if (!list)
        list = import_file{environment_.at.file, defaults};
      for (const auto* comma : {",", ", "})
        boost::algorithm::replace_all(list->text, '{' + name + comma + "false}",
                                      name);
      list->text += "\n'" + name + "'.";
    }
    return list;
  }

  /// Reads the result of `with_variable`. Notes cite the variable for its
  /// names.
  std::vector<emqx4_plugin> loaded_with(const import_file& list,
                                        const std::string& variable) const {
    auto loaded = loaded_names(list);
    for (const auto& name : names_in_variable(environment_, variable))
      for (auto& one : loaded)
        if (one.name == name)
          one.at = environment_.variables.at(variable).at;
    return loaded;
  }

  void read_plugins(const emqx4_export& exported) {
    const auto file = find_list("plugins");
    const auto list = with_variable(file, "EMQX_LOADED_PLUGINS",
                                    "emqx_management. emqx_retainer.");
    if (!list)
      return assume_named_plugins(exported);
    load_listed_plugins(*list);
    if (file)
      return;
    access_.plugins_known = emqx4_access::knowledge::assumed;
    into_.leave_out(environment_.at,
                    "loaded_plugins was not found, so EMQX_LOADED_PLUGINS is "
                    "taken to name all plugins that check access; if it does "
                    "not, add data/loaded_plugins to the command");
  }

  void keep_single(const import_file*& kept, const import_file& file) {
    if (kept != nullptr)
      throw std::runtime_error(file.name + ": " + kept->name
                               + " is a file of the same kind; name only the "
                                 "one that EMQX uses");
    kept = &file;
  }

  void read_named_files() {
    std::vector<const import_file*> settings;
    for (const auto& file : from_.named())
      if (is_named_like(file, "loaded_") || is_environment_file(file))
        continue;
      else if (is_emqx4_export(file.text))
        keep_single(export_, file);
      else if (is_emqx_acl(file.text))
        keep_single(access_.acl_file, file);
      else
        settings.push_back(&file);
    std::stable_partition(settings.begin(), settings.end(), [](const auto* x) {
      return is_named_like(*x, "emqx.conf");
    });
    access_.at = {settings.empty() ? from_.named().front().name
                                   : settings.front()->name};
    for (const auto* file : settings) {
      const auto* keys = conf_.take("management.bootstrap_apps_file");
      if (!is_in_use(keys)
          || !is_named_like(
            *file, std::filesystem::path{keys->text}.filename().string()))
        conf_.read(*file);
    }
  }

  /// @param kind  `plugins` or `modules`
  std::optional<import_file> find_list(const std::string& kind) {
    const auto name = "loaded_" + kind;
    const auto path =
      text_or(conf_.take(kind + ".loaded_file"), "data/" + name);
    for (const auto& file : from_.named())
      if (is_named_like(file, name))
        return file;
    // A relative path begins in the directory above that of emqx.conf.
    for (const auto& candidate : {"../" + path, "../data/" + name, path})
      if (auto file = from_.find(candidate, access_.at.file))
        return file;
    return std::nullopt;
  }

  void load_listed_plugins(const import_file& list) {
    access_.plugins_known = emqx4_access::knowledge::listed;
    const auto folder = text_or(conf_.take("plugins.etc_dir"), "etc/plugins");
    bool has_retainer = false;
    for (const auto& plugin : loaded_with(list, "EMQX_LOADED_PLUGINS")) {
      const auto& name = plugin.name;
      const auto read_file = [&](const std::string& prefix) {
        if (!conf_.has_file_with(prefix))
          if (const auto file = from_.find(
                (std::filesystem::path{folder} / (name + ".conf")).string(),
                access_.at.file))
            conf_.read(*file);
        return conf_.first_below(prefix) != nullptr;
      };
      if (const auto file = from_.find(
            (std::filesystem::path{folder} / (name + ".config")).string(),
            access_.at.file))
        into_.close_all({file->name},
                        "EMQX reads this file instead of " + name
                          + ".conf; write its settings there, remove it, and "
                            "import again");
      if (name.starts_with("emqx_auth_")) {
        read_file("auth." + name.substr(name.rfind('_') + 1) + '.');
        access_.plugins.push_back(plugin);
      } else if (name == "emqx_exhook") {
        read_file("exhook.");
        access_.exhook = plugin.at;
        access_.plugins_before_exhook = access_.plugins.size();
      } else if (name == "emqx_web_hook") {
        has_web_hooks_ = read_file("web.hook.");
        if (!has_web_hooks_)
          into_.leave_out(plugin.at, "the web hooks are left out, because the "
                                     "plugin's file is missing");
      } else if (name == "emqx_management") {
        has_management_ = true;
        read_file("management.");
      } else if (name == "emqx_prometheus") {
        carry_prometheus(plugin.at);
      } else if (name == "emqx_delayed_publish") { // in release 4.0
        delivering_.delayed = true;
      } else if (name == "emqx_retainer") {
        has_retainer = true;
        read_file("retainer.");
      } else {
        leave_plugin_out(plugin);
      }
    }
    if (!has_retainer && conf_.first_below("license.") == nullptr)
      into_.set("retainer.enable", "false", {list.name});
  }

  /// EMQX 4.4 asks for no key on this route, and /metrics never does.
  void carry_prometheus(const import_place& at) {
    into_.set("http.prometheus_needs_key", "false", at, if_refused::omit);
    into_.leave_out(at, "a Pushgateway is left out: Prometheus scrapes "
                        "/api/v4/emqx_prometheus?type=prometheus at http.bind");
  }

  void leave_plugin_out(const emqx4_plugin& plugin) {
    if (plugin.name == "emqx_modules")
      into_.close_all(plugin.at,
                      "the modules of EMQX Enterprise may authenticate "
                      "clients, and are not carried over; define them as back "
                      "ends with dialect = \"emqx4\"");
    else if (begins_with_any(harmless_plugins, plugin.name))
      into_.leave_out(plugin.at, "the plugin " + plugin.name + " is left out");
    else if (!is_among(ordinary_plugins, plugin.name))
      into_.close_all(plugin.at, "the plugin " + plugin.name
                                   + " has no counterpart in this broker and "
                                     "may restrict clients");
  }

  bool allows_unmatched_topics() const {
    return conf_.all().contains("acl_nomatch")
           && std::all_of(conf_.all().begin(), conf_.all().end(),
                          [](const auto& setting) {
                            return !setting.first.ends_with("acl_nomatch")
                                   || setting.second.text == "allow";
                          });
  }

  /// Whether the only file expressly allows everything, and has no sign of a
  /// plugin or an ACL. The emqx.conf that EMQX ships is not such a file.
  bool is_one_open_file() {
    for (const auto* sign : {"acl_file", "acl_order", "auth", "exhook.",
                             "license.", "modules.", "plugins.", "web."})
      if (conf_.first_below(sign) != nullptr)
        return false;
    return from_.named().size() == 1 && !environment_.is_known()
           && is_on(conf_.take("allow_anonymous")) && allows_unmatched_topics();
  }

  /// Delays and automatic subscriptions get around an ACL, so they are assumed
  /// only without one. Release 4.0 has switches instead of a list.
  bool may_assume_modules() const {
    return !delivering_.is_listed && !access_.lacks_module_list
           && !conf_.all().contains("module.subscription")
           && allows_unmatched_topics() && !into_.denies_the_rest()
           && !delivering_.has_acl;
  }

  /// Goes by the image or the export, or else by the shipped emqx.conf.
  std::optional<bool> is_before_4_3(const emqx4_export& exported) const {
    const auto has = [this](const char* key) {
      return conf_.all().contains(key);
    };
    if (environment_.minor_version)
      return *environment_.minor_version < 3;
    if (!exported.file().empty())
      return exported.is_before_4_3();
    if (has("node.backtrace_depth")
        || has("listener.ws.external.check_origin_enable"))
      return false;
    // Only 4.0 has the switch. The file of 4.1 or 4.2 has no setting of its
    // own, but these two show that it is no excerpt.
    if (has("module.rewrite")
        || (has("node.crash_dump") && has("sysmon.long_gc")))
      return true;
    return std::nullopt;
  }

  /// Several plugins would have no order, and EMQX ships a file for each.
  void assume_named_plugins(const emqx4_export& exported) {
    has_web_hooks_ = conf_.first_below("web.hook.") != nullptr;
    has_management_ = true;
    if (const auto* first = conf_.first_below("prometheus."))
      carry_prometheus(place_of(*first));
    if (is_one_open_file()) {
      access_.plugins_known = emqx4_access::knowledge::listed;
      return into_.leave_out(
        access_.at, "EMQX loads no plugin without plugins.loaded_file, so none "
                    "is taken to check access; if this file is an excerpt, add "
                    "data/loaded_plugins to the command");
    }
    for (const std::string type :
         {"http", "jwt", "ldap", "mnesia", "mongo", "mysql", "pgsql", "redis"})
      if (const auto* first = conf_.first_below("auth." + type + '.'))
        access_.plugins.push_back({"emqx_auth_" + type, {*first->file}});
    if (access_.plugins.empty())
      for (const std::string table :
           {"auth_clientid", "auth_mnesia", "auth_username"})
        if (!exported.rows(table).empty())
          access_.plugins.push_back({"emqx_" + table, {exported.file()}});
    // An installation that has a list may load plugins that were not named.
    if (access_.plugins.size() != 1
        || conf_.take("plugins.loaded_file") != nullptr)
      return access_.plugins.clear();
    access_.plugins_known = emqx4_access::knowledge::assumed;
    into_.leave_out(access_.plugins.front().at,
                    "loaded_plugins was not found, so this is taken to be the "
                    "only plugin that checks access; if it is not, add "
                    "data/loaded_plugins to the command");
  }

  void read_modules() {
    const auto list =
      with_variable(find_list("modules"), "EMQX_LOADED_MODULES",
                    "emqx_mod_acl_internal. emqx_mod_presence.");
    const auto loaded = list ? loaded_with(*list, "EMQX_LOADED_MODULES")
                             : std::vector<emqx4_plugin>{};
    const auto has = [&loaded](const std::string& name) {
      return std::any_of(loaded.begin(), loaded.end(), [&](const auto& x) {
        return x.name == "emqx_mod_" + name;
      });
    };
    access_.reads_acl_file = !list || has("acl_internal");
    access_.lacks_module_list =
      !list && conf_.take("modules.loaded_file") != nullptr;
    for (const auto& one : loaded)
      if (!is_among(own_modules, one.name))
        into_.close_all(one.at, "the module " + one.name
                                  + " has no counterpart in this broker and "
                                    "may restrict clients");
    // Release 4.0 has no list, and turns a module on with a setting.
    const auto* const rewrites = list ? nullptr : conf_.take("module.rewrite");
    if (list || rewrites != nullptr)
      delivering_.rewrite = list ? has("rewrite") : !is_off(rewrites);
    delivering_.is_listed = list.has_value();
    delivering_.presence =
      list ? has("presence") : !is_off(conf_.take("module.presence"));
    delivering_.subscription =
      list ? has("subscription") : is_in_use(conf_.take("module.subscription"));
    delivering_.delayed = delivering_.delayed || has("delayed");
  }

  void carry_settings() {
    for (const auto& names : renamed_settings)
      if (const auto* value = conf_.take(names.first))
        into_.set(names.second,
                  value->text == "hash" ? R"("hash_clientid")"
                                        : toml_of(*value),
                  place_of(*value), if_refused::omit);
    if (const auto* interval = conf_.take("broker.sys_interval"))
      into_.leave_out(place_of(*interval),
                      "$SYS has fewer statistics here, and writes "
                      "stats/connections.count as stats/connections/count; see "
                      "docs/reference/monitoring.md");
    if (const auto* time = conf_.take("retainer.expiry_interval");
        time != nullptr && time->text != "0")
      into_.set("retainer.msg_expiry_interval", duration_of(*time),
                place_of(*time), if_refused::omit);
    if (const auto* port = conf_.take_any(
          {"management.listener.http", "management.listener.https"}))
      into_.leave_out(place_of(*port),
                      "the API's address is left out: /api/v4 is served with "
                      "the dashboard at http.bind, by default only to this "
                      "machine. Set http.bind to the address that your "
                      "programs call");
  }

  /// Each group of harmless settings gets one note.
  void report_leftovers() {
    std::map<std::string, std::vector<emqx4_conf::entry>> groups;
    for (auto& entry : conf_.take_rest("")) {
      const auto& key = entry.name;
      auto end = key.find('.');
      const auto first = key.substr(0, end);
      if (first == "zone" || first == "auth" || first == "web")
        end = key.find('.', end + 1);
      const auto group = key.substr(0, end);
      const auto rest = end == key.npos ? std::string{} : key.substr(end + 1);
      const bool is_unused_zone =
        first == "zone"
        && std::none_of(
          access_.listeners.begin(), access_.listeners.end(),
          [&](const auto& x) { return "zone." + x.zone == group; });
      if (first == "auth" || first == "web" || is_unused_zone
          || is_among(harmless_groups, first)
          || ((first == "zone" || first == "mqtt")
              && (is_mqtt_tuning(rest)
                  || begins_with_any(harmless_zone_keys, rest))))
        groups[group].push_back({rest, entry.value});
      else if (is_in_use(entry.value))
        into_.close_all(place_of(*entry.value),
                        key
                          + " has no counterpart in this broker and may "
                            "restrict clients");
    }
    for (const auto& group : groups)
      into_.leave_out(place_of(*group.second.front().value),
                      leftover_note(group.first, group.second));
  }

  static std::string leftover_note(const std::string& group,
                                   const std::vector<emqx4_conf::entry>& all) {
    if (group.starts_with("auth.") || group.starts_with("web."))
      return "the settings below " + group
             + " are left out, because their plugin is not loaded or not "
               "carried over";
    if (group == "cluster")
      return "the settings below cluster are left out: see "
             "docs/operating/cluster.md for how nodes find each other";
    std::string names;
    for (const auto& entry : all)
      names += (names.empty() ? "" : ", ") + entry.name;
    if (group == "broker" || group == "module" || group == "retainer")
      return "these settings of " + group + " are left out: " + names;
    if (group != "mqtt" && !group.starts_with("zone."))
      return "further settings of " + group + " are left out";
    return "these settings of " + group
           + " are left out, because a listener cannot have them here: "
           + names;
  }

  import_draft& into_;
  const import_files& from_;
  const emqx_environment& environment_;
  emqx4_conf conf_;
  emqx4_access access_;
  emqx4_delivery_modules delivering_;
  const import_file* export_ = nullptr;
  bool has_web_hooks_ = false;
  bool has_management_ = false;
};

} // namespace

bool has_emqx4_files(const import_files& from) {
  return std::any_of(
    from.named().begin(), from.named().end(), [](const auto& file) {
      return is_named_like(file, "loaded_plugins") || is_emqx4_export(file.text)
             || (is_emqx4_conf(file.text) && !is_environment_file(file));
    });
}

void import_emqx4(import_draft& into, const import_files& from,
                  const emqx_environment& environment) {
  emqx4_importer{into, from, environment}.run();
}

} // namespace troupe::cli
