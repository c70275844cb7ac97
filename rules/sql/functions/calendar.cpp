#include "rules/sql/functions/calendar.hpp"

#include "rules/sql/budget.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

namespace chrono = std::chrono;

struct civil_time {
  int year = 1970;
  int month = 1;
  int day = 1;
  int hour = 0;
  int minute = 0;
  int second = 0;
  int nanosecond = 0;
  int offset = 0; ///< seconds
};

struct date_field {
  std::string_view spelling;
  int civil_time::*part;
  std::size_t digits;
};

constexpr std::size_t fraction_digits = 9;

constexpr date_field date_fields[] = {
  {"%Y", &civil_time::year, 4},        {"%m", &civil_time::month, 2},
  {"%d", &civil_time::day, 2},         {"%H", &civil_time::hour, 2},
  {"%M", &civil_time::minute, 2},      {"%S", &civil_time::second, 2},
  {"%N", &civil_time::nanosecond, 9},  {"%6N", &civil_time::nanosecond, 6},
  {"%3N", &civil_time::nanosecond, 3}, {"%z", &civil_time::offset, 4},
  {"%:z", &civil_time::offset, 4},     {"%::z", &civil_time::offset, 6},
};

/// Calls `on_field(date_field)` or `on_literal(char)` for each piece.
template <class OnField, class OnLiteral>
void visit_format(std::string_view format, OnField on_field,
                  OnLiteral on_literal) {
  while (!format.empty()) {
    const auto* field = std::find_if(
      std::begin(date_fields), std::end(date_fields), [&](const date_field& x) {
        return format[0] == '%' && format.starts_with(x.spelling);
      });
    const bool is_field = field != std::end(date_fields);
    if (is_field)
      on_field(*field);
    else
      on_literal(format[0]);
    format.remove_prefix(is_field ? field->spelling.size() : 1);
  }
}

civil_time civil_of(instant at, chrono::seconds offset) {
  constexpr chrono::sys_days first{chrono::year{0} / 1 / 1};
  constexpr chrono::sys_days end{chrono::year{10000} / 1 / 1};
  if (at.second < first - offset || at.second >= end - offset)
    fail("the time is not in the years 0 to 9999; name its unit, such as "
         "'millisecond'");
  const auto midnight = chrono::floor<chrono::days>(at.second + offset);
  const chrono::year_month_day date{midnight};
  const auto seconds =
    static_cast<int>((at.second + offset - midnight).count());
  return {int{date.year()},
          static_cast<int>(unsigned{date.month()}),
          static_cast<int>(unsigned{date.day()}),
          seconds / 3600,
          seconds / 60 % 60,
          seconds % 60,
          static_cast<int>(at.fraction.count()),
          static_cast<int>(offset.count())};
}

instant instant_of(const civil_time& x) {
  const auto date = chrono::year{x.year} / x.month / x.day;
  if (!date.ok() || x.hour > 23 || x.minute > 59 || x.second > 60)
    fail("there is no such date or time of day");
  const chrono::seconds since_midnight{x.hour * 3600 + x.minute * 60 + x.second
                                       - x.offset};
  return {chrono::sys_days{date} + since_midnight,
          chrono::nanoseconds{x.nanosecond}};
}

std::string with_zeros(int number, std::size_t digits) {
  auto text = std::to_string(number);
  return text.insert(0, digits - std::min(digits, text.size()), '0');
}

std::string write_field(const date_field& field, const civil_time& time) {
  if (field.part == &civil_time::nanosecond)
    return with_zeros(time.nanosecond, fraction_digits).substr(0, field.digits);
  if (field.part != &civil_time::offset)
    return with_zeros(time.*field.part, field.digits);
  const int seconds = std::abs(time.offset);
  return (time.offset < 0 ? "-" : "+") + with_zeros(seconds / 3600, 2)
         + (field.spelling == "%z" ? "" : ":")
         + with_zeros(seconds / 60 % 60, 2)
         + (field.spelling == "%::z" ? ":" + with_zeros(seconds % 60, 2) : "");
}

class date_reader {
public:
  date_reader(std::string_view text, const char* complaint)
    : rest_{text},
      complaint_{complaint} {}

  void require(bool fits) const {
    if (!fits)
      fail(complaint_);
  }

  void require_end() const { require(rest_.empty()); }

  bool take_one_of(std::string_view wanted) {
    const bool is_next =
      !rest_.empty() && wanted.find(rest_[0]) != std::string_view::npos;
    rest_.remove_prefix(is_next ? 1 : 0);
    return is_next;
  }

  /// Digits beyond nanoseconds are dropped.
  int read_fraction() {
    require(has_digit());
    int nanoseconds = 0;
    for (int worth = 100'000'000; has_digit(); worth /= 10)
      nanoseconds += worth * read_number(1);
    return nanoseconds;
  }

  int read_offset() {
    if (take_one_of("Zz"))
      return 0;
    const int sign = rest_.starts_with('-') ? -1 : 1;
    require(take_one_of("+-"));
    const int hours = read_number(2);
    const int minutes = take_one_of(":") || has_digit() ? read_number(2) : 0;
    const int seconds = take_one_of(":") || has_digit() ? read_number(2) : 0;
    require(hours < 24 && minutes < 60 && seconds < 60);
    return sign * (hours * 3600 + minutes * 60 + seconds);
  }

  void read(std::string_view format, civil_time& into) {
    visit_format(
      format, [&](const date_field& field) { read_field(field, into); },
      [&](char literal) {
        require(take_one_of({&literal, 1}));
      });
  }

private:
  bool has_digit() const {
    return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9';
  }

  int read_number(std::size_t digits_max) {
    require(has_digit());
    int number = 0;
    for (; digits_max > 0 && has_digit(); --digits_max) {
      number = 10 * number + rest_[0] - '0';
      rest_.remove_prefix(1);
    }
    return number;
  }

  void read_field(const date_field& field, civil_time& into) {
    if (field.part == &civil_time::nanosecond)
      into.nanosecond = read_fraction();
    else if (field.part != &civil_time::offset)
      into.*field.part = read_number(field.digits);
    else if (!rest_.empty())
      into.offset = read_offset();
  }

  std::string_view rest_;
  const char* complaint_;
};

} // namespace

chrono::seconds parse_offset(std::string_view text) {
  date_reader reader{
    text,
    "write the time zone as '+08:00', 'Z', 'local' or a number of seconds"};
  const chrono::seconds offset{reader.read_offset()};
  reader.require_end();
  return offset;
}

std::string write_date(std::string_view format, instant at,
                       chrono::seconds offset) {
  const auto time = civil_of(at, offset);
  std::string out;
  const auto on_field = [&](const date_field& field) {
    out += write_field(field, time);
    check_text_size(out.size());
  };
  visit_format(format, on_field, [&](char literal) { out += literal; });
  return out;
}

instant parse_date(std::string_view format, std::string_view text,
                   chrono::seconds offset) {
  date_reader reader{text, "the date does not fit the format"};
  civil_time time{.offset = static_cast<int>(offset.count())};
  reader.read(format, time);
  reader.require_end();
  return instant_of(time);
}

instant parse_rfc3339(std::string_view text) {
  date_reader reader{text,
                     "the date is not written like 2024-02-23T15:56:30+08:00"};
  civil_time time;
  reader.read("%Y-%m-%d", time);
  reader.require(reader.take_one_of("Tt "));
  reader.read("%H:%M:%S", time);
  if (reader.take_one_of("."))
    time.nanosecond = reader.read_fraction();
  time.offset = reader.read_offset();
  reader.require_end();
  return instant_of(time);
}

} // namespace troupe::rules::sql
