#include "admin/api/inside_client.hpp"

#include "actors/clients/connection/inside_door.hpp"
#include "protocol/properties.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

#include <algorithm>

namespace troupe::admin {

namespace asio = boost::asio;
using protocol::packet_type;
using protocol::reason_code;

namespace {

constexpr auto version = protocol::protocol_version::mqtt_5_0;

std::string text_of(protocol::bytes_view x) {
  return {reinterpret_cast<const char*>(x.data()), x.size()};
}

void take_properties(protocol::bytes_view from, inside_message& to) {
  using protocol::detail::property_id;
  protocol::detail::wire_reader rest{from};
  while (!rest.at_end()) {
    protocol::detail::property x;
    if (static_cast<unsigned>(protocol::detail::read_property(rest, x)) >= 0x80)
      return; // no server of ours sends such
    if (x.id == property_id::content_type)
      to.content_type = x.text;
    else if (x.id == property_id::response_topic)
      to.response_topic = x.text;
    else if (x.id == property_id::correlation_data)
      to.correlation_data = text_of(x.binary);
  }
  protocol::for_each_user_property(
    from, [&](std::string_view name, std::string_view value) {
      to.user_properties.emplace_back(name, value);
    });
}

} // namespace

inside_client::inside_client(asio::io_context& io, actors::inside_door& by,
                             owner& to, std::string_view client_id,
                             std::uint16_t receive_maximum)
  : owner_(to),
    link_(std::make_shared<link>(io)) {
  link_->of = this;
  const int fd = by.enter();
  boost::system::error_code failed;
  if (fd >= 0)
    link_->at.assign(asio::local::stream_protocol{}, fd, failed);
  if (fd < 0 || failed) {
    asio::post(io, [x = link_] {
      if (x->of != nullptr)
        x->of->owner_.on_ended("there are no file descriptors left");
    });
    return;
  }
  protocol::connect_packet hello;
  hello.client_id = client_id;
  hello.receive_maximum = receive_maximum;
  protocol::encode_connect(link_->out, hello);
  flush_soon();
  read(link_);
}

inside_client::~inside_client() {
  link_->of = nullptr;
  boost::system::error_code ignored;
  link_->at.close(ignored);
}

std::uint16_t inside_client::next_identifier() noexcept {
  if (++last_identifier_ == 0)
    ++last_identifier_;
  return last_identifier_;
}

std::uint16_t inside_client::subscribe(std::string_view filter,
                                       protocol::qos qos,
                                       protocol::retain_handling retained) {
  const protocol::subscription_request one{filter,
                                           {qos, false, true, retained}};
  protocol::subscribe_options_list packet;
  packet.packet_identifier = next_identifier();
  packet.filters = {&one, 1};
  protocol::encode_subscribe(link_->out, packet, version);
  flush_soon();
  return packet.packet_identifier;
}

void inside_client::unsubscribe(std::string_view filter) {
  protocol::encode_unsubscribe(link_->out, next_identifier(), {&filter, 1},
                               version);
  flush_soon();
}

void inside_client::take(const inside_message& x) {
  if (x.qos == protocol::qos::at_least_once)
    acknowledge(x.packet_identifier, true);
  else if (x.qos == protocol::qos::exactly_once)
    answer(packet_type::pubrec, x.packet_identifier);
}

void inside_client::answer(packet_type type, std::uint16_t packet_identifier) {
  protocol::ack_packet packet;
  packet.type = type;
  packet.packet_identifier = packet_identifier;
  protocol::encode_ack(link_->out, packet, version);
  flush_soon();
}

void inside_client::acknowledge(std::uint16_t packet_identifier, bool taken) {
  protocol::ack_packet packet;
  packet.packet_identifier = packet_identifier;
  packet.reason = taken ? reason_code::success : reason_code::quota_exceeded;
  protocol::encode_ack(link_->out, packet, version);
  flush_soon();
}

// ---- the socket ------------------------------------------------------------

void inside_client::flush_soon() {
  if (link_->writes || std::exchange(link_->flushes, true))
    return;
  asio::post(link_->at.get_executor(), [x = link_] {
    x->flushes = false;
    write(x);
  });
}

void inside_client::write(const std::shared_ptr<link>& x) {
  if (x->writes || x->out.view().empty() || !x->at.is_open())
    return;
  x->writes = true;
  x->under_way = std::exchange(x->out, {});
  const auto what = x->under_way.view();
  asio::async_write(x->at, asio::buffer(what.data(), what.size()),
                    [x](const boost::system::error_code& failed, std::size_t) {
                      x->writes = false;
                      if (!failed) // else reading tells it
                        write(x);
                    });
}

void inside_client::pause(bool pauses) {
  link_->pauses = pauses;
  if (!pauses)
    read(link_);
}

void inside_client::read(const std::shared_ptr<link>& x) {
  if (x->pauses || !x->at.is_open() || std::exchange(x->reads, true))
    return;
  x->at.async_read_some(
    asio::buffer(x->in.data() + x->end, x->in.size() - x->end),
    [x](const boost::system::error_code& failed, std::size_t count) {
      if (x->of == nullptr)
        return;
      if (failed) {
        x->of->owner_.on_ended("the node has closed the connection");
        return;
      }
      x->end += count;
      while (true) {
        const protocol::bytes_view rest{x->in.data() + x->begin,
                                        x->end - x->begin};
        const auto next = protocol::next_frame(rest, protocol::no_packet_limit);
        if (!next) {
          x->of->owner_.on_ended("the node sent a malformed packet");
          return;
        }
        if (!next.value())
          break;
        x->begin += next.value()->size;
        if (!x->of->take(*next.value()) || x->of == nullptr)
          return;
      }
      std::copy(x->in.begin() + static_cast<std::ptrdiff_t>(x->begin),
                x->in.begin() + static_cast<std::ptrdiff_t>(x->end),
                x->in.begin());
      x->end -= std::exchange(x->begin, 0);
      if (x->end == x->in.size()) // a packet is longer
        x->in.resize(2 * x->in.size());
      x->reads = false;
      x->of->owner_.on_pause();
      if (x->of != nullptr)
        read(x);
    });
}

bool inside_client::take(const protocol::frame& in) {
  const auto keep = link_;
  switch (in.type()) {
  case packet_type::connack: {
    const auto packet = protocol::decode_connack(in, version);
    if (!packet || packet.value().reason != reason_code::success) {
      owner_.on_ended(
        "the node does not accept clients now; GET /status says why");
      return false;
    }
    owner_.on_connected();
    break;
  }
  case packet_type::publish:
    take_publish(in);
    break;
  case packet_type::suback: {
    std::array<reason_code, 1> reasons{};
    if (const auto packet = protocol::decode_suback(in, version, reasons))
      owner_.on_subscribed(packet.value().packet_identifier, reasons[0]);
    break;
  }
  case packet_type::pubrel:
    if (const auto packet = protocol::decode_ack(in, version))
      answer(packet_type::pubcomp, packet.value().packet_identifier);
    break;
  case packet_type::disconnect:
    owner_.on_ended("the node has closed the connection");
    return false;
  default:
    break;
  }
  return keep->of != nullptr;
}

void inside_client::take_publish(const protocol::frame& in) {
  std::array<std::uint32_t, 8> identifiers{};
  const auto packet =
    protocol::decode_publish_from_server(in, version, identifiers);
  if (!packet)
    return;
  const auto& x = packet.value();
  inside_message made;
  made.topic = x.topic;
  made.payload = text_of(x.payload);
  made.qos = x.qos;
  made.retain = x.retain;
  made.packet_identifier = x.packet_identifier;
  for (const auto run : x.properties)
    if (!run.empty()) {
      take_properties(run, made);
      made.encoded_properties += text_of(run);
    }
  // See `router::deliver_to_member`.
  if (!x.subscription_identifiers.empty())
    made.delivery_count += x.subscription_identifiers.front();
  owner_.on_message(std::move(made));
}

} // namespace troupe::admin
