#include "tests/crash/volume/roaming_client.hpp"

#include <array>
#include <cerrno>
#include <unistd.h>

namespace troupe::volume {

using namespace std::chrono_literals;

message_payload::message_payload(std::uint64_t stream_index,
                                 std::uint64_t sequence_number)
  : number(sequence_number),
    stream(stream_index) {
  auto value = number * 64 + stream;
  for (auto& word : filler)
    word = value = value * 6'364'136'223'846'793'005ULL + 1;
}

roaming_client::roaming_client(client_context& shared,
                               stream_checker& stream_judge,
                               std::string client_id,
                               std::chrono::milliseconds away_max)
  : context(shared),
    checker(stream_judge),
    client_id_(std::move(client_id)),
    away_max_(away_max),
    node_(shared.random() % shared.nodes.size()) {}

roaming_client::~roaming_client() {
  if (socket_ >= 0)
    ::close(socket_);
}

pollfd roaming_client::prepare() {
  if (socket_ >= 0)
    check_timeouts();
  else if (context.now >= connect_at_)
    connect();
  if (socket_ >= 0 && !output.empty()) {
    const auto bytes = output.view();
    const auto sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0)
      output.consume(static_cast<std::size_t>(sent));
    else if (errno != EAGAIN)
      drop();
  }
  const int events = output.empty() ? POLLIN : POLLIN | POLLOUT;
  return {socket_, static_cast<short>(events), 0};
}

void roaming_client::connect() {
  const auto count = context.nodes.size();
  if (count > 1)
    node_ = (node_ + 1 + context.random() % (count - 1)) % count;
  try {
    socket_ = bench::start_connect(context.nodes[node_], nullptr);
  } catch (const bench::run_error&) {
    drop(); // The node is down, so the client tries another one.
    return;
  }
  last_heard_ = context.now;
  bench::connect_request request{};
  request.version = bench::protocol_version::mqtt_5_0;
  request.client_id = client_id_;
  request.session_expiry = 86'400;
  bench::append_connect(output, request);
}

void roaming_client::check_timeouts() {
  const auto silence = context.now - last_heard_;
  if (silence > context.timeout) {
    drop();
  } else if (connected_ && context.now > leave_at_ && !context.finishing) {
    drop(random_time(away_max_));
  } else if (connected_ && !pinged_ && silence > context.timeout / 3) {
    pinged_ = true;
    bench::append_pingreq(output);
  }
}

void roaming_client::drop(std::chrono::milliseconds away) {
  if (socket_ >= 0)
    ::close(socket_);
  socket_ = -1;
  connected_ = pinged_ = false;
  input_.clear();
  output.release();
  connect_at_ = context.now + away;
}

void roaming_client::read() {
  static std::array<std::uint8_t, 1 << 16> buffer;
  const auto size = ::recv(socket_, buffer.data(), buffer.size(), 0);
  if (size <= 0) {
    if (size == 0 || errno != EAGAIN)
      drop();
    return;
  }
  last_heard_ = context.now;
  pinged_ = false;
  input_.insert(input_.end(), buffer.begin(), buffer.begin() + size);
  bench::bytes_view rest{input_};
  while (rest.size() >= 2) {
    const auto length =
      bench::load_variable_int(rest.data() + 1, rest.data() + rest.size());
    const std::size_t header = 1 + length.size;
    if (length.size == 0 || rest.size() < header + length.value)
      break;
    dispatch(rest[0], rest.subspan(header, length.value));
    if (socket_ < 0)
      return;
    rest = rest.subspan(header + length.value);
  }
  input_.erase(input_.begin(),
               input_.end() - static_cast<std::ptrdiff_t>(rest.size()));
}

void roaming_client::dispatch(std::uint8_t first_byte, bench::bytes_view body) {
  const auto type = static_cast<bench::packet_type>(first_byte >> 4);
  if (type == bench::packet_type::disconnect) {
    drop();
  } else if (type == bench::packet_type::connack) {
    const auto connack =
      bench::decode_connack(body, bench::protocol_version::mqtt_5_0);
    if (connack.reason != 0) {
      drop(50ms);
      return;
    }
    if (connections_++ > 0 && !connack.session_present)
      violate("Session Present is 0, although the session was acknowledged");
    connected_ = true;
    leave_at_ = context.now + 5s + random_time(20s);
    on_connected(connack);
  } else if (type != bench::packet_type::pingresp) {
    if (connected_ && body.size() >= 2)
      on_packet(first_byte, body);
    else
      violate("unexpected packet " + std::to_string(first_byte));
  }
}

void roaming_client::violate(const std::string& text) {
  checker.violate(client_id_ + " at node " + std::to_string(node_ + 1) + ": "
                  + text);
}

std::chrono::milliseconds
roaming_client::random_time(std::chrono::milliseconds most) {
  return std::chrono::milliseconds{std::uniform_int_distribution<std::int64_t>{
    0, most.count()}(context.random)};
}

} // namespace troupe::volume
