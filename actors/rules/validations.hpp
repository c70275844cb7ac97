#pragma once
// Schema validations, as reactors run them on the messages that come in.

#include "protocol/message.hpp"
#include "shard/state/filter_set.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

class routing_reactor;
class rule_taps;
enum class log_level : std::uint8_t;

enum class failure_action : std::uint8_t { ignore, drop, disconnect };

struct validation_failure {
  std::string reason; ///< It never quotes the message.
  std::string detail; ///< It may quote the message, so only the event has it.
  bool is_judged = true; ///< If false, the message may well be valid.
};

/// The checks of one validation. Any reactor calls it, and it must not wait.
class message_validator {
public:
  virtual ~message_validator() = default;
  /// @param message  has its origin.
  /// @param received_ms  is in the shards' time.
  /// @returns std::nullopt if the message passes.
  virtual std::optional<validation_failure>
  check(const protocol::message& message, std::int64_t received_ms) const = 0;
};

/// Why a message must not be published.
struct validation_refusal {
  bool disconnects = false;
  std::string text{}; ///< for the publisher
  /// If false, the message may be valid, so it must not be dropped silently.
  bool is_judged = true;
};

/// The enabled validations in their order. Made once, then read by all
/// reactors.
class validation_table {
public:
  struct entry {
    std::string name{};
    failure_action action = failure_action::drop;
    std::optional<log_level> level{}; ///< std::nullopt: failures are not logged
    std::shared_ptr<const message_validator> validator{};
  };

  void add(entry validation, std::span<const std::string> filters);
  bool covers(std::string_view topic) const;
  /// Runs the validations of the message's topic until one refuses it, and
  /// counts, logs and reports their failures.
  /// @param message  has its origin.
  std::optional<validation_refusal> run(routing_reactor& on,
                                        const rule_taps& rules,
                                        const protocol::message& message) const;

private:
  std::vector<entry> all_;
  shard::filter_set filters_; ///< to places in `all_`
};

} // namespace troupe::actors
