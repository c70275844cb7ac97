#include "rules/connectors/kafka/wire/record_batch.hpp"

#include "rules/connectors/kafka/kafka_action.hpp"
#include "rules/connectors/kafka/wire/codec.hpp"

#include <boost/crc.hpp>

#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

namespace troupe::rules::connectors::kafka {
namespace {

constexpr std::size_t batch_header_size = 61;
constexpr std::size_t record_length_size_max = 5;
constexpr int transactional_flag = 0x10;

using crc32c = boost::crc_optimal<32, 0x1EDC6F41, ~0U, ~0U, true, true>;

/// @returns the size of the result, or SIZE_MAX.
std::size_t gzip_into(std::string& out, std::string& plain) {
  constexpr int window_with_gzip_header = 15 + 16;
  z_stream state{};
  if (deflateInit2(&state, Z_DEFAULT_COMPRESSION, Z_DEFLATED,
                   window_with_gzip_header, 8, Z_DEFAULT_STRATEGY)
      != Z_OK)
    return SIZE_MAX;
  state.next_in = reinterpret_cast<Bytef*>(plain.data());
  state.avail_in = static_cast<uInt>(plain.size());
  state.next_out = reinterpret_cast<Bytef*>(out.data());
  state.avail_out = static_cast<uInt>(out.size());
  const auto size =
    deflate(&state, Z_FINISH) == Z_STREAM_END ? state.total_out : SIZE_MAX;
  deflateEnd(&state);
  return size;
}

std::string compressed(std::string plain, compression codec) {
  if (codec == compression::none)
    return plain;
  // Snappy has the greatest bound of the four.
  std::string out(snappy_max_compressed_length(plain.size()) + 128, '\0');
  auto size = out.size();
  if (codec == compression::gzip) {
    size = gzip_into(out, plain);
  } else if (codec == compression::lz4) {
    LZ4F_preferences_t form{};
    form.frameInfo.blockMode = LZ4F_blockIndependent; // Kafka reads no others.
    size =
      LZ4F_compressFrame(out.data(), size, plain.data(), plain.size(), &form);
  } else if (codec == compression::zstd) {
    size = ZSTD_compress(out.data(), size, plain.data(), plain.size(),
                         ZSTD_CLEVEL_DEFAULT);
  } else if (snappy_compress(plain.data(), plain.size(), out.data(), &size)
             != SNAPPY_OK) {
    size = SIZE_MAX;
  }
  if (size > out.size()) // The error codes of LZ4 and Zstandard are that large.
    throw unavailable("there is no memory to compress a batch");
  out.resize(size);
  return out;
}

std::int64_t time_of(const record& one) {
  return std::stoll(*one.parts[kafka_action::timestamp]);
}

void append_content(encoder& out, const record& one, std::string_view sink) {
  const auto add = [&](std::string_view text) {
    out.zigzag(std::ssize(text)).raw(text);
  };
  if (const auto& key = one.parts[kafka_action::key])
    add(*key);
  else
    out.zigzag(-1);
  add(*one.parts[kafka_action::value]);
  const auto id = record_id(sink, one.at);
  const auto headers = std::span{one.parts}.subspan(kafka_action::headers);
  out.zigzag(std::ssize(headers) / 2 + (id.empty() ? 0 : 1));
  if (!id.empty()) {
    add(record_id_name);
    add(id);
  }
  for (const auto& text : headers)
    add(*text);
}

} // namespace

record_batch encode_batch(std::span<const record* const> records,
                          const batch_options& options) {
  const auto first_ms = time_of(*records.front());
  auto latest_ms = first_ms;
  std::int64_t count = 0;
  encoder all;
  encoder next;
  for (const auto* one : records) {
    const auto time_ms = time_of(*one);
    next.clear();
    next.int8(0).zigzag(time_ms - first_ms).zigzag(count);
    append_content(next, *one, options.sink);
    const auto size = batch_header_size + all.bytes().size()
                      + record_length_size_max + next.bytes().size();
    if (count != 0 && size > options.bytes_max)
      break;
    all.zigzag(std::ssize(next.bytes())).raw(next.bytes());
    latest_ms = std::max(latest_ms, time_ms);
    ++count;
  }
  encoder summed;
  summed.int16(static_cast<int>(options.codec)
               + (options.is_transactional ? transactional_flag : 0));
  summed.int32(count - 1).int64(first_ms).int64(latest_ms);
  summed.int64(options.writer.number).int16(options.writer.epoch);
  summed.int32(options.first_sequence).int32(count);
  summed.raw(compressed(all.bytes(), options.codec));
  crc32c sum;
  sum.process_bytes(summed.bytes().data(), summed.bytes().size());
  // The offset, the length of the rest, the leader's epoch and the version.
  encoder head;
  head.int64(0).int32(std::ssize(summed.bytes()) + 9).int32(-1).int8(2);
  head.int32(static_cast<std::uint32_t>(sum.checksum()));
  return {head.bytes() + summed.bytes(), static_cast<std::size_t>(count),
          batch_header_size + all.bytes().size()};
}

} // namespace troupe::rules::connectors::kafka
