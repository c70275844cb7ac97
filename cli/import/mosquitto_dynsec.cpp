#include "cli/import/mosquitto_dynsec.hpp"

#include "base/ascii.hpp"
#include "server/text/json_fields.hpp"

#include <boost/algorithm/string/classification.hpp>
#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/split.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::cli {

namespace {
namespace dynsec {

namespace json = boost::json;
using server::text_in;
using objects = std::vector<const json::object*>;

json::object parse(const import_file& file) {
  boost::system::error_code error;
  auto parsed = json::parse(file.text, error);
  if (!parsed.is_object())
    throw std::runtime_error(
      file.name + ": this is no JSON object (" + error.message()
      + "); copy it again while Mosquitto is not changing it");
  return std::move(parsed.get_object());
}

bool flag(const json::object& from, std::string_view key, bool otherwise) {
  const auto* const value = from.if_contains(key);
  return value != nullptr && value->is_bool() ? value->get_bool() : otherwise;
}

objects objects_in(const json::object& from, std::string_view key) {
  objects all;
  if (const auto* const list = from.if_contains(key);
      list != nullptr && list->is_array())
    for (const auto& item : list->get_array())
      if (item.is_object())
        all.push_back(&item.get_object());
  return all;
}

/// The highest priority comes first.
double rank_of(const json::object& entry, double otherwise) {
  const auto* const value = entry.if_contains("priority");
  return -(value != nullptr && value->is_number() ? value->to_number<double>()
                                                  : otherwise);
}

void add_roles(std::vector<std::string>& to, const json::object& holder) {
  std::set<std::pair<double, std::string>> roles;
  for (const auto* role : objects_in(holder, "roles"))
    roles.emplace(rank_of(*role, -1), text_in(*role, "rolename"));
  for (const auto& role : roles)
    to.push_back(role.second);
}

/// One ACL entry of a role. An empty filter stands for all topics.
struct entry {
  std::string filter;
  bool allow = false;
  bool literal = false;
};

std::vector<std::string> levels_of(const std::string& filter) {
  std::vector<std::string> levels;
  boost::split(levels, filter, boost::is_any_of("/"));
  return levels;
}

/// The filter for the topics that both match.
/// @param is_wide  It may match more, and otherwise less.
std::optional<std::string> common_filter(const std::string& a,
                                         const std::string& b, bool is_wide) {
  if (a.empty() || b.empty())
    return a + b;
  const auto is_wildcard = [](char c) { return c == '+' || c == '#'; };
  const auto is_system = [](const std::string& x) {
    return x[0] == '$' && !x.starts_with("${");
  };
  if (!is_wide
      && ((is_system(a) && is_wildcard(b[0]))
          || (is_system(b) && is_wildcard(a[0]))))
    return std::nullopt;
  const auto left = levels_of(a);
  const auto right = levels_of(b);
  std::vector<std::string> both;
  for (std::size_t i = 0; i < left.size() || i < right.size(); ++i) {
    for (const auto& [one, other] : {std::pair{&left, &right}, {&right, &left}})
      if (i < one->size() && (*one)[i] == "#") {
        both.insert(both.end(), other->begin() + static_cast<std::ptrdiff_t>(i),
                    other->end());
        return boost::join(both, "/");
      }
    if (i == left.size() || i == right.size())
      return std::nullopt;
    if (left[i] == right[i] || right[i] == "+"
        || (is_wide && right[i].starts_with("${")))
      both.push_back(left[i]);
    else if (left[i] == "+" || (is_wide && left[i].starts_with("${")))
      both.push_back(right[i]);
    else
      return std::nullopt;
  }
  return boost::join(both, "/");
}

class rule_writer {
public:
  rule_writer(import_draft& into, const import_file& file,
              const std::vector<std::string>& listeners)
    : into_(into),
      all_(parse(file)) {
    everybody_.from = {file.name};
    everybody_.listeners = listeners;
    for (const auto* role : objects_in(all_, "roles"))
      roles_.emplace(text_in(*role, "rolename"), role);
  }

  void run() {
    std::map<std::string, const json::object*> groups;
    std::map<std::string, std::set<std::pair<double, std::string>>> groups_of;
    for (const auto* group : objects_in(all_, "groups"))
      if (groups.emplace(text_in(*group, "groupname"), group).second)
        for (const auto* member : objects_in(*group, "clients"))
          groups_of[text_in(*member, "username")].emplace(
            rank_of(*member, -1), text_in(*group, "groupname"));
    // Users with the same client ID and roles share their rules.
    std::map<std::pair<std::string, std::vector<std::string>>, import_rule>
      alike;
    std::set<std::string> names{""};
    for (const auto* client : objects_in(all_, "clients")) {
      const auto name = text_in(*client, "username");
      if (!names.insert(name).second || flag(*client, "disabled", false))
        continue;
      std::vector<std::string> roles;
      add_roles(roles, *client);
      for (const auto& group : groups_of[name])
        add_roles(roles, *groups.at(group.second));
      alike.try_emplace({text_in(*client, "clientid"), roles}, everybody_)
        .first->second.users.push_back(name);
    }
    for (auto& [key, who] : alike) {
      if (!key.first.empty()) {
        who.clients = {key.first};
        note("a user who is bound to a client ID can log in with another one "
             "here, but may then use no topic");
      }
      write(who, key.second);
    }
    // What follows is for clients without a user name alone.
    auto named = everybody_;
    named.user_patterns = {"*"};
    add(named, "", {});
    std::vector<std::string> roles;
    if (const auto group = groups.find(text_in(all_, "anonymousGroup"));
        group != groups.end())
      add_roles(roles, *group->second);
    write(everybody_, roles);
  }

private:
  void note(std::string text) {
    into_.leave_out(everybody_.from, std::move(text));
  }

  void add(import_rule rule, const char* action, const entry& what) {
    rule.action = action;
    rule.allow = what.allow;
    rule.all_topics = what.filter.empty();
    rule.dollar_topics = !what.allow && rule.action == "subscribe"
                         && !what.literal
                         && what.filter.find_first_of("+#") == 0;
    if (!rule.all_topics)
      rule.topics = {{what.filter, what.literal}};
    into_.add(std::move(rule));
  }

  /// The entries of one type in a role, in the order in which they are asked.
  void append(std::vector<entry>& to, const json::object& role,
              std::string_view type) {
    auto acls = objects_in(role, "acls");
    std::ranges::stable_sort(acls, {}, [](auto* x) { return rank_of(*x, 0); });
    for (const auto* acl : acls) {
      entry one{text_in(*acl, "topic"), flag(*acl, "allow", false),
                type == "subscribeliteral"};
      if (base::lower_case(text_in(*acl, "acltype")) != type
          || one.filter.empty() || one.filter.starts_with("$CONTROL"))
        continue;
      if (one.filter.contains("${"))
        throw std::runtime_error(
          everybody_.from.text() + ": the role " + text_in(role, "rolename")
          + " has a topic with ${, which is a placeholder here; remove it");
      auto levels = levels_of(one.filter);
      // Mosquitto 2.1 writes changeIndex, and has brought the placeholders.
      if (!one.literal && all_.contains("changeIndex")) {
        std::ranges::replace(levels, "%u", "${username}");
        std::ranges::replace(levels, "%c", "${clientid}");
      } else if (one.filter.contains("%u") || one.filter.contains("%c")) {
        note("%u and %c stay as they are in a literal subscription, and in a "
             "file without changeIndex, which is from before Mosquitto 2.1");
      }
      one.filter = boost::join(levels, "/");
      to.push_back(std::move(one));
    }
  }

  void write(const import_rule& who, const std::vector<std::string>& roles) {
    std::vector<entry> sends;
    std::vector<entry> receives;
    std::vector<entry> subscribes;
    std::size_t with_wildcards = std::string::npos; // the first entries
    for (const auto& name : roles) {
      const auto role = roles_.find(name);
      if (role == roles_.end())
        continue;
      if (!flag(*role->second, "allowwildcardsubs", true))
        with_wildcards = std::min(with_wildcards, subscribes.size());
      append(sends, *role->second, "publishclientsend");
      append(receives, *role->second, "publishclientreceive");
      append(subscribes, *role->second, "subscribeliteral");
      append(subscribes, *role->second, "subscribepattern");
    }
    if (const auto* const defaults = all_.if_contains("defaultACLAccess");
        defaults != nullptr && defaults->is_object())
      for (const auto& [list, key] : {std::pair{&sends, "publishClientSend"},
                                      {&receives, "publishClientReceive"},
                                      {&subscribes, "subscribe"}})
        if (flag(defaults->get_object(), key, false))
          list->push_back({"", true});
    for (const auto& one : sends)
      add(who, "publish", one);
    for (const auto& receive : receives) {
      if (!receive.allow)
        add(who, "subscribe", receive);
      for (std::size_t i = 0; receive.allow && i != subscribes.size(); ++i)
        write_subscription(who, subscribes[i], receive.filter,
                           i < with_wildcards);
    }
  }

  void write_subscription(const import_rule& who, entry what,
                          const std::string& received, bool has_wildcards) {
    const auto both = common_filter(what.filter, received, !what.allow);
    if (!both || (what.literal && what.allow && *both != what.filter))
      return;
    if (!what.literal)
      what.filter = *both;
    if (what.allow && !has_wildcards
        && (what.filter.empty()
            || what.filter.find_first_of("+#") != std::string::npos))
      return note("with allowwildcardsubs = false, a role's clients may "
                  "subscribe only to the topics that an entry names in full");
    add(who, "subscribe", what);
  }

  import_draft& into_;
  const json::object all_;
  import_rule everybody_;
  std::map<std::string, const json::object*> roles_;
};

} // namespace dynsec
} // namespace

bool is_dynamic_security(std::string_view text) {
  const auto start = text.find_first_not_of(" \t\n");
  return start != text.npos && text[start] == '{'
         && (text.contains("\"clients\"")
             || text.contains("\"defaultACLAccess\""));
}

void import_dynamic_users(import_draft& into, const import_file& file) {
  using server::text_in;
  const auto all = dynsec::parse(file);
  std::set<std::string> names;
  for (const auto* client : dynsec::objects_in(all, "clients")) {
    auth::imported_user user;
    user.who.name = text_in(*client, "username");
    user.who.hash = client->contains("encoded_password")
                      ? text_in(*client, "encoded_password")
                      : "$7$" + text_in(*client, "iterations") + '$'
                          + text_in(*client, "salt") + '$'
                          + text_in(*client, "password");
    if (!names.insert(user.who.name).second)
      continue;
    if (dynsec::flag(*client, "disabled", false)
        || !auth::password_hash::parse(user.who.hash))
      into.leave_out({file.name}, "the user " + user.who.name
                                    + " is left out, because it is disabled or "
                                      "has no usable password");
    else
      into.add_user(std::move(user), file.name, user_key::user_name);
  }
}

void import_dynamic_rules(import_draft& into, const import_file& file,
                          const std::vector<std::string>& listeners) {
  into.decide_otherwise(false);
  dynsec::rule_writer{into, file, listeners}.run();
  into.leave_out({file.name},
                 "a subscription is refused here unless the client may receive "
                 "all that it matches, whereas Mosquitto withholds the other "
                 "messages. Unsubscribing is always allowed, and $CONTROL "
                 "does not exist: use troupe passwd and acl.toml");
}

} // namespace troupe::cli
