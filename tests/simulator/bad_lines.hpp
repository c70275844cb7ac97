#pragma once
// Devices whose lines break again and again while commands wait for them.

#include "tests/simulator/client.hpp"
#include "tests/simulator/draws.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::simulator {

/// Doors with durable sessions, and two guards that send them commands on two
/// topics. One door is the only member of a group. A bad line breaks when a
/// command is on its way, so the command looks like a poison message.
class bad_lines : private draws {
public:
  static constexpr std::size_t clients = 5;

  /// @param breaks_max  of one line in a row. Each node counts them by itself.
  /// @param add  creates each client.
  bad_lines(random_source& random, std::uint32_t breaks_max,
            const std::function<client&(const client_shape&)>& add,
            std::function<void(client&)> dial);

  /// Takes one step, whatever faults the nodes have.
  void act();
  /// All lines are good again.
  void heal();
  /// All lines are bad for some seconds, while the nodes are healthy.
  void work_shift(const std::function<void(milliseconds)>& advance);

private:
  struct door {
    client* its = nullptr;
    protocol::qos level = qos::at_least_once; ///< of its subscription
    std::uint32_t breaks_left = 0;
  };

  /// Connects the guards. Each connected door subscribes, and its line may turn
  /// bad.
  void follow_all();
  void command(const door& to);

  std::uint32_t breaks_max_;
  std::function<void(client&)> dial_;
  std::vector<door> doors_;
  std::vector<client*> guards_;
};

} // namespace troupe::simulator
