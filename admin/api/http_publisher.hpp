#pragma once
// Publications over HTTP, on their way to reactors and back.

#include "actors/operations/outside_messages.hpp"
#include "admin/http/http_message.hpp"
#include "admin/operations/audit/audit_throttle.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json/value.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

namespace troupe::admin {

struct api_request;
class audit_log;

/// Why a message cannot be published: as the API says it.
struct publish_refusal {
  protocol::reason_code reason;
  std::string message;
};

/// A message as it is to be published.
struct http_publication {
  protocol::message_ptr message;
  std::uint32_t delay_seconds = 0;
  actors::tracking_ptr tracking{};
};

/// Reads an object that was checked against the declaration of `/publish`.
std::variant<http_publication, publish_refusal> read_publication(
  const boost::json::object& from, const actors::mqtt_options& limits,
  const actors::shared_state& node, std::string_view topic_prefix = {},
  std::span<const std::string> own_devices = {});

/// Takes requests to publish and answers them when what a PUBACK promises
/// holds. What comes in one turn of the thread goes to each reactor as one
/// batch. On the thread that runs `io`.
class http_publisher {
public:
  using clock = std::chrono::steady_clock;
  /// After it a publication is not awaited any more; it may be made still.
  static constexpr std::chrono::seconds patience{10};
  /// Bytes of messages whose answer has not come; beyond it requests get 503.
  static constexpr std::size_t open_max = std::size_t{256} << 20;

  http_publisher(boost::asio::io_context& io, actors::node& of,
                 const actors::mqtt_options& limits);
  void set_limits(const actors::mqtt_options& to) { limits_ = to; }

  /// @param asked  its body is a checked object, or an array of them. If the
  ///               caller has a tenant, its prefix and its rates apply.
  /// @param log  gets the request when it is answered, unless it is null.
  void publish(const api_request& asked, audit_log* log, const http_reply& to);
  /// Sends what has come together.
  void flush();

private:
  /// One request.
  struct request {
    http_reply to;
    bool bulk = false;
    std::uint64_t first_id = 0;
    std::vector<protocol::reason_code> said{};
    /// By message; empty if no message has any.
    std::vector<actors::tracking_ptr> tracked{};
    /// Why schema validations have refused messages, by their places.
    std::map<std::size_t, std::string> refusals{};
    std::size_t left = 0; ///< 0: it was answered
    std::size_t bytes = 0;
    clock::time_point until{};
    audit_log* log = nullptr;
    audit_event audited{}; ///< its `detail` is the first message's topic
    /// The `audit_event::topics` of each entry of a bulk request.
    std::vector<std::string> topics{};
    /// The places and topics of the messages with entries of their own.
    std::vector<std::pair<std::size_t, std::string>> commands{};
  };
  struct place {
    std::shared_ptr<request> of;
    std::uint32_t index = 0;
  };
  struct sent_batch : actors::outside_batch {
    std::vector<place> places; ///< of its items
  };

  void take_answers();
  void answer(request& x);
  /// @param status  of the whole request
  void record(request& x, unsigned status, bool is_given_up) const;
  /// Appends the result of one message. @returns its status
  unsigned append_result(std::string& to, const request& of,
                         std::size_t index) const;
  void give_up();
  void append_id(std::string& to, std::uint64_t number) const;

  actors::node& node_;
  actors::mqtt_options limits_;
  const std::string ids_begin_; ///< of this life of the node
  std::uint64_t last_id_ = 0;
  std::size_t open_bytes_ = 0;
  std::vector<std::shared_ptr<sent_batch>> next_; ///< by reactor
  std::deque<std::shared_ptr<request>> open_;     ///< the oldest first
  actors::outside_messages messages_;
};

} // namespace troupe::admin
