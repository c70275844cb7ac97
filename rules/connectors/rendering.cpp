#include "rules/connectors/rendering.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"

#include <cmath>

namespace troupe::rules::connectors {
namespace {

unfit_output missing_field(const sql::text_template::piece& piece,
                           std::string_view what) {
  return unfit_output{"${" + piece.text + "} of " + std::string{what}
                      + " is missing in the rule's output"};
}

} // namespace

sql::text_template parse_template(std::string_view source,
                                  std::string_view name) {
  try {
    return sql::text_template::parse(source);
  } catch (const sql::syntax_error& mistake) {
    throw bad_setting{std::string{name} + ": " + mistake.what()};
  }
}

sql::text_template parameter_template(const boost::json::object& parameters,
                                      std::string_view name) {
  return parse_template(text_of(parameters, name),
                        "parameters." + std::string{name});
}

bool is_one_placeholder(const sql::text_template& text) {
  return text.pieces().size() == 1 && text.pieces().front().is_placeholder;
}

sql::value value_of(const sql::text_template& text, sql::value output,
                    sql::arena& memory) {
  return text.pieces().size() == 1
           ? text.pieces().front().look_up(output, memory)
           : sql::make_text(memory, text.render(output, memory));
}

sql::value name_part_of(const sql::text_template::piece& piece,
                        std::string_view what, sql::value output,
                        sql::arena& memory) {
  const auto found = piece.look_up(output, memory);
  if (is_missing(found))
    throw missing_field(piece, what);
  return found;
}

std::string render_name(const sql::text_template& text, std::string_view what,
                        sql::value output, sql::arena& memory) {
  std::string name;
  for (const auto& piece : text.pieces()) {
    sql::append_text(name, name_part_of(piece, what, output, memory));
    if (name.size() > memory.limit())
      throw sql::arena_full{memory.limit()};
  }
  return name;
}

std::optional<std::string> render_optional(const sql::text_template& text,
                                           std::string_view what,
                                           sql::value output,
                                           sql::arena& memory) {
  if (text.pieces().size() > 1)
    return render_name(text, what, output, memory);
  const auto found = text.pieces().empty()
                       ? sql::value{}
                       : text.pieces().front().look_up(output, memory);
  return is_missing(found) ? std::nullopt : std::optional{sql::to_text(found)};
}

sql::value payload_value_of(const sql::text_template& text,
                            std::string_view what, sql::value output,
                            sql::arena& memory) {
  const auto found = value_of(text, output, memory);
  if (found.is_undefined())
    throw missing_field(text.pieces().front(), what);
  return found;
}

std::string render_payload(const sql::text_template& text,
                           std::string_view what, sql::value output,
                           sql::arena& memory) {
  if (!is_one_placeholder(text))
    return text.render(output, memory);
  auto made = sql::to_text(payload_value_of(text, what, output, memory));
  if (made.size() > memory.limit())
    throw sql::arena_full{memory.limit()};
  return made;
}

sql::value number_in(sql::value x, sql::arena& memory) {
  if (x.is_text() && is_word(x.as_text(), "+-."))
    x = sql::parse_json(x.as_text(), memory).value_or(x);
  return x.is_number() ? x : sql::value{};
}

std::optional<std::int64_t> integer_in(sql::value x, sql::arena& memory) {
  x = number_in(x, memory);
  if (x.is_integer())
    return x.as_integer();
  if (x.is_floating() && !x.is_long_number()
      && std::abs(x.as_floating()) < 0x1p63
      && std::trunc(x.as_floating()) == x.as_floating())
    return static_cast<std::int64_t>(x.as_floating());
  return std::nullopt;
}

std::optional<bool> boolean_in(sql::value x) {
  const auto text = base::lower_case(sql::to_text(x));
  if (text == "true" || text == "1")
    return true;
  if (text == "false" || text == "0")
    return false;
  return std::nullopt;
}

bool has_control(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](unsigned char c) { return c < 0x20 || c == 0x7f; });
}

bool is_word(std::string_view text, std::string_view others) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0
           || others.find(c) != std::string_view::npos;
  });
}

void append_backslashed(std::string& out, std::string_view text,
                        std::string_view special) {
  for (const char c : text) {
    if (special.find(c) != std::string_view::npos)
      out += '\\';
    out += c;
  }
}

std::string fingerprint(std::string_view text) {
  const auto digest = base::sha256(text);
  std::string digits;
  for (const auto byte : std::span{digest}.first(16))
    base::append_hex(digits, byte & 15U, 1);
  return digits;
}

} // namespace troupe::rules::connectors
