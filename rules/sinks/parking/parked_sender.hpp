#pragma once
// Sends the records of parked queues.

#include "rules/sinks/delivery/skip_request.hpp"
#include "rules/sinks/parking/parking_log.hpp"

namespace troupe::rules::sinks {

/// It evaluates the current rule and action, so a correction applies to parked
/// records too. One thread at a time; all that it is given outlives it.
class parked_sender {
public:
  parked_sender(const sink_plan& plan, sink_history& history, shard_port& port,
                sql::context& world, std::size_t workers, std::stop_token stop)
    : plan_(plan),
      history_(history),
      port_(port),
      world_(world),
      workers_(plan.action->stores_cursors ? 1 : workers),
      stop_(std::move(stop)) {}

  /// Sends some of the first outputs of a queue, or makes a dead letter of the
  /// very first.
  /// @param is_stray  as for `parked_retries::failed`.
  /// @param skip  an operator's request; may be null.
  /// @returns how many outputs have left the queue.
  std::size_t send(parked_queue& queue, std::span<const parked_output> outputs,
                   bool is_stray, skip_request* skip);

private:
  /// Returns nullopt if the rule no longer has this output.
  /// @throws std::exception  it cannot be evaluated or rendered.
  std::optional<connectors::record> render(const parked_queue& queue,
                                           const parked_output& output) const;
  /// Sends records with all workers, and drops those after the last request.
  connectors::outcome send_records(std::vector<connectors::record>& records);
  /// Returns as `send` does.
  std::size_t give_up(parked_queue& queue, const parked_output& output,
                      const std::string& reason, std::string_view code = {});
  /// Has the queue wait for something that is not the record's fault.
  void postpone(parked_queue& queue, const parked_output& output,
                const std::string& reason) const;

  const sink_plan& plan_;
  sink_history& history_;
  shard_port& port_;
  sql::context& world_;
  const std::size_t workers_;
  const std::stop_token stop_;
};

} // namespace troupe::rules::sinks
