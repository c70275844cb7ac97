#pragma once
// Stores the messages that keep ending their receivers' connections.

#include <thread>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::rules::sinks {

class dead_letter_store;

/// A thread that makes dead letters of the poison messages in the node's
/// `actors::suspect_table`. Their sessions wait until that is committed.
class poison_writer {
public:
  /// The arguments outlive this.
  poison_writer(actors::shared_state& node, dead_letter_store& store);

  void set_enabled(bool enabled);
  /// Ends the thread. Call it while the node still runs.
  void stop();

private:
  void run(const std::stop_token& stop);

  actors::shared_state& node_;
  dead_letter_store& store_;
  std::jthread thread_;
};

} // namespace troupe::rules::sinks
