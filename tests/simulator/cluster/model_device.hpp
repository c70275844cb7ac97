#pragma once
// A model of a registered device, which uses its shadow and runs jobs.

#include "protocol/codec.hpp"
#include "tests/simulator/cluster/device_record.hpp"
#include "tests/simulator/draws.hpp"
#include "tests/simulator/trace.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::simulator {

inline constexpr std::string_view device_secret = "the secret of all devices";

/// Reads the numbers of a shadow's `state`.
shadow_values values_in(const boost::json::value& state);

struct device_shape {
  std::string name{};
  bool is_durable = false;
  /// Most exact filters belong to another shard than their answers.
  bool has_exact_filters = false;
};

/// It speaks MQTT 5.0, and never sends a request again. Bytes move in `pump`.
class model_device : private draws {
public:
  model_device(random_source& random, history& seen, trace& notes,
               const device_shape& shape);
  ~model_device() { drop(); }
  model_device(const model_device&) = delete;
  model_device& operator=(const model_device&) = delete;

  const device_shape& shape() const noexcept { return shape_; }
  device_record& record() noexcept { return record_; }
  bool is_open() const noexcept { return fd_ >= 0; }
  bool is_connected() const noexcept { return is_connected_; }
  /// Whether its session has the subscriptions.
  bool has_subscribed() const noexcept { return has_subscribed_; }
  std::uint32_t node() const noexcept { return node_; }

  /// An open connection stays open, until the new one takes it over.
  void connect(int fd, std::uint32_t to_node);
  /// Sends so many requests, each when the one before is answered.
  void work(std::uint32_t requests);
  /// @returns whether any bytes have moved.
  bool pump();
  /// The connection breaks.
  void drop();
  /// Describes an answer that it is still owed; empty: there is none.
  std::string missing_answer() const;

private:
  using handler = std::function<void(const boost::json::object& answer,
                                     const device_facts& before)>;
  struct request {
    device_facts before{};
    handler on_accepted{};
    shadow_write write{}; ///< The key is empty unless PUBACK promises a change.
    bool is_acknowledged = false;
    bool is_answered = false;
  };

  void send_next_request();
  void ask(const std::string& suffix, const std::string& members,
           handler on_accepted, const shadow_write& write = {});
  void end_execution(const boost::json::object& execution);
  void note_execution(const boost::json::object& answer,
                      const device_facts& before);
  void subscribe();
  void send(const protocol::byte_buffer& packet);
  void take(const protocol::frame& in);
  void on_connack(const protocol::frame& in);
  void on_puback(const protocol::frame& in);
  void on_publish(const protocol::frame& in);
  void on_answer(bool is_accepted, const boost::json::object& answer);

  trace& notes_;
  device_shape shape_;
  device_record record_;
  int fd_ = -1;
  int former_fd_ = -1; ///< of the connection that this one takes over
  std::uint32_t node_ = 0;
  bool is_connected_ = false;
  bool has_subscribed_ = false;
  std::string in_;
  std::string out_;
  std::uint32_t requests_left_ = 0;
  /// By token, which is also the Packet Identifier.
  std::map<std::uint16_t, request> requests_;
  std::set<std::uint16_t> waiting_;   ///< for an answer in this connection
  std::set<std::uint64_t> documents_; ///< the versions on `update/documents`
};

} // namespace troupe::simulator
