#pragma once
// From messages to the records that a target gets, or to dead letters.

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_inbox.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"

namespace troupe::rules::sinks {

class message_columns;

/// What was made of some messages and is not acknowledged yet. One thread at a
/// time; all that it is given outlives it.
class batch {
public:
  /// No message is added to so much of records.
  static constexpr std::size_t bytes_max = std::size_t{1} << 20;

  batch(const sink_plan& plan, shard_port& port, sql::context& world)
    : plan_(plan),
      port_(port),
      world_(world),
      latest_ms_(port.shards()) {}

  /// Traces that have begun since the last call are told from now on.
  void look_for_traces() { trace_ = port_.trace_of(plan_.rule->id); }
  void trace_answer(std::size_t sent, const connectors::outcome& answer);

  /// Evaluates the rule, and renders its outputs.
  /// @returns false: FROM does not name the message.
  /// @throws sql::not_at_hand  nothing is added or counted.
  bool add(const item& what);
  bool full() const noexcept {
    return records().size() >= plan_.action->batch_size || bytes_ >= bytes_max;
  }
  bool empty() const noexcept { return records().empty() && letters_.empty(); }

  std::span<const connectors::record> records() const noexcept {
    return std::span{records_}.subspan(first_);
  }
  /// Takes the first ones of `records` away.
  void acknowledge(std::size_t count);
  /// Likewise, but for those at these places, ascending.
  void acknowledge(std::size_t count, std::span<const std::size_t> but);
  /// Makes a dead letter of the first one.
  void give_up(std::string_view reason);
  /// Takes those of stored messages of a shard away.
  void forget(std::uint16_t shard);

  /// They are published before any further record is sent: a target that knows
  /// what it has had would pass over the rejected one after a crash.
  bool has_dead_letters() const noexcept { return !letters_.empty(); }
  void publish_dead_letters(const std::stop_token& stop);
  /// At the end: messages that no shard keeps wait for the next sink.
  void give_back(sink_inbox& to) const;

private:
  void count(const sql::evaluation& done, const message_columns& of);
  void trace(const item& what, const message_columns& input,
             const sql::evaluation& done,
             std::span<const sql::value> outputs) const;
  void render(const item& what, const message_columns& input,
              std::span<const sql::value> outputs, connectors::position at,
              sql::arena& memory);
  void write_letter(const protocol::message& about,
                    const connectors::position& at, std::string_view reason);

  const sink_plan& plan_;
  shard_port& port_;
  sql::context& world_;
  rule_trace trace_;
  std::vector<std::int64_t> latest_ms_; ///< by shard, for `record::latest_ms`
  std::vector<connectors::record> records_;
  std::vector<protocol::message_ptr> messages_; ///< of each record
  std::size_t first_ = 0;                       ///< those before it are done
  std::size_t bytes_ = 0;
  std::vector<shard_port::publication> letters_;
};

} // namespace troupe::rules::sinks
