#include "actors/streams/stream_cursor.hpp"

#include "base/secrets.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::actors {

std::string encode_stream_cursor(const stream_cursor& cursor) {
  // With this first byte, the text never looks like a command's option.
  auto bytes = storage::key_of(static_cast<std::uint8_t>(cursor.has_gap),
                               cursor.stream, cursor.start);
  for (const auto position : cursor.positions)
    storage::put(bytes, position);
  auto text = base::to_base64(bytes, base::base64::unpadded);
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  return text;
}

std::optional<stream_cursor> decode_stream_cursor(std::string_view text,
                                                  std::size_t shards) {
  constexpr std::size_t word = sizeof(std::uint64_t);
  constexpr std::size_t header = 2 * word + 1;
  std::string standard{text};
  std::replace(standard.begin(), standard.end(), '-', '+');
  std::replace(standard.begin(), standard.end(), '_', '/');
  const auto bytes = base::from_base64(standard, base::base64::unpadded);
  if (!bytes || bytes->size() != header + shards * word)
    return std::nullopt;
  stream_cursor cursor{storage::get<std::uint64_t>(*bytes, 1),
                       storage::get<std::uint64_t>(*bytes, 1 + word),
                       bytes->front() != 0};
  cursor.positions.reserve(shards);
  for (auto at = header; at < bytes->size(); at += word)
    cursor.positions.push_back(storage::get<std::uint64_t>(*bytes, at));
  return cursor;
}

std::optional<stream_filter> parse_stream_filter(std::string_view text) {
  if (!text.starts_with(stream_filters))
    return std::nullopt;
  text.remove_prefix(stream_filters.size());
  const auto slash = text.find('/');
  const stream_filter parts{text.substr(0, slash),
                            slash == std::string_view::npos
                              ? std::string_view{"#"}
                              : text.substr(slash + 1)};
  if (parts.name.empty() || parts.filter.empty())
    return std::nullopt;
  return parts;
}

std::optional<std::uint64_t> parse_stream_offset(std::string_view text) {
  // The years 2001 to 2286. Other numbers are meant in another unit.
  constexpr std::uint64_t least_us = 1'000'000'000'000'000;
  constexpr std::uint64_t most_us = 10 * least_us - 1;
  if (text == "earliest")
    return stream_earliest;
  if (text == "latest")
    return stream_latest;
  std::uint64_t time = 0;
  const auto* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, time);
  if (read.ec != std::errc{} || read.ptr != end || time > most_us
      || (time != stream_earliest && time < least_us))
    return std::nullopt;
  return time;
}

} // namespace troupe::actors
