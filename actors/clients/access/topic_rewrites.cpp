#include "actors/clients/access/topic_rewrites.hpp"

#include "actors/tenants/tenant_table.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "auth/placeholders.hpp"
#include "auth/tenant_name.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cctype>
#include <functional>
#include <re2/re2.h>
#include <span>

namespace troupe::actors {

struct rewrite_rule {
  /// Plain text, a group of the expression, or the name of a placeholder.
  struct piece {
    std::string text{};
    int group = 0;
    std::optional<auth::placeholder> placeholder{};
  };

  std::string name; ///< for messages
  std::string source;
  std::string destination;
  std::unique_ptr<re2::RE2> expression;
  std::vector<piece> pieces; ///< of the destination
  /// The old topic in terms of the groups; empty if the new one has lost parts.
  std::vector<piece> reversed;
};

namespace {

using rewrite_pieces = std::vector<rewrite_rule::piece>;
using rewrite_list = std::span<const std::shared_ptr<const rewrite_rule>>;
using rewrite_groups = std::array<re2::StringPiece, 10>; ///< `$1` to `$9`

base::error rewrite_error(std::string why) {
  return {base::error_kind::invalid, std::move(why)};
}

std::string quoted_topic(std::string_view text) {
  return '"' + protocol::printable(protocol::shortened(text, 200)) + '"';
}

std::string_view first_level_of(std::string_view topic) {
  return topic.substr(0, topic.find('/'));
}

/// These topics have access checks or a syntax of their own.
bool is_never_rewritten(std::string_view topic, bool is_published) {
  const auto level = first_level_of(topic);
  return level == "$aws" || level == "$reply" || level == "$stream"
         || level == "$share" || level == "$queue" || level == "$exclusive"
         || level == "$delayed" || (is_published && level == "$SYS");
}

base::result<rewrite_pieces> parse_destination(std::string_view text,
                                               int groups) {
  rewrite_pieces pieces;
  while (!text.empty()) {
    auto size = std::min(text.find('$', 1), text.size());
    if (text.starts_with("${")) {
      size = std::min(text.find('}'), text.size());
      const auto name = text.substr(2, size++ - 2);
      pieces.push_back({std::string{name}, 0, auth::placeholder_named(name)});
      if (!pieces.back().placeholder || size > text.size())
        return rewrite_error("dest_topic has an unknown placeholder: use "
                             "${clientid}, ${username} or another of the ACL");
    } else if (size > 1 && text[0] == '$' && text[1] >= '1' && text[1] <= '9') {
      size = 2;
      pieces.push_back({.group = text[1] - '0'});
      if (pieces.back().group > groups)
        return rewrite_error("dest_topic has " + std::string{text.substr(0, 2)}
                             + ", but re has no such group");
    } else {
      pieces.push_back({std::string{text.substr(0, size)}});
    }
    text.remove_prefix(size);
  }
  return pieces;
}

/// Understands an expression that has only plain text and groups between `^`
/// and `$`, if the destination has each group.
rewrite_pieces reverse_rule(const rewrite_rule& rule) {
  if (!protocol::has_wildcard(rule.source))
    return {{rule.source}};
  std::string_view rest = rule.expression->pattern();
  if (!rest.starts_with('^'))
    return {};
  rest.remove_prefix(1);
  rewrite_pieces pieces(1);
  for (int group = 0; rest.size() > 1; rest.remove_prefix(1)) {
    if (rest[0] == '(' && rest[1] != '?' && rest.find(')') < rest.find('(', 1)
        && rule.destination.find('$' + std::to_string(++group)) != rest.npos) {
      pieces.insert(pieces.end(), {{.group = group}, {}});
      rest.remove_prefix(rest.find(')'));
    } else if (rest[0] == '\\'
               && std::ispunct(static_cast<unsigned char>(rest[1])) != 0) {
      rest.remove_prefix(1);
      pieces.back().text += rest[0];
    } else if (rest.find_first_of("\\.[]{}()*+?|^$") != 0) {
      pieces.back().text += rest[0];
    } else {
      return {};
    }
    if (group > 9)
      return {};
  }
  return rest == "$" ? pieces : rewrite_pieces{};
}

base::result<std::string> fill_pieces(const rewrite_pieces& pieces,
                                      const rewrite_groups& groups,
                                      const auth::identity& who) {
  auth::placeholder_values values{who};
  std::string made;
  for (const auto& piece : pieces)
    if (piece.group != 0) {
      const auto& text = groups.at(piece.group);
      made.append(text.begin(), text.end());
    } else if (piece.placeholder) {
      const auto value = values.of(*piece.placeholder, piece.text);
      if (!value.usable || (made.empty() && value.text.starts_with('$')))
        return rewrite_error("needs ${" + piece.text
                             + "}, which is missing, has +, # or /, or would "
                               "begin the topic with $");
      made += value.text;
    } else {
      made += piece.text;
    }
  return made;
}

/// @returns empty text if nothing speaks against the new topic.
std::string_view objection_to(const rewrite_rule& rule, std::string_view before,
                              std::string_view after, bool is_published) {
  if (is_published ? !protocol::is_valid_topic_name(after)
                   : !protocol::is_valid_topic_filter(after))
    return is_published ? "is not a valid topic name"
                        : "is not a valid topic filter";
  const auto target = is_published ? without_delay(after) : after;
  // Only the rule's own text may lead to the topics that begin with `$`.
  const auto is_chosen_by_client = [&](std::string_view topic,
                                       std::string_view pattern) {
    const auto level = first_level_of(topic);
    return level.starts_with('$') && level != first_level_of(pattern)
           && level != first_level_of(before);
  };
  if (is_never_rewritten(target, is_published)
      || is_chosen_by_client(after, rule.destination)
      || is_chosen_by_client(target, without_delay(rule.destination)))
    return "is reserved";
  return {};
}

/// The head office names a tenant's topics with their prefix.
bool may_name_tenant(const topic_rewrites::client& from, bool is_published) {
  return from.tenant.empty() && from.tenants != nullptr
         && (is_published || from.who.mountpoint.empty());
}

/// @returns empty text if no rule changes the topic.
base::result<std::string>
apply_first_rewrite(rewrite_list rules, std::string_view topic,
                    const topic_rewrites::client& from, bool is_published) {
  const auto found = std::find_if(rules.begin(), rules.end(), [&](auto& x) {
    return protocol::matches(x->source, topic);
  });
  if (found == rules.end())
    return std::string{};
  const auto& rule = **found;
  rewrite_groups groups;
  if (!rule.expression->Match(
        {topic.data(), topic.size()}, 0, topic.size(), re2::RE2::UNANCHORED,
        groups.data(),
        std::min<int>(groups.size(),
                      1 + rule.expression->NumberOfCapturingGroups())))
    return std::string{};
  auto made = fill_pieces(rule.pieces, groups, from.who);
  if (!made)
    return rewrite_error(rule.name + ' ' + made.error().message);
  if (*made == topic)
    return std::string{};
  auto why = objection_to(rule, topic, *made, is_published);
  const auto before = first_level_of(topic);
  const auto after = first_level_of(without_delay(*made));
  if (why.empty() && before != after && may_name_tenant(from, is_published)
      && (from.tenants->find(before) || from.tenants->find(after)))
    why = "would enter or leave a tenant";
  if (!why.empty())
    return rewrite_error(rule.name + " yields " + quoted_topic(*made)
                         + ", which " + std::string{why});
  return made;
}

/// Gives the head office the result that the tenant's own clients get.
base::result<std::string> apply_rewrites(rewrite_list rules,
                                         std::string_view topic,
                                         const topic_rewrites::client& from,
                                         bool is_published) {
  const auto tenant = first_level_of(topic);
  const auto own = topic.substr(std::min(tenant.size() + 1, topic.size()));
  if (may_name_tenant(from, is_published) && !own.empty()
      && !is_never_rewritten(own, is_published)) {
    auto made = apply_first_rewrite(rules, own, {from.who}, is_published);
    if ((!made || !made->empty()) && from.tenants->find(tenant)) {
      if (made)
        made->insert(made->size() - without_delay(*made).size(),
                     auth::tenant_prefix(tenant));
      return made;
    }
  }
  return apply_first_rewrite(rules, topic, from, is_published);
}

/// Finds the values of the groups with which a destination gives a filter.
struct group_search {
  auth::placeholder_values values;
  std::function<void()> found{};
  rewrite_groups groups{};
  std::ptrdiff_t steps_left = 100'000; ///< A client chooses the filter.

  void run(std::span<const rewrite_rule::piece> pieces, std::string_view text) {
    if (pieces.empty()) {
      if (text.empty())
        found();
      return;
    }
    const auto& piece = pieces.front();
    if (piece.group == 0) {
      const auto fixed = piece.placeholder
                           ? values.of(*piece.placeholder, piece.text)
                           : auth::placeholder_values::value{piece.text, true};
      if (fixed.usable && text.starts_with(fixed.text))
        run(pieces.subspan(1), text.substr(fixed.text.size()));
      return;
    }
    for (auto size = pieces.size() == 1 ? text.size() : 0;
         size <= text.size() && steps_left-- > 0; ++size) {
      groups.at(piece.group) = {text.data(), size};
      run(pieces.subspan(1), text.substr(size));
    }
  }
};

} // namespace

base::result<void>
topic_rewrites::add(const std::map<std::string, std::string>& entry) {
  for (const std::string key : {"action", "source_topic", "re", "dest_topic"})
    if (!entry.contains(key) || entry.size() != 4)
      return rewrite_error(
        "give exactly the keys action, source_topic, re and dest_topic");
  const auto& action = entry.at("action");
  const bool publishes = action == "publish" || action == "all";
  const bool subscribes = action == "subscribe" || action == "all";
  if (!publishes && !subscribes)
    return rewrite_error("action is " + quoted_topic(action)
                         + ": write publish, subscribe or all");
  if ((publishes && publish_.size() == rules_max)
      || (subscribes && subscribe_.size() == rules_max))
    return rewrite_error("an action has at most " + std::to_string(rules_max)
                         + " rules: combine them with groups");
  const auto rule = std::make_shared<rewrite_rule>();
  const auto& source = rule->source = entry.at("source_topic");
  const auto& destination = rule->destination = entry.at("dest_topic");
  rule->name = "the rewrite rule for " + quoted_topic(source);
  if (!protocol::is_valid_topic_filter(source))
    return rewrite_error("source_topic is not a valid topic filter");
  if (!protocol::is_valid_topic_filter(destination)
      || (publishes && protocol::has_wildcard(destination)))
    return rewrite_error("dest_topic is not a valid topic; only the action "
                         "subscribe may have wildcards there");
  // A destination may compute its delay, as in `$delayed/$1/$2`.
  if (is_never_rewritten(source, publishes)
      || (is_never_rewritten(destination, publishes)
          && !(action == "publish" && destination.starts_with("$delayed/"))))
    return rewrite_error("source_topic or dest_topic is a reserved topic, "
                         "which cannot be rewritten");
  re2::RE2::Options options;
  options.set_encoding(re2::RE2::Options::EncodingLatin1); // bytes, as in EMQX
  options.set_log_errors(false);
  options.set_max_mem(1 << 20);
  rule->expression = std::make_unique<re2::RE2>(entry.at("re"), options);
  if (!rule->expression->ok())
    return rewrite_error(
      "re is not in the syntax of RE2, which has no lookaround, backreferences "
      "or possessive quantifiers: "
      + protocol::printable(rule->expression->error()));
  auto pieces =
    parse_destination(destination, rule->expression->NumberOfCapturingGroups());
  if (!pieces)
    return pieces.error();
  rule->pieces = std::move(*pieces);
  rule->reversed = reverse_rule(*rule);
  if (publishes)
    publish_.push_back(rule);
  if (subscribes)
    subscribe_.push_back(rule);
  return {};
}

base::result<topic_rewrites::publication>
topic_rewrites::of_publication(std::string_view topic,
                               const client& from) const {
  const auto undelayed = without_delay(topic);
  if (is_never_rewritten(undelayed, true))
    return publication{};
  const auto tenant_prefix = auth::tenant_prefix(from.tenant);
  assert(from.who.mountpoint.starts_with(tenant_prefix));
  const auto mountpoint = from.who.mountpoint.substr(tenant_prefix.size());
  std::string room;
  const auto made = apply_rewrites(
    publish_,
    mountpoint.empty() ? undelayed : room.append(mountpoint).append(undelayed),
    from, true);
  if (!made)
    return made.error();
  if (made->empty())
    return publication{};
  const auto target = without_delay(*made);
  if (target.size() != made->size() && undelayed.size() != topic.size())
    return rewrite_error("a rewrite rule would delay a delayed message");
  publication result;
  result.topic.append(topic, 0, topic.size() - undelayed.size())
    .append(*made, 0, made->size() - target.size());
  // Behind a mountpoint, `$` is plain text, and has to remain so.
  result.is_unmounted =
    !mountpoint.empty()
    && (!target.starts_with(mountpoint) || target == mountpoint
        || target[mountpoint.size()] == '$');
  if (result.is_unmounted)
    result.topic.append(tenant_prefix).append(target);
  else
    result.topic.append(target.substr(mountpoint.size()));
  if (!protocol::is_valid_topic_name(result.topic))
    return rewrite_error("a rewrite rule yields a topic that is too long");
  return result;
}

base::result<std::string>
topic_rewrites::of_subscription(std::string_view text,
                                const client& from) const {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed || is_never_rewritten(parsed.value().filter, false))
    return std::string{};
  const auto filter = parsed.value().filter;
  auto made = apply_rewrites(subscribe_, filter, from, false);
  if (made && !made->empty())
    made->insert(0, text.substr(0, text.size() - filter.size()));
  return made;
}

protocol::sent_filters_ptr
topic_rewrites::guess_sent(std::string_view filter, const client& from) const {
  std::vector<std::string> all;
  bool is_unknown = false;
  group_search search{auth::placeholder_values{from.who}};
  const auto search_behind = [&](std::string_view prefix) {
    for (const auto& rule : subscribe_) {
      search.found = [&] {
        search.steps_left -= std::ssize(filter);
        if (rule->reversed.empty()) {
          is_unknown |=
            prefix.empty()
            && objection_to(*rule, rule->source, filter, false).empty();
          return;
        }
        const auto own = fill_pieces(rule->reversed, search.groups, from.who);
        assert(own); // It has no placeholder.
        auto old = std::string{prefix} + *own;
        if (const auto again = of_subscription(old, from);
            again && *again == filter
            && all.size() < protocol::sent_filters::count_max
            && std::count(all.begin(), all.end(), old) == 0)
          all.push_back(std::move(old));
      };
      search.run(rule->pieces, filter.substr(prefix.size()));
    }
  };
  search_behind({});
  if (const auto end = filter.find('/');
      end != std::string_view::npos && may_name_tenant(from, false))
    search_behind(filter.substr(0, end + 1));
  if (is_unknown)
    all.clear();
  else if (all.empty())
    return nullptr;
  else
    all.emplace_back(filter);
  return std::make_shared<const protocol::sent_filters>(
    protocol::sent_filters{std::move(all), true});
}

} // namespace troupe::actors
