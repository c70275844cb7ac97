#pragma once
// Takes the monitor's samples, and collects those of the other nodes.

#include "admin/operations/operation_runner.hpp"

#include <boost/asio/system_timer.hpp>

namespace troupe::admin {

/// It belongs to the thread that runs `io`.
class sampler {
public:
  /// So many seconds of samples may still be missing from `cluster_history`.
  static constexpr std::uint64_t uncollected_s = 30;

  /// @param control  runs on the thread that owns `broker`.
  sampler(boost::asio::io_context& io, operation_runner& runner,
          boost::asio::io_context& control, server::broker& broker);

  /// To be called once the node has started.
  void start();
  /// Waits for the collection that is in progress. For any thread.
  void join() { worker_.join(); }

private:
  void sample();
  void collect();

  operation_runner& runner_;
  boost::asio::io_context& control_;
  server::broker& broker_;
  boost::asio::system_timer sample_timer_;
  boost::asio::system_timer collect_timer_;
  worker_pool worker_{1, 1};
};

} // namespace troupe::admin
