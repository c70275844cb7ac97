#include "cli/import/emqx_rules.hpp"

#include "cli/import/erlang_terms.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>

namespace troupe::cli {

namespace {

using cli::erlang_term;
using kind = erlang_term::kind;

/// Whom a rule is about: all of these together.
struct who {
  std::vector<std::string> users;
  std::vector<std::string> user_patterns;
  std::vector<std::string> clients;
  std::vector<std::string> client_patterns;
  std::vector<std::string> addresses;
  std::string inexact; ///< what of the condition is not in it
};

/// What is wrong with a rule, for its line.
struct wrong_rule {
  std::string text;
};

[[noreturn]] void refuse(std::string text) {
  throw wrong_rule{std::move(text)};
}

/// Both conditions; a list that both have cannot be said in one rule.
who both(who a, const who& b) {
  const auto join = [&](auto& mine, const auto& other, const char* what) {
    if (mine.empty())
      mine = other;
    else if (!other.empty() && mine != other)
      a.inexact = std::string{"two conditions about the "} + what;
  };
  join(a.users, b.users, "user name");
  join(a.user_patterns, b.user_patterns, "user name");
  join(a.clients, b.clients, "client identifier");
  join(a.client_patterns, b.client_patterns, "client identifier");
  join(a.addresses, b.addresses, "address");
  if (a.inexact.empty())
    a.inexact = b.inexact;
  return a;
}

who named(const erlang_term& value, bool user) {
  who made;
  if (value.what == kind::text || value.what == kind::atom) {
    (user ? made.users : made.clients) = {value.text};
    return made;
  }
  if (value.what != kind::tuple || value.items.size() != 2
      || !value.items[0].is_atom("re"))
    refuse("a name is a text or {re, \"…\"}");
  auto pattern = glob_of_expression(value.items[1].text);
  if (!pattern.exact)
    made.inexact = "the regular expression " + value.items[1].text;
  if (pattern.glob.find_first_of("*?") == pattern.glob.npos)
    (user ? made.users : made.clients) = {std::move(pattern.glob)};
  else
    (user ? made.user_patterns
          : made.client_patterns) = {std::move(pattern.glob)};
  return made;
}

/// @returns conditions of which one has to hold.
std::vector<who> read_who(const erlang_term& from) {
  if (from.is_atom("all"))
    return {{}};
  if (from.what != kind::tuple || from.items.size() != 2)
    refuse("there is no such condition about clients");
  const auto& name = from.items[0].text;
  const auto& value = from.items[1];
  if (name == "user" || name == "username")
    return {named(value, true)};
  if (name == "client" || name == "clientid")
    return {named(value, false)};
  who made;
  if (name == "ipaddr") {
    made.addresses = {value.text};
    return {made};
  }
  if (name == "ipaddrs") {
    for (const auto& x : value.items)
      made.addresses.push_back(x.text);
    return {made};
  }
  std::vector<who> all;
  if (name == "or") {
    for (const auto& x : value.items)
      for (auto& one : read_who(x))
        all.push_back(std::move(one));
    return all;
  }
  if (name != "and")
    refuse("conditions about " + name + " have no counterpart here");
  all = {{}};
  for (const auto& x : value.items) {
    std::vector<who> next;
    for (const auto& a : all)
      for (const auto& b : read_who(x))
        next.push_back(both(a, b));
    if (next.size() > 1'000)
      refuse("too many combinations of conditions");
    all = std::move(next);
  }
  return all;
}

/// The action with its QoS and RETAIN; `all` with RETAIN takes two rules.
std::vector<import_rule> read_action(const erlang_term& from) {
  const bool has_options = from.what == kind::tuple && from.items.size() == 2;
  const auto& name = has_options ? from.items[0].text : from.text;
  if (name != "publish" && name != "subscribe" && name != "all"
      && name != "pubsub")
    refuse("the action " + name + " is none of publish, subscribe and all");
  import_rule made;
  if (name == "publish" || name == "subscribe")
    made.action = name;
  if (has_options)
    for (const auto& option : from.items[1].items) {
      if (option.items.size() != 2)
        refuse("an option of an action is {qos, …} or {retain, …}");
      const auto& value = option.items[1];
      if (option.items[0].is_atom("retain")) {
        if (value.text != "all")
          made.retain = value.text;
      } else {
        for (const auto& x :
             value.what == kind::list ? value.items : std::vector{value})
          if (x.text.size() == 1 && x.text[0] >= '0' && x.text[0] <= '2')
            made.qos.push_back(x.text[0] - '0');
          else
            refuse("there is no QoS " + x.text);
      }
    }
  if (made.retain.empty() || made.action == "publish")
    return {made};
  auto subscribes = made;
  subscribes.retain.clear();
  subscribes.action = "subscribe";
  if (made.action == "subscribe")
    return {subscribes};
  made.action = "publish";
  return {made, subscribes};
}

import_rule::topic read_topic(const erlang_term& from) {
  import_rule::topic made{from.text};
  if (from.what == kind::tuple && from.items.size() == 2
      && from.items[0].is_atom("eq"))
    made = {from.items[1].text, true};
  else if (from.text.starts_with("eq "))
    made = {from.text.substr(3), true};
  // As version 4 wrote them.
  for (const auto& [theirs, ours] :
       {std::pair{"%u", "${username}"}, {"%c", "${clientid}"}})
    if (const auto at = made.filter.find(theirs); at != made.filter.npos)
      made.filter.replace(at, 2, ours);
  return made;
}

class acl_importer {
public:
  acl_importer(import_draft& into, const std::string& file)
    : into_(into),
      file_(file) {}

  void take(const erlang_term& from) {
    if (from.what != kind::tuple || from.items.size() < 2
        || (!from.items[0].is_atom("allow") && !from.items[0].is_atom("deny")))
      refuse("a rule is {allow, WHO, ACTION, TOPICS} or {deny, …}");
    const bool allow = from.items[0].is_atom("allow");
    if (from.items.size() == 2 && from.items[1].is_atom("all")) {
      import_rule rule;
      rule.allow = allow;
      rule.topics = {{"#"}};
      return add(std::move(rule), from);
    }
    if (from.items.size() != 4)
      refuse("a rule is {allow, WHO, ACTION, TOPICS} or {deny, …}");
    std::vector<import_rule::topic> topics;
    for (const auto& x : from.items[3].items)
      topics.push_back(read_topic(x));
    for (const auto& people : read_who(from.items[1]))
      for (auto rule : read_action(from.items[2])) {
        rule.allow = allow;
        rule.topics = topics;
        put(std::move(rule), people, from);
      }
  }

private:
  void add(import_rule rule, const erlang_term& from) {
    rule.from = {file_, from.line};
    into_.add(std::move(rule));
  }

  void put(import_rule rule, const who& people, const erlang_term& from) {
    if (!people.inexact.empty()) {
      const import_place at{file_, from.line};
      into_.leave_out(
        at, people.inexact
              + (rule.allow ? " cannot be said here, and this rule allows "
                              "nothing: write it with user_pattern or "
                              "client_pattern"
                            : " cannot be said here, and this rule denies more "
                              "clients than before: look at its pattern"));
      if (rule.allow)
        return;
    }
    rule.users = people.users;
    rule.user_patterns = people.user_patterns;
    rule.clients = people.clients;
    rule.client_patterns = people.client_patterns;
    rule.addresses = people.addresses;
    add(std::move(rule), from);
  }

  import_draft& into_;
  const std::string& file_;
};

/// Makes a denial of all of a rule that could not be read, so that what comes
/// behind it allows nothing that it would have denied.
void deny_instead(import_draft& into, const import_place& at,
                  const erlang_term& rule) {
  if (rule.items.empty() || !rule.items[0].is_atom("deny"))
    return;
  import_rule made;
  made.topics = {};
  if (rule.items.size() == 4)
    for (const auto& x : rule.items[3].items)
      made.topics.push_back(read_topic(x));
  if (made.topics.empty())
    made.topics = {{"#"}};
  made.from = at;
  into.add(std::move(made));
}

} // namespace

emqx_pattern glob_of_expression(std::string_view expression) {
  emqx_pattern made;
  auto rest = expression;
  const bool anchored = rest.starts_with('^');
  if (anchored)
    rest.remove_prefix(1);
  else
    made.glob = "*";
  bool ended = false;
  const auto any = [&] {
    if (!made.glob.ends_with('*'))
      made.glob += '*';
  };
  while (!rest.empty()) {
    const char c = rest.front();
    rest.remove_prefix(1);
    if (c == '$' && rest.empty()) {
      ended = true;
      break;
    }
    if (c == '.' && rest.starts_with('*')) {
      rest.remove_prefix(1);
      any();
    } else if (c == '.' && !rest.starts_with('+') && !rest.starts_with('?')
               && !rest.starts_with('{')) {
      made.glob += '?';
    } else if (c == '\\' && !rest.empty()
               && std::string_view{".-_/@:+"}.find(rest.front())
                    != std::string_view::npos) {
      made.glob += rest.front();
      rest.remove_prefix(1);
    } else if (std::string_view{"\\.[]()|*+?{}^$"}.find(c)
               == std::string_view::npos) {
      made.glob += c;
    } else {
      made.exact = false;
      break;
    }
    // What may be there several times, or not at all.
    if (!rest.empty()
        && std::string_view{"*+?{"}.find(rest.front())
             != std::string_view::npos) {
      made.exact = false;
      made.glob.pop_back();
      break;
    }
  }
  // An alternative says something else from the start.
  if (!made.exact && expression.find('|') != expression.npos)
    made.glob = "*";
  if (!ended)
    any();
  return made;
}

void import_emqx_rules(import_draft& into, const std::string& text,
                       const std::string& file) {
  const auto read = cli::parse_erlang_terms(text);
  if (const auto* const why = std::get_if<cli::erlang_mistake>(&read))
    throw std::runtime_error(file + ':' + std::to_string(why->line) + ": "
                             + why->text);
  acl_importer made{into, file};
  for (const auto& rule : std::get<std::vector<erlang_term>>(read))
    try {
      made.take(rule);
    } catch (const wrong_rule& why) {
      const import_place at{file, rule.line};
      into.leave_out(at, why.text);
      deny_instead(into, at, rule);
    }
}

} // namespace troupe::cli
