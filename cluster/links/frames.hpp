#pragma once
// The frames of `link.capnp` as bytes. Internal to cluster/links/.

#include "cluster/links/hello.hpp"
#include "protocol/types.hpp"

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <variant>
#include <vector>

namespace troupe::cluster::links {

using protocol::bytes_view;

/// Bytes that are no frame; the text says why.
class frame_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

struct welcome {};
struct part {
  std::uint16_t channel = 0;
  std::uint64_t left = 0; ///< bytes of the message behind this part
  bytes_view bytes;       ///< borrowed from the frame
};
/// A run of a message in a `message_history`.
struct earlier_bytes {
  bool is_sent = false; ///< by the end that refers to it
  std::uint64_t number = 0;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
};
/// A `part` whose bytes the receiver has.
struct reference {
  std::uint16_t channel = 0;
  std::uint64_t left = 0;
  earlier_bytes source;
};
/// Counts the messages to which the sender no longer refers.
struct retired {
  std::uint64_t sent = 0;
  std::uint64_t received = 0;
};
struct credit {
  std::uint64_t total = 0;
};
struct ping {
  std::uint64_t number = 0;
};
struct pong {
  std::uint64_t number = 0;
};
/// `std::monostate` is a frame of a later version, to be passed over.
using frame = std::variant<std::monostate, hello, welcome, part, credit, ping,
                           pong, ending, reference, retired>;

inline constexpr std::size_t frame_header = 8; ///< bytes

/// Bytes of the frame that `in` begins with, header included.
/// @returns std::nullopt  `in` is shorter than a header.
/// @throws frame_error  it is no header.
std::optional<std::size_t> frame_size(bytes_view in);

/// @param in  one whole frame, its address a multiple of 8.
/// @throws frame_error
frame read_frame(bytes_view in);

/// Appends a frame to `to`, which has nothing but whole frames.
void write_frame(std::vector<std::uint8_t>& to, const frame& x);

} // namespace troupe::cluster::links
