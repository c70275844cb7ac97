#pragma once
// Messages of durable shared groups for programs without an MQTT client.

#include "admin/api/inside_client.hpp"
#include "admin/http/http_message.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::admin {

/// Takes part in shared groups as one more member of each, and leases the
/// messages that it gets to those who fetch them. Whoever does not say in time
/// that it is done with a message has lost it to another member; the group
/// keeps it until then, whatever ends: the program, this node or both. On the
/// thread that runs `io`.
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
    // NOLINTNEXTLINE(modernize-use-nullptr): clang 14 misreads the default
    auto operator<=>(const group&) const = default;
  };
  struct order {
    std::size_t most = 100;
    std::chrono::milliseconds patience{0};   ///< for the first message
    std::chrono::milliseconds lease{30'000}; ///< for each of them
  };
  enum class ending : std::uint8_t {
    done,     ///< nobody gets it again
    returned, ///< another member gets it
  };

  /// Both are borrowed.
  group_consumers(boost::asio::io_context& io, actors::inside_door& by);
  ~group_consumers();

  /// Whether somebody has just fetched from it here: it need not be made.
  bool knows(const group& x) const { return members_.contains(x); }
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
  };
  using leases = std::unordered_map<std::uint64_t, lease>;

  std::string lend(lease&& what);
  leases::iterator find(std::string_view id);
  /// Ends what has lasted too long.
  void look_around();

  boost::asio::io_context& io_;
  actors::inside_door& door_;
  const std::string instance_; ///< what the names of leases begin with
  std::uint64_t last_ = 0;
  leases leases_;
  std::map<group, std::shared_ptr<member>> members_;
  boost::asio::steady_timer timer_;
};

} // namespace troupe::admin
