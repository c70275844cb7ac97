#include "rules/connectors/time_series/line_template.hpp"

#include "base/utf8.hpp"
#include "net/number_text.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/sql/long_numbers.hpp"

#include <atomic>

namespace troupe::rules::connectors {
namespace {

constexpr auto setting_name = "parameters.write_syntax";

/// Takes a `write_syntax` apart, from the front.
class scanner {
public:
  explicit scanner(std::string_view source) : source_{source}, rest_{source} {}

  bool at_end() const { return rest_.empty(); }

  bool take(char wanted) {
    const bool found = rest_.starts_with(wanted);
    rest_.remove_prefix(found ? 1 : 0);
    return found;
  }

  void skip(std::string_view these) {
    rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(these)));
  }

  /// Up to one of `ends` that is neither escaped nor within a placeholder.
  std::string until(std::string_view ends) {
    std::string text;
    while (!at_end() && ends.find(rest_.front()) == std::string_view::npos) {
      std::size_t size = 1;
      if (rest_.starts_with("${")) {
        size = rest_.find('}') + 1;
        demand(size != 0, "} after ${");
      } else if (rest_.front() == '\\'
                 && rest_.find_first_of(",= \"\\", 1) == 1) {
        rest_.remove_prefix(1);
      }
      text += rest_.substr(0, size);
      rest_.remove_prefix(size);
    }
    return text;
  }

  std::string word(const std::string& what) {
    auto text = until(",= \r\n");
    demand(!text.empty(), what);
    return text;
  }

  sql::text_template key(const std::string& of) {
    const auto text = word("the name of a " + of);
    demand(take('='), "= after the name of a " + of);
    return parse_template(text, setting_name);
  }

  void demand(bool found, const std::string& what) const {
    if (!found)
      throw bad_setting{
        std::string{setting_name} + ": "
        + sql::with_place(source_, source_.size() - rest_.size(),
                          "expected " + what)
        + "; a line is measurement,tag=value field=value,field=value time"};
  }

private:
  std::string_view source_;
  std::string_view rest_;
};

/// Names and tags have no escape for a line feed, and none for a backslash,
/// which at their end or before a separator would change where they end.
void append_line_name(std::string& out, std::string_view name,
                      std::string_view separators = ", =") {
  bool fits = !name.empty() && !has_control(name) && base::is_utf8(name)
              && !name.ends_with('\\');
  for (const auto* pair : {"\\,", "\\ ", "\\="})
    fits = fits && name.find(pair) == std::string_view::npos;
  if (!fits)
    throw unfit_output{"the line protocol cannot have " + cited(name)
                       + " as a name or a tag"};
  append_backslashed(out, name, separators);
}

struct tag {
  explicit tag(scanner& in)
    : key{in.key("tag")},
      value{parse_template(in.word("the value of a tag"), setting_name)} {}

  void append_to(std::string& out, sql::value output,
                 sql::arena& memory) const {
    const auto text =
      render_optional(value, "a tag", output, memory).value_or("");
    if (text.empty())
      return;
    append_line_name(out += ',', render_name(key, "a tag", output, memory));
    append_line_name(out += '=', text);
  }

  sql::text_template key;
  sql::text_template value;
};

struct field {
  explicit field(scanner& in) : key{in.key("field")}, quoted{in.take('"')} {
    auto text = quoted ? in.until("\"") : in.word("the value of a field");
    if (quoted) {
      in.demand(in.take('"'), "the closing quote");
    } else if (has_suffix(text)) {
      suffix = text.back();
      text.pop_back();
    }
    value = parse_template(text, setting_name);
  }

  /// `${n}i`, `12u`
  static bool has_suffix(std::string_view text) {
    const auto stem = text.substr(0, text.size() - 1);
    return (text.ends_with('i') || text.ends_with('u')) && !stem.empty()
           && (stem.ends_with('}')
               || stem.find_first_not_of("-0123456789")
                    == std::string_view::npos);
  }

  void append_to(std::string& fields, sql::value output,
                 sql::arena& memory) const {
    const auto x = value_of(value, output, memory);
    if (is_missing(x))
      return;
    append_line_name(fields += fields.empty() ? ' ' : ',',
                     render_name(key, "a field's name", output, memory));
    fields += '=';
    fields += suffix != 0 ? as_integer(x, memory) : by_its_type(x, memory);
  }

  std::string as_integer(sql::value x, sql::arena& memory) const {
    if (suffix == 'u' && is_large_unsigned(number_in(x, memory)))
      return sql::to_text(x) + suffix;
    const auto number = integer_in(x, memory);
    if (!number || (suffix == 'u' && *number < 0))
      throw unfit_output{"the field " + cited(key.source())
                         + " is an integer and cannot be "
                         + cited(sql::to_text(x))};
    return std::to_string(*number) + suffix;
  }

  /// From 2^63 to 2^64 - 1.
  static bool is_large_unsigned(sql::value x) {
    std::uint64_t number = 0;
    return x.is_big_integer() && net::read_number(x.as_text(), number);
  }

  /// The template's own text and the raw payload have no type but the one that
  /// they read as. Every other string is meant to be one.
  bool is_untyped() const {
    return !is_one_placeholder(value)
           || value.pieces().front().path
                == std::vector<sql::text_template::piece::step>{"payload"};
  }

  std::string by_its_type(sql::value x, sql::arena& memory) const {
    auto text = sql::to_text(x);
    if (!quoted && (!x.is_text() || is_untyped())) {
      const auto number = number_in(x, memory);
      if (number.is_integer() && sql::is_rounded_as_double(number))
        throw unfit_output{
          "the field " + cited(key.source()) + " is a float, which would round "
          + text
          + "; write i behind its placeholder, or use float() in the rule"};
      // No numeric type holds a big integer, so it becomes a string.
      if (number.is_integer() || number.is_floating() || text == "true"
          || text == "false")
        return text;
    }
    std::string made = "\"";
    append_backslashed(made, text, "\"\\");
    return made + '"';
  }

  sql::text_template key;
  bool quoted;
  char suffix = 0; ///< of an integer
  sql::text_template value;
};

} // namespace

struct line_template::line {
  explicit line(scanner& in)
    : measurement{parse_template(in.word("a measurement"), setting_name)} {
    while (in.take(','))
      tags.emplace_back(in);
    in.demand(in.take(' '), "a space and fields");
    in.skip(" ");
    do
      fields.emplace_back(in);
    while (in.take(','));
    in.skip(" ");
    time = parse_template(in.until(",= \r\n"), setting_name);
    in.demand(!time.is_constant()
                || time.source().find_first_not_of("-0123456789")
                     == std::string::npos,
              "a number or a placeholder as the time");
    in.skip(" \r");
    in.demand(in.at_end() || in.take('\n'), "the end of the line");
  }

  void append_series(std::string& out, sql::value output,
                     sql::arena& memory) const {
    const auto name = render_name(measurement, "a measurement", output, memory);
    if (name.starts_with('#'))
      throw unfit_output{"the measurement " + cited(name)
                         + " would be a comment"};
    append_line_name(out, name, ", ");
    for (const auto& one : tags)
      one.append_to(out, output, memory);
  }

  std::optional<std::int64_t> time_ns(sql::value output, sql::arena& memory,
                                      std::int64_t unit_ns) const {
    const auto x = value_of(time, output, memory);
    if (time.pieces().empty() || is_missing(x))
      return std::nullopt;
    const auto count = integer_in(x, memory);
    std::int64_t ns = 0;
    if (!count || __builtin_mul_overflow(*count, unit_ns, &ns))
      throw unfit_output{cited(sql::to_text(x))
                         + " is not a time in the action's precision"};
    return ns;
  }

  sql::text_template measurement;
  std::vector<tag> tags;
  std::vector<field> fields;
  sql::text_template time;
};

std::int64_t point_time_ns(const position& at) {
  // Each of 16 shards has a part of the millisecond and counts through it.
  // Items and further shards are set apart by primes above what a shard
  // receives in a millisecond. Items use the whole millisecond, because a part
  // has room for only 24 of them.
  constexpr std::uint64_t millisecond_ns = 1'000'000;
  constexpr std::uint64_t parts = 16;
  constexpr std::uint64_t part_ns = millisecond_ns / parts;
  static std::atomic<std::uint64_t> unstored{part_ns / 2};
  const auto count =
    at.sequence == 0 ? unstored++ : at.sequence + at.shard / parts * 7'919;
  const auto offset_ns = at.shard % parts * part_ns + count % part_ns
                         + std::uint64_t{at.item} * 2'503;
  return at.timestamp_ms() * 1'000'000
         + static_cast<std::int64_t>(offset_ns % millisecond_ns);
}

line_template::line_template(std::string_view source, std::int64_t unit_ns)
  : unit_ns_{unit_ns} {
  constexpr auto blank = " \t\r\n";
  scanner in{source};
  for (in.skip(blank); lines_.empty() || !in.at_end(); in.skip(blank))
    lines_.emplace_back(in);
}

line_template::~line_template() = default;

std::string line_template::render(sql::value output, sql::arena& memory,
                                  const position& at) const {
  const auto received_ns = point_time_ns(at);
  std::string out;
  for (const auto& one : lines_) {
    std::string fields;
    for (const auto& each : one.fields)
      each.append_to(fields, output, memory);
    if (fields.empty())
      continue;
    one.append_series(out, output, memory);
    const auto ns = one.time_ns(output, memory, unit_ns_).value_or(received_ns);
    out += fields + ' ' + std::to_string(ns) + '\n';
  }
  if (out.empty())
    throw unfit_output{
      "no field of write_syntax has a value in the rule's output"};
  return out;
}

} // namespace troupe::rules::connectors
