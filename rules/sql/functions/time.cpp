// Timestamps and dates.

#include "rules/sql/functions/calendar.hpp"
#include "rules/sql/functions/call.hpp"

namespace troupe::rules::sql {

namespace {

constexpr std::string_view time_units =
  "second, millisecond, microsecond, nanosecond";

struct time_unit {
  std::int64_t per_second;
  std::string_view fraction_format;

  instant instant_at(std::int64_t timestamp) const {
    const auto borrow = timestamp % per_second < 0 ? 1 : 0;
    const std::chrono::seconds seconds{timestamp / per_second - borrow};
    const auto rest = timestamp % per_second + borrow * per_second;
    return {std::chrono::sys_seconds{seconds}, rest * tick()};
  }

  value timestamp_of(instant at) const {
    std::int64_t timestamp = 0;
    if (__builtin_mul_overflow(at.second.time_since_epoch().count(), per_second,
                               &timestamp)
        || __builtin_add_overflow(timestamp, at.fraction / tick(), &timestamp))
      fail_overflow();
    return value::integer(timestamp);
  }

  std::chrono::nanoseconds tick() const {
    return std::chrono::nanoseconds{std::nano::den / per_second};
  }
};

time_unit unit_in(const call& in, std::size_t i,
                  std::string_view if_left_out = "second") {
  const auto name = in.text_or(i, if_left_out);
  if (name == "millisecond")
    return {std::milli::den, ".%3N"};
  if (name == "microsecond")
    return {std::micro::den, ".%6N"};
  if (name == "nanosecond")
    return {std::nano::den, ".%N"};
  return {1, ""};
}

instant present(const call& in) {
  const auto now = in.world().now();
  const auto second = std::chrono::floor<std::chrono::seconds>(now);
  return {second, now - second};
}

std::chrono::seconds offset_in(const call& in, std::size_t i, instant at) {
  constexpr std::int64_t offset_max = 24 * 3600 - 1;
  if (in[i].is_integer())
    return std::chrono::seconds{in.integer_in(i, -offset_max, offset_max)};
  return in.text(i) == "local" ? in.world().local_offset(at.second)
                               : parse_offset(in.text(i));
}

/// @tparam ArityMin  from which on the call has a time zone.
template <std::size_t Index, std::size_t ArityMin>
bool prepare_zone(expression& site) {
  const auto& zone = site.operands[Index];
  if (site.operands.size() >= ArityMin && zone.is_constant_text()
      && zone.constant.as_text() != "local")
    parse_offset(zone.constant.as_text());
  return false;
}

value local_rfc3339(const call& in, instant at, time_unit unit) {
  const auto format =
    "%Y-%m-%dT%H:%M:%S" + std::string{unit.fraction_format} + "%:z";
  return in.result(write_date(format, at, in.world().local_offset(at.second)));
}

value now_timestamp(const call& in) {
  return unit_in(in, 0).timestamp_of(present(in));
}

value now_rfc3339(const call& in) {
  return local_rfc3339(in, present(in), unit_in(in, 0));
}

value unix_ts_to_rfc3339(const call& in) {
  const auto unit = unit_in(in, 1);
  return local_rfc3339(in, unit.instant_at(in.integer(0)), unit);
}

value rfc3339_to_unix_ts(const call& in) {
  return unit_in(in, 1).timestamp_of(parse_rfc3339(in.text(0)));
}

value format_date(const call& in) {
  const auto unit = unit_in(in, 0);
  const auto at = unit.instant_at(
    in.size() == 4 ? in.integer(3) : now_timestamp(in).as_integer());
  return in.result(write_date(in.text(2), at, offset_in(in, 1, at)));
}

value date_to_unix_ts(const call& in) {
  const auto format = in.text(in.size() - 2);
  const auto text = in.text(in.size() - 1);
  auto at = parse_date(format, text, {});
  // Twice, since the local offset depends on the instant that is looked for.
  for (int round = 0; in.size() == 4 && round < 2; ++round)
    at = parse_date(format, text, offset_in(in, 1, at));
  return unit_in(in, 0).timestamp_of(at);
}

value offset_seconds(const call& in) {
  return value::integer(offset_in(in, 0, present(in)).count());
}

value mongo_date(const call& in) {
  const auto at = in.size() == 0
                    ? present(in)
                    : unit_in(in, 1, "millisecond").instant_at(in.integer(0));
  return in.result(write_date("ISODate(%Y-%m-%dT%H:%M:%S.%3NZ)", at, {}));
}

constexpr function time_table[] = {
  {"now_timestamp", 0, 1, now_timestamp, {time_units}},
  {"now_rfc3339", 0, 1, now_rfc3339, {time_units}},
  {"unix_ts_to_rfc3339", 1, 2, unix_ts_to_rfc3339, {"", time_units}},
  {"rfc3339_to_unix_ts", 1, 2, rfc3339_to_unix_ts, {"", time_units}},
  {"format_date", 3, 4, format_date, {time_units}, prepare_zone<1, 3>},
  {"date_to_unix_ts", 3, 4, date_to_unix_ts, {time_units}, prepare_zone<1, 4>},
  {"timezone_to_offset_seconds", 1, 1, offset_seconds, {}, prepare_zone<0, 1>},
  {"timezone_to_second", 1, 1, offset_seconds, {}, prepare_zone<0, 1>},
  {"mongo_date", 0, 2, mongo_date, {"", time_units}},
};

} // namespace

function_family time_functions() { return time_table; }

} // namespace troupe::rules::sql
