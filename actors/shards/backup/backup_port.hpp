#pragma once
// One shard's end of a backup, on any node.

#include "actors/backup/backup_messages.hpp"
#include "shard/log/replicated_log.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace troupe::actors {

class captured_rows;
class shard_actor;

/// Sends the requests of this node's backup to one replica of the shard, and
/// answers the requests of any node from the local replica. A request to this
/// node takes the same way without being encoded. Belongs to its reactor.
class backup_port {
public:
  using sender = std::function<void(std::uint32_t to, bool is_request,
                                    const std::string& bytes)>;
  using reply_handler = std::function<void(backup_reply&&)>;

  /// `measure` and `read` are repeated this often until their reply arrives.
  static constexpr std::chrono::seconds repeat_interval{2};
  /// Rows are freed after this time without a request, unless the cluster
  /// metadata says that their backup still runs.
  static constexpr std::chrono::seconds idle_timeout{30};

  explicit backup_port(shard_actor& owner) : owner_(owner) {}
  backup_port(const backup_port&) = delete;
  backup_port& operator=(const backup_port&) = delete;

  // For the backup of this node. Each call abandons the request before it.
  /// Has `node` capture its replica. The following requests go to that node.
  void capture(std::uint32_t node, reply_handler done);
  /// @param request  needs only its step, family and first key.
  void ask(backup_request request, reply_handler done);
  void release();

  // For the cluster:
  /// Once, before the reactor runs. Messages may be lost.
  void connect(sender send) { send_ = std::move(send); }
  /// @throws shard::record_error  if the message is malformed.
  void receive_request(std::uint32_t from, std::span<const std::uint8_t> bytes);
  /// @throws shard::record_error  if the message is malformed.
  void receive_reply(std::span<const std::uint8_t> bytes);
  /// To be called at least once a second.
  void tick();

  /// Frees the rows that this node has captured.
  void drop_capture();
  /// Whether this node keeps rows for a backup.
  bool has_capture() const noexcept { return held_.has_value(); }

private:
  struct held_capture {
    shard::node_life life; ///< of the backup's node
    std::uint64_t id;
    shard::log_index index;
    std::shared_ptr<captured_rows> rows;
    shard::time_point heard_at;
    std::uint64_t reading = 0; ///< the request that waits for the disk
  };

  shard::node_life self() const noexcept;
  void send_request();
  void take(backup_reply&& reply);

  void serve(const backup_request& request);
  void begin_capture(const backup_request& request);
  void confirm(const backup_request& request);
  /// Carries out `measure` or `read` on a thread that may wait for the disk.
  void read_later(const backup_request& request);
  void answer(const backup_request& request, backup_reply&& reply);

  shard_actor& owner_;
  sender send_;
  /// It expires with the port, for callbacks that may come later.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

  // The backup of this node:
  std::uint32_t source_ = 0; ///< the node that has captured; 0: none has
  backup_request request_;   ///< the last one
  reply_handler done_;       ///< empty unless `request_` is open
  shard::time_point sent_at_{};

  std::optional<held_capture> held_;
};

} // namespace troupe::actors
