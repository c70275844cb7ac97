#pragma once
// Questions to devices, whose answers are awaited.

#include "admin/api/http_publisher.hpp"
#include "admin/api/inside_client.hpp"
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

namespace troupe::admin {

/// Publishes a question with a topic for its answer, and waits for that.
///
/// A client of MQTT 5 answers to the Response Topic, which is a secret of the
/// two, and whatever the rules are (`actors::reply_topics`). An older one
/// cannot be told where: it answers to the question's topic with `/response`
/// behind it. On the thread that runs `io`.
class device_asker : private inside_client::owner {
public:
  static constexpr std::string_view older_answers = "/response";
  /// Questions that wait at once; further ones get 503.
  static constexpr std::size_t open_max = 10'000;

  struct question {
    boost::json::object message; ///< as of `/publish`
    std::string answer_topic{};  ///< empty: a secret one
    std::chrono::milliseconds patience{5'000};
  };

  /// All are borrowed.
  device_asker(boost::asio::io_context& io, actors::inside_door& by,
               http_publisher& publisher);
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

  /// Its answer can come: the question is published.
  void begin(const waiting_ptr& x);
  void publish(const waiting_ptr& x);
  void end(const waiting_ptr& x, http_answer&& with);

  boost::asio::io_context& io_;
  actors::inside_door& door_;
  http_publisher& publisher_;
  const std::string secrets_; ///< what the topics of answers begin with
  std::uint64_t last_ = 0;
  std::unique_ptr<inside_client> client_;
  std::optional<std::uint16_t> subscribing_; ///< to `secrets_`
  bool ready_ = false;
  std::deque<waiting_ptr> before_ready_;
  /// Several may have one answer topic: the oldest gets the next answer.
  std::multimap<std::string, waiting_ptr, std::less<>> open_;
  std::map<std::uint16_t, waiting_ptr> subscribed_for_; ///< until the SUBACK
};

/// As a body: `payload` is a text, or base64 if it is none.
boost::json::object to_json(const inside_message& x);

} // namespace troupe::admin
