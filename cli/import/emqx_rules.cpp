#include "cli/import/emqx_rules.hpp"

#include "auth/backends/emqx4_dialect.hpp"
#include "auth/name_regex.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::cli {

namespace {

using term_kind = erlang_term::kind;

/// Conditions about a client that all have to hold.
struct client_condition {
  import_rule lists; ///< only its names, addresses and listeners are used
  /// A part of the condition that `lists` lacks, so that they fit more clients.
  std::string unsupported;
};

/// A rule that EMQX would not load either.
struct malformed_rule {
  std::string text;
};

constexpr std::size_t alternatives_max = 1'000;

bool is_pair(const erlang_term& term) {
  return term.what == term_kind::tuple && term.items.size() == 2;
}

const std::vector<erlang_term>& items_of_list(const erlang_term& term) {
  if (term.what != term_kind::list)
    throw malformed_rule{"a list in square brackets is expected"};
  return term.items;
}

client_condition intersection(client_condition a, const client_condition& b) {
  for (const auto list : {&import_rule::users, &import_rule::user_regexes,
                          &import_rule::clients, &import_rule::client_regexes,
                          &import_rule::addresses, &import_rule::listeners}) {
    auto& mine = a.lists.*list;
    const auto& other = b.lists.*list;
    if (mine.empty())
      mine = other;
    else if (!other.empty() && mine != other)
      a.unsupported = "an 'and' of two conditions of the same kind";
  }
  if (a.unsupported.empty())
    a.unsupported = b.unsupported;
  return a;
}

/// Whether an expression is `^name$`.
bool is_plain_name(std::string_view expression) {
  return expression.size() > 2 && expression.front() == '^'
         && expression.find_first_of("\\.[]()|*+?{}^$", 1)
              == expression.size() - 1
         && expression.back() == '$';
}

/// A rule for each action. `all` with a RETAIN condition needs two.
std::vector<import_rule> read_action(const erlang_term& term) {
  const auto& name = is_pair(term) ? term.items[0].text : term.text;
  if (name != "publish" && name != "subscribe" && name != "all"
      && name != "pubsub")
    throw malformed_rule{"the action must be publish, subscribe or all"};
  import_rule rule;
  if (name == "publish" || name == "subscribe")
    rule.action = name;
  bool has_qos = false;
  if (is_pair(term))
    for (const auto& option : items_of_list(term.items[1])) {
      if (!is_pair(option)
          || !(option.items[0].is_atom("qos")
               || option.items[0].is_atom("retain")))
        throw malformed_rule{"an option must be {qos, ...} or {retain, ...}"};
      const auto& value = option.items[1];
      if (option.items[0].is_atom("retain")) {
        if (rule.retain.empty()) // EMQX uses the first one
          rule.retain = value.text;
        continue;
      }
      has_qos = true;
      for (const auto& level :
           value.what == term_kind::list ? value.items : std::vector{value}) {
        if (level.text != "0" && level.text != "1" && level.text != "2")
          throw malformed_rule{"a QoS must be 0, 1 or 2"};
        rule.qos.push_back(level.text[0] - '0');
      }
    }
  if (has_qos && rule.qos.empty())
    return {};
  if (rule.retain == "all" || rule.action == "subscribe")
    rule.retain.clear();
  if (rule.retain.empty() || rule.action == "publish")
    return {rule};
  auto subscribes = rule;
  subscribes.retain.clear();
  subscribes.action = "subscribe";
  rule.action = "publish";
  return {rule, subscribes};
}

/// @param has_zones  The listeners are imported too, with their zones.
import_topic read_topic(const erlang_term& term, bool has_zones) {
  const bool is_eq = is_pair(term) && term.items[0].is_atom("eq");
  const auto& text = is_eq ? term.items[1] : term;
  if (text.what != term_kind::text)
    throw malformed_rule{"a topic must be a text or {eq, \"...\"}"};
  import_topic topic{text.text, is_eq};
  if (!is_eq && text.text.starts_with("eq "))
    topic = {text.text.substr(3), true};
  const auto& filter = topic.filter;
  for (auto at = filter.find("${"); at != filter.npos;
       at = filter.find("${", at + 1)) {
    const auto end = std::min(filter.find('}', at), filter.size() - 1);
    const auto placeholder = filter.substr(at, end + 1 - at);
    // EMQX replaces no placeholder in a literal topic.
    if (topic.literal
        || (placeholder != "${username}" && placeholder != "${clientid}"
            && placeholder != "${cert_common_name}"
            && !(has_zones && placeholder == "${zone}")
            && !placeholder.starts_with("${client_attrs."))) {
      topic.unsupported = placeholder;
      break;
    }
  }
  return topic;
}

/// Reads one term of the file.
class acl_rule_importer {
public:
  acl_rule_importer(import_draft& into, const emqx_acl_context& context,
                    const erlang_term& term, import_place at)
    : into_(into),
      context_(context),
      term_(term),
      at_(std::move(at)),
      allow_(!term.items.empty() && term.items[0].is_atom("allow")) {}

  void run() {
    try {
      for (auto& rule : read_rules())
        into_.add(std::move(rule));
    } catch (const malformed_rule& why) {
      into_.leave_out(at_,
                      why.text
                        + (allow_ ? "; this rule is left out and allows "
                                    "nothing"
                                  : "; a rule that denies everything takes "
                                    "its place"));
      if (allow_)
        return;
      import_rule everything;
      everything.all_topics = true;
      everything.from = at_;
      into_.add(std::move(everything));
    }
  }

  void run_as_row() try {
    for (auto& rule : read_rules()) {
      if (!rule.retain.empty() && rule.retain != "true"
          && rule.retain != "false")
        throw malformed_rule{"retain must be true, false or all"};
      // EMQX stores the default in every row, which is much for a fleet.
      if (rule.qos == std::vector{0, 1, 2})
        rule.qos.clear();
      into_.add_acl_row(std::move(rule));
    }
  } catch (const malformed_rule& why) {
    throw std::runtime_error(why.text);
  }

private:
  std::vector<import_rule> read_rules() {
    const auto& parts = term_.items;
    const bool is_short = parts.size() == 2;
    if (term_.what != term_kind::tuple || (!is_short && parts.size() != 4)
        || (!allow_ && !parts[0].is_atom("deny"))
        || (is_short && !parts[1].is_atom("all")
            && !(is_pair(parts[1])
                 && parts[1].items[0].is_atom("security_profile"))))
      throw malformed_rule{
        "a rule must be {allow | deny, WHO, ACTION, TOPICS} or "
        "{allow | deny, all}"};
    std::vector<import_rule> scopes(1); // only their topics are used
    if (is_short || parts[3].is_atom("all"))
      scopes.front().all_topics = true;
    else if (context_.is_version_4)
      scopes = read_emqx4_topics(parts[3]);
    else
      scopes.front().topics = read_topics(parts[3]);
    const auto actions =
      is_short ? std::vector<import_rule>(1) : read_action(parts[2]);
    std::vector<import_rule> rules;
    for (auto& condition : read_condition(parts[1])) {
      if (context_.among != nullptr)
        condition = intersection(condition, {*context_.among, {}});
      if (!condition.unsupported.empty()) {
        into_.leave_out(at_, condition.unsupported + " cannot be carried over"
                               + (allow_ ? "; this rule allows nothing to the "
                                           "clients that it selects"
                                         : "; this rule denies more clients "
                                           "than before"));
        if (allow_)
          continue;
      }
      for (const auto& action : actions)
        for (const auto& scope : scopes) {
          auto& rule = rules.emplace_back(condition.lists);
          rule.allow = allow_;
          rule.action = action.action;
          rule.qos = action.qos;
          rule.retain = action.retain;
          rule.topics = scope.topics;
          rule.all_topics = scope.all_topics;
          rule.dollar_topics = scope.dollar_topics;
          if (!scope.user_patterns.empty())
            rule.user_patterns = scope.user_patterns;
          rule.from = at_;
        }
    }
    return rules;
  }

  /// For a client without a user name, EMQX 4 stops at the first filter with
  /// `%u`. An allow rule's later filters therefore go into a second rule.
  std::vector<import_rule> read_emqx4_topics(const erlang_term& term) const {
    std::vector<import_rule> scopes(1);
    for (const auto& item : items_of_list(term)) {
      const bool is_text = item.what == term_kind::text;
      auto& scope = scopes.back();
      auto topic = is_text ? emqx4_filter(item.text) : read_topic(item, false);
      const bool needs_name =
        topic.filter.find("${username}") != std::string::npos;
      scope.topics.push_back(std::move(topic));
      // Here EMQX 4 lets a leading wildcard match `$`.
      if (is_text && item.text == "#")
        scope.all_topics = true;
      if (is_text && !allow_ && item.text.starts_with('+'))
        scope.dollar_topics = true;
      if (allow_ && needs_name && scopes.size() == 1)
        scopes.emplace_back().user_patterns = {"*"};
    }
    return scopes;
  }

  std::vector<import_topic> read_topics(const erlang_term& term) {
    std::vector<import_topic> topics;
    for (const auto& item : items_of_list(term)) {
      auto topic = read_topic(item, context_.listeners != nullptr);
      // EMQX 4 had these placeholders. Later versions match them literally.
      auto replaced = topic;
      if (!topic.literal) {
        boost::replace_all(replaced.filter, "%u", "${username}");
        boost::replace_all(replaced.filter, "%c", "${clientid}");
      }
      if (replaced.filter == topic.filter) {
        topics.push_back(std::move(topic));
        continue;
      }
      const bool may_be_version_4 = context_.listeners == nullptr;
      if (!may_be_version_4)
        into_.leave_out(at_, "EMQX 5 and 6 do not replace %u and %c; write "
                             "${username} and ${clientid} if you mean them");
      if (!allow_ || !may_be_version_4)
        topics.push_back(std::move(topic));
      if (!allow_ || may_be_version_4)
        topics.push_back(std::move(replaced));
    }
    return topics;
  }

  /// @returns alternatives, of which one has to hold.
  std::vector<client_condition> read_condition(const erlang_term& term) {
    client_condition condition;
    if (term.is_atom("all"))
      return {condition};
    if (term.what != term_kind::tuple || term.items.size() < 2)
      throw malformed_rule{"the condition about clients is malformed"};
    const auto& name = term.items[0].text;
    const auto& value = term.items[1];
    auto& lists = condition.lists;
    if (name == "and" || name == "or")
      return read_combination(name == "and", items_of_list(value));
    // For EMQX 4 this means all clients, and for later versions it is a name.
    if ((context_.is_version_4 || (!allow_ && context_.listeners == nullptr))
        && (name == "user" || name == "client") && value.is_atom("all"))
      return {condition};
    if (name == "user" || name == "username") {
      condition.unsupported = read_name(value, lists.users, lists.user_regexes);
    } else if (name == "client" || name == "clientid") {
      condition.unsupported =
        read_name(value, lists.clients, lists.client_regexes);
    } else if (name == "ipaddr") {
      lists.addresses = {value.text};
      // The built-in database has an Erlang string, a list of characters.
      for (const auto& code : value.items)
        lists.addresses[0] +=
          static_cast<char>(config::read_integer(code.text).value_or('?'));
    } else if (name == "ipaddrs") {
      for (const auto& address : items_of_list(value))
        lists.addresses.push_back(address.text);
      if (lists.addresses.empty())
        return {};
    } else if (name == "security_profile") {
      if (!context_.is_hardened)
        into_.leave_out(at_, "the import assumes EMQX's default security "
                             "profile, legacy. If EMQX_SECURITY_PROFILE is "
                             "hardened, correct this rule in acl.toml");
      if (!value.is_atom(context_.is_hardened ? "hardened" : "legacy"))
        return {};
    } else {
      if (name == "listener" || name == "zone")
        lists.listeners = listeners_with(name == "zone", value.text);
      if (lists.listeners.empty())
        condition.unsupported = "the condition " + name;
    }
    return {condition};
  }

  std::vector<client_condition>
  read_combination(bool is_and, const std::vector<erlang_term>& terms) {
    std::vector<client_condition> all(is_and ? 1 : 0);
    for (const auto& term : terms) {
      const auto alternatives = read_condition(term);
      if (is_and) {
        std::vector<client_condition> combined;
        for (const auto& a : all)
          for (const auto& b : alternatives)
            if (combined.size() <= alternatives_max)
              combined.push_back(intersection(a, b));
        all = std::move(combined);
      } else {
        all.insert(all.end(), alternatives.begin(), alternatives.end());
      }
      if (is_and && all.size() > alternatives_max)
        return {
          client_condition{{}, "an 'and' with more than 1,000 combinations"}};
    }
    return all;
  }

  /// @returns what cannot be carried over, or an empty text.
  std::string read_name(const erlang_term& value,
                        std::vector<std::string>& names,
                        std::vector<std::string>& regexes) const {
    if (value.what == term_kind::text || value.what == term_kind::atom) {
      names = {value.text};
      return {};
    }
    if (!is_pair(value) || !value.items[0].is_atom("re"))
      throw malformed_rule{"a name must be a text or {re, \"...\"}"};
    const auto& expression = value.items[1].text;
    if (!auth::name_regex::compile(expression))
      return "the regular expression " + expression
             + ", which RE2 does not support,";
    // EMQX's `$` also matches before a final line feed. RE2's does with (?m).
    if (!allow_ && expression.find('$') != expression.npos)
      regexes = {"(?m)" + expression};
    else if (is_plain_name(expression))
      names = {expression.substr(1, expression.size() - 2)};
    else
      regexes = {expression};
    return {};
  }

  std::vector<std::string> listeners_with(bool by_zone,
                                          const std::string& name) const {
    std::vector<std::string> ids;
    if (context_.listeners != nullptr)
      for (const auto& listener : *context_.listeners)
        if ((by_zone ? listener.zone : listener.emqx_id) == name)
          ids.push_back(listener.id);
    return ids;
  }

  import_draft& into_;
  const emqx_acl_context& context_;
  const erlang_term& term_;
  import_place at_;
  bool allow_;
};

} // namespace

bool is_emqx_acl(std::string_view text) {
  auto line = first_statement(text);
  // It has only comments, and those of HOCON never begin with a percent sign.
  if (line.empty())
    return text.substr(std::min(text.find_first_not_of(" \t\n"), text.size()))
      .starts_with('%');
  if (!line.starts_with('{'))
    return false;
  line.remove_prefix(1);
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  return line.starts_with("allow") || line.starts_with("deny");
}

import_topic emqx4_filter(const std::string& text) {
  const auth::backends::emqx4_topic topic{text};
  return {topic.filter, false, std::string{topic.unsupported}};
}

void import_emqx_rules(import_draft& into, const import_file& file,
                       const emqx_acl_context& context) {
  const auto place = [&](std::size_t line) {
    return import_place{file.name, context.first_line + line - 1};
  };
  const auto parsed = parse_erlang_terms(file.text);
  if (const auto* const why = std::get_if<erlang_mistake>(&parsed))
    throw std::runtime_error(place(why->line).text() + ": " + why->text);
  const auto& terms = std::get<std::vector<erlang_term>>(parsed);
  auto known = context;
  // Later versions call this action `all`.
  for (const auto& term : terms)
    if (context.listeners == nullptr && term.items.size() == 4
        && term.items[2].is_atom("pubsub"))
      known.is_version_4 = true;
  for (const auto& term : terms)
    acl_rule_importer{into, known, term, place(term.line)}.run();
}

void import_emqx_rule(import_draft& into, const erlang_term& rule,
                      const emqx_acl_context& context, const import_place& at) {
  acl_rule_importer{into, context, rule, at}.run();
}

void import_emqx_acl_row(import_draft& into, const erlang_term& rule,
                         const emqx_acl_context& context,
                         const import_place& at) {
  acl_rule_importer{into, context, rule, at}.run_as_row();
}

} // namespace troupe::cli
