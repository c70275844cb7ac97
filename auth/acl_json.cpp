#include "auth/acl_json.hpp"

#include "auth/acl_fields.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <array>

namespace troupe::auth {

namespace json = boost::json;
using protocol::printable;
using protocol::shortened;

namespace {

/// What is wrong with a rule, and how to mend it.
struct wrong_rule {
  std::string text;
};

std::string text_or(const json::object& from, std::string_view key,
                    std::string_view otherwise) {
  const auto* const x = from.if_contains(key);
  if (x == nullptr)
    return std::string{otherwise};
  if (x->is_string())
    return std::string{std::string_view{x->as_string()}};
  throw wrong_rule{std::string{key} + " must be a string, not "
                   + printable(shortened(json::serialize(*x), 64))};
}

std::string one_of(const json::object& from, std::string_view key,
                   std::string_view otherwise,
                   std::initializer_list<std::string_view> all) {
  auto text = text_or(from, key, otherwise);
  if (std::find(all.begin(), all.end(), text) != all.end())
    return text;
  std::string names;
  for (const auto x : all)
    names += (names.empty() ? "" : ", ") + std::string{x};
  throw wrong_rule{
    std::string{key}
    + (text.empty() ? " is missing" : " is " + printable(shortened(text, 64)))
    + ": it must be one of " + names};
}

/// A number or several; EMQX takes "0,1" as well.
std::uint8_t read_qos(const json::value* from) {
  if (from == nullptr)
    return 0b111;
  std::uint8_t made = 0;
  const auto take = [&](std::int64_t level) {
    if (level < 0 || level > 2)
      throw wrong_rule{"qos must be 0, 1 or 2, or a list of these"};
    made = static_cast<std::uint8_t>(made | 1U << level);
  };
  if (const auto* const one = from->if_int64()) {
    take(*one);
  } else if (const auto* const text = from->if_string()) {
    for (const char c : *text)
      if (c != ',' && c != ' ')
        take(c - '0');
  } else if (const auto* const list = from->if_array()) {
    for (const auto& x : *list)
      take(x.is_int64() ? x.as_int64() : -1);
  }
  if (made == 0)
    throw wrong_rule{"qos must be 0, 1 or 2, or a list of these"};
  return made;
}

std::optional<bool> read_retain(const json::value* from) {
  if (from == nullptr)
    return std::nullopt;
  if (const auto* const is = from->if_bool())
    return *is;
  const auto* const text = from->if_string();
  if (text != nullptr && (*text == "true" || *text == "false"))
    return *text == "true";
  if (text == nullptr || *text != "all")
    throw wrong_rule{"retain must be true, false or all"};
  return std::nullopt;
}

auth::rule_filter read_topic(const std::string& text) {
  constexpr std::string_view literal = "eq ";
  const bool eq = text.starts_with(literal);
  auto read =
    auth::rule_filter::parse(eq ? text.substr(literal.size()) : text, eq);
  if (const auto* const why = std::get_if<std::string>(&read))
    throw wrong_rule{"topic " + printable(*why)};
  return std::get<auth::rule_filter>(std::move(read));
}

/// Dropping a condition would apply the rule to more clients.
void refuse_conditions(const json::object& fields) {
  for (const auto& member : fields)
    if (!member.value().is_null() && may_be_condition(member.key()))
      throw wrong_rule{
        printable(shortened(member.key(), 64))
        + " is not supported here: a rule has topic, permission, action, qos "
          "and retain. Put a rule with conditions into the ACL file"};
}

json::object written(const std::string& topic, const std::string& action,
                     const auth::acl_rule& x) {
  json::array qos;
  for (int level = 0; level != 3; ++level)
    if ((x.qos >> level & 1) != 0)
      qos.emplace_back(level);
  return {{"topic", topic},
          {"permission", x.allow ? "allow" : "deny"},
          {"action", action},
          {"qos", std::move(qos)},
          {"retain", x.retain ? json::value(*x.retain) : json::value("all")}};
}

} // namespace

std::string place_of_rule(rule_subject of, std::string_view who,
                          std::size_t number) {
  return (of == rule_subject::all    ? std::string{"API, all clients"}
          : of == rule_subject::user ? "API, user " + printable(who)
                                     : "API, client " + printable(who))
         + ", rule " + std::to_string(number);
}

read_rules rules_of_json(const json::array& from, rule_subject of,
                         const std::string& who) {
  read_rules made;
  std::size_t number = 0;
  try {
    for (const auto& x : from) {
      ++number;
      const auto* const fields = x.if_object();
      if (fields == nullptr)
        throw wrong_rule{"an ACL rule must be a JSON object"};
      refuse_conditions(*fields);
      const auto topic = text_or(*fields, "topic", "");
      auth::acl_rule rule;
      rule.topics = {read_topic(topic)};
      rule.allow =
        one_of(*fields, "permission", "", {"allow", "deny"}) == "allow";
      const auto action =
        one_of(*fields, "action", "", {"all", "publish", "subscribe"});
      rule.publish = action != "subscribe";
      rule.subscribe = action != "publish";
      rule.qos = read_qos(fields->if_contains("qos"));
      rule.retain = read_retain(fields->if_contains("retain"));
      if (of == rule_subject::user)
        rule.users = {who};
      else if (of == rule_subject::client)
        rule.clients = {who};
      rule.where = place_of_rule(of, who, number);
      made.as_written.push_back(written(topic, action, rule));
      append_rule(std::move(rule), made.rules);
    }
  } catch (const wrong_rule& why) {
    made.problem = "rule " + std::to_string(number) + ": " + why.text;
  }
  return made;
}

} // namespace troupe::auth
