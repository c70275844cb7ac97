#pragma once
// A message of a shard, as the SQL of a rule sees it.

#include "protocol/origin.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sql/statement.hpp"

namespace troupe::rules::sinks {

class shard_port;

/// A column is made only when it is asked for. Borrows all that it is given.
class message_columns final : public sql::columns {
public:
  /// @param received_ms  as `shard_port` has it.
  /// @param node  names the group of a device; without it, that column is null.
  message_columns(const protocol::message& of, std::string_view rule,
                  std::int64_t received_ms, const shard_port* node = nullptr);

  const protocol::message& message() const noexcept { return message_; }
  const input_kind& kind() const noexcept { return kind_; }
  const protocol::origin& from() const noexcept { return from_; }
  /// What FROM is matched against.
  std::string_view subject() const noexcept {
    return from_.subject.empty() ? message_.topic() : from_.subject;
  }

  /// Each call has the same `memory`, which is not reset in between.
  sql::value get(std::string_view name, sql::arena& memory) const override;
  std::span<const std::string_view> names() const override {
    return kind_.columns;
  }

private:
  sql::value of_message(std::string_view name, sql::arena& memory) const;
  sql::value group_of_device(sql::arena& memory) const;

  const protocol::message& message_;
  protocol::origin from_;
  const input_kind& kind_;
  std::string_view rule_;
  std::int64_t timestamp_;
  const shard_port* node_;
  mutable sql::value facts_; ///< `from_.facts`, once they are parsed
};

} // namespace troupe::rules::sinks
