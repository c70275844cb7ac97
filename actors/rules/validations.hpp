#pragma once
// Schema validations, as reactors run them on the messages that come in.

#include "protocol/control_packet.hpp"
#include "protocol/message.hpp"
#include "shard/state/filter_set.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

class client_link;
class reactor;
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
  std::optional<validation_refusal> run(reactor& on,
                                        const protocol::message& message) const;

private:
  std::vector<entry> all_;
  shard::filter_set filters_; ///< to places in `all_`
};

// The next three are for the thread of `on`, and only if `reactor::validates`
// the topic. A topic has its mountpoint, and no `$delayed/SECONDS/`.

/// @param origin  that of the message if it has one; otherwise empty.
std::optional<validation_refusal>
validate_publish(reactor& on, const client_link& who,
                 const protocol::publish_packet& packet, std::string_view topic,
                 std::string_view origin = {});
std::optional<validation_refusal> validate_will(reactor& on,
                                                const client_link& who,
                                                const protocol::message& will,
                                                std::string_view topic);
/// For a message of the HTTP API, of `troupe ctl`, of a source or of a rule.
std::optional<validation_refusal>
validate_outside(reactor& on, const protocol::message& message);

} // namespace troupe::actors
