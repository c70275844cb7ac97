#pragma once
// Stores the messages that keep ending their receivers' connections.

#include "actors/clients/groups/suspect_table.hpp"
#include "base/background_task.hpp"

#include <set>
#include <string>
#include <vector>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::rules::sinks {

class dead_letter_store;

/// A thread that makes dead letters of the poison messages in the node's
/// `actors::suspect_table`. Their sessions wait until that is committed. It
/// also raises the alarm `receiver_failing`.
class poison_writer {
public:
  /// The arguments outlive this.
  poison_writer(actors::shared_state& node, dead_letter_store& store);

  void configure(bool enabled);
  /// Ends the thread. Call it while the node still runs.
  void stop() { task_.stop(); }

private:
  void store_letters();
  void update_alarms();
  void warn(const std::string& why);

  actors::shared_state& node_;
  dead_letter_store& store_;
  // These three belong to the thread.
  std::vector<actors::poison_message> waiting_;
  std::set<std::string> alarms_;
  protocol::time_point expires_at_{};
  base::background_task task_;
};

} // namespace troupe::rules::sinks
