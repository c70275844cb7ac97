#include "rules/sql/functions/call.hpp"

#include "base/secrets.hpp"
#include "base/utf8.hpp"
#include "rules/sql/json.hpp"

namespace troupe::rules::sql {

std::int64_t call::integer(std::size_t i) const {
  if (!arguments_[i].is_integer())
    refuse(i, "an integer");
  return arguments_[i].as_integer();
}

std::int64_t call::integer_in(std::size_t i, std::int64_t min,
                              std::int64_t max) const {
  const auto x = integer(i);
  if (x < min || x > max)
    fail("argument " + std::to_string(i + 1) + " is " + std::to_string(x)
         + (x < min ? ", but must be at least " + std::to_string(min)
                    : ", but must be at most " + std::to_string(max)));
  return x;
}

double call::number(std::size_t i) const {
  if (!arguments_[i].is_number())
    refuse(i, "a number");
  return arguments_[i].as_floating();
}

std::string_view call::text(std::size_t i) const {
  if (!arguments_[i].is_text())
    refuse(i, "text");
  // An empty text may have no address, which C functions do not take.
  return arguments_[i].size() == 0 ? "" : arguments_[i].as_text();
}

std::string_view call::text_or(std::size_t i,
                               std::string_view if_left_out) const {
  return i < size() ? text(i) : if_left_out;
}

std::string_view call::utf8(std::size_t i) const {
  if (!base::is_utf8(text(i)))
    fail("argument " + std::to_string(i + 1) + " is not UTF-8");
  return text(i);
}

std::span<const value> call::array(std::size_t i) const {
  if (!arguments_[i].is_array())
    refuse(i, "an array");
  return arguments_[i].as_array();
}

std::span<const member> call::map(std::size_t i) const {
  const auto x = opened(arguments_[i], memory());
  if (!x.is_map())
    refuse(i, "a map");
  return x.as_map();
}

void call::refuse(std::size_t i, std::string_view wanted) const {
  fail("argument " + std::to_string(i + 1) + " must be " + std::string{wanted}
       + ", not " + describe(arguments_[i]));
}

std::string_view call::str(value x) const {
  constexpr int decimals = 10;
  if (x.is_text())
    return x.as_text();
  limits().weigh(x, text_max);
  return result(x.is_floating() && !x.is_long_number()
                  ? compact_decimals(x.as_floating(), decimals)
                  : to_text(x))
    .as_text();
}

value call::result(std::string_view bytes) const {
  check_text_size(bytes.size());
  return make_text(memory(), bytes);
}

void call::note_cost_from(std::size_t i) const noexcept {
  if (i < size() && !site_.operands[i].is_constant())
    limits().blame_message();
}

void append_bounded(std::string& out, std::string_view more) {
  check_text_size(out.size() + more.size());
  out += more;
}

std::span<const value> split_at(std::string_view text, char separator,
                                arena& memory) {
  array_builder parts{memory};
  for (;;) {
    const auto end = text.find(separator);
    parts.add(value::text(text.substr(0, end)));
    if (end == std::string_view::npos)
      return parts.finish().as_array();
    text.remove_prefix(end + 1);
  }
}

std::string to_hex(std::string_view bytes, bool in_capitals) {
  check_text_size(2 * bytes.size());
  return base::to_hex(bytes, in_capitals ? base::hex_case::upper
                                         : base::hex_case::lower);
}

} // namespace troupe::rules::sql
