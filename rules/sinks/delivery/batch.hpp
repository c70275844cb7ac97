#pragma once
// From messages to the records that a target gets, or to dead letters.

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_history.hpp"
#include "rules/sinks/delivery/sink_inbox.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"
#include "rules/sinks/delivery/wave.hpp"

namespace troupe::rules::sinks {

class message_columns;
struct evaluated_message;

/// Renders one output of a rule for the action of a sink.
/// @throws std::exception  the output cannot be sent.
connectors::record make_record(const sink_plan& plan, const shard_port& port,
                               const message_columns& input,
                               const sql::value& output,
                               const connectors::position& at,
                               std::int64_t latest_ms, sql::arena& memory);

/// What was made of some messages and is not acknowledged yet. One thread at a
/// time; all that it is given outlives it.
class batch {
public:
  /// @param workers  It has room for the records of so many.
  batch(const sink_plan& plan, shard_port& port, sql::context& world,
        std::size_t workers = 1)
    : plan_(plan),
      port_(port),
      world_(world),
      records_max_(wave::capacity(workers, plan.action->batch_size)),
      bytes_max_(std::min<std::size_t>(workers, 16) * wave::part_bytes_max),
      latest_ms_(port.shards()) {}

  /// Traces that have begun since the last call are told from now on.
  void look_for_traces() { trace_ = port_.trace_of(plan_.rule->id); }
  void trace_answer(std::size_t sent, const connectors::outcome& answer);

  /// Evaluates the rule, and renders its outputs.
  /// @param ready  the evaluation, if it is done already.
  /// @returns false: FROM does not name the message.
  /// @throws sql::not_at_hand  nothing is added or counted.
  bool add(const item& what, evaluated_message* ready);
  bool full() const noexcept {
    return records().size() >= records_max_ || bytes_ >= bytes_max_;
  }
  /// A worker that looks for a record that may overtake fills beyond `full`, up
  /// to this limit.
  bool overfull() const noexcept {
    return records().size() > records_max_ + 1'000 || bytes_ >= 2 * bytes_max_;
  }
  /// The limit for a worker that has not found any such record yet.
  bool crammed() const noexcept {
    return records().size() > records_max_ + 10'000 || bytes_ >= 2 * bytes_max_;
  }
  bool empty() const noexcept {
    return records().empty() && !has_dead_letters();
  }

  std::span<const connectors::record> records() const noexcept {
    return std::span{records_}.subspan(first_);
  }
  std::span<connectors::record> records() noexcept {
    return std::span{records_}.subspan(first_);
  }
  /// Identifies the message of the record at this place in `records`.
  sink_history::message_key key_of(std::size_t place) const;
  const protocol::message_ptr& message_of(std::size_t place) const {
    return messages_[first_ + place].message;
  }
  /// The place of the first record of each shard, other than the shard of the
  /// very first record. Sending one of them early keeps the order of topics.
  /// @param by_slot  takes the slots of a single shard in place of shards.
  std::vector<std::size_t> heads_of_others(bool by_slot) const;

  /// Takes the first ones of `records` away.
  void acknowledge(std::size_t count);
  /// Likewise, but for those at these places, ascending.
  void acknowledge(std::size_t count, std::span<const std::size_t> but);
  /// Makes a dead letter of the first one.
  /// @param code  what the log gets in place of `reason`; it may be empty.
  void give_up(std::string_view reason, std::string_view code = {});
  /// Makes a dead letter of a message that has not been evaluated.
  void give_up(const item& what, std::string_view reason);
  /// Makes a dead letter of one output that is not in the batch.
  void give_up(const protocol::message_ptr& message,
               const connectors::position& at, std::string_view reason,
               std::string_view code = {}) {
    write_letter(message, at, at.item, reason, code);
  }
  /// Takes the records at these places away.
  void remove(std::vector<std::size_t> places);
  /// Takes those of stored messages of a shard away.
  void forget(std::uint16_t shard);

  /// They are stored before any further record is sent: a target that knows
  /// what it has had would pass over the rejected one after a crash.
  bool has_dead_letters() const noexcept {
    return !letters_.empty() || !publications_.empty()
           || !sql_publications_.empty();
  }
  /// Stores the dead letters, then publishes them to the dead-letter topic.
  base::result<void> hand_over_dead_letters(const std::stop_token& stop);
  /// At the end: messages that no shard keeps wait for the next sink.
  void give_back(sink_inbox& to) const;

private:
  void conclude(const item& what, const message_columns& input,
                const connectors::position& at, const sql::evaluation& done,
                std::span<const sql::value> outputs, sql::arena& memory);
  void count(const sql::evaluation& done, const message_columns& of);
  void trace(const item& what, const message_columns& input,
             const sql::evaluation& done,
             std::span<const sql::value> outputs) const;
  void render(const item& what, const message_columns& input,
              std::span<const sql::value> outputs, connectors::position at,
              sql::arena& memory);
  /// @param last_item  the letter stands for the outputs from `at.item` to it.
  void write_letter(const protocol::message_ptr& about,
                    const connectors::position& at, std::uint32_t last_item,
                    std::string_view reason, std::string_view code = {});
  /// The part of `write_letter` that neither counts nor logs.
  void add_letter(const protocol::message_ptr& about,
                  const connectors::position& at, std::uint32_t last_item,
                  std::string_view reason, bool is_sql_failure);
  protocol::message_ptr make_publication(const protocol::message& about,
                                         const connectors::position& at,
                                         std::string_view reason);

  const sink_plan& plan_;
  shard_port& port_;
  sql::context& world_;
  const std::size_t records_max_;
  const std::size_t bytes_max_;
  rule_trace trace_;
  std::vector<std::int64_t> latest_ms_; ///< by shard, for `record::latest_ms`
  std::vector<connectors::record> records_;
  std::vector<item> messages_; ///< of each record
  std::size_t first_ = 0;      ///< those before it are done
  std::size_t bytes_ = 0;
  std::vector<dead_letter> letters_;
  std::vector<shard_port::publication> publications_;
  /// About failures of the SQL. A full subscriber must not stall these.
  std::vector<shard_port::publication> sql_publications_;
};

} // namespace troupe::rules::sinks
