#include "base/compression.hpp"

#include <zstd.h>

namespace troupe::base {

std::string compress(std::string_view plain) {
  if (plain.size() > uncompressed_bytes_max)
    return {};
  std::string frame(plain.size(), '\0');
  const auto size =
    ZSTD_compress(frame.data(), frame.size(), plain.data(), plain.size(), 1);
  frame.resize(size < plain.size() ? size : 0); // Error codes are large.
  return frame;
}

std::optional<std::string> decompress(std::string_view frame) {
  const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > uncompressed_bytes_max) // So are the codes for no known size.
    return std::nullopt;
  std::string plain(size, '\0');
  if (ZSTD_decompress(plain.data(), size, frame.data(), frame.size()) != size)
    return std::nullopt;
  return plain;
}

} // namespace troupe::base
