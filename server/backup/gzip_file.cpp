#include "server/backup/gzip_file.hpp"

#include <algorithm>
#include <new>
#include <utility>

namespace troupe::server {

namespace {

/// Adding 16 selects the gzip format.
constexpr int gzip_window_bits = MAX_WBITS + 16;
constexpr std::size_t gzip_part_size = std::size_t{256} << 10;

void set_input(z_stream& stream, std::string_view bytes) {
  // zlib does not change its input.
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
}

void set_output(z_stream& stream, char* bytes, std::size_t size) {
  stream.next_out = reinterpret_cast<Bytef*>(bytes);
  stream.avail_out = static_cast<uInt>(size);
}

} // namespace

gzip_writer::gzip_writer(storage::file_writer file)
  : file_(std::move(file)),
    buffer_(gzip_part_size, '\0') {
  constexpr int memory_level = 8; // zlib's default
  // The macro `deflateInit2` has a cast that the compiler warns of.
  if (::deflateInit2_(&stream_, Z_BEST_SPEED, Z_DEFLATED, gzip_window_bits,
                      memory_level, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                      static_cast<int>(sizeof stream_))
      != Z_OK)
    throw std::bad_alloc{};
}

gzip_writer::~gzip_writer() { ::deflateEnd(&stream_); }

base::result<void> gzip_writer::write(std::string_view bytes, bool is_last) {
  set_input(stream_, bytes);
  do {
    set_output(stream_, buffer_.data(), buffer_.size());
    if (::deflate(&stream_, is_last ? Z_FINISH : Z_NO_FLUSH) == Z_STREAM_ERROR)
      return base::error{base::error_kind::internal, "zlib failed to compress"};
    if (auto written =
          file_.write({buffer_.data(), buffer_.size() - stream_.avail_out});
        !written)
      return written;
  } while (stream_.avail_out == 0);
  return is_last ? file_.sync() : base::result<void>{};
}

gzip_reader::gzip_reader(storage::file_reader file) : file_(std::move(file)) {
  if (::inflateInit2_(&stream_, gzip_window_bits, ZLIB_VERSION,
                      static_cast<int>(sizeof stream_))
      != Z_OK)
    throw std::bad_alloc{};
}

gzip_reader::~gzip_reader() { ::inflateEnd(&stream_); }

bool gzip_reader::read(std::string& into, std::size_t size) {
  // In parts, so that a wrong size does not allocate gigabytes.
  for (into.clear(); into.size() < size && status_ == Z_OK;) {
    if (stream_.avail_in == 0) {
      const auto bytes = file_.read();
      if (!bytes) {
        status_ = Z_ERRNO;
        break;
      }
      set_input(stream_, *bytes); // No input and no progress is Z_BUF_ERROR.
    }
    const auto before = into.size();
    into.resize(before + std::min(size - before, gzip_part_size));
    set_output(stream_, into.data() + before, into.size() - before);
    status_ = ::inflate(&stream_, Z_NO_FLUSH);
    into.resize(into.size() - stream_.avail_out);
  }
  return into.size() == size;
}

} // namespace troupe::server
