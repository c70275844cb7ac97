#include "cli/import/emqx4_access.hpp"

#include "cli/import/emqx4_backends.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_exhooks.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

namespace troupe::cli {

namespace {

constexpr auto export_advice = "run emqx_ctl data export, add its file to the "
                               "command, and import again";

struct access_plugin {
  std::string type; ///< such as `mysql`
  import_place at;
  emqx4_links links;

  bool has_own_users() const {
    return type == "mnesia" || type == "username" || type == "clientid";
  }
  std::string title() const { return "the plugin emqx_auth_" + type; }
};

class flat_access_importer {
public:
  flat_access_importer(import_draft& into, const import_files& from,
                       emqx4_conf& conf, emqx4_data& data,
                       const emqx4_access& access)
    : into_(into),
      from_(from),
      conf_(conf),
      data_(data),
      access_(access) {}

  void run() {
    for (const auto& loaded : access_.plugins)
      read_plugin(loaded);
    keep_tokens_behind_sources();
    carry_logins();
    carry_anonymous_access();
    carry_sources();
    carry_acl_file();
    if (!is_chain_whole_)
      into_.mark_incomplete_logins();
    import_emqx4_exhooks(into_, from_, conf_, access_);
    carry_acl_settings();
  }

private:
  using knowledge = emqx4_access::knowledge;

  void read_plugin(const emqx4_plugin& loaded) {
    auto& plugin = plugins_.emplace_back();
    plugin.type = loaded.name.substr(std::string_view{"emqx_auth_"}.size());
    plugin.at = loaded.at;
    if (plugin.has_own_users())
      plugin.links.login = emqx4_link{};
    else
      plugin.links = read_emqx4_backend(into_, conf_, plugin.type);
    if (plugin.type == "mnesia")
      plugin.links.source = emqx4_link{};
    if (plugin.type == "jwt")
      plugin.links.source.reset();
    else if (!plugin.has_own_users()
             && !conf_.has_file_with("auth." + plugin.type + '.'))
      demand_complete_variables(plugin);
  }

  /// The plugin's file has requests that apply unless variables replace them.
  static void demand_complete_variables(access_plugin& plugin) {
    for (auto* link : {&plugin.links.login, &plugin.links.source})
      if (!*link
          || ((*link)->obstacle.empty()
              && (plugin.type == "ldap"
                  || (plugin.type == "http"
                      && (*link)->entry.find("body") == nullptr))))
        *link = emqx4_link{{},
                           "the variables do not have the whole request; add "
                           "etc/plugins/emqx_auth_"
                             + plugin.type + ".conf to the command"};
  }

  /// The plugins that `auth_order` or `acl_order` names come first.
  std::vector<access_plugin*> ordered(const std::string& chain) {
    const auto* setting = conf_.take(chain + "_order");
    auto text = text_or(setting, "");
    std::replace(text.begin(), text.end(), ' ', ',');
    const auto names = config::read_text_list(text).texts;
    const auto position = [&](const access_plugin* plugin) {
      const auto& type = plugin->type;
      const auto full_name =
        "emqx_" + (type == "jwt" ? "auth" : chain) + '_' + type;
      return std::find_if(names.begin(), names.end(), [&](const auto& name) {
        return name == type || full_name.starts_with(name)
               || (name == "postgres" && type == "pgsql")
               || (name == "mongodb" && type == "mongo");
      });
    };
    std::vector<access_plugin*> all;
    all.reserve(plugins_.size());
    for (auto& plugin : plugins_)
      all.push_back(&plugin);
    std::stable_sort(all.begin(), all.end(), [&](const auto* a, const auto* b) {
      return position(a) < position(b);
    });
    return all;
  }

  /// Here the ACL claim of a token decides before all sources.
  void keep_tokens_behind_sources() {
    bool follows_source = false;
    for (auto* plugin : ordered("acl")) {
      if (plugin->type == "jwt" && follows_source)
        plugin->links.login->obstacle =
          "the ACL in a token would override the plugins before it; if it may, "
          "set acl_order = jwt";
      follows_source = follows_source || plugin->links.source.has_value();
    }
  }

  /// @returns why the link cannot be carried over, or an empty text.
  std::string carry_link(server::chain_kind kind, const emqx4_link& link) {
    if (!link.obstacle.empty())
      return link.obstacle;
    const auto table = backend_table(kind, from_, link.entry);
    if (!table)
      return table.error().message;
    into_.add_backend(*table);
    note_tls_verification(into_, link.entry);
    return {};
  }

  /// A link that is missing might refuse a client whom a later one accepts.
  void carry_logins() {
    for (const auto* plugin : ordered("auth")) {
      if (!plugin->links.login)
        continue;
      has_login_plugin_ = true;
      const auto leave_out = [&](const std::string& why) {
        is_chain_whole_ = false;
        into_.leave_out(
          plugin->at, plugin->title()
                        + " is left out, so its clients cannot log in: " + why);
      };
      if (!is_chain_whole_)
        leave_out("it follows one that is not wholly carried over");
      else if (plugin->has_own_users() && own_users_end_
               && *own_users_end_ != into_.backends())
        leave_out("all built-in users have one place in the chain here; put "
                  "their plugins next to each other in loaded_plugins");
      else if (plugin->has_own_users())
        carry_own_users(*plugin);
      else if (const auto why = carry_link(server::chain_kind::authentication,
                                           *plugin->links.login);
               !why.empty())
        leave_out(why);
      else
        note_lookup(*plugin);
    }
  }

  void carry_own_users(const access_plugin& plugin) {
    if (!own_users_end_)
      into_.add_backend("[[authentication]]\nmechanism = \"password_based\"\n"
                        "backend = \"built_in_database\"\n");
    own_users_end_ = into_.backends();
    // A login with SCRAM would pass by the links before this one.
    into_.set("auth.users.scram", "false", plugin.at);
    is_chain_whole_ = data_.carry_users(plugin.type);
    if (!data_.is_known())
      into_.leave_out(plugin.at,
                      "the built-in users are left out, because only EMQX's "
                      "database has their current passwords: "
                        + std::string{export_advice});
  }

  /// A database is not asked about a client without a password. EMQX 4 may find
  /// that client by its ID or address, and refuse it.
  void note_lookup(const access_plugin& plugin) {
    const auto& entry = plugin.links.login->entry;
    has_backend_ = true;
    for (const auto* key : {"query", "cmd"})
      for (const auto* name : {"${clientid}", "${peerhost}", "${cert_"})
        if (text_or(entry.find(key), "").find(name) != std::string::npos)
          knows_nameless_clients_ = true;
  }

  void carry_anonymous_access() {
    const bool is_open =
      !has_login_plugin_ && access_.plugins_known == knowledge::listed;
    std::vector<const emqx_listener*> anonymous;
    std::size_t asking = 0;
    conf_.take("allow_anonymous");
    for (const auto& listener : access_.listeners) {
      const auto* setting =
        conf_.take_in_zone(listener.zone, "allow_anonymous");
      const bool allows = is_on(setting);
      if (has_backend_ && setting != nullptr
          && setting->text == "false_quick_deny")
        into_.close(listener.section, place_of(*setting),
                    "false_quick_deny has no counterpart, so the back ends "
                    "would be asked about clients without a user name; make "
                    "sure that they refuse such clients");
      const auto* bypass =
        conf_.take("zone." + listener.zone + ".bypass_auth_plugins");
      if (!is_on(bypass)) {
        ++asking;
        if (allows)
          anonymous.push_back(&listener);
      } else if (allows) {
        into_.set(listener.section + ".enable_authn", "false",
                  place_of(*bypass));
      } else {
        into_.close(listener.section, place_of(*bypass),
                    "its zone bypasses the plugins without allow_anonymous, "
                    "so EMQX refuses all of its clients");
      }
    }
    const bool all_allow = !anonymous.empty() && anonymous.size() == asking
                           && access_.plugins_known == knowledge::listed
                           && is_chain_whole_ && !knows_nameless_clients_;
    into_.set("allow_anonymous", all_allow ? "true" : "false", access_.at);
    if (!has_backend_ && !(is_open && all_allow))
      into_.ask_for_users();
    // Without authentication, a listener would not ask the hook servers.
    if (is_open && !all_allow && !access_.exhook)
      for (const auto* listener : anonymous)
        into_.set(listener->section + ".enable_authn", "false", listener->at);
    if (const auto text =
          anonymous_note(is_open, !anonymous.empty(), all_allow);
        !text.empty())
      into_.leave_out(access_.at, text);
  }

  std::string anonymous_note(bool is_open, bool allowed_before,
                             bool allowed_now) const {
    if (allowed_now && is_open && access_.exhook)
      return "allow_anonymous is true, so anybody whom the hook servers do not "
             "refuse can connect, as in EMQX";
    if (allowed_before && is_open && !access_.exhook)
      return "no plugin authenticates clients and allow_anonymous is true, so "
             "anybody can connect, as in EMQX";
    if (allowed_now)
      return "allow_anonymous admits only clients without a user name and a "
             "password here. EMQX 4 also admits those that no plugin knows";
    if (allowed_before)
      return "allow_anonymous is written as false, because it would admit "
             "clients that a plugin or a zone of EMQX may refuse";
    return has_backend_ || access_.exhook || into_.users() != 0
             ? ""
             : "nobody can log in yet: add users with troupe passwd";
  }

  void carry_sources() {
    if (access_.plugins_known == knowledge::none)
      into_.deny_the_rest(access_.at,
                          "it is not known which plugins EMQX has loaded: add "
                          "data/loaded_plugins to the command");
    for (const auto* plugin : ordered("acl")) {
      if (!plugin->links.source)
        continue;
      const auto title = "the ACL of " + plugin->title();
      std::string why;
      if (into_.denies_the_rest()) {
        into_.leave_out(plugin->at, title
                                      + " is left out, because it follows "
                                        "rules that were not carried over");
      } else if (plugin->type == "mnesia" && !data_.is_known()) {
        why = export_advice;
      } else if (plugin->type == "mnesia") {
        data_.carry_acl_rules();
        has_own_rules_ = true;
      } else {
        why =
          carry_link(server::chain_kind::authorization, *plugin->links.source);
        has_source_ = has_source_ || why.empty();
      }
      if (!why.empty())
        into_.deny_the_rest(plugin->at,
                            title + " cannot be carried over: " + why);
    }
    // Any plugin's decision replaces that of acl.conf, whatever the order is.
    if (has_source_ || has_own_rules_)
      into_.add_backend("[[authorization.sources]]\ntype = \"file\"\n");
  }

  void carry_acl_file() {
    const auto* path = conf_.take("acl_file");
    if (!access_.reads_acl_file)
      return into_.leave_out(access_.at,
                             "acl.conf is left out, because loaded_modules "
                             "does not load emqx_mod_acl_internal");
    if (access_.acl_file == nullptr && path == nullptr)
      return;
    if (access_.lacks_module_list)
      into_.deny_the_rest(access_.at,
                          "it is not known whether EMQX reads acl.conf: add "
                          "data/loaded_modules to the command");
    const auto file =
      access_.acl_file != nullptr
        ? *access_.acl_file
        : from_.find(path->text, *path->file).value_or(import_file{});
    if (!file.is_blank())
      import_emqx_rules(
        into_, file, {.listeners = &access_.listeners, .is_version_4 = true});
    else if (path != nullptr)
      into_.deny_the_rest(place_of(*path),
                          "the ACL file " + path->text
                            + " is missing or empty: add it to the command, "
                              "and import again");
  }

  void carry_acl_settings() {
    std::set<std::string> decisions;
    const auto* action = conf_.take("acl_deny_action");
    const auto* global = conf_.take("acl_nomatch");
    for (const auto& listener : access_.listeners) {
      const auto* no_match = conf_.take_in_zone(listener.zone, "acl_nomatch");
      const auto* own = conf_.take_in_zone(listener.zone, "acl_deny_action");
      const auto* enable = conf_.take("zone." + listener.zone + ".enable_acl");
      if (is_off(enable)) {
        into_.set(listener.section + ".enable_authz", "false",
                  place_of(*enable));
        continue;
      }
      if (decisions.empty())
        action = own;
      decisions.insert(text_or(no_match, "deny"));
    }
    if (decisions.empty())
      decisions.insert(text_or(global, "deny"));
    into_.decide_otherwise(decisions.size() == 1
                           && decisions.contains("allow"));
    if (global == nullptr && decisions.contains("deny"))
      into_.leave_out(
        access_.at,
        "acl_nomatch is not set, so acl.toml denies what no rule matches; add "
        "emqx.conf and acl.conf to the command if they are missing");
    if (decisions.size() > 1)
      into_.leave_out(access_.at, "the zones differ in acl_nomatch, so all "
                                  "listeners deny what no rule matches");
    if (action != nullptr)
      into_.set_text("auth.acl.deny_action", action->text, place_of(*action),
                     if_refused::omit);
    if (!data_.is_before_4_3()) // Those releases check no Will.
      into_.set("auth.acl.check_all_wills", "true", access_.at);
    carry_caches();
  }

  /// EMQX 4 caches no logins, and ACL decisions only for one connection.
  void carry_caches() {
    const auto* enable = conf_.take("enable_acl_cache");
    const auto* ttl = conf_.take("acl_cache_ttl");
    if (const auto* size = conf_.take("acl_cache_max_size"))
      into_.set("auth.acl.cache_entries", toml_of(*size), place_of(*size),
                if_refused::omit);
    if (has_backend_)
      into_.set("auth.cache.authentication", "false", access_.at);
    if (!has_source_ && !into_.has_hook_servers())
      return;
    into_.set("auth.cache.authorization", "false", access_.at);
    for (const auto* key : {"auth.acl.cache_ttl", "auth.cache.cache_ttl"})
      into_.set_text(key, is_off(enable) ? "0s" : text_or(ttl, "1m"),
                     ttl != nullptr ? place_of(*ttl) : access_.at,
                     if_refused::omit);
  }

  import_draft& into_;
  const import_files& from_;
  emqx4_conf& conf_;
  emqx4_data& data_;
  const emqx4_access& access_;
  std::vector<access_plugin> plugins_;
  /// The length of the chain up to the built-in users, once it has them.
  std::optional<std::size_t> own_users_end_;
  bool has_login_plugin_ = false;
  bool is_chain_whole_ = true; ///< of the logins
  bool has_backend_ = false;   ///< an authenticator was carried over
  bool knows_nameless_clients_ = false;
  bool has_source_ = false;
  bool has_own_rules_ = false;
};

} // namespace

void import_emqx4_access(import_draft& into, const import_files& from,
                         emqx4_conf& conf, emqx4_data& data,
                         const emqx4_access& access) {
  flat_access_importer{into, from, conf, data, access}.run();
}

} // namespace troupe::cli
