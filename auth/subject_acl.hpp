#pragma once
// ACL rules that are kept per client, per user and for everybody, as the HTTP
// API creates them.

#include "auth/acl.hpp"

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::auth {

/// Asks the rules of the client, then those of its user, then those for
/// everybody. Immutable and thread-safe. A change makes a new object that
/// shares all unchanged partitions with the old one, so its cost hardly depends
/// on the number of rules.
class subject_acl final : public authorizer {
public:
  /// The new rules by name. Each rule has exactly this name in `clients` or
  /// `users`. An empty list removes the name.
  using rules_by_name = std::map<std::string, std::vector<acl_rule>>;
  struct changes {
    rules_by_name clients;
    rules_by_name users;
    std::optional<std::vector<acl_rule>> everybody;
  };

  subject_acl with(changes changed) const;
  bool empty() const noexcept;

  std::string_view name() const noexcept override { return "database"; }
  bool answers_at_once() const noexcept override { return true; }
  authorization_answer authorize(const identity& who, const request& what,
                                 const answered& then) override;
  std::string rule_of(const identity& who, const request& what) const override;

private:
  /// The rules of one kind of name, partitioned by the hash of the name. The
  /// partitions are reached in two steps, so that a change copies 256 pointers
  /// instead of all 16,384.
  class name_table {
  public:
    using names_member = std::vector<std::string> acl_rule::*;

    /// @returns the partition that would have the name; null if it is empty.
    const acl* partition_of(std::string_view name) const noexcept;
    /// @param names  the member in which a rule has its name.
    void replace(rules_by_name changed, names_member names);
    bool empty() const noexcept { return rule_count_ == 0; }

  private:
    static constexpr std::size_t fan_out = 128;
    using group = std::array<std::shared_ptr<const acl>, fan_out>;

    static std::size_t index_of(std::string_view name) noexcept;

    std::array<std::shared_ptr<const group>, fan_out> groups_;
    std::size_t rule_count_ = 0;
  };

  acl::finding decide(const identity& who, const request& what) const;

  name_table clients_;
  name_table users_;
  std::shared_ptr<const acl> everybody_; ///< null without such rules
};

} // namespace troupe::auth
