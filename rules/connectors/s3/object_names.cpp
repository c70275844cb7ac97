#include "rules/connectors/s3/object_names.hpp"

#include "net/drivers/url.hpp"
#include "net/number_text.hpp"
#include "rules/connectors/rendering.hpp"

#include <algorithm>
#include <cassert>
#include <format>
#include <utility>

namespace troupe::rules::connectors {
namespace {

constexpr std::string_view object_suffix = ".jsonl.gz";
constexpr std::int64_t day_ms = 86'400'000;
/// S3 allows 1,024 bytes for the folder and the name together.
constexpr std::size_t folder_size_max = 800;

std::chrono::sys_seconds utc_of(std::int64_t unix_ms) {
  return std::chrono::sys_seconds{std::chrono::seconds{unix_ms / 1'000}};
}

} // namespace

object_names::object_names(std::string folder, std::string action,
                           std::chrono::milliseconds interval)
  : action_(std::move(action)),
    interval_ms_(interval.count()) {
  assert(interval_ms_ > 0 && interval_ms_ <= day_ms);
  if (!folder.empty() && !folder.ends_with('/'))
    folder += '/';
  // The date keeps the listing of a folder short.
  if (!folder.contains("${date"))
    folder += "${date}/";
  folder_ = parse_template(folder, "parameters.key");
  if (const auto example = '/' + folder_of(0);
      example.size() > folder_size_max || example.contains("//")
      || has_control(example) || has_dot_segment(example))
    throw bad_setting{
      "parameters.key: must be a path such as archive/${date}, of at most 800 "
      "bytes, without a leading slash, control characters, . and .."};
}

object_names::period object_names::period_of(std::int64_t timestamp_ms) const {
  const auto of_day_ms = timestamp_ms % day_ms;
  const auto start_ms = timestamp_ms - of_day_ms % interval_ms_;
  return {start_ms,
          std::min(start_ms + interval_ms_, timestamp_ms - of_day_ms + day_ms)};
}

std::string object_names::text_for(const std::string& placeholder,
                                   period when) const {
  if (placeholder == "action")
    return action_;
  if (placeholder == "date")
    return std::format("{:%F}", utc_of(when.start_ms));
  if (placeholder == "hour")
    return std::format("{:%H}", utc_of(when.start_ms));
  for (const auto& [name, unix_ms] :
       {std::pair{std::string{"datetime."}, when.start_ms},
        std::pair{std::string{"datetime_until."}, when.end_ms}}) {
    if (placeholder == name + "rfc3339utc")
      return std::format("{:%FT%T}Z", utc_of(unix_ms));
    if (placeholder == name + "unix")
      return std::to_string(unix_ms / 1'000);
  }
  throw bad_setting{
    "parameters.key: the placeholder " + cited(placeholder)
    + " is unknown; a folder can have ${action}, ${date}, ${hour}, "
      "${datetime.rfc3339utc}, ${datetime.unix}, and the last two with "
      "datetime_until. The broker adds the name of each object"};
}

std::string object_names::folder_of(std::int64_t timestamp_ms) const {
  std::string folder;
  for (const auto& piece : folder_.pieces())
    folder += piece.is_placeholder
                ? text_for(piece.text, period_of(timestamp_ms))
                : piece.text;
  return folder;
}

std::string object_names::prefix_of(std::string_view sink, std::uint16_t shard,
                                    std::int64_t timestamp_ms) const {
  return std::format("{}{}-{}-", folder_of(timestamp_ms), sink, shard);
}

// The time keeps keys apart if a copy of a data directory repeats sequences.
std::string object_names::key_of(std::string_view sink, std::uint16_t shard,
                                 std::int64_t timestamp_ms,
                                 const object_range& range) const {
  return std::format("{}{:020}-{:020}-{}{}{}{}",
                     prefix_of(sink, shard, timestamp_ms), range.first,
                     range.last, timestamp_ms, range.writer.empty() ? "" : "-",
                     range.writer, object_suffix);
}

std::string object_names::key_of(std::string_view sink,
                                 const position& at) const {
  return std::format("{}replayed-{}{}", folder_of(at.timestamp_ms()),
                     record_id(sink, at), object_suffix);
}

std::optional<object_range> object_names::range_in(std::string_view rest) {
  if (!rest.ends_with(object_suffix))
    return std::nullopt;
  rest.remove_suffix(object_suffix.size());
  const auto parts = split(rest, '-');
  object_range range;
  if (parts.size() < 3 || parts.size() > 4
      || !net::read_number(parts[0], range.first)
      || !net::read_number(parts[1], range.last) || range.last < range.first)
    return std::nullopt;
  if (parts.size() == 4)
    range.writer = parts[3];
  return range;
}

} // namespace troupe::rules::connectors
