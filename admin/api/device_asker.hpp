#pragma once
// Questions to devices, whose answers are awaited.

#include "admin/api/http_publisher.hpp"
#include "admin/api/inside_client.hpp"
#include "admin/api/response_topic_locks.hpp"
#include "admin/http/http_message.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// Publishes a question to a device, and waits for the answer.
///
/// An MQTT 5 client answers to a secret Response Topic
/// (`actors::reply_topics`), so the topic identifies the question. An MQTT 3
/// client answers to a fixed topic, and nothing in its answer names the
/// question. Questions with a fixed response topic are therefore sent one at a
/// time in the whole cluster. One that has timed out keeps the topic until its
/// late answer has been discarded or its `late_answer_window` has passed. On
/// the thread that runs `io`.
class device_asker final : private inside_client::owner {
public:
  static constexpr std::string_view older_answers = "/response";
  /// Questions that wait at once; further ones get 503.
  static constexpr std::size_t open_max = 10'000;
  /// Of these, for one tenant.
  static constexpr std::size_t tenant_open_max = 1'000;

  struct question {
    boost::json::object message; ///< as of `/publish`
    std::string answer_topic{};  ///< empty: a secret one
    std::chrono::milliseconds patience{5'000};
    std::chrono::milliseconds late_answer_window{30'000};
    /// Of the caller. `answer_topic` has its prefix, but `message` has not.
    std::string tenant{};
    std::vector<std::string> own_devices{}; ///< as in `api_request`
  };

  /// All are borrowed.
  device_asker(boost::asio::io_context& io, actors::node& node,
               actors::inside_door& by, http_publisher& publisher);
  ~device_asker();

  void ask(question&& what, const http_reply& to);

private:
  struct waiting;
  using waiting_ptr = std::shared_ptr<waiting>;

  void on_connected() override;
  void on_subscribed(std::uint16_t packet_identifier,
                     protocol::reason_code what) override;
  void on_message(inside_message&& what) override;
  void on_pause() override {}
  void on_ended(std::string_view why) override;

  /// The question's turn has come: subscribes if necessary, and publishes it.
  void begin(const waiting_ptr& x);
  void publish(const waiting_ptr& x);
  void time_out(const waiting_ptr& x);
  /// Answers the caller, and discards the device's answer if it still comes.
  void give_up(const waiting_ptr& x, http_answer&& with);
  /// No answer to the question is expected any more.
  void end(const waiting_ptr& x, http_answer&& with);
  void forget(const waiting_ptr& x);

  boost::asio::io_context& io_;
  actors::node& node_;
  actors::inside_door& door_;
  http_publisher& publisher_;
  const std::string secrets_; ///< what the topics of answers begin with
  response_topic_locks locks_;
  std::size_t open_ = 0; ///< questions that are not forgotten yet
  std::map<std::string, std::size_t> open_by_tenant_;
  std::unique_ptr<inside_client> client_;
  std::optional<std::uint16_t> subscribing_; ///< to `secrets_`
  bool ready_ = false;
  std::deque<waiting_ptr> before_ready_;
  /// The questions whose turn it is, by response topic.
  std::map<std::string, waiting_ptr, std::less<>> current_;
  std::map<std::uint16_t, waiting_ptr> subscribed_for_; ///< until the SUBACK
};

/// As a body: `payload` is a text, or base64 if it is none.
boost::json::object to_json(const inside_message& x);

} // namespace troupe::admin
