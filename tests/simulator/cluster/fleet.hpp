#pragma once
// The registered devices of a run, their operator, and the server's tasks for
// jobs and presence.

#include "actors/devices/device_store.hpp"
#include "actors/devices/job_driver.hpp"
#include "tests/simulator/cluster/model_device.hpp"
#include "tests/simulator/cluster/nodes.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::simulator {

class fleet : private draws {
public:
  /// @param work  lets all nodes and clients take one step, without time and
  ///              faults, and returns whether any had something to do.
  fleet(random_source& random, history& seen, trace& notes, nodes& cluster,
        std::function<bool()> work);

  /// A device, the operator or the server does something.
  void act();
  bool pump();
  /// The devices of this node lose their connections.
  void cut(std::uint32_t node);
  /// Checks that everything comes right. All faults must have ended.
  /// @param advance  lets that time pass.
  void check_quiet(const std::function<void(milliseconds)>& advance);

private:
  /// What is not right yet.
  struct complaint {
    const char* invariant = "live";
    std::string text{};
  };
  struct node_tasks {
    shard::node_life life = shard::node_life::alone;
    std::unique_ptr<actors::job_driver> jobs{};
  };

  /// Returns a node that would accept clients and requests about devices.
  std::optional<std::uint32_t> draw_node();
  actors::shared_state& state_of(std::uint32_t node) {
    return nodes_.on(node).node().shared();
  }
  /// Runs a call that blocks. The rest of the cluster works meanwhile.
  /// @param is_impatient  The call may time out at any point.
  void call(bool is_impatient, const std::function<void()>& blocking);

  void come(model_device& device);
  void device_acts(model_device& device);
  /// Publishes a command with a key and a receipt, and awaits no answer.
  void send_command(model_device& device);
  // These block:
  void register_devices(actors::shared_state& node);
  void create_job(actors::shared_state& node);
  void run_tasks(std::uint32_t node);
  void change_shadow(actors::shared_state& node, model_device& device);
  bool read_shadow(actors::shared_state& node, model_device& device);
  void repeat_queueing(actors::shared_state& node);
  std::optional<complaint> inspect(actors::shared_state& node);
  std::optional<complaint> inspect_job(actors::shared_state& node,
                                       const std::string& job);
  std::optional<complaint> inspect_receipts(actors::shared_state& node,
                                            model_device& device);
  std::optional<complaint> inspect_presence(actors::shared_state& node);

  history& seen_;
  trace& notes_;
  nodes& nodes_;
  std::function<bool()> work_;
  std::vector<std::unique_ptr<model_device>> devices_;
  /// Of `devices_`, and then of some that never connect.
  std::vector<std::string> names_;
  bool is_registered_ = false;
  std::uint64_t command_calls_ = 0;
  std::vector<std::string> jobs_;             ///< those that are known to exist
  std::map<std::uint32_t, node_tasks> tasks_; ///< by node
};

} // namespace troupe::simulator
