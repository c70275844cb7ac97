#include "cli/import/emqx_import.hpp"

#include "cli/import/emqx_listeners.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/hocon.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <stdexcept>

namespace troupe::cli {

namespace {

using cli::hocon_value;
using kind = hocon_value::kind;

struct reason {
  std::string_view root;
  std::string_view why;
};

constexpr std::string_view no_rules =
  "rules and connections to other systems are not taken over: the same "
  "sections work when they are written as TOML, see docs/concepts/rules.md";

/// Sections without a counterpart of the same name; others are told so.
constexpr auto not_carried = std::to_array<reason>(
  {{"cluster", "nodes find and trust each other in another way: see "
               "docs/operating/cluster.md"},
   {"dashboard", "people and addresses of EMQX's dashboard are not taken over; "
                 "http.bind is where this broker answers HTTP, its API among "
                 "it: for this machine alone until you change it"},
   {"force_gc", "is not needed"},
   {"force_shutdown", "overload has limits for what waits for one client"},
   {"overload_protection", "overload is on by default"},
   {"prometheus", "metrics are at /metrics of http.bind"},
   {"psk_authentication", "ssl_options.psk_file of a listener names pre-shared "
                          "keys, in hexadecimal"},
   {"zones", "listeners have these settings themselves"}});

/// Whose members are things with a name, told one by one.
constexpr auto by_name = std::to_array<std::string_view>(
  {"actions", "bridges", "connectors", "rule_engine", "sources"});

/// Sections whose settings have the same names here.
constexpr auto alike =
  std::to_array<std::string_view>({"delayed", "flapping_detect", "mqtt",
                                   "retainer", "slow_subs", "sys_topics"});

bool is_true(const hocon_value* x, bool otherwise) {
  return x == nullptr ? otherwise : x->text == "true";
}

std::string text_of(const hocon_value* x, std::string_view otherwise) {
  return x == nullptr ? std::string{otherwise} : x->text;
}

/// The first line that says something, comments of all formats left out.
std::string_view first_line(std::string_view text) {
  while (!text.empty()) {
    auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (!line.empty() && line.front() != '%' && line.front() != '#')
      return line;
  }
  return {};
}

bool is_acl(std::string_view text) {
  auto line = first_line(text);
  if (!line.starts_with('{'))
    return false;
  line.remove_prefix(1);
  line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
  return line.starts_with("allow") || line.starts_with("deny");
}

bool is_users(std::string_view text) {
  const auto line = first_line(text);
  if (line.starts_with('[') || line.starts_with('{'))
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

class importer {
public:
  importer(import_draft& into, const import_files& from)
    : into_(into),
      from_(from) {}

  void run() {
    read_files();
    for (const auto& [name, value] : conf_.members)
      carry_root(name, value);
    if (!settings_.empty())
      import_emqx_listeners(into_, from_, conf_, settings_.back());
    carry_people();
    carry_rules();
  }

private:
  static import_place place(const hocon_value& x) { return {*x.file, x.line}; }

  void read_files() {
    std::vector<const import_file*> all;
    for (const auto& x : from_.named())
      if (is_acl(x.text))
        rules_.push_back(&x);
      else if (is_users(x.text))
        users_.push_back(&x);
      else
        all.push_back(&x);
    std::stable_sort(all.begin(), all.end(), [](const auto* a, const auto* b) {
      return rank_of(a->name) < rank_of(b->name);
    });
    conf_.what = kind::object;
    for (const auto* x : all) {
      auto read = cli::parse_hocon(x->text, x->name);
      if (const auto* const why = std::get_if<cli::hocon_mistake>(&read))
        throw std::runtime_error(x->name + ':' + std::to_string(why->line)
                                 + ": " + why->text);
      settings_.push_back(x->name);
      for (auto& [name, value] : std::get<hocon_value>(read).members)
        conf_.merge(std::move(name), std::move(value));
    }
  }

  void carry_root(const std::string& name, const hocon_value& value) {
    if (name == "listeners" || name == "authentication"
        || name == "authorization")
      return;
    if (name == "include")
      return into_.leave_out(place(value),
                             "include " + value.text + ": name that file, too");
    if (name == "log")
      return carry_log(value);
    if (name == "node")
      return carry_node(value);
    if (name == "api_key")
      return carry_keys(value);
    if (std::find(by_name.begin(), by_name.end(), name) != by_name.end())
      return tell_each(name, value, 2);
    if (std::find(alike.begin(), alike.end(), name) != alike.end())
      return carry_alike(name, value);
    const auto* const why =
      std::find_if(not_carried.begin(), not_carried.end(),
                   [&](const auto& x) { return x.root == name; });
    into_.leave_out(place(value), name + ": "
                                    + std::string{why == not_carried.end()
                                                    ? "has no counterpart here"
                                                    : why->why});
  }

  /// "connectors.http.erp: …"
  void tell_each(const std::string& path, const hocon_value& value,
                 int levels) {
    if (levels == 0 || value.what != kind::object) {
      if (value.what == kind::object)
        into_.leave_out(place(value), path + ": " + std::string{no_rules});
      return;
    }
    for (const auto& [name, x] : value.members)
      tell_each(path + '.' + name, x, levels - 1);
  }

  void carry_alike(const std::string& path, const hocon_value& value) {
    if (value.what == kind::object) {
      for (const auto& [name, x] : value.members)
        carry_alike(path + '.' + name, x);
      return;
    }
    constexpr std::array<std::pair<std::string_view, std::string_view>, 5>
      renamed{{{"slow_subs.top_k_num", "slow_subs.top"},
               {"slow_subs.expire_interval", "slow_subs.expire"},
               {"retainer.backend.max_retained_messages",
                "retainer.max_retained_messages"},
               {"retainer.backend.storage_type", ""},
               {"retainer.backend.type", ""}}};
    // Those of listeners' certificates; they are asked for there.
    if (path == "mqtt.peer_cert_as_username"
        || path == "mqtt.peer_cert_as_clientid")
      return;
    for (const auto& [theirs, ours] : renamed)
      if (theirs == path) {
        if (!ours.empty())
          into_.set(std::string{ours}, toml_of(value), place(value));
        return;
      }
    into_.set(path, toml_of(value), place(value));
  }

  void carry_node(const hocon_value& node) {
    for (const auto& [name, x] : node.members)
      if (name == "name")
        into_.set_text("node.name", x.text, place(x));
      else if (name == "cookie")
        into_.leave_out(place(x),
                        "node.cookie: nodes trust each other by "
                        "certificates: see docs/operating/cluster.md");
      else if (name == "data_dir")
        into_.leave_out(place(x), "node.data_dir: the data of EMQX is not "
                                  "taken over; node.data_dir is where ours is");
  }

  /// Programs go on with the keys that they have.
  void carry_keys(const hocon_value& keys) {
    const auto* const file = keys.find("bootstrap_file");
    if (file != nullptr && !file->text.empty())
      into_.set_text("api_key.bootstrap_file",
                     from_.place_of(file->text, *file->file), place(*file));
    else
      into_.leave_out(place(keys),
                      "api_key: keys that EMQX's dashboard made are "
                      "not here: troupe ctl api-key create makes "
                      "new ones");
  }

  void carry_log(const hocon_value& log) {
    for (const auto* const to : {"file", "console"}) {
      const auto* const x = log.find(to);
      if (x == nullptr || !is_true(x->find("enable"), true))
        continue;
      if (const auto* const level = x->find("level")) {
        const auto& text = level->text;
        into_.set_text("log.level",
                       text == "notice" ? "info"
                       : text == "critical" || text == "alert"
                           || text == "emergency"
                         ? "error"
                         : text,
                       place(*level));
      }
      if (const auto* const format = x->find("formatter"))
        into_.set_text("log.format", format->text, place(*format));
    }
    if (const auto* const x = log.find("file");
        x != nullptr && is_true(x->find("enable"), true))
      into_.leave_out(place(*x), "log.file: the log goes to standard error, "
                                 "which systemd keeps; log.file names a file");
  }

  /// The one authenticator that has users of its own.
  void carry_people() {
    auth::import_options options;
    std::string how = "sha256-suffix"; // what EMQX's dashboard sets up
    std::vector<const hocon_value*> chain;
    if (const auto* const all = conf_.find("authentication")) {
      for (const auto& x : all->items)
        chain.push_back(&x);
      if (all->what == kind::object && all->find("mechanism") != nullptr)
        chain.push_back(all);
    }
    bool asks = !users_.empty();
    const hocon_value* users = nullptr;
    for (const auto* x : chain) {
      if (!is_true(x->find("enable"), true))
        continue;
      asks = true;
      const auto backend = text_of(x->find("backend"), "");
      const auto name = text_of(x->find("mechanism"), "")
                        + (backend.empty() ? "" : ":") + backend;
      if (name != "password_based:built_in_database")
        into_.leave_out(place(*x), "authentication " + name
                                     + ": clients log in with users of a file "
                                       "or certificates here");
      else
        users = x;
    }
    into_.set("allow_anonymous", asks ? "false" : "true",
              {from_.named().front().name, 0});
    if (!asks)
      return;
    into_.ask_for_users();
    if (users != nullptr) {
      if (text_of(users->find("user_id_type"), "username") != "username") {
        into_.leave_out(place(*users), "authentication by client identifier: "
                                       "users have a user name here, and none "
                                       "was taken over");
        return;
      }
      how = hashed_with(*users);
      if (const auto* const file = users->find("bootstrap_file"))
        if (const auto found = from_.find(file->text, *file->file))
          users_.push_back(&bootstrap_.emplace_back(*found));
      if (users_.empty())
        into_.leave_out(place(*users),
                        "the users of EMQX's database are not here, and nobody "
                        "can log in: export them, and name that file, too");
    }
    if (auto read = auth::hashed_with::parse(how))
      options.hashes = read.value();
    else
      into_.leave_out(place(*users),
                      "password_hash_algorithm: " + read.error());
    for (const auto* x : users_)
      into_.add_users(x->text, x->name, options);
  }

  /// As `troupe passwd import --hashed-with` has it.
  static std::string hashed_with(const hocon_value& of) {
    const auto* const x = of.find("password_hash_algorithm");
    if (x == nullptr)
      return "sha256-prefix";
    const auto name = text_of(x->find("name"), "sha256");
    if (name == "pbkdf2")
      return "pbkdf2-" + text_of(x->find("mac_fun"), "sha256") + ':'
             + text_of(x->find("iterations"), "4096");
    if (name != "sha256" && name != "sha512")
      return "sha256-suffix"; // bcrypt says itself what it is, others are weak
    return name + '-'
           + (text_of(x->find("salt_position"), "prefix") == "suffix"
                ? "suffix"
                : "prefix");
  }

  void carry_rules() {
    const auto* const all = conf_.find("authorization");
    if (all != nullptr) {
      if (const auto* const x = all->find("deny_action"))
        into_.set_text("auth.acl.deny_action", x->text, place(*x));
      if (const auto* const x = all->find("no_match"))
        into_.decide_otherwise(x->text == "allow");
    }
    const auto* const sources = all == nullptr ? nullptr : all->find("sources");
    if (sources != nullptr) {
      for (const auto& x : sources->items)
        if (is_true(x.find("enable"), true))
          carry_source(x);
    } else if (!settings_.empty() && rules_.empty()) {
      take_rules("acl.conf", {settings_.back(), 0});
    }
    for (const auto* x : rules_)
      import_emqx_rules(into_, x->text, x->name);
    // EMQX 5 allows what no rule is about, and 6 denies it.
    if (!rules_.empty() && (all == nullptr || all->find("no_match") == nullptr))
      into_.decide_otherwise(false);
  }

  void carry_source(const hocon_value& x) {
    const auto type = text_of(x.find("type"), "");
    if (type != "file")
      into_.leave_out(place(x), "authorization by " + type
                                  + ": rules are those of a file here");
    else if (const auto* const rules = x.find("rules"))
      import_emqx_rules(into_, rules->text, *rules->file);
    else if (rules_.empty())
      take_rules(text_of(x.find("path"), "acl.conf"), place(x));
  }

  /// @param at  that asks for the file
  void take_rules(const std::string& path, const import_place& at) {
    if (const auto file = from_.find(path, at.file)) {
      import_emqx_rules(into_, file->text, file->name);
      if (!into_.decides_otherwise())
        into_.decide_otherwise(false);
      return;
    }
    into_.decide_otherwise(false);
    into_.leave_out(at, "the rules of " + path
                          + " are not here, and nobody may publish or "
                            "subscribe: name that file, too");
  }

  import_draft& into_;
  const import_files& from_;
  std::vector<const import_file*> rules_;
  std::vector<const import_file*> users_;
  std::deque<import_file> bootstrap_;
  std::vector<std::string> settings_; ///< names of files, the strongest last
  hocon_value conf_;
};

} // namespace

void import_emqx(import_draft& into, const import_files& from) {
  importer{into, from}.run();
}

} // namespace troupe::cli
