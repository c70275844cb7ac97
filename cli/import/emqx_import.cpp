#include "cli/import/emqx_import.hpp"

#include "cli/import/emqx4_import.hpp"
#include "cli/import/emqx_authentication.hpp"
#include "cli/import/emqx_authorization.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_bans.hpp"
#include "cli/import/emqx_bridges.hpp"
#include "cli/import/emqx_definitions.hpp"
#include "cli/import/emqx_deliveries.hpp"
#include "cli/import/emqx_effects.hpp"
#include "cli/import/emqx_exhooks.hpp"
#include "cli/import/emqx_namespaces.hpp"
#include "cli/import/emqx_rewrites.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_s3.hpp"
#include "cli/import/emqx_sso.hpp"
#include "cli/import/emqx_tables.hpp"
#include "cli/import/emqx_values.hpp"
#include "cli/import/emqx_variables.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// Sections that the other files of this folder import.
constexpr auto sections_read_elsewhere = std::to_array<std::string_view>(
  {"actions", "authentication", "authentication_settings", "authorization",
   "auto_subscribe", "banned", "connectors", "exhook", "listeners", "rewrite",
   "rule_engine", "schema_registry", "schema_validation", "sources", "zones"});

/// Sections whose settings have the same names here.
constexpr auto sections_with_same_names =
  std::to_array<std::string_view>({"delayed", "flapping_detect", "mqtt",
                                   "retainer", "slow_subs", "sys_topics"});

/// Sections that restrict no MQTT client. Any section that this file does not
/// know may do so, and closes the listeners.
constexpr auto harmless_sections =
  std::to_array<std::string_view>({"a2a_registry",
                                   "ai",
                                   "alarm",
                                   "broker",
                                   "config_backup_interval",
                                   "conn_congestion",
                                   "crl_cache",
                                   "durable_sessions",
                                   "durable_storage",
                                   "durable_timers",
                                   "file_transfer",
                                   "force_gc",
                                   "gateway",
                                   "license",
                                   "limiter",
                                   "mq",
                                   "opentelemetry",
                                   "persistent_session_store",
                                   "rpc",
                                   "session_persistence",
                                   "stats",
                                   "statsd",
                                   "streams",
                                   "sysmon",
                                   "telemetry",
                                   "topic_metrics",
                                   "trace"});

struct section_advice {
  std::string_view section;
  std::string_view text;
};

/// More harmless sections, with what replaces them.
constexpr auto advice_for_sections = std::to_array<section_advice>(
  {{"cluster", "see docs/operating/cluster.md for how nodes find each other"},
   {"dashboard", "create dashboard users with troupe ctl user create, and set "
                 "http.bind to reach the dashboard from other machines; OpenID "
                 "Connect is carried over by itself, but TOTP "
                 "and LDAP are not carried over, see "
                 "docs/reference/dashboard.md"},
   {"force_shutdown", "the sections overload and mqtt limit each client"},
   {"overload_protection", "overload protection is on by default"},
   {"psk_authentication", "set ssl_options.psk_file of a listener, with the "
                          "keys in hexadecimal"}});

/// Features that can refuse or redirect clients and messages, with the member
/// that turns them on.
constexpr auto restricting_features =
  std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"message_transformation", "transformations"},
     {"multi_tenancy", "allow_only_managed_namespaces"},
     {"plugins", "states"}});

constexpr std::size_t include_depth_max = 8;

bool is_users(std::string_view text) {
  const auto line = first_statement(text);
  if (line.starts_with('{'))
    return text.find("\"user_id\"") != text.npos;
  if (line.starts_with('['))
    return text.find("\"user_id\"") != text.npos
           || text.find("\"username\"") != text.npos;
  return line.starts_with("sep=")
         || (line.find_first_of(",;\t") != line.npos
             && line.find_first_of("={") == line.npos);
}

/// Later ones count more.
int rank_of(const std::string& name) {
  const auto is = [&](std::string_view x) { return name.ends_with(x); };
  return is("base.hocon")      ? 0
         : is("cluster.hocon") ? 1
         : is("emqx.conf")     ? 2
                               : 3;
}

class emqx_importer {
public:
  emqx_importer(import_draft& into, const import_files& from,
                const emqx_environment& environment)
    : into_(into),
      from_(from),
      environment_(environment) {}

  void run(embedded_files& embedded) {
    read_files();
    if (from_.archive() != nullptr)
      embedded.extract(conf_);
    apply_emqx_variables(into_, environment_, conf_);
    upgrade_emqx_bridges(into_, conf_);
    adapt_emqx_s3(into_, conf_);
    if (environment_.hides_files && !from_.has_named("cluster.hocon")
        && enabled_entries(conf_.find("authentication")).empty())
      into_.close_all(environment_.at,
                      "these files configure no authentication, but the "
                      "container may have a cluster.hocon that does");
    if (from_.archive() != nullptr)
      review_archive(*from_.archive());
    emqx_namespaces namespaces{into_, conf_, from_.archive()};
    for (const auto& [name, value] : conf_.members)
      carry_root(name, value);
    const bool has_settings = conf_.file != nullptr;
    std::vector<emqx_listener> listeners;
    if (has_settings) {
      listeners = import_emqx_listeners(into_, from_, conf_, *conf_.file);
      // Programs written for EMQX parse memory sizes as text.
      into_.set("http.emqx_memory_format", "true", {*conf_.file},
                if_refused::omit);
      carry_monitoring();
      carry_lifetimes();
      import_emqx_sso(into_, from_, conf_);
    }
    import_emqx_authentication(into_, from_, conf_, listeners, users_,
                               namespaces);
    namespaces.finish();
    import_emqx_authorization(into_, from_, has_settings ? &conf_ : nullptr,
                              listeners, acl_, namespaces);
    import_emqx_ban_file(into_, from_, conf_);
    if (from_.archive() != nullptr)
      import_emqx_ban_tables(into_, *from_.archive());
    import_emqx_exhooks(into_, from_, conf_.find("exhook"));
    import_emqx_caches(into_, conf_);
    import_emqx_definitions(into_, from_, conf_);
    if (has_settings) {
      import_emqx_deliveries(into_, conf_);
      import_emqx_rewrites(into_, conf_);
      review_emqx_effects(into_, conf_);
    }
  }

private:
  void review_archive(const emqx_archive& archive) {
    note_other_emqx_tables(into_, archive);
    if (from_.has_named("emqx.conf"))
      return;
    const std::string why = "an export lacks the settings of emqx.conf, "
                            "base.hocon and EMQX_ variables; add those files "
                            "to the command";
    if (enabled_entries(conf_.find("authentication")).empty())
      into_.close_all({archive.path()},
                      "no authenticator was found, and " + why);
    else
      into_.leave_out({archive.path()}, why);
  }

  void read_files() {
    std::vector<import_file> settings;
    for (const auto& file : from_.named())
      if (is_environment_file(file))
        continue;
      else if (!is_emqx_acl(file.text))
        (is_users(file.text) ? users_ : settings).push_back(file);
      else if (acl_ == nullptr)
        acl_ = &file;
      else
        throw std::runtime_error(
          file.name + ": " + acl_->name
          + " is an ACL file too; name only the one that EMQX uses, which is "
            "data/authz/acl.conf if that exists");
    merge_files(settings);
    if (add_files_beside(settings))
      merge_files(settings);
  }

  void merge_files(std::vector<import_file>& files) {
    std::stable_sort(files.begin(), files.end(),
                     [](const auto& a, const auto& b) {
                       return rank_of(a.own_name()) < rank_of(b.own_name());
                     });
    conf_ = {};
    conf_.what = hocon_value::kind::object;
    for (const auto& file : files) {
      if (included_.contains(file.name))
        continue;
      auto content = parse(file, 0);
      conf_.file = content.file;
      for (auto& member : content.members)
        conf_.merge(std::move(member.key), std::move(member.value));
    }
  }

  /// Adds the files that EMQX reads with emqx.conf. What was set up in the
  /// dashboard, such as authentication, is in cluster.hocon alone.
  /// @returns whether one was added.
  bool add_files_beside(std::vector<import_file>& files) {
    const auto has = [&files](std::string_view name) {
      return std::any_of(files.begin(), files.end(), [name](const auto& file) {
        return file.own_name().ends_with(name);
      });
    };
    if (!has("emqx.conf"))
      return false;
    const auto count = files.size();
    const auto data = text_or(conf_.find("node", "data_dir"), "data");
    const auto main = *conf_.file;
    for (const auto& path :
         {std::string{"./base.hocon"}, "../" + data + "/configs/cluster.hocon",
          data + "/configs/cluster.hocon"})
      if (!has(std::filesystem::path{path}.filename().string()))
        if (auto file = from_.find(path, main)) {
          into_.leave_out({file->name}, "this file is imported too, because "
                                        "EMQX reads it with emqx.conf");
          files.push_back(std::move(*file));
        }
    return files.size() != count;
  }

  hocon_value parse(const import_file& file, std::size_t depth) {
    const auto include = [&](const std::string& path,
                             std::size_t line) -> std::optional<hocon_value> {
      const import_place at{file.name, line};
      if (depth == include_depth_max)
        throw std::runtime_error(at.text()
                                 + ": files include each other more "
                                   "than 8 levels deep");
      if (const auto found = from_.find(path, file.name)) {
        included_.insert(found->name);
        return parse(*found, depth + 1);
      }
      if (missing_includes_.insert(at.text()).second)
        into_.close_all(at, "the included file " + path
                              + " is missing; add it to the command, and "
                                "import again");
      return std::nullopt;
    };
    auto parsed = parse_hocon(file.text, file.name, include);
    if (const auto* const why = std::get_if<hocon_mistake>(&parsed))
      throw std::runtime_error(file.name + ':' + std::to_string(why->line)
                               + ": " + why->text);
    return std::get<hocon_value>(std::move(parsed));
  }

  void carry_root(const std::string& name, const hocon_value& value) {
    if (is_among(sections_read_elsewhere, name)
        || is_among(sections_with_same_names, name)) {
      if (value.what != hocon_value::kind::object && name != "authentication"
          && name != "rewrite" && is_in_use(&value))
        into_.close_all(place_of(value),
                        name + " is not an object; write its content out");
      else if (is_among(sections_with_same_names, name))
        carry_alike(name, value);
    } else if (name == "log") {
      carry_log(value);
    } else if (name == "node") {
      carry_node(value);
    } else if (name == "api_key") {
      carry_keys(value);
    } else if (name != "prometheus") { // see `carry_monitoring`
      leave_section_out(name, value);
    }
  }

  void leave_section_out(const std::string& name, const hocon_value& value) {
    const auto at = place_of(value);
    for (const auto& advice : advice_for_sections)
      if (advice.section == name)
        return into_.leave_out(at, "the section " + name + " is left out: "
                                     + std::string{advice.text});
    if (is_among(harmless_sections, name))
      return into_.leave_out(at, "the section " + name
                                   + " is left out: it has no counterpart in "
                                     "this broker");
    for (const auto& [section, member] : restricting_features)
      if (section == name && enabled_entries(value.find(member)).empty()
          && !is_in_use(value.find("post_auth_tns_expression")))
        return;
    into_.close_all(at, "the section " + name
                          + " has no counterpart in this broker and may "
                            "restrict clients");
  }

  void carry_alike(const std::string& path, const hocon_value& value) {
    if (path == "mqtt.client_attrs_init")
      return import_emqx_attributes(into_, from_, value);
    if (value.what == hocon_value::kind::object) {
      for (const auto& [name, x] : value.members)
        carry_alike(path + '.' + name, x);
      return;
    }
    const bool of_mqtt = path.starts_with("mqtt.");
    if (is_null(value) || path == "retainer.msg_expiry_interval"
        || (of_mqtt && is_mqtt_identity_setting(path.substr(5))))
      return;
    carry_setting(path, value,
                  of_mqtt && !is_mqtt_tuning(path.substr(5))
                    ? if_refused::close
                    : if_refused::omit);
  }

  void carry_setting(const std::string& key, const hocon_value& value,
                     if_refused refusal) {
    const auto meaning = meaning_of(key, value);
    if (!meaning.is_known || !meaning.refusal.empty())
      into_.set(key, toml_of(value), place_of(value), refusal);
    for (const auto& setting : meaning.settings) {
      hocon_value own;
      own.text = setting.value;
      if (!setting.is_fallback || !into_.has(setting.key))
        into_.set(setting.key, toml_of(own), place_of(value), refusal);
    }
  }

  void set_harmless(const std::string& key, const std::string& text,
                    const hocon_value& origin) {
    into_.set_text(key, text, place_of(origin), if_refused::omit);
  }

  /// Settings without which something would last longer than in EMQX.
  void carry_lifetimes() {
    const auto carry = [this](const std::string& key, const hocon_value* time) {
      if (is_in_use(time) && time->text != "0" && time->text != "0s")
        into_.set(key, duration_of(*time), place_of(*time), if_refused::omit);
    };
    for (const std::string key :
         {"password_expired_time", "token_expired_time"})
      carry("dashboard." + key, conf_.find("dashboard", key));
    if (is_off(conf_.find("retainer", "allow_never_expire")))
      carry("retainer.msg_expiry_interval",
            conf_.find("retainer", "msg_expiry_interval_override"));
    carry("retainer.msg_expiry_interval",
          conf_.find("retainer", "msg_expiry_interval"));
    for (const auto* section : {"session_persistence", "durable_sessions"})
      if (is_on(conf_.find(section, "enable")))
        carry("durable.max_age",
              conf_.find(section, "message_retention_period"));
  }

  void carry_monitoring() {
    // emqx-exporter takes a broker that answers /api/v4 for EMQX 4.
    into_.set("http.api_v4", "false", {*conf_.file}, if_refused::omit);
    // Before 6.3, EMQX asks for no key by default. /metrics never does.
    const auto* needs_key = conf_.find("prometheus", "enable_basic_auth");
    if (needs_key != nullptr ? is_off(needs_key) : !environment_.hides_files)
      into_.set("http.prometheus_needs_key", "false",
                needs_key != nullptr ? place_of(*needs_key)
                                     : import_place{*conf_.file},
                if_refused::omit);
    if (const auto* section = conf_.find("prometheus"))
      into_.leave_out(place_of(*section),
                      "a Pushgateway and Erlang's collectors are left out: "
                      "Prometheus scrapes this broker at http.bind, which by "
                      "default serves only this machine. To keep your scrape "
                      "jobs, give it the port of EMQX's dashboard");
  }

  void carry_node(const hocon_value& node) {
    if (const auto* const name = node.find("name"))
      set_harmless("node.name", name->text, *name);
    if (const auto* const cookie = node.find("cookie"))
      into_.leave_out(place_of(*cookie),
                      "node.cookie is left out: nodes authenticate each other "
                      "with certificates, see docs/operating/cluster.md");
    if (const auto* const directory = node.find("data_dir"))
      into_.leave_out(place_of(*directory),
                      "node.data_dir is left out: sessions, retained messages "
                      "and bans in EMQX's data directory are not imported");
  }

  /// Programs go on with the keys that they have.
  void carry_keys(const hocon_value& keys) {
    const auto* const file = keys.find("bootstrap_file");
    if (file != nullptr && !file->text.empty())
      set_harmless("api_key.bootstrap_file",
                   from_.place_of(file->text, *file->file), *file);
    else
      into_.leave_out(place_of(keys),
                      "API keys from EMQX's dashboard are not imported; create "
                      "new ones with troupe ctl api-key create");
  }

  void carry_log(const hocon_value& log) {
    for (const std::string_view target : {"file", "console"}) {
      const auto* const handler = log.find(target);
      if (handler == nullptr || is_off(handler->find("enable")))
        continue;
      for (const std::string name : {"level", "formatter"})
        if (const auto* const value = handler->find(name))
          carry_setting("log.handler." + name, *value, if_refused::omit);
      if (target == "file")
        into_.leave_out(place_of(*handler),
                        "log.file is left out: the log goes to standard error "
                        "unless you set log.file to a path");
    }
  }

  import_draft& into_;
  const import_files& from_;
  const emqx_environment& environment_;
  const import_file* acl_ = nullptr;
  std::vector<import_file> users_;
  std::set<std::string> included_;         ///< names of files
  std::set<std::string> missing_includes_; ///< places that were reported
  hocon_value conf_; ///< `file` is the strongest file, or null without any
};

} // namespace

void import_emqx(import_draft& into, import_files& from,
                 const std::string& service, embedded_files& embedded) {
  const auto environment = read_emqx_environment(into, from, service);
  const bool has_hocon =
    from.has_named("cluster.hocon") || from.has_named("base.hocon")
    || (from.has_named("emqx.conf") && environment.major_version != 4);
  const bool is_version_4 =
    has_emqx4_files(from) || (!has_hocon && is_emqx4_environment(environment));
  assume_image_files(from, environment, is_version_4);
  if (is_version_4 && from.archive() != nullptr)
    throw std::runtime_error(
      from.archive()->path()
      + ": this export of EMQX 5 cannot be imported with files of EMQX 4");
  if (is_version_4)
    import_emqx4(into, from, environment);
  else
    emqx_importer{into, from, environment}.run(embedded);
  bind_as_published(into, environment);
}

} // namespace troupe::cli
