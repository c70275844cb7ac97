#pragma once
// What the sources of message queues share: the step from a record to a local
// message and to the columns of rules.

#include "rules/connectors/connector.hpp"
#include "rules/sql/text_template.hpp"

namespace troupe::rules::connectors {

/// The parameters that `record_mapping` reads. A type joins them to its own.
inline constexpr auto record_mapping_parameters = std::to_array<setting>({
  {"local.topic", setting::kind::text_template,
   "The MQTT topic for each record, such as cmd/${key}. If it is empty, only "
   "rules receive the records.",
   R"("")"},
  {.name = "local.max_payload_bytes",
   .type = setting::kind::integer,
   .help = "A larger record is not published, and becomes a dead letter.",
   .otherwise = "1048576",
   .least = 1,
   .most = 16'777'216},
});

/// All parts are borrowed, and can have any bytes.
struct queue_record {
  std::string_view topic{};
  /// Tells an operator where to find it: `partition 0, offset 17`.
  std::string_view place{};
  std::int64_t offset = 0;
  std::int64_t written_ms = 0; ///< Unix time; 0: unknown
  std::optional<std::string_view> key{};
  std::string_view value{};
  std::span<const std::pair<std::string_view, std::string_view>> headers{};
  /// The columns that only this type of queue has. Rules see those that
  /// rules/sinks/input/input_kinds.cpp lists.
  std::span<const sql::member> more_columns{};
};

/// Makes a QoS 1 message of each record. Its payload is the value, and its User
/// Properties are the headers that are valid texts. One thread.
class record_mapping {
public:
  /// @param parameters    include `record_mapping_parameters`.
  /// @param more_columns  the names in `queue_record::more_columns`.
  /// @throws bad_setting
  record_mapping(const boost::json::object& parameters,
                 std::initializer_list<std::string_view> more_columns);

  /// A record that is too large or gives no valid topic has a `defect`, so
  /// `source_host::take` stores it as a dead letter.
  arrival map(const queue_record& from);
  /// Thread-safe.
  bool has_local_topic() const { return !local_topic_.pieces().empty(); }

private:
  /// @throws unfit_output, sql::malformed_json, sql::arena_full
  std::string local_topic_of(sql::value columns);

  sql::text_template local_topic_;
  std::size_t payload_bytes_max_;
  sql::arena memory_;
};

} // namespace troupe::rules::connectors
