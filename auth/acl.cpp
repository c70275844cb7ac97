#include "auth/acl.hpp"

#include "auth/glob.hpp"
#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::auth {

namespace {

constexpr auto none = filter_forest::none;

bool has(const std::vector<std::string>& sorted, std::string_view name) {
  return std::binary_search(sorted.begin(), sorted.end(), name,
                            std::less<std::string_view>{});
}

bool any_is_found(const std::vector<name_regex>& regexes,
                  std::string_view name) {
  return std::any_of(regexes.begin(), regexes.end(), [name](const auto& regex) {
    return regex.is_found_in(name);
  });
}

void make_set(std::vector<std::string>& names) {
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

} // namespace

void append_rule(acl_rule rule, std::vector<acl_rule>& rules) {
  if (rule.topics.empty() && !rule.all_topics)
    return;
  // `retain` restricts only publishes, but `acl` tests it for subscriptions
  // too.
  if (rule.retain && rule.subscribe) {
    auto subscriptions = rule;
    subscriptions.publish = false;
    subscriptions.retain.reset();
    rules.push_back(std::move(subscriptions));
    rule.subscribe = false;
  }
  if (rule.publish || rule.subscribe)
    rules.push_back(std::move(rule));
}

std::size_t acl::text_hash::operator()(std::string_view text) const noexcept {
  return protocol::hash64(text);
}

/// All in a rule but its filters, and but the name that its tree is of.
class acl::test final : public filter_forest::rule_test {
public:
  test(const acl& of, const identity& who, const request& what)
    : of_{of},
      who_{who},
      action_{
        static_cast<std::uint8_t>(what.what == action::publish ? 0b01 : 0b10)},
      qos_{static_cast<std::uint8_t>(1U << static_cast<unsigned>(what.qos))},
      retain_{static_cast<std::uint8_t>(what.retain ? 0b10 : 0b01)},
      needs_rule_{what.needs_rule} {}

  bool applies(std::uint32_t rule) const override {
    if (needs_rule_ && of_.rules_[rule].allow && of_.rules_[rule].all_topics)
      return false;
    const auto& b = of_.briefs_[rule];
    return (b.actions & action_) != 0 && (b.qos & qos_) != 0
           && (b.retain & retain_) != 0 && (b.networks == 0 || in_network_of(b))
           && (!b.more || fits(of_.rules_[rule]));
  }

private:
  bool in_network_of(const brief& b) const {
    if (!peer_ && who_.peer)
      peer_ = address::of(*who_.peer);
    const auto* const first = of_.networks_.data() + b.first_network;
    return peer_
           && std::any_of(first, first + b.networks, [this](const auto& net) {
                return net.contains(*peer_);
              });
  }

  bool fits(const acl_rule& r) const {
    if (!r.users.empty() && !r.clients.empty()
        && !has(r.clients, who_.client_id))
      return false;
    if (!r.user_patterns.empty()
        && !(who_.user_name
             && any_glob_matches(r.user_patterns, *who_.user_name)))
      return false;
    if (!r.client_patterns.empty()
        && !any_glob_matches(r.client_patterns, who_.client_id))
      return false;
    if (!r.user_regexes.empty()
        && !(who_.user_name && any_is_found(r.user_regexes, *who_.user_name)))
      return false;
    if (!r.client_regexes.empty()
        && !any_is_found(r.client_regexes, who_.client_id))
      return false;
    if (!r.listener_regexes.empty()
        && !any_is_found(r.listener_regexes, who_.listener))
      return false;
    if (!r.zones.empty() && !has(r.zones, who_.zone))
      return false;
    if (!r.zone_regexes.empty() && !any_is_found(r.zone_regexes, who_.zone))
      return false;
    return r.listeners.empty() || has(r.listeners, who_.listener);
  }

  const acl& of_;
  const identity& who_;
  std::uint8_t action_;
  std::uint8_t qos_;
  std::uint8_t retain_;
  bool needs_rule_;
  mutable std::optional<address> peer_; ///< converted when a rule needs it
};

acl::acl(std::vector<acl_rule> rules, std::optional<decision> no_match)
  : rules_{std::move(rules)},
    no_match_{
      no_match.value_or(rules_.empty() ? decision::ignore : decision::deny)} {
  briefs_.reserve(rules_.size());
  for (auto& r : rules_) {
    make_set(r.users);
    make_set(r.clients);
    make_set(r.listeners);
    make_set(r.zones);
    brief b{};
    b.actions = static_cast<std::uint8_t>((r.publish ? 0b01 : 0)
                                          | (r.subscribe ? 0b10 : 0));
    b.qos = r.qos;
    b.retain =
      static_cast<std::uint8_t>(!r.retain ? 0b11 : (*r.retain ? 0b10 : 0b01));
    b.more = (!r.users.empty() && !r.clients.empty())
             || !r.user_patterns.empty() || !r.client_patterns.empty()
             || !r.user_regexes.empty() || !r.client_regexes.empty()
             || !r.listeners.empty() || !r.listener_regexes.empty()
             || !r.zones.empty() || !r.zone_regexes.empty();
    b.first_network = static_cast<std::uint32_t>(networks_.size());
    b.networks = static_cast<std::uint32_t>(r.addresses.size());
    networks_.insert(networks_.end(), r.addresses.begin(), r.addresses.end());

    briefs_.push_back(b);
  }
  for (auto i = rules_.size(); i-- != 0;)
    index(static_cast<std::uint32_t>(i));
}

void acl::index(std::uint32_t rule) {
  const auto& r = rules_[rule];
  for (const auto& name : r.users)
    put(by_user_[name], rule);
  if (!r.users.empty())
    return;
  for (const auto& name : r.clients)
    put(by_client_[name], rule);
  if (r.clients.empty())
    put(everybody_, rule);
}

void acl::put(trees& into, std::uint32_t rule) {
  const auto& r = rules_[rule];
  if (r.all_topics) {
    static const auto hash =
      std::get<rule_filter>(rule_filter::parse("#", false));
    if (into.all_topics == none)
      into.all_topics = forest_.plant();
    forest_.add(into.all_topics, hash, rule);
  }
  for (const auto& filter : r.topics) {
    auto& root = filter.literal
                   ? (r.allow ? into.allow_literal : into.deny_literal)
                   : (r.allow ? into.allow : into.deny);
    if (root == none)
      root = forest_.plant();
    forest_.add(root, filter, rule);
    using kind = rule_filter::level::kind;
    const auto first = filter.levels.front().what;
    if (!r.dollar_topics || (first != kind::plus && first != kind::hash))
      continue;
    if (into.deny_dollar == none)
      into.deny_dollar = forest_.plant();
    forest_.add(into.deny_dollar, filter, rule);
  }
}

std::uint32_t acl::search(const trees& in, const filter_forest::question& q,
                          std::uint32_t best) const {
  if (in.allow != none)
    best = forest_.covering(in.allow, q, best);
  if (in.deny != none)
    best = forest_.overlapping(in.deny, q, best);
  if (in.deny_dollar != none && q.topic.starts_with('$')) {
    // Unlike the real first level, an empty one matches a wildcard.
    const auto rest =
      q.topic.substr(std::min(q.topic.find('/'), q.topic.size()));
    best = forest_.overlapping(in.deny_dollar, {rest, q.values, q.test}, best);
  }
  if (in.allow_literal != none)
    best = forest_.equal(in.allow_literal, q, false, best);
  if (in.deny_literal != none)
    best = forest_.equal(in.deny_literal, q, true, best);
  if (in.all_topics != none) // this tree has only `#`, whatever the topic is
    best = forest_.covering(in.all_topics, {"#", q.values, q.test}, best);
  return best;
}

acl::finding acl::decide(const identity& who, const request& what) const {
  placeholder_values values{who};
  const test t{*this, who, what};
  const filter_forest::question q{what.topic, values, t};
  auto best = none;
  if (!by_user_.empty() && who.user_name)
    if (const auto found = by_user_.find(*who.user_name);
        found != by_user_.end())
      best = search(found->second, q, best);
  if (!by_client_.empty())
    if (const auto found = by_client_.find(who.client_id);
        found != by_client_.end())
      best = search(found->second, q, best);
  best = search(everybody_, q, best);
  if (best == none)
    return {};
  const auto& rule = rules_[best];
  if (rule.is_unreadable)
    return {decision::failure, &rule};
  return {rule.allow ? decision::allow : decision::deny, &rule};
}

} // namespace troupe::auth
