#include "admin/api/device_asker.hpp"

#include "actors/clients/inside_door.hpp"
#include "admin/api/api_request.hpp"
#include "base/secrets.hpp"
#include "protocol/utf8.hpp"

#include <boost/asio/post.hpp>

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
  bool own = false;  ///< `topic` was subscribed to for this question
  bool ended = false;
  /// Whoever answered `/publish` for the question.
  std::function<void(http_answer&&)> published;

  void answer(http_answer&& with) override {
    if (!ended)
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

device_asker::device_asker(boost::asio::io_context& io, actors::inside_door& by,
                           http_publisher& publisher)
  : io_(io),
    door_(by),
    publisher_(publisher),
    secrets_(std::string{actors::reply_topics} + secret() + '/') {}

device_asker::~device_asker() = default;

void device_asker::ask(question&& what, const http_reply& to) {
  if (open_.size() >= open_max) {
    to(failure(503, "TOO_MANY_QUESTIONS",
               "too many questions wait for their answers: try again later"));
    return;
  }
  const auto x =
    std::make_shared<waiting>(io_, std::move(what), http_reply{to});
  x->own = !x->what.answer_topic.empty();
  x->topic = x->own ? x->what.answer_topic : secrets_ + secret();
  x->timer.expires_after(x->what.patience);
  x->timer.async_wait([this, x](const boost::system::error_code& stopped) {
    if (!stopped && !x->ended)
      end(x, failure(504, "TIMEOUT", "the device did not answer in time"));
  });
  open_.emplace(x->topic, x);
  if (client_ == nullptr) {
    inside_client::owner& me = *this; // a base that is nobody else's
    client_ = std::make_unique<inside_client>(
      io_, door_, me, "$http/ask/" + secrets_.substr(7, 8), 65'535);
  }
  if (ready_)
    begin(x);
  else
    before_ready_.push_back(x);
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
  if (found.empty() || found.mapped()->ended)
    return;
  if (static_cast<unsigned>(what) >= 0x80)
    end(found.mapped(), failure(400, "BAD_REQUEST",
                                "the topic of the answer cannot be subscribed "
                                "to"));
  else
    publish(found.mapped());
}

void device_asker::begin(const waiting_ptr& x) {
  if (x->ended)
    return;
  if (x->own)
    subscribed_for_[client_->subscribe(x->topic,
                                       protocol::qos::at_least_once)] = x;
  else
    publish(x);
}

void device_asker::publish(const waiting_ptr& x) {
  auto& message = x->what.message;
  if (!x->own) {
    auto& slot = message["properties"];
    auto& properties =
      slot.is_object() ? slot.get_object() : slot.emplace_object();
    properties["response_topic"] = x->topic;
    if (!properties.contains("correlation_data"))
      properties["correlation_data"] = x->topic.substr(secrets_.size());
  }
  x->published = [this, of = std::weak_ptr{x}](http_answer&& said) {
    const auto asked = of.lock();
    if (asked == nullptr || said.status == 200)
      return; // somebody has it
    if (said.status == 202)
      said = failure(404, "NOT_SUBSCRIBED",
                     "nobody has subscribed to the topic of the question");
    end(asked, std::move(said));
  };
  publisher_.publish(message, false, http_reply{x});
  publisher_.flush();
}

void device_asker::on_message(inside_message&& what) {
  if (what.packet_identifier != 0)
    client_->acknowledge(what.packet_identifier, true);
  const auto found = open_.lower_bound(what.topic); // the oldest
  if (found == open_.end() || found->first != what.topic)
    return; // late
  const auto x = found->second;
  auto body = to_json(what);
  end(x, to_http(json::value(std::move(body))));
}

void device_asker::end(const waiting_ptr& x, http_answer&& with) {
  x->ended = true;
  x->timer.cancel();
  const auto [first, last] = open_.equal_range(x->topic);
  for (auto at = first; at != last; ++at)
    if (at->second == x) {
      open_.erase(at);
      break;
    }
  if (x->own && client_ != nullptr && ready_
      && open_.find(x->topic) == open_.end())
    client_->unsubscribe(x->topic);
  x->to(std::move(with));
}

void device_asker::on_ended(std::string_view why) {
  ready_ = false;
  subscribing_.reset();
  subscribed_for_.clear();
  before_ready_.clear();
  const auto gone = std::move(client_);
  while (!open_.empty())
    end(open_.begin()->second, failure(503, "SERVICE_UNAVAILABLE", why));
}

} // namespace troupe::admin
