#include "rules/connectors/s3/s3_action.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "base/utf8.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/sql/json.hpp"

#include <utility>

namespace troupe::rules::connectors {
namespace {

/// Replaces each text that is not UTF-8 with `{"base64": TEXT}`.
sql::value with_bytes_in_base64(sql::value given, sql::arena& memory) {
  if (given.is_text() && !base::is_utf8(given.as_text()))
    return sql::make_map(
      memory, {{"base64", sql::make_text(
                            memory, base::to_base64(given.as_text(),
                                                    base::base64::padded))}});
  if (given.is_array()) {
    sql::array_builder items{memory, given.size()};
    for (const auto item : given.as_array())
      items.add(with_bytes_in_base64(item, memory));
    return items.finish();
  }
  if (!given.is_map())
    return given;
  sql::map_builder members{memory, given.size()};
  for (const auto& member : given.as_map())
    members.put(member.key, with_bytes_in_base64(member.value, memory));
  return members.finish();
}

std::string object_headers_of(const boost::json::object& parameters) {
  std::string lines;
  for (const auto& [name, text] : map_of(parameters, "headers")) {
    if (!base::lower_case(name).starts_with("x-") || !is_word(name, "-_")
        || has_control(text))
      throw bad_setting{"parameters.headers: " + cited(name)
                        + " must be a header such as x-amz-storage-class, "
                          "with a value of one line"};
    lines += name + ": " + text + '\n';
  }
  return lines;
}

} // namespace

s3_action::s3_action(s3_options storage, const boost::json::object& parameters)
  : bucket(text_of(parameters, "bucket")),
    names(text_of(parameters, "key"), text_of(parameters, "action"),
          duration_of(parameters, "aggregation.time_interval")),
    messages_max(static_cast<std::uint64_t>(
      integer_of(parameters, "aggregation.max_records"))),
    bytes_max(static_cast<std::uint64_t>(
      integer_of(parameters, "aggregation.max_bytes"))),
    storage_(std::move(storage)) {
  if (!is_word(bucket, "-_.") || bucket.starts_with('.'))
    throw bad_setting{"parameters.bucket: must be the name of a bucket, "
                      "without s3://, folders and placeholders"};
  storage_.object_headers = object_headers_of(parameters);
}

void s3_action::render(const sql::value& output, sql::arena& memory,
                       record& to) const {
  auto line = sql::to_json(output);
  // JSON has U+FFFD for a byte that is not UTF-8, but an archive loses none.
  if (line.contains("\uFFFD"))
    line = sql::to_json(with_bytes_in_base64(output, memory));
  line += '\n';
  to.parts.emplace_back(std::move(line));
}

s3_client s3_action::client_for(std::string name, std::stop_token stop) const {
  return {storage_, std::move(name), std::move(stop)};
}

} // namespace troupe::rules::connectors
