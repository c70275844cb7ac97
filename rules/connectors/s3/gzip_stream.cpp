#include "rules/connectors/s3/gzip_stream.hpp"

#include <array>
#include <cassert>
#include <new>
#include <zlib.h>

namespace troupe::rules::connectors {

gzip_stream::gzip_stream() : stream_(std::make_unique<z_stream>()) {
  constexpr int level = 4;
  constexpr int window_bits = MAX_WBITS + 16; // 16 selects the gzip format.
  constexpr int memory_level = 8;             // zlib's default
  // The macro `deflateInit2` has a cast that the compiler warns of.
  if (::deflateInit2_(stream_.get(), level, Z_DEFLATED, window_bits,
                      memory_level, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                      static_cast<int>(sizeof(z_stream)))
      != Z_OK)
    throw std::bad_alloc{};
}

gzip_stream::~gzip_stream() { ::deflateEnd(stream_.get()); }

void gzip_stream::write(std::string_view bytes, bool is_last) {
  // zlib does not change its input.
  stream_->next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream_->avail_in = static_cast<uInt>(bytes.size());
  std::array<char, 16'384> buffer;
  do {
    stream_->next_out = reinterpret_cast<Bytef*>(buffer.data());
    stream_->avail_out = static_cast<uInt>(buffer.size());
    [[maybe_unused]] const auto status =
      ::deflate(stream_.get(), is_last ? Z_FINISH : Z_NO_FLUSH);
    assert(status != Z_STREAM_ERROR);
    output_.append(buffer.data(), buffer.size() - stream_->avail_out);
  } while (stream_->avail_out == 0);
}

} // namespace troupe::rules::connectors
