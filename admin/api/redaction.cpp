#include "admin/api/redaction.hpp"

#include "admin/api/api_call.hpp"
#include "admin/api/setting_masks.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "base/ascii.hpp"
#include "base/url_masks.hpp"
#include "rules/sinks/without_quote.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::string_view asterisks = "******";
constexpr std::string_view needs_payloads_scope =
  "hidden, because it can quote a message; the scope payloads shows it";
/// A number with more digits could be a key.
constexpr std::size_t shown_digits_max = 7;

bool is_sql_digit(char c) { return c >= '0' && c <= '9'; }

bool is_sql_word_byte(char c) {
  return is_sql_digit(c) || c == '_' || (c >= 'a' && c <= 'z')
         || (c >= 'A' && c <= 'Z') || (c & 0x80) != 0;
}

/// The size of the comment, quoted text, word or single byte at the beginning.
std::size_t sql_token_size(std::string_view sql) {
  if (sql.starts_with("--"))
    return std::min(sql.size(), sql.find('\n'));
  if (const char quote = sql.front(); quote == '\'' || quote == '"') {
    auto end = sql.find(quote, 1);
    while (end != sql.npos && end + 1 < sql.size() && sql[end + 1] == quote)
      end = sql.find(quote, end + 2); // a doubled quote stands for one
    return end == sql.npos ? sql.size() : end + 1;
  }
  const auto word_end =
    std::find_if_not(sql.begin(), sql.end(), is_sql_word_byte);
  return std::max<std::size_t>(
    1, static_cast<std::size_t>(word_end - sql.begin()));
}

/// The last part of a key such as `devices.renewal.url`.
std::string_view last_name_of(std::string_view key) {
  return key.substr(key.rfind('.') + 1);
}

/// The address of a database over HTTP may lack its scheme.
void mask_bare_url(json::string& address) {
  if (const auto path = address.find('/');
      path < address.size() - 1 && address.find("://") == address.npos)
    address.erase(path + 1).append(asterisks);
}

void redact_json(json::value& value, bool sees_payloads) {
  if (const auto* text = value.if_string()) {
    const auto masked = base::without_url_paths(*text);
    value = sees_payloads
              ? masked
              : rules::sinks::without_quote(masked, needs_payloads_scope);
  }
  if (auto* items = value.if_array())
    for (auto& item : *items)
      redact_json(item, sees_payloads);
  if (!value.is_object())
    return;
  mask_declared_settings(value.get_object());
  for (auto& field : value.get_object()) {
    auto& content = field.value();
    const auto name = last_name_of(field.key());
    // The audit log has the retained or delayed message that a call deleted.
    if (name == "before" && content.is_object() && !sees_payloads)
      if (auto* payload = content.get_object().if_contains("payload"))
        *payload = asterisks;
    if ((name == "server" || name == "base_url" || name == "url")
        && content.is_string())
      mask_bare_url(content.get_string());
    if ((name == "sql" || name == "query" || name == "super_query")
        && content.is_string())
      content = mask_sql_literals(content.get_string());
    else if (name == "warnings" && content.is_array())
      content.get_array().clear(); // they quote the SQL
    else if (name == "last_failure" && content.is_string() && !sees_payloads)
      content = needs_payloads_scope;
    else if (name != "help") // It has the program's own examples.
      redact_json(content, sees_payloads);
  }
}

/// What nobody sees of values that the broker may not have understood.
void mask_submitted_json(json::value& value) {
  if (const auto* text = value.if_string())
    value = text->find("PRIVATE KEY") != text->npos
              ? std::string{asterisks}
              : base::without_url_paths(*text);
  if (auto* items = value.if_array())
    for (auto& item : *items)
      mask_submitted_json(item);
  if (!value.is_object())
    return;
  mask_declared_settings(value.get_object());
  for (auto& field : value.get_object())
    if (const auto name = last_name_of(field.key());
        name == "api_key"
        || (name != field.key() && (name == "headers" || name == "body")))
      field.value() = asterisks;
    else
      mask_submitted_json(field.value());
}

} // namespace

std::string mask_sql_literals(std::string_view sql) {
  std::string masked;
  enum class position : std::uint8_t { elsewhere, before_topic, after_topic };
  auto where = position::elsewhere;
  bool follows_dot = false; // `payload.from` is a field
  while (!sql.empty()) {
    const auto token = sql.substr(0, sql_token_size(sql));
    sql.remove_prefix(token.size());
    const char first = token.front();
    if (token.starts_with("--")) {
      masked.append("-- ").append(asterisks);
      continue;
    }
    if (static_cast<unsigned char>(first) <= ' ') {
      masked += token;
      continue;
    }
    const bool is_quoted = first == '\'' || first == '"';
    const bool is_topic = is_quoted && where == position::before_topic;
    if (is_quoted && !is_topic)
      masked.append(1, first).append(asterisks).append(1, first);
    else if (is_sql_digit(first) && token.size() > shown_digits_max)
      masked += asterisks;
    else
      masked += token;
    if ((base::equal_ignoring_case(token, "from") && !follows_dot)
        || (token == "," && where == position::after_topic))
      where = position::before_topic;
    else
      where = is_topic ? position::after_topic : position::elsewhere;
    follows_dot = token == ".";
  }
  return masked;
}

void redact_answer(const api_request& request, api_result& result) {
  // A login's answer has the caller's own secret for TOTP.
  if (request.call->redaction != api_redaction::none
      && request.call->access != api_access::anybody
      && request.who.role != api_role::administrator && result.body)
    redact_json(*result.body, request.who.sees_payloads);
}

json::value masked_submission(json::value given) {
  mask_submitted_json(given);
  return without_secrets(given);
}

std::string log_line_without_payloads(const std::string& line) {
  boost::system::error_code error;
  auto parsed = json::parse(line, error);
  auto* fields = error ? nullptr : parsed.if_object();
  if (fields == nullptr)
    return {};
  if (server::text_in(*fields, "cause") != "rule.console")
    return line;
  (*fields)["text"] = needs_payloads_scope;
  return json::serialize(parsed);
}

} // namespace troupe::admin
