#include "auth/packed_rules.hpp"

#include <cassert>
#include <cstring>

namespace troupe::auth {

namespace {

/// Precedes the text of the rule's filter.
struct packed_head {
  std::uint16_t size;
  std::uint8_t qos : 3;
  bool allow : 1, publish : 1, subscribe : 1, literal : 1, is_numbered : 1;
  bool with_retain : 1, without_retain : 1;
};

enum class level_fit : std::uint8_t { differs, same, unusable };

level_fit compare_level(std::string_view own, std::string_view asked,
                        placeholder_values& values, bool is_first) {
  bool is_same = true;
  const auto expect = [&](std::string_view text) {
    is_same = is_same && asked.starts_with(text);
    asked.remove_prefix(is_same ? text.size() : 0);
  };
  for (auto begin = own.find("${"); begin != own.npos; begin = own.find("${")) {
    const auto end = own.find('}', begin);
    const auto name = own.substr(begin + 2, end - begin - 2);
    const auto value = values.of(placeholder_named(name).value(), name);
    if (!value.usable
        || (std::exchange(is_first, false) && begin == 0
            && value.text.starts_with('$')))
      return level_fit::unusable;
    expect(own.substr(0, begin));
    expect(value.text);
    own.remove_prefix(end + 1);
  }
  return is_same && asked == own ? level_fit::same : level_fit::differs;
}

/// @param rest  is emptied by its last level, which has no slash after it.
std::string_view take_level(std::optional<std::string_view>& rest) {
  const auto text = rest.value();
  const auto slash = text.find('/');
  rest =
    slash == text.npos ? std::nullopt : std::optional{text.substr(slash + 1)};
  return text.substr(0, slash);
}

/// An allow rule has to cover the topic, and a deny rule has to overlap it.
bool filter_fits(const packed_head& rule, std::string_view filter,
                 std::string_view topic, placeholder_values& values) {
  const bool has_wildcards = !rule.literal;
  const bool overlaps = has_wildcards && !rule.allow;
  std::optional own_rest{filter};
  std::optional asked_rest{topic};
  for (bool is_first = true; own_rest && asked_rest; is_first = false) {
    const auto own = take_level(own_rest);
    const auto asked = take_level(asked_rest);
    if (has_wildcards && (own == "#" || own == "+")) {
      if (is_first && asked.starts_with('$')) // [MQTT-4.7.2-1]
        return false;
      if (own == "#" || asked == "#") // A topic has a level, so +/# covers #.
        return own == "#" || overlaps || (is_first && own_rest == "#");
      continue;
    }
    const auto fit = compare_level(own, asked, values, is_first);
    if (fit == level_fit::unusable)
      return !rule.allow;
    if (overlaps && (asked == "#" || asked == "+")) {
      if (is_first && own.starts_with('$') && !own.starts_with("${"))
        return false;
      if (asked == "#")
        return true;
    } else if (fit == level_fit::differs) {
      return false;
    }
  }
  // `a/#` also matches `a`.
  return own_rest ? has_wildcards && *own_rest == "#"
                  : !asked_rest || (overlaps && *asked_rest == "#");
}

} // namespace

std::string pack_rules(const std::vector<acl_rule>& rules) {
  std::string packed;
  const std::string* where = nullptr;
  for (const auto& rule : rules) {
    assert(rule.topics.size() == 1 && !rule.all_topics && !rule.dollar_topics);
    std::string filter;
    for (const auto& level : rule.topics.front().levels)
      filter.append(level.text) += '/';
    filter.pop_back();
    const packed_head head{static_cast<std::uint16_t>(filter.size()),
                           static_cast<std::uint8_t>(rule.qos & 0b111U),
                           rule.allow,
                           rule.publish,
                           rule.subscribe,
                           rule.topics.front().literal,
                           where == nullptr || *where != rule.where,
                           rule.retain.value_or(true),
                           !rule.retain.value_or(false)};
    where = &rule.where;
    packed.append(reinterpret_cast<const char*>(&head), sizeof head) += filter;
  }
  return packed;
}

packed_finding decide_packed(std::string_view rules, const identity& who,
                             const request& what) {
  placeholder_values values{who};
  std::size_t number = 0;
  while (!rules.empty()) {
    packed_head rule{};
    std::memcpy(&rule, rules.data(), sizeof rule);
    const auto filter = rules.substr(sizeof rule, rule.size);
    rules.remove_prefix(sizeof rule + rule.size);
    number += rule.is_numbered ? 1 : 0;
    if ((what.what == action::publish ? rule.publish : rule.subscribe)
        && (rule.qos >> static_cast<unsigned>(what.qos) & 1) != 0
        && (what.retain ? rule.with_retain : rule.without_retain)
        && filter_fits(rule, filter, what.topic, values))
      return {rule.allow ? decision::allow : decision::deny, number};
  }
  return {};
}

} // namespace troupe::auth
