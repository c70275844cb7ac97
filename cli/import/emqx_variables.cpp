#include "cli/import/emqx_variables.hpp"

#include "base/ascii.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/replace.hpp>

#include <array>
#include <cctype>
#include <stdexcept>

namespace troupe::cli {

namespace {

// Each version ignores the variables of the other one.
constexpr auto roots_of_version_4 =
  std::to_array<std::string_view>({"acl_cache_max_size",
                                   "acl_cache_ttl",
                                   "acl_deny_action",
                                   "acl_file",
                                   "acl_nomatch",
                                   "acl_order",
                                   "allow_anonymous",
                                   "auth",
                                   "auth_order",
                                   "bridge",
                                   "enable_acl_cache",
                                   "flapping_detect_policy",
                                   "listener",
                                   "loaded_modules",
                                   "loaded_plugins",
                                   "management",
                                   "module",
                                   "modules",
                                   "special_auth_module",
                                   "web",
                                   "zone"});
constexpr auto roots_of_version_5 = std::to_array<std::string_view>(
  {"actions", "api_key", "authentication", "authorization", "auto_subscribe",
   "banned", "bridges", "connectors", "delayed", "flapping_detect", "gateway",
   "listeners", "message_transformation", "multi_tenancy", "rewrite",
   "schema_validation", "sources", "sys_topics", "zones"});

/// Variables such as `…__VERSIONS__1` build these lists.
constexpr auto lists_of_variables = std::to_array<std::string_view>(
  {"access_rules", "actions", "ciphers", "client_attrs_init",
   "command_template", "servers", "versions"});

/// The effect of the image's emqx.conf, without the listeners that have sample
/// certificates or serve only the container.
constexpr auto image_conf_of_version_4 = R"(allow_anonymous = true
acl_nomatch = allow
acl_file = etc/acl.conf
zone.external.enable_acl = on
zone.external.retry_interval = 30s
zone.external.mqueue_store_qos0 = true
listener.tcp.external = 0.0.0.0:1883
listener.tcp.external.zone = external
listener.tcp.external.max_connections = 1024000
listener.tcp.external.max_conn_rate = 1000
listener.ws.external = 0.0.0.0:8083
listener.ws.external.zone = external
listener.ws.external.max_connections = 102400
listener.ws.external.max_conn_rate = 1000
listener.ssl.external.zone = external
listener.ssl.external.max_connections = 102400
listener.wss.external.zone = external
listener.wss.external.max_connections = 102400
module.presence.qos = 1
)";

/// The image's rule for 127.0.0.1 means the container, so it is left out.
constexpr auto image_acl =
  R"({deny, all, subscribe, ["$SYS/#", {eq, "#"}, {eq, "+/#"}]}.
{allow, all}.
)";
constexpr auto image_acl_of_version_4 =
  R"({deny, all, subscribe, ["$SYS/#", {eq, "#"}]}.
{allow, all}.
)";

/// `a`, `b_c` of `EMQX_A__B_C`. It has at least one part.
std::vector<std::string> path_of_variable(const std::string& name) {
  auto key = base::lower_case(name.substr(std::string_view{"EMQX_"}.size()));
  boost::algorithm::replace_all(key, "__", ".");
  std::vector<std::string> path;
  for (const auto part : net::drivers::split(
         key == "node_name" ? "node.name" : std::string_view{key}, '.'))
    if (!part.empty())
      path.emplace_back(part);
  if (path.empty() || path.size() > 64)
    return {key};
  return path;
}

/// The variables that are settings in this version, by their paths.
std::map<std::vector<std::string>, hocon_value>
settings_in(import_draft& into, const emqx_environment& environment,
            bool is_version_4) {
  std::map<std::vector<std::string>, hocon_value> settings;
  for (const auto& [name, value] : environment.variables) {
    const auto path = path_of_variable(name);
    const auto& root = path.front();
    const bool is_of_4 = is_among(roots_of_version_4, root);
    const bool is_of_5 = is_among(roots_of_version_5, root);
    if (root == "security_profile" && value.text != "legacy") {
      into.close_all(value.at,
                     "the import knows only the defaults of the security "
                     "profile legacy; check the listeners and acl.toml");
    } else if (is_version_4 ? is_of_5 : is_of_4) {
      into.leave_out(value.at, name + " is left out, because EMQX "
                                 + (is_version_4 ? "4" : "5")
                                 + " ignores it too");
    } else if ((path.size() == 1 && !is_of_4 && !is_of_5
                && !value.text.starts_with('{'))
               || (!value.unresolved.empty()
                   && (root == "node" || root == "cluster"
                       || root == "dashboard" || root == "license"
                       || root == "log"))) {
      into.leave_out(value.at, name + " is left out");
    } else if (!root.starts_with("loaded_")) {
      demand_resolved(name, value);
      auto& setting = settings[path];
      setting.text = value.text;
      setting.file = std::make_shared<const std::string>(value.at.file);
      setting.line = value.at.line;
    }
  }
  return settings;
}

/// Any other text is taken whole, so that a `#` cannot shorten a secret.
hocon_value parsed_variable(const hocon_value& raw) {
  if (raw.text.empty())
    return text_from(raw, "");
  if (raw.text.find_first_of("{[\"") != raw.text.find_first_not_of(" \t\n"))
    return raw;
  const auto parsed =
    parse_hocon("value = " + raw.text, *raw.file, {}, raw.line);
  const auto* root = std::get_if<hocon_value>(&parsed);
  return root != nullptr && root->members.size() == 1
           ? root->members.front().value
           : text_from(raw, raw.text);
}

void turn_indexes_into_lists(hocon_value& value) {
  for (auto& item : value.items)
    turn_indexes_into_lists(item);
  for (auto& member : value.members) {
    turn_indexes_into_lists(member.value);
    if (!is_among(lists_of_variables, member.key) || !member.value.is_indexed())
      continue;
    auto list = list_from(member.value, {});
    for (const auto* item : enabled_entries(&member.value))
      list.items.push_back(*item);
    member.value = std::move(list);
  }
}

/// Adds the defaults that differ among releases, if the image names its own.
void add_release_defaults(const emqx_environment& environment,
                          hocon_value& conf) {
  const auto add = [&conf](const std::string& section, const std::string& key,
                           const std::string& text) {
    const auto* group = conf.find(section);
    if (group == nullptr
        || (group->what == hocon_value::kind::object
            && group->find(key) == nullptr))
      put_at(conf, {section, key}, text_from(conf, text));
  };
  if (environment.major_version != 5)
    return;
  if (environment.minor_version && *environment.minor_version < 8)
    add("mqtt", "retry_interval", "30s");
  if (!environment.hides_files) // A hidden file may deny.
    add("authorization", "no_match", "allow");
}

} // namespace

bool is_emqx4_environment(const emqx_environment& environment) {
  if (environment.major_version != 0)
    return environment.major_version == 4;
  std::string of_4;
  std::string of_5;
  for (const auto& entry : environment.variables)
    if (const auto root = path_of_variable(entry.first).front();
        is_among(roots_of_version_4, root))
      of_4 = entry.first;
    else if (is_among(roots_of_version_5, root))
      of_5 = entry.first;
  if (!of_4.empty() && !of_5.empty())
    throw std::runtime_error(environment.at.text() + ": " + of_4
                             + " is for EMQX 4, and " + of_5
                             + " for EMQX 5; add emqx.conf to the command, or "
                               "give the image a version");
  return !of_4.empty();
}

void assume_image_files(import_files& from, const emqx_environment& environment,
                        bool is_version_4) {
  if (!environment.has_stock_files)
    return;
  const auto assume = [&](const std::string& path, const std::string& text) {
    from.assume(path, {environment.at.file + " ("
                         + path.substr(path.find('/') + 1) + " of the image)",
                       text});
  };
  // A cluster.hocon in a volume may have other ACL sources.
  if (is_version_4 || !environment.hides_files
      || from.has_named("cluster.hocon"))
    assume("etc/acl.conf", is_version_4 ? image_acl_of_version_4 : image_acl);
  if (!is_version_4)
    return;
  // A TLS listener with its own certificate has the image's address.
  std::string conf = image_conf_of_version_4;
  if (environment.variables.contains("EMQX_LISTENER__SSL__EXTERNAL__CERTFILE"))
    conf += "listener.ssl.external = 0.0.0.0:8883\n";
  if (environment.variables.contains("EMQX_LISTENER__WSS__EXTERNAL__CERTFILE"))
    conf += "listener.wss.external = 0.0.0.0:8084\n";
  assume("etc/emqx.conf", conf);
  assume("data/loaded_plugins",
         "emqx_management. emqx_retainer. emqx_rule_engine.\n");
  assume("data/loaded_modules", "emqx_mod_acl_internal. emqx_mod_presence.\n");
  from.name_mounted("etc/emqx.conf");
}

void apply_emqx_variables(import_draft& into,
                          const emqx_environment& environment,
                          hocon_value& conf) {
  if (!environment.is_known())
    return;
  if (conf.file == nullptr)
    conf.file = std::make_shared<const std::string>(environment.at.file);
  for (const auto& [path, raw] : settings_in(into, environment, false)) {
    auto* before = &conf;
    for (const auto& part : path) {
      // A single authenticator counts as a list of one.
      if (before != nullptr && before->find("mechanism") != nullptr
          && part.find_first_not_of("0123456789") == part.npos)
        *before = list_from(*before, {*before});
      before = before == nullptr ? nullptr : before->edit(part);
    }
    // An empty variable must not remove the authenticators or the ACL sources.
    if (raw.text.empty()
        && (before == nullptr || before->what != hocon_value::kind::text))
      into.leave_out(place_of(raw),
                     "this variable is left out, because it is empty");
    else
      put_at(conf, path, parsed_variable(raw));
  }
  turn_indexes_into_lists(conf);
  add_release_defaults(environment, conf);
}

void apply_emqx4_variables(import_draft& into,
                           const emqx_environment& environment,
                           emqx4_conf& conf) {
  for (const auto& [path, raw] : settings_in(into, environment, true))
    conf.override_with(boost::algorithm::join(path, "."),
                       text_from(raw, raw.text));
}

void apply_emqx4_image_limits(const emqx_environment& environment,
                              emqx4_conf& conf) {
  if (environment.major_version != 4)
    return;
  for (const std::string type : {"TCP", "SSL", "WS", "WSS"}) {
    const auto key = "listener." + base::lower_case(type) + ".external";
    const auto* listener = conf.first_below(key);
    const auto given = environment.variables.find(
      "EMQX_LISTENER__" + type + "__EXTERNAL__MAX_CONNECTIONS");
    if (listener != nullptr
        && (given == environment.variables.end() || given->second.text.empty()))
      conf.override_with(
        key + ".max_connections",
        text_from(*listener, type == "TCP" ? "1024000" : "102400"));
  }
}

std::vector<std::string> names_in_variable(const emqx_environment& environment,
                                           const std::string& variable) {
  const auto found = environment.variables.find(variable);
  if (found == environment.variables.end())
    return {};
  demand_resolved(variable, found->second);
  std::vector<std::string> names(1);
  for (const char c : found->second.text)
    if (std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_')
      names.back() += c;
    else
      names.emplace_back();
  std::erase(names, std::string{});
  return names;
}

} // namespace troupe::cli
