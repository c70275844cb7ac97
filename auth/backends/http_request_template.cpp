#include "auth/backends/http_request_template.hpp"

#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/login_fields.hpp"
#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"
#include "protocol/topic.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <map>
#include <stdexcept>
#include <utility>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

using template_parts = std::vector<request_template::part>;

constexpr std::size_t request_line_max = 8'000; // RFC 9110, section 4.1
constexpr std::size_t answer_bytes_max = std::size_t{1} << 20;

bool has_control_character(std::string_view text) {
  return std::any_of(text.begin(), text.end(), [](char c) {
    return static_cast<unsigned char>(c) < 0x20 || c == 0x7F;
  });
}

std::string as_url_value(std::string_view value) {
  return drivers::percent_encoded(value);
}

std::string as_url_literal(std::string_view text) {
  return drivers::percent_encoded(text, "%/?:@!$&'()*+,;=");
}

std::string as_json_content(std::string_view value) {
  if (!protocol::is_valid_utf8(value))
    throw std::invalid_argument{"a JSON string must be UTF-8 without U+0000"};
  const auto quoted = json::serialize(json::string{value});
  return quoted.substr(1, quoted.size() - 2);
}

/// A server strips the spaces around a header, so it would see another name.
std::string as_header_value(std::string_view value) {
  if (has_control_character(value) || value.starts_with(' ')
      || value.ends_with(' ') || value.size() > request_line_max)
    throw std::invalid_argument{"the value cannot be sent in a header"};
  return std::string{value};
}

/// Builds one template from literals and from the templates of a setting.
class template_builder {
public:
  template_builder(template_scope scope, std::string_view setting)
    : scope_{scope},
      setting_{setting} {}

  void literal(std::string_view text) {
    if (parts_.empty() || parts_.back().placeholder)
      parts_.emplace_back();
    parts_.back().text += text;
  }

  /// @param escaped  is applied to the literals of `text`; it may be null.
  void append(std::string_view text, request_template::escape escaped) {
    const request_template parsed{text, scope_, setting_};
    for (const auto& one : parsed.parts()) {
      if (one.placeholder)
        parts_.push_back(one);
      else
        literal(escaped != nullptr ? escaped(one.text) : one.text);
    }
  }

  void append_json(const json::value& value) {
    std::string_view separator;
    if (value.is_object()) {
      literal("{");
      for (const auto& member : value.get_object()) {
        literal(std::exchange(separator, ","));
        literal("\"");
        append(member.key(), as_json_content);
        literal("\":");
        append_json(member.value());
      }
      literal("}");
    } else if (value.is_array()) {
      literal("[");
      for (const auto& item : value.get_array()) {
        literal(std::exchange(separator, ","));
        append_json(item);
      }
      literal("]");
    } else if (value.is_string()) {
      literal("\"");
      append(value.get_string(), as_json_content);
      literal("\"");
    } else {
      literal(json::serialize(value));
    }
  }

  /// @param separator  is put before the first field.
  void append_form(const json::object& fields, std::string_view separator) {
    setting_ = "body";
    for (const auto& member : fields) {
      if (member.value().is_structured())
        throw drivers::bad_setting{
          "body: a form or a query cannot have a list or an object in "
          + drivers::cited(member.key())};
      literal(std::exchange(separator, "&"));
      append(member.key(), as_url_value);
      literal("=");
      if (!member.value().is_null())
        append(as_plain_text(member.value()), as_url_value);
    }
  }

  request_template finish() { return request_template{std::move(parts_)}; }

private:
  template_scope scope_;
  std::string_view setting_;
  template_parts parts_;
};

/// The configured headers, by their names in lower case.
std::map<std::string, std::string> headers_in(const json::object& settings) {
  std::map<std::string, std::string> headers;
  for (const auto& [written, value] : drivers::map_of(settings, "headers")) {
    const auto name = base::lower_case(written);
    const auto place = "headers, " + drivers::cited(written);
    if (name.empty()
        || name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.")
             != std::string::npos)
      throw drivers::bad_setting{place
                                 + ": a name has letters, digits and hyphens"};
    if (name == "content-length" || name == "transfer-encoding")
      throw drivers::bad_setting{place
                                 + ": follows from the body; leave it out"};
    if (has_control_character(value) || value.size() > request_line_max)
      throw drivers::bad_setting{place
                                 + ": must be one line of at most 8000 bytes"};
    headers[name] = value;
  }
  return headers;
}

json::object body_in(const json::object& settings) {
  const auto* body = member_of(settings, "body");
  if (body == nullptr)
    return {};
  if (!body->is_object())
    throw drivers::bad_setting{
      R"(body: must be an object, such as {"username": "${username}"})"};
  return body->get_object();
}

} // namespace

drivers::http_options service_options(const json::object& settings,
                                      const std::string& name) {
  const auto address = drivers::text_of(settings, name);
  auto options =
    drivers::http_options_of(settings, drivers::parse_url(address, name));
  if (options.tls.enable && !options.base.https)
    throw drivers::bad_setting{
      name
      + ": must begin with https://, because the settings of ssl ask for TLS"};
  options.response_max = answer_bytes_max;
  for (const auto& [header, value] : drivers::map_of(settings, "headers"))
    if (drivers::names_credential(header)) // without a scheme such as `Bearer`
      options.secrets.push_back(value.substr(value.find(' ') + 1));
  for (const auto& credential : drivers::credentials_in(address))
    options.secrets.emplace_back(credential.second);
  return options;
}

http_request_template::http_request_template(const drivers::url& address,
                                             const json::object& settings,
                                             template_scope scope)
  : is_post_{drivers::text_of(settings, "method") == "post"} {
  const auto fields = body_in(settings);
  if (drivers::has_dot_segment(address.path))
    throw drivers::bad_setting{"url: must have no segment . or .."};
  template_builder target{scope, "url"};
  target.append(address.path.empty() ? "/" : address.path, as_url_literal);
  if (!address.query.empty())
    target.append("?" + address.query, as_url_literal);
  if (!is_post_)
    target.append_form(fields, address.query.empty() ? "?" : "&");
  target_ = target.finish();

  auto headers = headers_in(settings);
  // A framework that is asked for JSON may put EMQX 4's `ignore` in quotes.
  headers.emplace("accept", is_emqx4(settings) ? "*/*" : "application/json");
  if (is_post_) {
    const auto type = base::lower_case(
      headers.emplace("content-type", "application/json").first->second);
    is_json_ = type.starts_with("application/json");
    template_builder body{scope, "body"};
    if (is_json_)
      body.append_json(fields);
    else if (type.starts_with("application/x-www-form-urlencoded"))
      body.append_form(fields, "");
    else
      throw drivers::bad_setting{
        "headers, content-type: must be application/json or "
        "application/x-www-form-urlencoded"};
    body_ = body.finish();
  } else {
    headers.erase("content-type");
  }

  template_builder lines{scope, "headers"};
  for (const auto& [name, value] : headers) {
    lines.literal(name + ": ");
    lines.append(value, nullptr);
    lines.literal("\n");
  }
  headers_ = lines.finish();
}

std::vector<std::string>
http_request_template::render(const client_values& client) const {
  auto target = target_.render(client, as_url_value);
  if (target.size() > request_line_max || drivers::has_dot_segment(target))
    throw std::invalid_argument{"the values cannot be sent in a URL"};
  return {std::move(target), headers_.render(client, as_header_value),
          body_.render(client, is_json_ ? as_json_content : as_url_value)};
}

drivers::http_request http_request_template::request_of(
  const std::vector<std::string>& rendered) const {
  return {is_post_ ? "POST" : "GET", rendered.at(0), rendered.at(1),
          rendered.at(2)};
}

} // namespace troupe::auth::backends
