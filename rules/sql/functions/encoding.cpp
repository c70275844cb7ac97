// Values as bytes and bytes as text, and back.

#include "base/secrets.hpp"
#include "rules/sql/functions/base64.hpp"
#include "rules/sql/functions/call.hpp"
#include "rules/sql/functions/erlang_term.hpp"
#include "rules/sql/json.hpp"

#include <cctype>

namespace troupe::rules::sql {

namespace {

std::string_view hex_prefix(const call& in) {
  return in[1].is_undefined() ? "" : in.text(1);
}

value hex_encode(const call& in) {
  return in.result(to_hex(in.text(0), true).insert(0, hex_prefix(in)));
}

value hex_decode(const call& in) {
  auto digits = in.text(0);
  if (!digits.starts_with(hex_prefix(in)))
    fail("the text does not start with the prefix");
  digits.remove_prefix(hex_prefix(in).size());
  // An odd number of digits begins with 0.
  const auto bytes =
    base::from_hex(std::string(digits.size() % 2, '0').append(digits));
  if (!bytes)
    fail("the text is not hexadecimal");
  return in.result(*bytes);
}

constexpr std::string_view base64_options = "urlsafe, no_padding";

bool has_option(const call& in, std::string_view option) {
  return in.text_or(1, "") == option || in.text_or(2, "") == option;
}

/// Between the two alphabets of RFC 4648, in either direction.
void swap_alphabet(std::string& text) {
  for (auto& x : text)
    if (const auto at = std::string_view{"+/-_"}.find(x);
        at != std::string_view::npos)
      x = "-_+/"[at];
}

value base64_encode(const call& in) {
  auto text = to_base64(in.text(0));
  if (has_option(in, "urlsafe"))
    swap_alphabet(text);
  if (has_option(in, "no_padding"))
    std::erase(text, '=');
  return in.result(text);
}

value base64_decode(const call& in) {
  std::string text{in.text(0)};
  std::erase_if(text, [](unsigned char x) { return std::isspace(x) != 0; });
  if (has_option(in, "urlsafe"))
    swap_alphabet(text);
  if (has_option(in, "no_padding"))
    text.resize((text.size() + 3) / 4 * 4, '=');
  return in.result(from_base64(text));
}

/// EMQX's own encoding has groups of six bits, of which the three highest take
/// two characters. The last group is not filled up.
value base62_encode(const call& in) {
  constexpr std::string_view letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz012345678";
  std::string text;
  const auto add_group = [&](std::size_t group) {
    if (group >= letters.size())
      text += '9';
    text += letters[group % letters.size()];
  };
  unsigned pending = 0;
  unsigned width = 0;
  for (const char byte : in.text(0)) {
    pending = pending << 8U | static_cast<unsigned char>(byte);
    for (width += 8; width >= 6; pending &= (1U << width) - 1) {
      width -= 6;
      add_group(pending >> width);
    }
  }
  if (width != 0)
    add_group(pending);
  return in.result(text);
}

template <std::string (*Encode)(value)>
value encoded(const call& in) {
  in.limits().weigh(in[0], text_max);
  return in.result(Encode(in[0]));
}

value json_decode(const call& in) {
  const auto decoded = parse_json(in.text(0), in.memory());
  if (!decoded)
    fail("the text is not JSON in UTF-8, is nested too deeply, or has a number "
         "beyond 1.8e308");
  return *decoded;
}

constexpr function encoding_table[] = {
  {"bin2hexstr", 1, 2, hex_encode},
  {"hexstr2bin", 1, 2, hex_decode},
  {"sqlserver_bin2hexstr", 1, 1,
   [](const call& in) { return in.result("0x" + to_hex(in.text(0), true)); }},
  {"base64_encode", 1, 3, base64_encode, {"", base64_options, base64_options}},
  {"base64_decode", 1, 3, base64_decode, {"", base64_options, base64_options}},
  {"base62_encode", 1, 1, base62_encode},
  {"json_encode", 1, 1, encoded<to_json>},
  {"json_decode", 1, 1, json_decode},
  {"term_encode", 1, 1, encoded<encode_term>},
  {"term_decode", 1, 1,
   [](const call& in) { return decode_term(in.text(0), in.memory()); }},
};

} // namespace

function_family encoding_functions() { return encoding_table; }

} // namespace troupe::rules::sql
