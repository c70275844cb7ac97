#include "admin/api/device_asker.hpp"

#include "actors/clients/connection/inside_door.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "admin/api/api_request.hpp"
#include "admin/api/tenant_topics.hpp"
#include "base/secrets.hpp"
#include "protocol/utf8.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;
using protocol::reason_code;

struct device_asker::waiting : http_exchange {
  waiting(boost::asio::io_context& io, question&& x, http_reply&& reply)
    : what(std::move(x)),
      to(std::move(reply)),
      timer(io) {}

  question what;
  http_reply to;
  boost::asio::steady_timer timer;
  std::string topic; ///< of the answer
  /// Of a fixed response topic; null for a secret one.
  response_topic_locks::ticket_ptr lock;
  /// When even a late answer is no longer expected.
  response_topic_locks::clock::time_point expires;
  enum class stage : std::uint8_t { unsent, sent, overdue, ended };
  stage at = stage::unsent;
  /// Whoever answered `/publish` for the question.
  std::function<void(http_answer&&)> published;

  void answer(http_answer&& with) override {
    if (at != stage::ended)
      published(std::move(with));
  }
  void begin(http_answer&&) override {}
  bool send(std::string&&) override { return false; }
};

json::object to_json(const inside_message& x) {
  json::object made;
  const bool is_text = protocol::is_valid_utf8(x.payload);
  made["topic"] = x.topic;
  made["payload"] =
    is_text ? x.payload : base::to_base64(x.payload, base::base64::padded);
  made["payload_encoding"] = is_text ? "plain" : "base64";
  made["qos"] = static_cast<int>(x.qos);
  made["retain"] = x.retain;
  json::object properties;
  if (!x.content_type.empty())
    properties["content_type"] = x.content_type;
  if (!x.response_topic.empty())
    properties["response_topic"] = x.response_topic;
  if (!x.correlation_data.empty()
      && protocol::is_valid_utf8(x.correlation_data))
    properties["correlation_data"] = x.correlation_data;
  if (!x.user_properties.empty()) {
    auto& all = properties["user_properties"].emplace_object();
    for (const auto& [name, value] : x.user_properties)
      all[name] = value;
  }
  if (!properties.empty())
    made["properties"] = std::move(properties);
  return made;
}

namespace {

/// Nobody guesses it.
std::string secret() { return base::to_hex(base::random_bytes(16)); }

http_answer failure(unsigned status, std::string_view code,
                    std::string_view message) {
  return to_http(api_result::failure(status, code, message));
}

} // namespace

device_asker::device_asker(boost::asio::io_context& io, actors::node& node,
                           actors::inside_door& by, http_publisher& publisher)
  : io_(io),
    node_(node),
    door_(by),
    publisher_(publisher),
    secrets_(std::string{actors::reply_topics} + secret() + '/'),
    locks_(io, node) {}

device_asker::~device_asker() = default;

void device_asker::ask(question&& what, const http_reply& to) {
  const auto of_tenant = open_by_tenant_.find(what.tenant);
  if (open_ >= open_max
      || (!what.tenant.empty() && of_tenant != open_by_tenant_.end()
          && of_tenant->second >= tenant_open_max)) {
    to(failure(503, "TOO_MANY_QUESTIONS",
               "too many questions wait for their answers: try again later"));
    return;
  }
  ++open_;
  ++open_by_tenant_[what.tenant];
  const auto x =
    std::make_shared<waiting>(io_, std::move(what), http_reply{to});
  x->timer.expires_after(x->what.patience);
  x->expires = x->timer.expiry() + x->what.late_answer_window;
  x->timer.async_wait([this, x](const boost::system::error_code& stopped) {
    if (!stopped)
      time_out(x);
  });
  if (x->what.answer_topic.empty()) {
    x->topic = secrets_ + secret();
    return begin(x);
  }
  x->topic = x->what.answer_topic;
  x->lock = locks_.acquire(
    x->topic, x->expires,
    [this, weak = std::weak_ptr{x}](const base::result<void>& locked) {
      const auto asked = weak.lock();
      if (asked == nullptr)
        return;
      if (locked)
        begin(asked);
      else
        end(asked, failure(503, "SERVICE_UNAVAILABLE", locked.error().message));
    });
}

void device_asker::on_connected() {
  subscribing_ =
    client_->subscribe(secrets_ + '+', protocol::qos::at_least_once);
}

void device_asker::on_subscribed(std::uint16_t packet_identifier,
                                 reason_code what) {
  if (packet_identifier == subscribing_) {
    subscribing_.reset();
    ready_ = true;
    for (const auto& x : std::exchange(before_ready_, {}))
      begin(x);
    return;
  }
  const auto found = subscribed_for_.extract(packet_identifier);
  if (found.empty() || found.mapped()->at == waiting::stage::ended)
    return;
  if (static_cast<unsigned>(what) >= 0x80)
    end(found.mapped(), failure(400, "BAD_REQUEST",
                                "the topic of the answer cannot be subscribed "
                                "to"));
  else
    publish(found.mapped());
}

void device_asker::begin(const waiting_ptr& x) {
  if (x->at == waiting::stage::ended)
    return;
  if (!x->to.waits()) // The caller has left while the question waited.
    return forget(x);
  current_.insert_or_assign(x->topic, x);
  if (client_ == nullptr) {
    inside_client::owner& me = *this; // a base that is nobody else's
    client_ = std::make_unique<inside_client>(
      io_, door_, me, "$http/ask/" + secrets_.substr(7, 8), 65'535);
  }
  if (!ready_)
    before_ready_.push_back(x);
  else if (x->lock)
    subscribed_for_[client_->subscribe(x->topic,
                                       protocol::qos::at_least_once)] = x;
  else
    publish(x);
}

void device_asker::publish(const waiting_ptr& x) {
  auto& message = x->what.message;
  auto& slot = message["properties"];
  auto& properties =
    slot.is_object() ? slot.get_object() : slot.emplace_object();
  if (x->lock) {
    // A session must not deliver the question when the topic is another's.
    const auto left = std::chrono::ceil<std::chrono::seconds>(
      x->expires - response_topic_locks::clock::now());
    properties.emplace("message_expiry_interval",
                       std::max<std::int64_t>(1, left.count()));
  } else {
    properties["response_topic"] = x->topic;
    properties.emplace("correlation_data", x->topic.substr(secrets_.size()));
  }
  x->at = waiting::stage::sent;
  x->published = [this, of = std::weak_ptr{x}](http_answer&& said) {
    const auto asked = of.lock();
    if (asked == nullptr || said.status == 200)
      return;               // somebody has it
    if (said.status == 503) // It may still reach the device.
      return give_up(asked, std::move(said));
    if (said.status == 202)
      said = failure(404, "NOT_SUBSCRIBED",
                     "no client has subscribed to the topic of the question");
    end(asked, std::move(said));
  };
  api_request request{.body = std::move(message),
                      .own_devices = x->what.own_devices};
  request.who.tenant = x->what.tenant;
  // The route has recorded the question in the audit log.
  publisher_.publish(request, nullptr, http_reply{x});
  publisher_.flush();
}

void device_asker::on_message(inside_message&& what) {
  if (what.packet_identifier != 0)
    client_->acknowledge(what.packet_identifier, true);
  const auto found = current_.find(what.topic);
  if (found == current_.end() || found->second->at == waiting::stage::unsent)
    return;
  const auto x = found->second;
  unmount_message(x->what.tenant, what);
  auto body = to_json(what);
  end(x, to_http(json::value(std::move(body))));
}

void device_asker::time_out(const waiting_ptr& x) {
  if (x->at != waiting::stage::unsent)
    give_up(x, failure(504, "TIMEOUT", "the device did not answer in time"));
  else if (x->lock && locks_.is_contended(x->lock))
    end(x,
        failure(409, "RESPONSE_TOPIC_BUSY",
                "the question was not sent, because an earlier question with "
                "the same response topic is still unanswered; try again "
                "later, or use another response_topic"));
  else
    end(x, failure(504, "TIMEOUT", "the question could not be sent in time"));
}

void device_asker::give_up(const waiting_ptr& x, http_answer&& with) {
  if (x->at != waiting::stage::sent)
    return;
  if (!x->lock)
    return end(x, std::move(with));
  x->at = waiting::stage::overdue;
  x->what.message.clear();
  x->timer.expires_at(x->expires);
  x->timer.async_wait([this, x](const boost::system::error_code& stopped) {
    if (!stopped)
      forget(x);
  });
  std::exchange(x->to, {})(std::move(with));
}

void device_asker::end(const waiting_ptr& x, http_answer&& with) {
  const auto to = x->to;
  forget(x);
  to(std::move(with));
}

void device_asker::forget(const waiting_ptr& x) {
  if (std::exchange(x->at, waiting::stage::ended) == waiting::stage::ended)
    return;
  --open_;
  if (--open_by_tenant_[x->what.tenant] == 0)
    open_by_tenant_.erase(x->what.tenant);
  x->to = {};
  x->timer.cancel();
  if (const auto found = current_.find(x->topic);
      found != current_.end() && found->second == x) {
    current_.erase(found);
    if (x->lock && ready_)
      client_->unsubscribe(x->topic);
  }
  if (x->lock)
    locks_.release(x->lock);
}

void device_asker::on_ended(std::string_view why) {
  ready_ = false;
  subscribing_.reset();
  subscribed_for_.clear();
  before_ready_.clear();
  const auto gone = std::move(client_);
  // Questions that were sent keep their topics, since answers may still come.
  for (const auto& [topic, x] : std::exchange(current_, {}))
    if (x->at == waiting::stage::unsent)
      end(x, failure(503, "SERVICE_UNAVAILABLE", why));
    else
      give_up(x, failure(503, "SERVICE_UNAVAILABLE", why));
}

} // namespace troupe::admin
