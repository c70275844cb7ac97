#pragma once
// InfluxDB's line protocol with placeholders, which EMQX calls `write_syntax`.

#include "rules/connectors/record.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {

/// When the message was received, in nanoseconds. Those within its millisecond
/// come from its position: a repeat overwrites its own point and no other.
std::int64_t point_time_ns(const position& at);

/// Lines of `measurement[,tag=value…] field=value[,…] [time]`.
class line_template {
public:
  /// @param unit_ns  of the times that lines name.
  /// @throws bad_setting
  line_template(std::string_view source, std::int64_t unit_ns);
  ~line_template();

  /// Lines with their times in nanoseconds. Tags and fields without a value are
  /// left out, and so are lines without fields.
  /// @throws unfit_output  none is left, or the protocol cannot write a value.
  std::string render(sql::value output, sql::arena& memory,
                     const position& at) const;

private:
  struct line;
  std::vector<line> lines_;
  std::int64_t unit_ns_;
};

} // namespace troupe::rules::connectors
