#pragma once
// Reads all queues of a topic on one broker of RocketMQ.

#include "rules/connectors/read_positions.hpp"
#include "rules/connectors/rocketmq/channel.hpp"
#include "rules/connectors/rocketmq/message.hpp"
#include "rules/connectors/rocketmq/route.hpp"

namespace troupe::rules::connectors::rocketmq {

/// Both names include the namespace.
struct consumer_names {
  std::string topic;
  std::string group;
};

/// Keeps one pull under way for each queue.
/// One thread. After a `failure`, call `close`.
class broker_reader {
public:
  /// Receives what the pulls have returned.
  struct listener {
    std::function<void(std::uint32_t queue, const stored_message&)> on_message;
    std::function<void(std::string description)> on_gap;
  };

  broker_reader(const client_options& options, const consumer_names& names,
                read_positions& positions)
    : options_{options},
      names_{names},
      positions_{positions} {}

  const broker_queues& broker() const { return broker_; }
  /// Closes the connection if the broker's address or queues have changed.
  void follow(const broker_queues& broker);

  /// Where a queue begins for which neither Troupe nor the group has an offset.
  enum class start : std::uint8_t {
    oldest,
    first_start,      ///< of the source
    first_start_late, ///< The broker was not reached or not known at that time.
  };
  /// Connects, and gives each queue a position.
  void open(start from, const std::stop_token& stop);
  void close();
  bool is_open() const { return channel_.has_value(); }
  /// Whether each queue has answered a pull on this connection. A broker can
  /// tell the offsets and still refuse pulls, as for a deleted topic.
  bool is_serving() const;
  int descriptor() const { return channel_->descriptor(); }

  /// Sends a pull for each queue that has none. A pull commits its offset, so
  /// the positions and all collected messages must be stored by now.
  void pull(const std::stop_token& stop);
  /// Passes on the responses that have arrived, without waiting.
  void collect(const listener& to, const std::stop_token& stop);
  /// The messages that were not collected, as of the last responses.
  std::uint64_t backlog() const;

private:
  using clock = std::chrono::steady_clock;
  struct queue_state {
    read_cursor* cursor = nullptr; ///< is one of `positions_`
    std::int64_t offset = 0;       ///< of the next pull
    std::int64_t end = 0;
    std::int64_t request_id = 0; ///< 0: no pull is under way
    clock::time_point pulled_at{};
    bool has_answered = false; ///< on this connection
    bool was_idle = false;     ///< the last pull left `offset` where it was
  };

  request about(std::uint32_t queue, request_code code,
                header_fields fields) const;
  request pull_request(std::uint32_t queue, std::int64_t offset, int flags,
                       std::optional<std::int64_t> commit) const;
  std::string log_name(std::uint32_t queue) const;
  std::vector<std::optional<group_offset>>
  group_offsets(const std::stop_token& stop);
  read_cursor& begin(std::uint32_t queue, start from,
                     const std::stop_token& stop);
  /// Reports the cursor's gap. @returns whether the cursor has moved the pull.
  bool obey_cursor(std::uint32_t queue, const listener& to);
  void handle(std::uint32_t queue, const frame& response, const listener& to);
  /// @throws failure  unless the response is one that a pull may get.
  void demand_pulled(const frame& response) const;
  std::string subject() const;

  const client_options& options_;
  const consumer_names& names_;
  read_positions& positions_;
  broker_queues broker_;
  std::vector<queue_state> queues_;
  std::optional<channel> channel_;
};

} // namespace troupe::rules::connectors::rocketmq
