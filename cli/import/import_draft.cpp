#include "cli/import/import_draft.hpp"

#include "admin/operations/api_keys.hpp"
#include "auth/acl.hpp"
#include "auth/user_file.hpp"
#include "base/text_file.hpp"
#include "config/load.hpp"
#include "config/text.hpp"
#include "server/access/password_hasher.hpp"
#include "server/settings/listeners.hpp"
#include "server/text/text.hpp"

#include <algorithm>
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

void append_list(std::string& to, const char* key,
                 const std::vector<std::string>& all) {
  if (all.empty())
    return;
  to += key;
  to += " = ";
  if (all.size() == 1) {
    to += config::quoted(all[0]) + '\n';
    return;
  }
  for (const auto& one : all)
    to += (&one == &all[0] ? "[" : ", ") + config::quoted(one);
  to += "]\n";
}

std::string topic_text(const import_rule::topic& x) {
  return x.literal ? "{ eq = " + config::quoted(x.filter) + " }"
                   : config::quoted(x.filter);
}

} // namespace

std::string import_place::text() const {
  const auto name = server::printable(file);
  return line == 0 ? name : name + ':' + std::to_string(line);
}

std::string import_rule::head() const {
  std::string made =
    std::string{"permission = "} + (allow ? "\"allow\"\n" : "\"deny\"\n");
  if (!action.empty())
    made += "action = " + config::quoted(action) + '\n';
  if (!qos.empty()) {
    made += "qos = [";
    for (const auto x : qos)
      made += (made.ends_with('[') ? "" : ", ") + std::to_string(x);
    made += "]\n";
  }
  if (!retain.empty())
    made += "retain = " + retain + '\n';
  append_list(made, "user", users);
  append_list(made, "user_pattern", user_patterns);
  append_list(made, "client", clients);
  append_list(made, "client_pattern", client_patterns);
  append_list(made, "address", addresses);
  append_list(made, "listener", listeners);
  return made;
}

void import_draft::set(const std::string& key, std::string toml,
                       const import_place& from) {
  if (!base::is_utf8(toml)) {
    leave_out(from, "the value " + std::string{base::not_utf8});
    return;
  }
  settings_[key] = {std::move(toml), from};
}

void import_draft::set_text(const std::string& key, const std::string& text,
                            const import_place& from) {
  set(key, config::quoted(text), from);
}

void import_draft::leave_out(const import_place& where, std::string text) {
  left_out_.push_back({where, std::move(text)});
}

void import_draft::add(import_rule rule) {
  std::erase_if(rule.topics, [&](const auto& x) {
    const auto read = auth::rule_filter::parse(x.filter, x.literal);
    const auto* const why = std::get_if<std::string>(&read);
    if (why != nullptr)
      leave_out(rule.from, "filter " + *why);
    return why != nullptr;
  });
  if (rule.topics.empty())
    return;
  const auto read = auth::acl::parse(
    "[[rule]]\n" + rule.head() + "topics = [\"#\"]\n", rule.from.file);
  if (const auto* const why = std::get_if<std::vector<auth::problem>>(&read)) {
    leave_out(rule.from, why->front().text
                           + (rule.allow ? "; this rule allows nothing"
                                         : "; this rule denies everybody"));
    if (rule.allow)
      return;
    import_rule everybody;
    everybody.topics = std::move(rule.topics);
    everybody.from = std::move(rule.from);
    rule = std::move(everybody);
  }
  if (!rules_.empty() && rules_.back().head() == rule.head()
      && rules_.back().from.file == rule.from.file) {
    auto& all = rules_.back().topics;
    all.insert(all.end(), rule.topics.begin(), rule.topics.end());
    return;
  }
  rules_.push_back(std::move(rule));
}

void import_draft::decide_otherwise(bool allow) {
  otherwise_ = allow ? "allow" : "deny";
}

void import_draft::add_users(const std::string& text, const std::string& file,
                             const auth::import_options& options) {
  auto read = auth::import_users(text, options);
  if (read.users.empty() && read.problems.count == 0)
    leave_out({file, 0}, "there is no user in it, as after an export that "
                         "failed");
  server::password_hasher hasher{
    auth::hash_algorithm::argon2id, {}, auth::scram_keys::iterations_default};
  hasher.run_all(read.users, read.problems);
  for (auto& x : read.problems.listed)
    leave_out({file, x.line}, std::move(x.text));
  if (read.problems.count > read.problems.listed.size())
    leave_out(
      {file, 0},
      "and " + std::to_string(read.problems.count - read.problems.listed.size())
        + " more users with mistakes");
  for (auto& x : read.users) {
    if (x.who.hash.empty())
      continue; // no hash could be made, which is among the problems
    const import_place from{file, x.line};
    const auto [at, is_new] = users_.try_emplace(x.who.name);
    if (is_new)
      at->second = {std::move(x.who), from};
    else if (at->second.who.line() != x.who.line())
      leave_out(from, "the user is at " + at->second.from.text()
                        + " too, with another password, which counts: all "
                          "listeners have the same users here");
  }
}

bool import_draft::refuse(const std::string& key, const std::string& why) {
  const auto section = section_of(key);
  const auto found = settings_.find(key);
  const bool was_set = found != settings_.end();
  setting before;
  if (was_set) {
    before = std::move(found->second);
    settings_.erase(found);
  }
  // Without this part of it a listener would be another one.
  const bool closes =
    key.starts_with("listeners.") && !section.empty()
    && (!was_set || key.ends_with(".bind") || key.ends_with(".mountpoint")
        || key.find(".ssl_options.") != key.npos);
  if (!closes) {
    if (was_set)
      leave_out(before.from,
                key + " = " + before.toml + ": "
                  + (why.starts_with("no such setting") // the nearest one here
                       ? "has no counterpart here"      // is none of theirs
                       : why));
    return was_set;
  }
  const auto enable = settings_.find(section + ".enable");
  if (enable != settings_.end() && enable->second.toml == "false")
    return was_set;
  close(section, why);
  return true;
}

void import_draft::close(const std::string& listener, const std::string& why) {
  import_place from;
  for (const auto& [key, x] : settings_)
    if (from.file.empty() && key.starts_with(listener + '.'))
      from = x.from;
  settings_[listener + ".enable"] = {"false", from};
  leave_out(from, "[" + listener + "] is written with enable = false: " + why);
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
      server::listeners_of(one_by_one, {});
    } catch (const std::runtime_error& why) {
      close(config::listener_section(kind, name), why.what());
    }
    of_kind.clear();
  };
  for (const auto& [name, x] : all.listeners.ssl)
    attempt(config::listener_kind::ssl, name, one_by_one.listeners.ssl, x);
  for (const auto& [name, x] : all.listeners.wss)
    attempt(config::listener_kind::wss, name, one_by_one.listeners.wss, x);
}

void import_draft::settle() {
  for (;;) {
    config::sources from;
    from.file = "troupe.toml";
    from.text = settings_text({});
    const auto read = config::load(from);
    if (const auto* const good = std::get_if<config::loaded>(&read)) {
      settle_certificates(good->values);
      try {
        admin::keys_of_file(good->values);
      } catch (const std::runtime_error& why) {
        refuse("api_key.bootstrap_file", why.what());
      }
      return;
    }
    bool progress = false;
    const auto& problems = std::get<std::vector<config::problem>>(read);
    for (const auto& x : problems)
      progress = refuse(x.key, x.text) || progress;
    if (!progress)
      throw std::runtime_error("what was made of these files is refused by "
                               "this broker, which is a fault of the import: "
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
  return text;
}

std::string import_draft::users_text() const {
  std::string text;
  for (const auto& [name, x] : users_)
    text += x.who.line() + '\n';
  return auth::with_no_users_line(std::move(text), users_.size());
}

std::string import_draft::rules_text(const std::string& title) const {
  auto text = title + "no_match = "
              + config::quoted(otherwise_.empty() ? "deny" : otherwise_) + '\n';
  for (const auto& x : rules_) {
    text += "\n[[rule]] # " + x.from.text() + '\n' + x.head() + "topics = [";
    for (const auto& topic : x.topics)
      text += (&topic == &x.topics[0] ? "" : ", ") + topic_text(topic);
    text += "]\n";
  }
  return text;
}

std::vector<import_draft::left_out> import_draft::all_left_out() const {
  auto all = left_out_;
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::pair{a.where.file, a.where.line}
           < std::pair{b.where.file, b.where.line};
  });
  return all;
}

} // namespace troupe::cli
