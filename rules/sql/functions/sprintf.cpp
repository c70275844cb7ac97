// The formats of Erlang's io:format: ~Width.Precision.PadControl.

#include "base/ascii.hpp"
#include "rules/sql/functions/call.hpp"
#include "rules/sql/json.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>

namespace troupe::rules::sql {

namespace {

struct directive {
  bool is_left_aligned = false;
  std::optional<std::size_t> width;
  std::optional<std::size_t> precision;
  char pad = ' ';
  char control = '\0';

  bool takes_argument() const { return control != '~' && control != 'n'; }

  int precision_in(std::size_t min, std::size_t max, std::size_t usual) const {
    const auto x = precision.value_or(usual);
    if (x < min || x > max)
      fail(std::string{"the precision of ~"} + control + " goes from "
           + std::to_string(min) + " to " + std::to_string(max));
    return static_cast<int>(x);
  }
};

class format_reader {
public:
  explicit format_reader(std::string_view format) : rest_{format} {}

  std::string_view read_literal() {
    const auto literal = rest_.substr(0, rest_.find('~'));
    rest_.remove_prefix(literal.size());
    return literal;
  }

  /// Behind a literal. std::nullopt at the end.
  std::optional<directive> read_directive() {
    if (!take_if('~'))
      return std::nullopt;
    directive result;
    result.is_left_aligned = take_if('-');
    result.width = take_size();
    if (take_if('.'))
      result.precision = take_size();
    if (take_if('.'))
      result.pad = take();
    take_if('t');
    result.control = take();
    if (std::string_view{"spwfegbBcin~"}.find(result.control)
        == std::string_view::npos)
      fail("the format has an unknown directive; use ~s ~p ~w ~f ~e ~g ~b ~B "
           "~c ~i ~n or ~~");
    return result;
  }

private:
  char take() {
    const char next = rest_.empty() ? '\0' : rest_.front();
    take_if(next);
    return next;
  }

  bool take_if(char wanted) {
    const bool is_next = rest_.starts_with(wanted);
    rest_.remove_prefix(is_next ? 1 : 0);
    return is_next;
  }

  std::optional<std::size_t> take_size() {
    std::size_t size = SIZE_MAX;
    const auto* end =
      std::from_chars(rest_.data(), rest_.data() + rest_.size(), size).ptr;
    if (end == rest_.data())
      return std::nullopt;
    check_text_size(size);
    rest_.remove_prefix(end - rest_.data());
    return size;
  }

  std::string_view rest_;
};

void append_erlang_binary(std::string& out, value text, bool is_pretty) {
  const auto bytes = text.as_text();
  const auto is_printable = [](unsigned char x) {
    return x < 0x80 && (std::isprint(x) != 0 || std::isspace(x) != 0);
  };
  out += "<<";
  if (is_pretty && !bytes.empty()
      && std::all_of(bytes.begin(), bytes.end(), is_printable))
    append_json(out, text);
  else
    for (std::size_t i = 0; i < bytes.size(); ++i)
      append_bounded(out,
                     (i == 0 ? "" : ",") + std::to_string(bytes_of(bytes)[i]));
  out += ">>";
}

/// In Erlang's syntax: ~p if `is_pretty`, otherwise ~w.
void append_erlang(std::string& out, value x, bool is_pretty) {
  if (x.is_text())
    return append_erlang_binary(out, x, is_pretty);
  if (!x.is_array() && !x.is_map())
    return append_text(out, x);
  out += x.is_map() ? "#{" : "[";
  for (std::size_t i = 0; i < x.size(); ++i) {
    out += i == 0 ? "" : ",";
    if (x.is_map()) {
      append_erlang_binary(out, value::text(x.as_map()[i].key), is_pretty);
      out += " => ";
    }
    append_erlang(out, x.is_map() ? x.as_map()[i].value : x.as_array()[i],
                  is_pretty);
  }
  out += x.is_map() ? '}' : ']';
}

std::string format_float(const directive& how, double x) {
  constexpr std::size_t digits_max = 253;
  const int digits = how.precision_in(1, digits_max, 6);
  if (how.control == 'f')
    return fixed_decimals(x, digits);
  if (how.control == 'g' && std::abs(x) >= 0.1 && std::abs(x) < 10000) {
    const int decimals =
      digits - 1 - static_cast<int>(std::floor(std::log10(std::abs(x))));
    if (decimals > 0)
      return fixed_decimals(x, decimals);
  }
  char buffer[digits_max + 8];
  std::string text{buffer,
                   std::to_chars(buffer, std::end(buffer), x,
                                 std::chars_format::scientific, digits - 1)
                     .ptr};
  const auto exponent = text.find('e') + 2;
  return text.erase(exponent, text[exponent] == '0' ? 1 : 0);
}

std::string format_integer(const directive& how, value x) {
  if (x.is_big_integer() && how.control != 'c'
      && how.precision.value_or(10) == 10)
    return to_text(x);
  if (!x.is_integer())
    fail(std::string{"~"} + how.control + " takes an integer, not "
         + describe(x));
  if (how.control == 'c')
    return std::string(how.precision.value_or(how.width.value_or(1)),
                       static_cast<char>(x.as_integer()));
  char buffer[65];
  std::string text{buffer,
                   std::to_chars(buffer, std::end(buffer), x.as_integer(),
                                 how.precision_in(2, 36, 10))
                     .ptr};
  return how.control == 'B' ? base::upper_case(text) : text;
}

std::string format_value(const call& in, const directive& how, value x) {
  std::string text;
  switch (how.control) {
  case '~':
    return "~";
  case 'n':
    return "\n";
  case 'i':
    return "";
  case 'f':
  case 'e':
  case 'g':
    return format_float(how, to_number(x).as_floating());
  case 'p':
  case 'w':
    in.limits().weigh(x, text_max);
    append_erlang(text, x, how.control == 'p');
    return text;
  case 's':
    text = in.str(x).substr(0, how.width.value_or(SIZE_MAX));
    text.resize(how.precision.value_or(text.size()), how.pad);
    return text;
  default:
    return format_integer(how, x);
  }
}

std::string fit_to_width(std::string text, const directive& how) {
  // The width of ~p is that of a line, and ours are never broken.
  if (!how.width || how.control == 'p')
    return text;
  if (text.size() > *how.width)
    return std::string(*how.width, '*');
  return text.insert(how.is_left_aligned ? text.size() : 0,
                     *how.width - text.size(), how.pad);
}

void check_format(std::string_view format, std::size_t given) {
  std::size_t wanted = 0;
  format_reader reader{format};
  for (reader.read_literal(); const auto how = reader.read_directive();
       reader.read_literal())
    wanted += how->takes_argument() ? 1 : 0;
  if (wanted != given)
    fail("the format takes " + std::to_string(wanted) + " values, not "
         + std::to_string(given)
         + "; write ~s for each text and ~p for each number");
}

value formatted(const call& in, std::span<const value> arguments) {
  in.note_cost_from(0);
  check_format(in.text(0), arguments.size());
  format_reader reader{in.text(0)};
  std::string out{reader.read_literal()};
  for (auto next = arguments.begin();
       const auto how = reader.read_directive();) {
    const auto x = how->takes_argument() ? *next++ : value{};
    in.limits().spend(x.size() + how->precision.value_or(0));
    append_bounded(out, fit_to_width(format_value(in, *how, x), *how));
    out += reader.read_literal();
  }
  return in.result(out);
}

bool prepare_format(expression& site) {
  if (site.operands[0].is_constant_text())
    check_format(site.operands[0].constant.as_text(), site.operands.size() - 1);
  return false;
}

value format_arguments(const call& in) {
  return formatted(in, in.all().subspan(1));
}
value format_array(const call& in) { return formatted(in, in.array(1)); }

constexpr function sprintf_table[] = {
  {"sprintf", 1, any_arity, format_arguments, {}, prepare_format},
  {"sprintf_s", 2, 2, format_array},
};

} // namespace

function_family sprintf_functions() { return sprintf_table; }

} // namespace troupe::rules::sql
