#include "admin/api/message_stream.hpp"

#include "actors/observation/trace_event.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/api/inside_client.hpp"
#include "admin/api/tenant_topics.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/json.hpp>

#include <memory>
#include <utility>

namespace troupe::admin {

namespace {

namespace asio = boost::asio;
namespace json = boost::json;

/// An empty line, so that it is noticed when the other side has gone.
constexpr std::chrono::seconds sign_of_life{15};

/// Lives until one of its sides ends.
class message_stream final : private inside_client::owner {
public:
  message_stream(asio::io_context& io, actors::node& node,
                 std::vector<std::string> filters, std::string tenant,
                 protocol::qos qos, const http_reply& to)
    : node_(node),
      filters_(std::move(filters)),
      tenant_(std::move(tenant)),
      qos_(qos),
      to_(to),
      timer_(io) {}

  static void begin(const std::shared_ptr<message_stream>& x,
                    asio::io_context& io, actors::inside_door& by) {
    inside_client::owner& owner = *x; // a base that is nobody else's
    x->client_ = std::make_unique<inside_client>(
      io, by, owner,
      "$http/" + actors::tenant_group_prefix(x->tenant_) + "stream/"
        + base::to_hex(base::random_bytes(6)),
      std::uint16_t{1'000});
    x->self_ = x;
    x->wait();
  }

private:
  void on_connected() override {
    for (const auto& filter : filters_)
      client_->subscribe(filter, qos_,
                         protocol::retain_handling::send_on_subscribe);
  }
  void on_subscribed(std::uint16_t, protocol::reason_code) override {}
  void on_message(inside_message&& x) override {
    client_->take(x);
    if (!unmount_message(tenant_, x))
      return;
    lines_ += json::serialize(json::object{
      {"topic", x.topic},
      {"qos", static_cast<int>(x.qos)},
      {"retain", x.retain},
      {"payload", base::to_base64(x.payload, base::base64::padded)},
      {"payload_encoding", "base64"},
      {"at", actors::utc_of(base::wall_ms())}});
    lines_ += '\n';
  }
  void on_pause() override {
    if (!lines_.empty() && !to_.send(std::exchange(lines_, {})))
      end();
  }
  void on_ended(std::string_view) override {
    to_({.status = 503}); // The head has been sent, so this closes the socket.
    end();
  }

  void wait() {
    timer_.expires_after(sign_of_life);
    timer_.async_wait(
      [this, alive = std::weak_ptr{self_}](const boost::system::error_code&) {
        if (alive.expired())
          return;
        if (to_.send("\n"))
          wait();
        else
          end();
      });
  }
  void end() {
    const auto last = std::move(self_);
    timer_.cancel();
    client_.reset();
  }

  actors::node& node_;
  std::vector<std::string> filters_;
  std::string tenant_;
  protocol::qos qos_;
  http_reply to_;
  asio::steady_timer timer_;
  std::string lines_;
  std::unique_ptr<inside_client> client_;
  std::shared_ptr<message_stream> self_; ///< until the end
};

} // namespace

void stream_messages(asio::io_context& io, actors::node& node,
                     actors::inside_door& by, std::vector<std::string> filters,
                     const std::string& tenant, protocol::qos qos,
                     const http_reply& to) {
  to.begin({.content_type = "application/x-ndjson"});
  message_stream::begin(std::make_shared<message_stream>(
                          io, node, std::move(filters), tenant, qos, to),
                        io, by);
}

} // namespace troupe::admin
