#include "cli/import/import_draft.hpp"

#include "admin/operations/access/api_keys.hpp"
#include "auth/acl.hpp"
#include "base/message_size.hpp"
#include "base/tenant_name.hpp"
#include "base/utf8.hpp"
#include "config/load.hpp"
#include "config/text.hpp"
#include "server/access/password_hasher.hpp"
#include "server/access/shared_access.hpp"
#include "server/settings/listeners.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <format>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// "listeners.tcp.default" of "listeners.tcp.default.bind"; else the first
/// part, or nothing for a key without dots.
std::string section_of(const std::string& key) {
  auto end = key.find('.');
  if (key.starts_with("listeners."))
    end = key.find('.', key.find('.', end + 1) + 1);
  return end == key.npos ? std::string{} : key.substr(0, end);
}

/// Their file may have 1 MB; the rest is left for its title and longer paths.
constexpr std::size_t definitions_bytes_max = 900'000;

} // namespace

// Each key and note repeats the names above it, so a small file with long names
// could take gigabytes.
void import_draft::count_bytes(std::size_t bytes, const import_place& where) {
  bytes_ += bytes;
  if (bytes_ > 64'000'000)
    throw std::runtime_error(where.text()
                             + ": the settings and notes have more than 64 MB; "
                               "remove what the broker does not need");
}

void import_draft::set(const std::string& key, std::string toml,
                       const import_place& from, if_refused refusal) {
  count_bytes(key.size() + toml.size(), from);
  const bool is_text = base::is_utf8(toml);
  settings_[key] = {std::move(toml), from, refusal};
  if (!is_text)
    refuse(key, "the value is not UTF-8");
}

void import_draft::set_text(const std::string& key, const std::string& text,
                            const import_place& from, if_refused refusal) {
  set(key, config::quoted(text), from, refusal);
}

std::string import_draft::value_of(const std::string& key) const {
  const auto found = settings_.find(key);
  return found == settings_.end() ? std::string{} : found->second.toml;
}

void import_draft::leave_out(const import_place& where, std::string text) {
  count_bytes(text.size(), where);
  notes_.push_back({where, std::move(text)});
}

std::set<std::string> import_draft::listener_sections() const {
  std::set<std::string> sections;
  for (const auto& entry : settings_)
    if (entry.first.starts_with("listeners."))
      sections.insert(section_of(entry.first));
  return sections;
}

void import_draft::close(const std::string& section, const import_place& where,
                         const std::string& why) {
  closed_.insert(section);
  leave_out(where, '[' + section + "] is written with enable = false: " + why);
  notes_.back().stops_clients = true;
}

void import_draft::close_all(const import_place& where,
                             const std::string& why) {
  closes_all_ = true;
  leave_out(where, "all listeners are written with enable = false: " + why);
  notes_.back().stops_clients = true;
}

void import_draft::repair_topics(import_rule& rule) {
  std::vector<import_topic> usable;
  for (auto& topic : rule.topics) {
    const auto why = topic.problem();
    if (!rule.allow && rule.action != "publish" && !topic.literal
        && topic.filter != "#" && !topic.filter.starts_with('$')
        && !std::exchange(has_overlap_note_, true))
      leave_out(rule.from,
                "a deny rule also refuses wider subscriptions here, such as "
                "a/# for a/secret, unless an earlier rule allows them");
    if (why.empty()) {
      usable.push_back(std::move(topic));
    } else if (rule.allow || topic.matches_nothing()) {
      leave_out(rule.from, "the filter " + why + "; the filter is left out");
    } else if (auto wider = topic.widened()) {
      leave_out(rule.from, "the filter " + why + "; the rule denies "
                             + config::quoted(wider->filter) + " instead");
      usable.push_back(std::move(*wider));
    } else {
      leave_out(rule.from,
                "the filter " + why + "; the rule denies all topics instead");
      rule.all_topics = true;
    }
  }
  rule.topics = std::move(usable);
}

void import_draft::add(import_rule rule) {
  repair_topics(rule);
  if (rule.topics.empty() && !rule.all_topics)
    return;
  const auto read = auth::acl::parse(
    "[[rule]]\n" + rule.head() + "all_topics = true\n", rule.from.file);
  if (const auto* const why = std::get_if<std::vector<auth::problem>>(&read)) {
    leave_out(rule.from,
              why->front().text
                + (rule.allow
                     ? "; this rule is left out and allows nothing"
                     : "; this rule denies its topics to all clients"));
    if (rule.allow)
      return;
    import_rule everybody;
    everybody.topics = std::move(rule.topics);
    everybody.all_topics = rule.all_topics;
    everybody.dollar_topics = rule.dollar_topics;
    everybody.from = std::move(rule.from);
    rule = std::move(everybody);
  }
  auto& list = denies_the_rest_ ? commented_rules_ : rules_;
  if (!list.empty() && list.back().head() == rule.head()
      && list.back().from.file == rule.from.file) {
    auto& last = list.back();
    last.all_topics = last.all_topics || rule.all_topics;
    last.topics.insert(last.topics.end(), rule.topics.begin(),
                       rule.topics.end());
    return;
  }
  list.push_back(std::move(rule));
}

void import_draft::decide_otherwise(bool allow) {
  no_match_ = allow && !denies_the_rest_;
}

void import_draft::deny_the_rest(const import_place& where,
                                 const std::string& why) {
  denies_the_rest_ = true;
  no_match_ = false;
  leave_out(where, why
                     + ". Until then nobody may publish or subscribe, except "
                       "where an earlier ACL rule allows it");
  notes_.back().stops_clients = true;
}

bool import_draft::add_api_key(const std::string& id,
                               const std::string& secret) {
  const auto line = id + ':' + secret;
  std::vector<std::string> problems;
  const auto keys = admin::read_key_file(line, "", problems);
  // A second colon would begin the role, and spaces around a line are dropped.
  if (std::count(line.begin(), line.end(), ':') != 1
      || line.find_first_of(" \t\r\n") != line.npos || !base::is_utf8(line)
      || keys.size() != 1 || !admin::problem_of_key_name(id).empty())
    return false;
  accounts_.add_record("key", id, admin::to_record(keys.front()));
  return true;
}

void import_draft::take_key_file(const config::settings& all) {
  const std::string name = "api_key.bootstrap_file";
  if (!has(name))
    return;
  try {
    for (const auto& key : admin::keys_of_file(all))
      if (const auto why = admin::problem_of_key_name(key.name); why.empty())
        accounts_.add_record("key", key.name, admin::to_record(key));
      else
        leave_out(origin_of(name), why + "; that key is left out");
    settings_.erase(name);
  } catch (const std::runtime_error& why) {
    refuse(name, why.what());
  }
}

void import_draft::set_tenant(const std::string& section,
                              const std::string& name,
                              const import_place& from) {
  set_text(section + ".namespace", name, from);
  accounts_.add_record("tenant", name, name);
  has_tenants_ = true;
}

void import_draft::grant_head_office() {
  for (const auto& section : listener_sections())
    if (!has(section + ".namespace"))
      set_text(section + ".namespace", std::string{base::head_office},
               place_of(section));
}

bool import_draft::add_definition(const std::string& toml) {
  if (definitions_text_.size() + toml.size() > definitions_bytes_max)
    return false;
  definitions_text_ += '\n' + toml;
  ++definitions_;
  return true;
}

void import_draft::add_users(const std::string& text, const std::string& file,
                             const auth::import_options& options,
                             user_key key) {
  auto read = auth::import_users(text, options);
  if (read.users.empty() && read.problems.count == 0)
    leave_out(
      {file, 0},
      "the file contains no users; if it should, export or copy it again");
  add_users(std::move(read), file, key);
}

bool import_draft::add_users(auth::imported_users read, const std::string& file,
                             user_key key) {
  hasher().run_all(read.users, read.problems);
  for (auto& x : read.problems.listed)
    leave_out({file, x.line}, std::move(x.text));
  if (read.problems.count > read.problems.listed.size())
    leave_out({file, 0},
              std::to_string(read.problems.count - read.problems.listed.size())
                + " more users have errors and are left out");
  bool has_all = read.problems.count == 0;
  for (auto& x : read.users)
    if (!x.who.hash.empty()) // else that is among the problems
      has_all = add_user(std::move(x), file, key) && has_all;
  return has_all;
}

bool import_draft::add_user(auth::imported_user user, const std::string& file,
                            user_key key) {
  const import_place from{file, user.line};
  auto problem = auth::problem_of_name(user.who.name);
  if (user.who.name.size() > server::shared_access::name_max)
    problem =
      "a name of more than 400 bytes is left out; add it with troupe passwd";
  if (problem.empty() && user.who.hash.empty())
    problem = hasher().run(user.who, user.password.value());
  if (!problem.empty()) {
    leave_out(from, std::move(problem));
    return false;
  }
  if (key == user_key::client_id && !std::exchange(has_client_ids_, true))
    leave_out({file}, "some passwords belong to client IDs. As in EMQX, these "
                      "clients may send any user name, and get its ACL rules");
  if (const auto other = accounts_.add_user(key, user.who, from))
    leave_out(from, "this user is left out, because " + other->text()
                      + " has a user of the same name with another password");
  return true;
}

void import_draft::set_hash_algorithm(const std::string& name,
                                      std::uint32_t rounds,
                                      const import_place& from) {
  set_text("auth.users.hash_algorithm", name, from, if_refused::omit);
  if (rounds != 0 && (name == "bcrypt" || name == "pbkdf2"))
    set(name == "bcrypt" ? "auth.users.bcrypt_cost"
                         : "auth.users.pbkdf2_iterations",
        std::to_string(rounds), from, if_refused::omit);
}

void import_draft::set_uploaded_hashes(const std::string& how,
                                       const import_place& from) {
  set_text("auth.users.hashed_with", auth::hashed_with::parse(how) ? how : "",
           from);
}

server::password_hasher import_draft::hasher() const {
  config::auth_users chosen;
  const auto& names = config::choices<config::password_algorithm>;
  for (std::size_t i = 0; i != names.size(); ++i)
    if (value_of("auth.users.hash_algorithm")
        == '"' + std::string{names[i]} + '"')
      chosen.hash_algorithm = static_cast<config::password_algorithm>(i);
  const auto read = [this](const char* key, std::uint32_t& into,
                           std::uint32_t least, std::uint32_t most) {
    if (const auto given = base::to_number(value_of(key)))
      into = std::clamp(*given, least, most);
  };
  read("auth.users.bcrypt_cost", chosen.bcrypt_cost, 4,
       auth::hash_cost::bcrypt_log_max);
  read("auth.users.pbkdf2_iterations", chosen.pbkdf2_iterations, 1'000,
       auth::hash_cost::iterations_max);
  chosen.scram = value_of("auth.users.scram") != "false";
  return server::password_hasher{chosen};
}

void import_draft::add_built_in_acl() {
  add_backend("[[authorization.sources]]\ntype = \"built_in_database\"\n");
}

void import_draft::add_acl_row(import_rule rule, std::uint64_t rank) {
  const auto& names = rule.users.empty() ? rule.clients : rule.users;
  if (!names.empty() && !auth::problem_of_name(names.front()).empty())
    return; // No client has such a name.
  if (!names.empty() && names.front().size() > server::shared_access::name_max)
    return close_all(rule.from,
                     "an ACL row is left out, because its name has more "
                     "than 400 bytes; write it into acl.toml");
  repair_topics(rule);
  if (rule.all_topics)
    rule.topics = {{"#"}, {"$SYS/#"}};
  accounts_.add_acl_row(rule, rank);
}

std::string import_draft::accounts_text() {
  return accounts_.text([this](std::string_view name) {
    leave_out(
      {"imported-users"},
      "the ACL rows of " + (name.empty() ? "all clients" : std::string{name})
        + " have more than 256 KB, so the last ones are replaced by a row "
          "that denies all topics; shorten them with wildcards");
    notes_.back().stops_clients = true;
  });
}

bool import_draft::refuse(const std::string& key, const std::string& why) {
  const auto section = section_of(key);
  const bool of_listener = key.starts_with("listeners.") && !section.empty();
  const auto removed = settings_.extract(key);
  if (!removed) {
    if (!of_listener || closed_.contains(section))
      return false;
    close(section, place_of(section), key + ": " + why);
    return true;
  }
  // The value is not repeated, because it may be a secret. A hint at a similar
  // setting would mislead, because the key is the other broker's.
  const auto reason =
    key
    + (why.starts_with("no such setting") ? " has no counterpart in this broker"
                                          : ": " + why);
  const auto& refused = removed.mapped();
  if (refused.refusal == if_refused::omit)
    leave_out(refused.from, reason + "; the setting is left out");
  else if (of_listener)
    close(section, refused.from, reason);
  else
    close_all(refused.from, reason);
  return true;
}

import_place import_draft::place_of(const std::string& section) const {
  const auto first = settings_.lower_bound(section + '.');
  return first != settings_.end() && first->first.starts_with(section + '.')
           ? first->second.from
           : import_place{"troupe.toml"};
}

void import_draft::disable_closed_listeners() {
  if (closes_all_) {
    closed_.insert("listeners.tcp.default"); // open unless it is disabled
    closed_.merge(listener_sections());
  }
  for (const auto& section : closed_)
    set(section + ".enable", "false", place_of(section));
}

void import_draft::settle_certificates(const config::settings& all) {
  auto one_by_one = all;
  one_by_one.listeners = {};
  const auto attempt = [&](auto kind, const auto& name, auto& of_kind,
                           const auto& listener) {
    if (!listener.common.enable)
      return;
    of_kind.emplace(name, listener);
    try {
      server::listeners_of(one_by_one);
    } catch (const std::runtime_error& why) {
      const auto section = config::listener_section(kind, name);
      close(section, place_of(section), why.what());
    }
    of_kind.clear();
  };
  for (const auto& [name, x] : all.listeners.ssl)
    attempt(config::listener_kind::ssl, name, one_by_one.listeners.ssl, x);
  for (const auto& [name, x] : all.listeners.wss)
    attempt(config::listener_kind::wss, name, one_by_one.listeners.wss, x);
}

// The file may serve a cluster later, even if it has no `[cluster]` yet.
void import_draft::lower_packet_sizes() {
  const auto most = config::print(config::byte_size{base::cluster_packet_max});
  for (auto& [key, x] : settings_) {
    if (!key.ends_with(".max_packet_size"))
      continue;
    auto text = x.toml;
    std::erase(text, '"');
    const auto size = config::read_bytes(text);
    if (!size || size->count <= base::cluster_packet_max)
      continue;
    x.toml = config::quoted(most);
    leave_out(x.from,
              std::format("{} is written as {} instead of {}, because a "
                          "cluster carries no larger packets; on a "
                          "single node, you may raise it to 256MB",
                          key, most, config::print(*size)));
  }
}

void import_draft::settle() {
  lower_packet_sizes();
  if (has_tenants_)
    grant_head_office();
  for (;;) {
    disable_closed_listeners();
    config::sources from;
    from.file = "troupe.toml";
    from.text = settings_text({});
    const auto read = config::load(from);
    if (const auto* const good = std::get_if<config::loaded>(&read)) {
      settle_certificates(good->values);
      take_key_file(good->values);
      disable_closed_listeners();
      return;
    }
    bool progress = false;
    const auto& problems = std::get<std::vector<config::problem>>(read);
    for (const auto& x : problems)
      progress = refuse(x.key, x.text) || progress;
    if (!progress)
      throw std::runtime_error(
        "this broker refuses the imported configuration: "
        + config::to_string(problems.front()));
  }
}

std::string import_draft::settings_text(const std::string& title) const {
  auto text = title;
  for (const auto& [key, x] : settings_)
    if (section_of(key).empty())
      text += key + " = " + x.toml + '\n';
  std::string section;
  for (const auto& [key, x] : settings_) {
    const auto its = section_of(key);
    if (its.empty())
      continue;
    if (its != section)
      text += (text.empty() ? "[" : "\n[") + its + "]\n";
    section = its;
    text += key.substr(its.size() + 1) + " = " + x.toml + '\n';
  }
  for (const auto& table : backend_tables_)
    text += '\n' + table;
  for (const auto& table : hook_tables_)
    text += '\n' + table;
  return text;
}

std::string import_draft::rules_text(const std::string& title) const {
  auto text = title + "no_match = "
              + config::quoted(no_match_.value_or(false) ? "allow" : "deny")
              + '\n';
  for (const auto& rule : rules_)
    text += '\n' + rule.toml();
  if (!commented_rules_.empty())
    text += "\n# The rules below came after rules that could not be imported.\n"
            "# Add the missing rules here before you uncomment these.\n";
  for (const auto& rule : commented_rules_) {
    text += '\n';
    for (const char c : rule.toml()) {
      if (text.back() == '\n')
        text += "# ";
      text += c;
    }
  }
  return text;
}

std::vector<import_draft::note> import_draft::notes() const {
  auto all = notes_;
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::pair{a.where.file, a.where.line}
           < std::pair{b.where.file, b.where.line};
  });
  std::stable_partition(all.begin(), all.end(),
                        [](const note& x) { return x.stops_clients; });
  // One line of the original can lead to several listeners or rules.
  std::set<std::string> seen;
  std::erase_if(all, [&seen](const auto& x) {
    return !seen.insert(x.where.text() + x.text).second;
  });
  return all;
}

} // namespace troupe::cli
