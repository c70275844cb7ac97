#pragma once
// Compares the replicas of all shards, on request and regularly.

#include "admin/operations/operation_runner.hpp"
#include "server/upgrade/verification_report.hpp"

#include <boost/asio/steady_timer.hpp>

#include <mutex>
#include <optional>

namespace troupe::admin {

/// Takes one shard at a time, so that a verification keeps at most one thread
/// of each node busy. This node needs no replica of the shards. The methods are
/// thread-safe unless said otherwise.
class verification_service {
public:
  /// The arguments outlive the service.
  verification_service(operation_runner& runner, server::broker& broker,
                       boost::asio::io_context& control);

  /// Begins the regular verifications. On the control thread, once the node has
  /// started.
  void start();
  /// Starts a verification in the background, unless one runs on this node.
  base::result<void> begin();
  /// The shards that are done; nullopt if no verification runs on this node.
  std::optional<std::uint32_t> progress() const;
  /// Why this node's last verification has no result. The text is empty if it
  /// has one, or if any node has stored a result since.
  std::string failure() const;
  /// Has other nodes read all rows of this node's shards, until each shard has
  /// a whole copy elsewhere. It blocks.
  base::result<void> find_whole_copies();
  /// Waits for the verification, which gives up when the node is stopping.
  void join() { worker_.join(); }

private:
  /// On the control thread.
  void begin_if_due();
  void run();
  std::uint64_t revision_of_result() const;
  base::result<void> verify_all_shards();
  std::optional<server::verification_finding> verify_shard(std::uint16_t shard,
                                                           std::uint64_t round);
  bool request_checksums(std::uint16_t shard, std::uint64_t round);
  /// Returns nullopt if the node gives no checksum.
  std::optional<server::replica_checksum>
  await_checksum(const std::string& node, std::uint16_t shard,
                 std::uint64_t round);

  operation_runner& runner_;
  server::broker& broker_;
  boost::asio::steady_timer timer_;
  std::int64_t started_ms_ = 0;   ///< Unix time of `start`
  std::int64_t attempted_ms_ = 0; ///< Unix time of the last regular attempt

  mutable std::mutex mutex_; ///< guards the next three
  std::optional<std::uint32_t> progress_;
  std::string failure_;
  std::uint64_t failed_at_revision_ = 0; ///< of the stored result
  /// A second task may be accepted while the first one is returning.
  worker_pool worker_{1, 2};
};

} // namespace troupe::admin
