#include "rules/connectors/rabbitmq/amqp_channel.hpp"

#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {
namespace {

using namespace std::literals;

constexpr auto protocol_header = "AMQP\0\0\x09\x01"sv;
constexpr amqp_channel_t the_channel = 1;
constexpr std::size_t frame_overhead = 8;

std::string big_endian(std::uint64_t number, std::size_t size) {
  std::string bytes(size, '\0');
  for (; size > 0; number >>= 8)
    bytes[--size] = static_cast<char>(number);
  return bytes;
}

amqp_table_entry_t capability(std::string_view name) {
  return {amqp_bytes_of(name), {AMQP_FIELD_KIND_BOOLEAN, {.boolean = 1}}};
}

template <class Close>
failure failure_of(const amqp_method_t& method) {
  const auto& close = *static_cast<const Close*>(method.decoded);
  const std::string reason{view_of(close.reply_text)};
  const auto code = "AMQP error " + std::to_string(close.reply_code);
  switch (close.reply_code) {
  case AMQP_CONTENT_TOO_LARGE:
  case AMQP_PRECONDITION_FAILED: // RabbitMQ's word for a message too large
    return {outcome::kind::rejected, reason, code};
  case AMQP_ACCESS_REFUSED:
  case AMQP_INVALID_PATH:
  case AMQP_NOT_ALLOWED:
  case AMQP_NOT_FOUND:
    return {outcome::kind::misconfigured, reason, code};
  default:
    return {outcome::kind::unavailable, reason, code};
  }
}

} // namespace

amqp_channel::amqp_channel(const amqp_options& options, const patience& limit)
  : stream_{options.server, options.tls, limit},
    decoder_{amqp_new_connection(), amqp_destroy_connection},
    unsent_{protocol_header} {
  if (!decoder_)
    throw std::bad_alloc{};
  options.gate.pass(limit, [&] {
    try {
      log_in(options, limit);
    } catch (const failure& failed) {
      if (std::string_view{failed.what()}.starts_with("ACCESS_REFUSED"))
        throw refused_login{failed.what()};
      throw;
    }
  });
  amqp_connection_open_t open{};
  open.virtual_host = amqp_bytes_of(options.virtual_host);
  add_method(AMQP_CONNECTION_OPEN_METHOD, &open);
  expect(AMQP_CONNECTION_OPEN_OK_METHOD, limit);
  amqp_channel_open_t channel{};
  add_method(AMQP_CHANNEL_OPEN_METHOD, &channel);
  expect(AMQP_CHANNEL_OPEN_OK_METHOD, limit);
  amqp_confirm_select_t confirm{};
  add_method(AMQP_CONFIRM_SELECT_METHOD, &confirm);
  expect(AMQP_CONFIRM_SELECT_OK_METHOD, limit);
}

// Spares the server's log a warning. Not after half a frame, which these bytes
// could complete.
amqp_channel::~amqp_channel() {
  if (!unsent_.empty())
    return;
  attempt([&] {
    amqp_connection_close_t close{};
    close.reply_code = AMQP_REPLY_SUCCESS;
    add_method(AMQP_CONNECTION_CLOSE_METHOD, &close);
    stream_.write(unsent_, {0ms, {}});
  });
}

void amqp_channel::log_in(const amqp_options& options, const patience& limit) {
  expect(AMQP_CONNECTION_START_METHOD, limit);
  amqp_table_entry_t capabilities[] = {
    capability("authentication_failure_close"),
    capability("connection.blocked")};
  amqp_table_entry_t properties[] = {
    {amqp_bytes_of("product"),
     {AMQP_FIELD_KIND_UTF8, {.bytes = amqp_bytes_of("Troupe")}}},
    {amqp_bytes_of("capabilities"),
     {AMQP_FIELD_KIND_TABLE, {.table = {2, capabilities}}}}};
  const auto response = '\0' + options.username + '\0' + options.password;
  amqp_connection_start_ok_t start{.client_properties = {2, properties},
                                   .mechanism = amqp_bytes_of("PLAIN"),
                                   .response = amqp_bytes_of(response),
                                   .locale = amqp_bytes_of("en_US")};
  add_method(AMQP_CONNECTION_START_OK_METHOD, &start);
  const auto* offer = static_cast<const amqp_connection_tune_t*>(
    expect(AMQP_CONNECTION_TUNE_METHOD, limit));
  if (offer->frame_max >= AMQP_FRAME_MIN_SIZE)
    frame_max_ = std::min(frame_max_, offer->frame_max);
  // No thread would send heartbeats between two calls.
  amqp_connection_tune_ok_t tune{
    .channel_max = the_channel, .frame_max = frame_max_, .heartbeat = 0};
  add_method(AMQP_CONNECTION_TUNE_OK_METHOD, &tune);
}

void amqp_channel::ping(const patience& limit) {
  amqp_basic_qos_t unlimited{}; // as it is anyway
  add_method(AMQP_BASIC_QOS_METHOD, &unlimited);
  expect(AMQP_BASIC_QOS_OK_METHOD, limit);
}

void amqp_channel::demand_exchange(std::string_view name,
                                   const patience& limit) {
  amqp_exchange_declare_t declare{};
  declare.exchange = amqp_bytes_of(name);
  declare.passive = 1;
  add_method(AMQP_EXCHANGE_DECLARE_METHOD, &declare);
  expect(AMQP_EXCHANGE_DECLARE_OK_METHOD, limit);
}

void amqp_channel::publish(std::string_view exchange,
                           std::string_view routing_key,
                           amqp_basic_properties_t properties,
                           std::string_view body) {
  amqp_basic_publish_t method{};
  method.exchange = amqp_bytes_of(exchange);
  method.routing_key = amqp_bytes_of(routing_key);
  method.mandatory = 1;
  add_method(AMQP_BASIC_PUBLISH_METHOD, &method);
  const auto weight = big_endian(0, 2);
  add_frame(
    AMQP_FRAME_HEADER, the_channel,
    big_endian(AMQP_BASIC_CLASS, 2) + weight + big_endian(body.size(), 8),
    encoded(amqp_encode_properties(AMQP_BASIC_CLASS, &properties,
                                   {scratch_.size(), scratch_.data()})));
  const auto piece = frame_max_ - frame_overhead;
  for (std::size_t at = 0; at < body.size(); at += piece)
    add_frame(AMQP_FRAME_BODY, the_channel, {}, body.substr(at, piece));
  ++published_;
}

void amqp_channel::add_frame(std::uint8_t type, amqp_channel_t channel,
                             std::string_view head, std::string_view rest) {
  unsent_ += static_cast<char>(type);
  unsent_ += big_endian(channel, 2) + big_endian(head.size() + rest.size(), 4);
  unsent_.append(head).append(rest);
  unsent_ += static_cast<char>(AMQP_FRAME_END);
}

void amqp_channel::add_method(amqp_method_number_t id, void* fields) {
  add_frame(AMQP_FRAME_METHOD,
            id >> 16 == AMQP_CONNECTION_CLASS ? 0 : the_channel,
            big_endian(id, 4),
            encoded(amqp_encode_method(id, fields,
                                       {scratch_.size(), scratch_.data()})));
}

std::string_view amqp_channel::encoded(int size) const {
  if (size < 0)
    throw misconfigured("a name or the password is too long for AMQP");
  return {scratch_.data(), static_cast<std::size_t>(size)};
}

std::optional<amqp_method_t> amqp_channel::decode_method() {
  while (!undecoded_.empty()) {
    amqp_maybe_release_buffers(decoder_.get());
    amqp_frame_t frame{};
    const int used =
      amqp_handle_input(decoder_.get(), amqp_bytes_of(undecoded_), &frame);
    if (used <= 0)
      throw misconfigured("the server does not speak AMQP 0-9-1; look at "
                          "`port` and `ssl.enable`");
    undecoded_.remove_prefix(used);
    if (frame.frame_type == AMQP_FRAME_METHOD)
      return frame.payload.method;
  }
  return std::nullopt;
}

amqp_method_t amqp_channel::next_method(const patience& limit) {
  stream_.write(unsent_, limit);
  std::string{}.swap(unsent_); // gives back the memory of a batch
  auto method = decode_method();
  for (; !method; method = decode_method())
    undecoded_ = {input_.data(), stream_.read(input_, limit)};
  if (method->id == AMQP_CONNECTION_CLOSE_METHOD)
    throw failure_of<amqp_connection_close_t>(*method);
  if (method->id == AMQP_CHANNEL_CLOSE_METHOD)
    throw failure_of<amqp_channel_close_t>(*method);
  if (method->id == AMQP_CONNECTION_BLOCKED_METHOD) {
    blocked_ = true;
    const auto* why = static_cast<amqp_connection_blocked_t*>(method->decoded);
    throw unavailable(
      "RabbitMQ blocks publishers: "s.append(view_of(why->reason)));
  }
  return *method;
}

const void* amqp_channel::expect(amqp_method_number_t id,
                                 const patience& limit) {
  const auto method = next_method(limit);
  if (method.id != id)
    throw unavailable("the server does not send "s + amqp_method_name(id));
  return method.decoded;
}

bool amqp_channel::stays_blocked() {
  if (!std::exchange(blocked_, false))
    return false;
  attempt([&] {
    const patience none{0ms, {}};
    // Only writing shows that the server is another one by now.
    add_frame(AMQP_FRAME_HEARTBEAT, 0, {}, {});
    stream_.write(std::exchange(unsent_, {}), none);
    do {
      while (const auto method = decode_method())
        if (method->id != AMQP_BASIC_ACK_METHOD)
          return;
      undecoded_ = {input_.data(), stream_.read_if_any(input_, none)};
    } while (!undecoded_.empty());
    blocked_ = true;
  });
  return blocked_;
}

} // namespace troupe::rules::connectors
