#include "net/drivers/grpc_answer.hpp"

#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"

#include <array>
#include <charconv>
#include <optional>
#include <zlib.h>

namespace troupe::net::drivers {
namespace {

using grpc_result = grpc_answer::kind;

/// An invalid escape stays as it is, as gRPC's specification demands.
std::string decoded_grpc_message(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    std::uint8_t byte = 0;
    const bool is_escape =
      text.size() >= 3 && text.front() == '%'
      && std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr
           == text.data() + 3;
    plain += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return plain;
}

/// Stops soon after `bytes_max`. @returns nullopt if the bytes are damaged.
std::optional<std::string> inflated_grpc_message(std::string_view bytes,
                                                 std::size_t bytes_max) {
  constexpr int gzip_or_zlib = MAX_WBITS + 32;
  z_stream state{};
  if (::inflateInit2_(&state, gzip_or_zlib, ZLIB_VERSION, sizeof state) != Z_OK)
    return std::nullopt;
  state.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  state.avail_in = static_cast<uInt>(bytes.size());
  std::string plain;
  std::array<char, 16'384> room{};
  int status = Z_OK;
  while (status == Z_OK && plain.size() <= bytes_max) {
    state.next_out = reinterpret_cast<Bytef*>(room.data());
    state.avail_out = static_cast<uInt>(room.size());
    status = ::inflate(&state, Z_NO_FLUSH);
    plain.append(room.data(), room.size() - state.avail_out);
  }
  ::inflateEnd(&state);
  if (status != Z_OK && status != Z_STREAM_END)
    return std::nullopt;
  return plain;
}

/// Libraries use RESOURCE_EXHAUSTED for overload too, so only the text tells.
bool names_size_limit(std::string_view detail) {
  const auto text = base::lower_case(detail);
  return text.contains("larger than max")
         || text.contains("exceeds maximum size")
         || text.contains("maximum configured message size")
         || text.contains("message length too large");
}

grpc_result meaning_of_grpc_status(std::string_view status,
                                   std::string_view detail) {
  // RESOURCE_EXHAUSTED, OUT_OF_RANGE
  if ((status == "8" || status == "11") && names_size_limit(detail))
    return grpc_result::too_large;
  // CANCELLED, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, ABORTED, UNAVAILABLE
  for (const auto* transient : {"1", "4", "8", "10", "14"})
    if (status == transient)
      return grpc_result::unavailable;
  return status == "12" ? grpc_result::unimplemented : grpc_result::failed;
}

grpc_result meaning_of_grpc_http_status(std::string_view status) {
  if (status == "404")
    return grpc_result::no_route;
  if (status == "413")
    return grpc_result::too_large;
  return status == "408" || status == "429" || status.starts_with('5')
           ? grpc_result::unavailable
           : grpc_result::failed;
}

} // namespace

std::string grpc_prefix(std::size_t size) {
  std::string prefix(1, '\0');
  for (const unsigned shift : {24U, 16U, 8U, 0U})
    prefix += static_cast<char>(size >> shift);
  return prefix;
}

void grpc_response::add_header(std::string_view name, std::string_view value) {
  if (name == ":status")
    http_status_ = value.substr(0, 3);
  else if (name == "grpc-status")
    grpc_status_ = value.substr(0, 20);
  else if (name == "grpc-message")
    grpc_message_ = decoded_grpc_message(value.substr(0, 3'000));
  else if (name == "grpc-encoding")
    encoding_ = value.substr(0, 20);
}

grpc_answer grpc_response::to_answer(std::size_t bytes_max) && {
  const auto too_long = [bytes_max] {
    return grpc_answer{grpc_result::failed, "the answer has more than "
                                              + std::to_string(bytes_max)
                                              + " bytes"};
  };
  if (!http_status_.empty() && http_status_ != "200")
    return {meaning_of_grpc_http_status(http_status_),
            "the answer has HTTP status " + http_status_};
  if (body.size() > grpc_prefix_bytes + bytes_max)
    return too_long();
  if (grpc_status_.empty())
    return {grpc_result::unavailable, "the call has ended without a status"};
  if (grpc_status_ != "0")
    return {meaning_of_grpc_status(grpc_status_, grpc_message_),
            "the answer has gRPC status " + cited(grpc_status_), grpc_message_};
  const bool is_compressed = body.starts_with('\1');
  if (is_compressed)
    body.front() = '\0';
  if (body.size() < grpc_prefix_bytes
      || !body.starts_with(grpc_prefix(body.size() - grpc_prefix_bytes)))
    return {grpc_result::failed, "the answer is not one gRPC message"};
  body.erase(0, grpc_prefix_bytes);
  if (!is_compressed)
    return {grpc_result::message, std::move(body)};
  if (encoding_ != "gzip" && encoding_ != "deflate")
    return {grpc_result::failed, "the answer is compressed with "
                                   + cited(encoding_)
                                   + "; use gzip, deflate or no compression"};
  auto plain = inflated_grpc_message(body, bytes_max);
  if (!plain)
    return {grpc_result::failed, "the compressed answer is damaged"};
  if (plain->size() > bytes_max)
    return too_long();
  return {grpc_result::message, std::move(*plain)};
}

} // namespace troupe::net::drivers
