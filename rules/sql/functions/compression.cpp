// DEFLATE, bare and in its two wrappers.

#include "rules/sql/functions/call.hpp"

#include <zlib.h>

namespace troupe::rules::sql {

namespace {

/// zlib's `windowBits`, which also choose the wrapper.
enum wrapper {
  bare = -MAX_WBITS,
  zlib_wrapper = MAX_WBITS,
  gzip_wrapper = MAX_WBITS + 16
};

using stream_end = std::unique_ptr<z_stream, int (*)(z_stream*)>;

/// Runs the first argument through `step`, which is `deflate` or `inflate`.
value pump(const call& in, z_stream& stream, int (*step)(z_stream*, int)) {
  stream.next_in = bytes_of(in.text(0));
  stream.avail_in = in.text(0).size();
  std::string out;
  for (int status = Z_OK; status != Z_STREAM_END;) {
    char chunk[16384];
    stream.next_out = reinterpret_cast<Bytef*>(chunk);
    stream.avail_out = sizeof chunk;
    status = step(&stream, Z_FINISH);
    const bool wants_room =
      (status == Z_OK || status == Z_BUF_ERROR) && stream.avail_out == 0;
    if (status != Z_STREAM_END && !wants_room)
      fail("the data is damaged, cut short, or compressed in another format");
    append_bounded(out, {chunk, sizeof chunk - stream.avail_out});
    in.limits().note_input(out.size());
    in.limits().spend(sizeof chunk);
  }
  return in.result(out);
}

template <wrapper Wrapper>
value compressed(const call& in) {
  constexpr int usual_memory_level = 8;
  z_stream stream{};
  if (deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, Wrapper,
                   usual_memory_level, Z_DEFAULT_STRATEGY)
      != Z_OK)
    throw std::bad_alloc{};
  const stream_end end{&stream, deflateEnd};
  return pump(in, stream, deflate);
}

template <wrapper Wrapper>
value uncompressed(const call& in) {
  z_stream stream{};
  if (inflateInit2(&stream, Wrapper) != Z_OK)
    throw std::bad_alloc{};
  const stream_end end{&stream, inflateEnd};
  return pump(in, stream, inflate);
}

constexpr function compression_table[] = {
  {"zip", 1, 1, compressed<bare>},
  {"unzip", 1, 1, uncompressed<bare>},
  {"gzip", 1, 1, compressed<gzip_wrapper>},
  {"gunzip", 1, 1, uncompressed<gzip_wrapper>},
  {"zip_compress", 1, 1, compressed<zlib_wrapper>},
  {"zip_uncompress", 1, 1, uncompressed<zlib_wrapper>},
};

} // namespace

function_family compression_functions() { return compression_table; }

} // namespace troupe::rules::sql
