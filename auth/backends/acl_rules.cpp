#include "auth/backends/acl_rules.hpp"

#include "auth/acl_fields.hpp"
#include "auth/backends/login_fields.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <ranges>
#include <span>

namespace troupe::auth::backends {

namespace json = boost::json;

namespace {

/// The elements of a list, or the value itself.
std::span<const json::value> one_or_many(const json::value& given) {
  if (const auto* list = given.if_array())
    return {list->data(), list->size()};
  return {&given, 1};
}

base::error bad_field(std::string_view name, std::string_view problem) {
  return {base::error_kind::invalid,
          std::string{name} + " " + protocol::printable(problem)};
}

/// The filter of `eq TEXT`, in which `${` has no meaning.
base::result<rule_filter> literal_filter(std::string_view text) {
  if (text.empty() || !protocol::is_valid_utf8(text)
      || protocol::level_count(text) > rule_levels_max)
    return bad_field("topic", "has no valid topic after eq");
  rule_filter filter;
  filter.literal = true;
  for (const auto level : std::views::split(text, '/'))
    filter.levels.emplace_back().text = std::string_view{level};
  return filter;
}

bool has_subscription_prefix(std::string_view text) {
  return text.starts_with("$share/") || text.starts_with("$queue/")
         || text.starts_with("$exclusive/");
}

base::result<void> read_topics(const json::value& given, acl_rule& rule) {
  for (const auto& topic : one_or_many(given)) {
    if (!topic.is_string())
      return bad_field("topic", "must be text");
    const std::string_view text = topic.get_string();
    if (text.starts_with("eq ")) {
      auto literal = literal_filter(text.substr(3));
      if (!literal)
        return literal.error();
      rule.topics.push_back(std::move(*literal));
      continue;
    }
    // Subscriptions are checked without these prefixes, also by EMQX, so such a
    // filter matches nothing. In a deny rule, that is reported as an error.
    if (rule.allow && has_subscription_prefix(text))
      continue;
    auto filter = rule_filter::parse(text, false);
    if (const auto* wrong = std::get_if<std::string>(&filter))
      return bad_field("topic", *wrong);
    rule.topics.push_back(std::get<rule_filter>(std::move(filter)));
  }
  return {};
}

bool read_action(std::string_view name, acl_rule& rule) {
  rule.publish = name == "publish" || name == "pub" || name == "all";
  rule.subscribe = name == "subscribe" || name == "sub" || name == "all";
  return rule.publish || rule.subscribe;
}

base::result<void> read_qos(const json::value& given, acl_rule& rule) {
  unsigned levels = 0;
  for (const auto& item : one_or_many(given)) {
    const auto text = as_plain_text(item);
    for (const auto level : net::drivers::split(text, ',')) {
      if (level != "0" && level != "1" && level != "2")
        return bad_field("qos", "must be 0, 1 or 2, or a list of them");
      levels |= 1U << (level.front() - '0');
    }
  }
  if (levels == 0)
    return bad_field("qos", "must not be empty");
  rule.qos = static_cast<std::uint8_t>(levels);
  return {};
}

base::result<void> read_retain(const json::value& given, acl_rule& rule) {
  const auto text = as_plain_text(given);
  if (text == "true" || text == "1")
    rule.retain = true;
  else if (text == "false" || text == "0")
    rule.retain = false;
  else if (text != "all")
    return bad_field("retain", "must be true, false, 1, 0 or all");
  return {};
}

/// Reads one alternative of a field that restricts a rule to some clients.
base::result<void> read_condition(std::string_view name, std::string_view text,
                                  acl_rule& rule) {
  if (name == "listener") {
    rule.listeners.emplace_back(text);
  } else if (name == "zone") {
    rule.zones.emplace_back(text);
  } else if (name == "ipaddr") {
    const auto parsed = network::parse(text);
    if (const auto* wrong = std::get_if<std::string>(&parsed))
      return bad_field(name, *wrong);
    rule.addresses.push_back(std::get<network>(parsed));
  } else {
    auto regex = name_regex::compile(text);
    if (!regex)
      return bad_field(name, regex.error().message);
    (name == "clientid_re"   ? rule.client_regexes
     : name == "username_re" ? rule.user_regexes
     : name == "zone_re"     ? rule.zone_regexes
                             : rule.listener_regexes)
      .push_back(std::move(*regex));
  }
  return {};
}

constexpr auto known_conditions =
  std::to_array<std::string_view>({"ipaddr", "listener", "listener_re", "zone",
                                   "zone_re", "clientid_re", "username_re"});

/// @returns the first member that may restrict the rule in an unknown way.
const json::key_value_pair* unknown_condition(const json::object& fields) {
  for (const auto& member : fields)
    if (const std::string_view name = member.key();
        !member.value().is_null() && may_be_condition(name)
        && !std::ranges::contains(known_conditions, name))
      return &member;
  return nullptr;
}

base::result<void> read_conditions(const json::object& fields, acl_rule& rule) {
  for (const auto name : known_conditions) {
    const auto* given = member_of(fields, name);
    if (given == nullptr)
      continue;
    // Without alternatives, the rule would apply to all clients.
    if (one_or_many(*given).empty())
      return bad_field(name, "must not be empty");
    for (const auto& item : one_or_many(*given)) {
      if (!item.is_string())
        return bad_field(name, "must be text");
      // An empty expression would be found in every name.
      if (item.get_string().empty())
        return bad_field(name, "must not be empty; null means any");
      if (auto read = read_condition(name, item.get_string(), rule); !read)
        return read;
    }
  }
  return {};
}

const json::value* topics_member(const json::object& fields) {
  const auto* one = member_of(fields, "topic");
  return one != nullptr ? one : member_of(fields, "topics");
}

base::result<void> read_rule(const json::value& given, acl_rule& rule) {
  const auto* fields = given.if_object();
  if (fields == nullptr)
    return bad_field("it", "must be an object");
  const auto text_in = [fields](std::string_view name) {
    const auto* found = member_of(*fields, name);
    return found != nullptr ? as_plain_text(*found) : std::string{};
  };
  const auto permission = text_in("permission");
  if (permission != "allow" && permission != "deny")
    return bad_field("permission", "must be allow or deny");
  rule.allow = permission == "allow";
  if (!read_action(text_in("action"), rule))
    return bad_field("action", "must be publish, subscribe or all");
  const auto* topics = topics_member(*fields);
  if (topics == nullptr)
    return bad_field("topic", "is missing");
  if (auto read = read_topics(*topics, rule); !read)
    return read;
  if (const auto* levels = member_of(*fields, "qos"))
    if (auto read = read_qos(*levels, rule); !read)
      return read;
  if (const auto* retain = member_of(*fields, "retain"))
    if (auto read = read_retain(*retain, rule); !read)
      return read;
  return read_conditions(*fields, rule);
}

/// The rule that takes the place of a malformed one that may deny. It fits all
/// requests for the action and the topics, or for any that cannot be read.
acl_rule unreadable_rule(const json::value& given, std::string where) {
  acl_rule rule;
  rule.where = std::move(where);
  rule.is_unreadable = true;
  const auto* fields = given.if_object();
  const auto* action =
    fields != nullptr ? member_of(*fields, "action") : nullptr;
  if (action == nullptr || !read_action(as_plain_text(*action), rule))
    rule.publish = rule.subscribe = true;
  const auto* topics = fields != nullptr ? topics_member(*fields) : nullptr;
  if (topics == nullptr || !read_topics(*topics, rule)) {
    rule.topics.clear();
    rule.all_topics = true;
  }
  return rule;
}

base::error too_many_topics() {
  return {base::error_kind::invalid, "the ACL rules have more than "
                                       + std::to_string(acl_topics_max)
                                       + " topics"};
}

base::result<std::shared_ptr<const acl>>
acl_from_actions(const json::object& actions) {
  std::vector<acl_rule> rules;
  std::size_t topics = 0;
  bool has_unknown_condition = false;
  for (const auto& member : actions) {
    acl_rule rule;
    rule.allow = true;
    if (member.value().is_null())
      continue;
    if (!read_action(member.key(), rule)) {
      has_unknown_condition = true;
      continue;
    }
    rule.where = member.key();
    topics += one_or_many(member.value()).size();
    if (topics > acl_topics_max)
      return too_many_topics();
    if (const auto read = read_topics(member.value(), rule); !read)
      return read.error();
    append_rule(std::move(rule), rules);
  }
  if (has_unknown_condition)
    rules.clear();
  return std::make_shared<const acl>(std::move(rules), decision::deny);
}

} // namespace

base::result<rule_list> acl_from_rules(const json::array& rules) {
  static const auto no_rules = std::make_shared<const acl>();
  rule_list list{no_rules};
  if (rules.empty())
    return list;
  std::vector<acl_rule> all;
  all.reserve(std::min(rules.size(), acl_topics_max));
  std::size_t number = 0;
  std::size_t topics = 0;
  for (const auto& given : rules) {
    acl_rule rule;
    rule.where = "rule " + std::to_string(++number);
    std::string flaw;
    if (const auto read = read_rule(given, rule); !read) {
      list.has_malformed_rule = true;
      flaw = read.error().message;
      if (!rule.allow)
        rule = unreadable_rule(given, rule.where);
    } else if (const auto* unknown = unknown_condition(given.get_object())) {
      flaw = net::drivers::cited(unknown->key())
             + " is an unknown condition; leave it out if it is none";
    }
    if (!flaw.empty() && list.flaw.empty())
      list.flaw = "ACL " + rule.where + ": " + flaw;
    topics += std::max<std::size_t>(1, rule.topics.size());
    if (topics > acl_topics_max)
      return too_many_topics();
    if (flaw.empty() || !rule.allow)
      append_rule(std::move(rule), all);
  }
  list.rules = std::make_shared<const acl>(std::move(all), decision::ignore);
  return list;
}

base::result<std::shared_ptr<const acl>>
acl_from_login(const json::value& given) {
  if (given.is_array()) {
    auto list = acl_from_rules(given.get_array());
    if (!list)
      return list.error();
    if (list->has_malformed_rule)
      return base::error{base::error_kind::invalid, list->flaw};
    return std::move(list->rules);
  }
  if (given.is_object())
    return acl_from_actions(given.get_object());
  return bad_field("acl", "must be a list of rules, or an object with pub, sub "
                          "and all");
}

} // namespace troupe::auth::backends
