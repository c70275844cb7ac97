#pragma once
// ACL rules that are kept per client, per user and for everybody, as the HTTP
// API creates them.

#include "auth/acl_json.hpp"

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::auth {

/// Asks the rules of the client, then those of its user, then those for
/// everybody. Thread-safe while it is not changed. A copy shares all partitions
/// with the original, so a change hardly depends on the number of rules.
class subject_acl final : public authorizer {
public:
  /// Replaces the rules of a name, which `rules_of_json` has made for it. The
  /// original of this copy has to live until the last change.
  void set(rule_subject of, const std::string& name,
           std::vector<acl_rule> rules);
  bool empty() const noexcept;

  struct totals {
    std::size_t names = 0;
    std::size_t actions = 0; ///< A rule to publish and subscribe counts twice.
  };
  totals count(rule_subject of) const noexcept { return table_of(of).count; }

  std::string_view name() const noexcept override { return "database"; }
  bool answers_at_once() const noexcept override { return true; }
  authorization_answer authorize(const identity& who, const request& what,
                                 const answered& then) override;
  std::string rule_of(const identity& who, const request& what) const override;

private:
  /// The rules of the names that have one remainder of their hash.
  struct partition {
    struct slot {
      std::uint32_t hash;
      std::uint32_t offset;    ///< of the name in `bytes`, before its rules
      std::uint32_t size : 31; ///< of both
      std::uint32_t has_allow : 1;
      std::uint16_t name_size;
      std::uint16_t actions;
    };
    std::vector<slot> slots; ///< by hash
    std::vector<char> bytes;
    /// The long lists, whose slots have no rules.
    std::map<std::string, std::shared_ptr<const acl>, std::less<>> indexed;

    std::string_view text(std::size_t offset, std::size_t size) const {
      return {bytes.data() + offset, size};
    }
    const slot* find(std::string_view name, std::uint32_t hash) const;
    void erase(slot removed);
  };
  /// The partitions are reached in two steps, so that a change copies 256
  /// pointers instead of all 16,384.
  struct name_table {
    static constexpr std::size_t fan_out = 128;
    using group = std::array<std::shared_ptr<partition>, fan_out>;

    std::array<std::shared_ptr<group>, fan_out> groups;
    totals count;
  };

  const name_table& table_of(rule_subject of) const noexcept {
    return tables_[static_cast<std::size_t>(of)];
  }
  /// @param where  receives the deciding rule's description, unless it is null.
  authorization_answer decide(const identity& who, const request& what,
                              std::string* where) const;
  /// @param has_allow  is set if the name has an allow rule.
  decision ask(rule_subject of, std::string_view name, const identity& who,
               const request& what, std::string* where, bool& has_allow) const;

  std::array<name_table, 3> tables_; ///< Everybody has the empty name.
};

} // namespace troupe::auth
