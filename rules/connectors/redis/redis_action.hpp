#pragma once
// The command that Redis gets for each record.

#include "rules/connectors/connector.hpp"
#include "rules/sql/text_template.hpp"

namespace troupe::rules::connectors {

/// The parts of a record are the command's name and its arguments.
class redis_action final : public action {
public:
  /// @throws bad_setting
  explicit redis_action(const std::vector<std::string>& command_template);

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override;

  routing destinations() const override {
    return key_place() > arguments_.size()
               || arguments_[key_place() - 1].is_constant()
             ? routing::single
             : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    return std::string{key_of(made)};
  }

  /// In capitals.
  const std::string& name() const { return name_; }
  /// The argument of a rendered record by which Redis Cluster routes it. A
  /// wrong guess for an unusual command only costs a redirection.
  std::string_view key_of(const record& made) const;
  /// Whose fault it is if Redis answers this command with `error`.
  outcome::kind kind_of(std::string_view error) const;

private:
  /// The place of the key among the parts of a record.
  std::size_t key_place() const;

  std::string name_;
  std::vector<sql::text_template> arguments_;
  /// The argument with which pairs of field and value begin, if any does.
  std::size_t first_field_;
};

} // namespace troupe::rules::connectors
