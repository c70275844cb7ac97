#pragma once
// Messages of durable shared groups for programs without an MQTT client.

#include "admin/api/inside_client.hpp"
#include "admin/http/http_message.hpp"
#include "base/result.hpp"
#include "rules/sinks/dead_letters/dead_letter.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::admin {

/// Takes part in shared groups as one more member of each, and leases the
/// messages that it gets to those who fetch them. Whoever does not say in time
/// that it is done with a message has lost it to another member; the group
/// keeps it until then, whatever ends: the program, this node or both.
///
/// The group's shard counts how often a message was returned or timed out. When
/// its last permitted delivery fails, the message is stored as a dead letter,
/// and only then acknowledged. On the thread that runs `io`.
class group_consumers {
public:
  using clock = std::chrono::steady_clock;
  /// Messages of one group that this node has taken and nobody is done with. As
  /// many as a shard gives out at once: it would get the others back.
  static constexpr std::uint16_t window = 10'000;
  /// Bytes of their payloads, about; beyond it no further ones are taken.
  static constexpr std::size_t bytes_max = std::size_t{64} << 20;
  /// Without a fetch and a lease for so long, a group's messages go to others.
  static constexpr std::chrono::seconds idle{10};

  /// `$share/{name}/{filter}`
  struct group {
    std::string name;
    std::string filter;
    /// Of the caller. `name` and `filter` are those that the broker knows.
    std::string tenant{};
    /// A later tenant with the same name must not get what a member has taken.
    std::uint64_t tenant_incarnation = 0;
    auto operator<=>(const group&) const = default;
  };
  struct order {
    std::size_t most = 100;
    std::chrono::milliseconds patience{0};         ///< for the first message
    std::chrono::milliseconds lease{30'000};       ///< for each of them
    std::optional<std::uint32_t> max_deliveries{}; ///< overrides the default
  };
  enum class ending : std::uint8_t {
    done,     ///< nobody gets it again
    returned, ///< another member gets it
  };

  /// Blocks until the dead letters are durable, or fails.
  using dead_letter_writer = std::function<base::result<void>(
    std::span<const rules::sinks::dead_letter>)>;

  /// `io`, `node` and `by` are borrowed.
  /// @param max_deliveries  of one message; 0: no limit
  group_consumers(boost::asio::io_context& io, actors::node& node,
                  actors::inside_door& by, std::uint32_t max_deliveries,
                  dead_letter_writer write);
  ~group_consumers();

  /// Waits for the dead letters that are being stored, and stores no more. For
  /// another thread, while the node still runs.
  void stop_writing();

  /// Whether somebody has just fetched from it here: it need not be made.
  bool knows(const group& x) const;
  /// Answers with the messages that there are, or none when the time is over.
  void fetch(const group& from, const order& what, const http_reply& to);
  /// @returns the texts in `ids` that name no lease: it is over, or was never
  ///          given out here.
  std::vector<std::string> end(const std::vector<std::string>& ids, ending how);
  /// Lets leases last so long from now. @returns as `end`.
  std::vector<std::string> extend(const std::vector<std::string>& ids,
                                  std::chrono::milliseconds by);

private:
  class member;
  struct lease {
    std::shared_ptr<member> of;
    std::uint16_t packet_identifier = 0; ///< 0: QoS 0, so it is done with
    clock::time_point until{};
    std::size_t bytes = 0;
    std::uint32_t delivery_count = 1;
    /// Set if this is the last permitted delivery.
    protocol::message_ptr last_delivery{};
  };
  using leases = std::unordered_map<std::uint64_t, lease>;

  std::string lend(lease&& what);
  leases::iterator find(std::string_view id);
  void finish(lease&& what, ending how);
  /// Stores one batch of `exhausted_`, unless one is being stored.
  void write_dead_letters();
  /// Ends what has lasted too long.
  void look_around();

  boost::asio::io_context& io_;
  actors::node& node_;
  actors::inside_door& door_;
  const std::string instance_; ///< what the names of leases begin with
  std::uint64_t last_ = 0;
  leases leases_;
  std::map<group, std::shared_ptr<member>> members_;
  boost::asio::steady_timer timer_;
  const std::uint32_t max_deliveries_;
  dead_letter_writer write_;
  std::deque<lease> exhausted_; ///< wait to be stored as dead letters
  std::vector<lease> writing_;  ///< are being stored
  boost::asio::thread_pool writer_{1};
};

} // namespace troupe::admin
