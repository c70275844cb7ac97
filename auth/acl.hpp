#pragma once
// Rules about publishing and subscribing. Their file is described in
// docs/operating/security.md.

#include "auth/address.hpp"
#include "auth/authorizer.hpp"
#include "auth/filter_forest.hpp"
#include "auth/name_regex.hpp"
#include "auth/problem.hpp"
#include "auth/rule_filter.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>
#include <vector>

namespace troupe::auth {

/// One rule, as written. Each list that is not empty must have something that
/// fits; the others say nothing.
struct acl_rule {
  std::string where; ///< `acl.toml:12:1`, for logs
  bool allow = false;
  bool publish = true;
  bool subscribe = true;
  std::uint8_t qos = 0b111;   ///< bit n: QoS n
  std::optional<bool> retain; ///< of publications; with it, `subscribe` is off
  std::vector<std::string> users;
  std::vector<std::string> clients;
  std::vector<std::string> user_patterns; ///< `glob_matches`
  std::vector<std::string> client_patterns;
  std::vector<name_regex> user_regexes;
  std::vector<name_regex> client_regexes;
  std::vector<network> addresses;
  std::vector<std::string> listeners;
  std::vector<name_regex> listener_regexes;
  std::vector<std::string> zones; ///< of listeners
  std::vector<name_regex> zone_regexes;
  std::vector<rule_filter> topics; ///< at least one, or `all_topics`
  /// The rule fits every topic, including those that begin with `$`.
  bool all_topics = false;
  /// It stands for a back end's malformed rule that may have denied. A request
  /// that it fits is a `failure`.
  bool is_unreadable = false;
  /// Of a deny rule: a filter that begins with a wildcard also fits the topics
  /// that begin with `$`.
  bool dollar_topics = false;
};

/// Appends a rule, unless it can match nothing.
void append_rule(acl_rule rule, std::vector<acl_rule>& rules);

/// The rules of one file. Immutable, thread-safe.
///
/// The first rule that fits decides. An *allow* rule fits a subscription when a
/// filter of it has in it all that the subscription's can match; a *deny* rule
/// when they have any topic in common. A filter that a client's name makes
/// unusable fails closed: an allow rule then allows nothing, a deny rule denies
/// all that could have been meant.
class acl {
public:
  /// Filters times names (of `users`, or of `clients`) that the rules of one
  /// file may have together.
  static constexpr std::size_t filters_max = 4'000'000;

  /// Without rules.
  acl() : acl({}, std::nullopt) {}
  /// @param no_match  the decision when no rule fits; by default deny, or
  ///                  ignore if there are no rules.
  acl(std::vector<acl_rule> rules, std::optional<decision> no_match);

  /// Reads a file's text.
  /// @param file_name  for `problem::where`.
  /// @returns the rules, or all that is wrong, in the order of the lines.
  static std::variant<acl, std::vector<problem>>
  parse(std::string_view text, const std::string& file_name);

  struct finding {
    decision what = decision::ignore; ///< `ignore`: no rule fits
    const acl_rule* rule = nullptr;   ///< the one that fits; the acl has it
  };
  /// @param what  a valid topic name or filter.
  finding decide(const identity& who, const request& what) const;

  decision no_match() const noexcept { return no_match_; }
  const std::vector<acl_rule>& rules() const noexcept { return rules_; }

private:
  /// The roots of the rules for one user, one client or all.
  struct trees {
    std::uint32_t allow = filter_forest::none;
    std::uint32_t deny = filter_forest::none;
    std::uint32_t allow_literal = filter_forest::none;
    std::uint32_t deny_literal = filter_forest::none;
    std::uint32_t all_topics = filter_forest::none;
    std::uint32_t deny_dollar = filter_forest::none;
  };
  struct text_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const noexcept;
  };
  using trees_by_name =
    std::unordered_map<std::string, trees, text_hash, std::equal_to<>>;
  /// The most frequent grounds of a decision, in few bytes.
  struct brief {
    std::uint8_t actions; ///< bit 0: publish, 1: subscribe
    std::uint8_t qos;
    std::uint8_t retain; ///< bit 0: without RETAIN, 1: with
    bool more; ///< has conditions beyond these, addresses and its tree
    std::uint32_t first_network; ///< of its addresses, in `networks_`
    std::uint32_t networks;
  };
  class test;

  void index(std::uint32_t rule);
  void put(trees& into, std::uint32_t rule);
  std::uint32_t search(const trees& in, const filter_forest::question& q,
                       std::uint32_t best) const;

  std::vector<acl_rule> rules_;
  std::vector<brief> briefs_;
  std::vector<network> networks_; ///< of all rules, in their order
  decision no_match_;
  filter_forest forest_;
  trees everybody_;
  trees_by_name by_user_;
  trees_by_name by_client_; ///< of rules without `users`
};

} // namespace troupe::auth
