#include "rules/connectors/http/body_template.hpp"

#include "base/ascii.hpp"
#include "base/utf8.hpp"
#include "rules/connectors/http/target_template.hpp"

namespace troupe::rules::connectors {
namespace {

/// Exactly one value. A text that is JSON, as payloads are, goes as it is, but
/// digits beyond 64 bits stay a string: most receivers would round the number.
void append_json_value(std::string& out, sql::value x, sql::arena& memory) {
  const auto parsed = x.is_text() && base::is_utf8(x.as_text())
                        ? sql::parse_json(x.as_text(), memory)
                        : std::nullopt;
  if (parsed && !parsed->is_big_integer())
    out += x.as_text();
  else
    sql::append_json(out, x.is_undefined() ? sql::value::null() : x);
}

void append_within_string(std::string& out, sql::value x) {
  const auto quoted = sql::to_json(sql::value::text(sql::to_text(x)));
  out.append(quoted, 1, quoted.size() - 2);
}

bool begins_as_json(std::string_view source) {
  const auto first = source.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos
         && first == source.find_first_of("{[\"");
}

} // namespace

body_template::body_template(std::string_view source,
                             std::string_view content_type, bool in_array)
  : text_{parse_template(source.empty() ? "${.}" : source, "parameters.body")},
    escapings_(text_.pieces().size(), escaping::none) {
  const auto type = base::lower_case(content_type);
  const bool is_json = type.find("json") != std::string::npos;
  if (in_array && !is_json)
    throw bad_setting{
      "resource_opts.batch_size: above 1 the body is a JSON array; "
      "set it to 1, or the header content-type to application/json"};
  if (is_one_placeholder(text_)) {
    whole_as_json_ = in_array;
    return;
  }
  if (is_json && begins_as_json(source))
    escape_as_json();
  else if (type.starts_with("application/x-www-form-urlencoded"))
    escapings_.assign(escapings_.size(), escaping::form);
  else
    whole_as_json_ = in_array;
  sql::arena memory;
  if (in_array && !sql::parse_json(render({}, memory), memory))
    throw bad_setting{
      "parameters.body: must be valid JSON, since batches are arrays of it"};
}

void body_template::escape_as_json() {
  bool in_string = false;
  bool after_backslash = false;
  for (std::size_t i = 0; i < escapings_.size(); ++i) {
    const auto& piece = text_.pieces()[i];
    if (piece.is_placeholder) {
      if (after_backslash)
        throw bad_setting{
          "parameters.body: a backslash before a placeholder must be doubled"};
      escapings_[i] = in_string ? escaping::json_string : escaping::json_value;
      continue;
    }
    for (const char c : piece.text) {
      if (c == '"' && !after_backslash)
        in_string = !in_string;
      after_backslash = c == '\\' && !after_backslash;
    }
  }
}

std::string body_template::render(sql::value output, sql::arena& memory) const {
  std::string body;
  if (whole_as_json_) {
    append_json_value(body, payload_value_of(text_, "body", output, memory),
                      memory);
    if (body.size() > memory.limit())
      throw sql::arena_full{memory.limit()};
    return body;
  }
  if (is_one_placeholder(text_))
    return render_payload(text_, "body", output, memory);
  for (std::size_t i = 0; i < escapings_.size(); ++i) {
    const auto& piece = text_.pieces()[i];
    const auto x = piece.look_up(output, memory);
    switch (piece.is_placeholder ? escapings_[i] : escaping::none) {
    case escaping::none:
      sql::append_text(body, x);
      break;
    case escaping::form:
      body += percent_encoded(sql::to_text(x));
      break;
    case escaping::json_value:
      append_json_value(body, x, memory);
      break;
    case escaping::json_string:
      append_within_string(body, x);
      break;
    }
    if (body.size() > memory.limit())
      throw sql::arena_full{memory.limit()};
  }
  return body;
}

} // namespace troupe::rules::connectors
