#include "rules/connectors/kafka/wire/channel.hpp"

#include "rules/connectors/kafka/client.hpp"
#include "rules/connectors/kafka/wire/sasl.hpp"

#include <cassert>

namespace troupe::rules::connectors::kafka {
namespace {

constexpr api api_versions{18, 0, "ApiVersions"};
constexpr std::int32_t response_bytes_max = 64 << 20;

rd_kafka_resp_err_t library_code(std::int16_t error) {
  return error > 0 && error < RD_KAFKA_RESP_ERR_END_ALL
           ? static_cast<rd_kafka_resp_err_t>(error)
           : RD_KAFKA_RESP_ERR_UNKNOWN;
}

} // namespace

refusal::refusal(std::int16_t error, const std::string& subject,
                 const std::string& advice)
  : failure{kind_of_kafka_error(library_code(error)),
            subject + ": " + rd_kafka_err2str(library_code(error)) + " (code "
              + std::to_string(error) + ')' + advice},
    code{error} {}

channel::channel(const endpoint& broker, const kafka_client_options& options,
                 const patience& limit)
  : broker_{broker.text()},
    stream_{broker, options.tls, limit} {
  auto response = call(api_versions, encoder{}, limit);
  if (const auto error = response.int16())
    throw refusal{error, broker_};
  for (auto left = response.count(); left > 0; --left) {
    auto& range = versions_[response.int16()];
    range.first = response.int16();
    range.second = response.int16();
  }
  log_in(*this, broker.host, options, limit);
}

bool channel::supports(const api& kind) const {
  const auto range = versions_.find(kind.key);
  return range != versions_.end() && range->second.first <= kind.version
         && kind.version <= range->second.second;
}

bool channel::is_usable() try {
  char room[1];
  return !awaits_response_ && stream_.read_if_any(room, {{}, {}}) == 0;
} catch (const failure&) {
  return false;
}

void channel::send(const api& kind, const encoder& body,
                   const patience& limit) {
  assert(!awaits_response_);
  if (kind.key != api_versions.key && !supports(kind))
    throw misconfigured(broker_ + " lacks version "
                        + std::to_string(kind.version) + " of the request "
                        + std::string{kind.name} + "; use Kafka 0.11 to 4");
  last_id_ = last_id_ % INT32_MAX + 1;
  encoder header;
  header.int16(kind.key).int16(kind.version).int32(last_id_).text("troupe");
  encoder frame;
  frame.int32(std::ssize(header.bytes()) + std::ssize(body.bytes()));
  awaits_response_ = true;
  stream_.write(frame.raw(header.bytes()).raw(body.bytes()).bytes(), limit);
}

std::string channel::read(std::size_t size, const patience& limit) {
  std::string bytes(size, '\0');
  for (std::size_t filled = 0; filled < size;)
    filled += stream_.read(std::span{bytes}.subspan(filled), limit);
  return bytes;
}

void channel::send_frame(std::string_view bytes, const patience& limit) {
  stream_.write(encoder{}.sized(bytes).bytes(), limit);
}

std::string channel::receive_frame(const patience& limit) {
  const auto size = decoder{read(4, limit)}.int32();
  if (size < 0 || size > response_bytes_max)
    throw misconfigured(broker_
                        + " does not speak Kafka's protocol; check the port "
                          "and ssl.enable");
  return read(static_cast<std::size_t>(size), limit);
}

decoder channel::receive(const patience& limit) {
  decoder response{receive_frame(limit)};
  if (response.int32() != last_id_)
    throw malformed("response");
  awaits_response_ = false;
  return response;
}

decoder channel::call(const api& kind, const encoder& body,
                      const patience& limit) {
  send(kind, body, limit);
  return receive(limit);
}

} // namespace troupe::rules::connectors::kafka
