#include "admin/operations/certificates/renewal_request_form.hpp"

#include "base/secrets.hpp"
#include "net/drivers/failure.hpp"

#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::admin {

namespace {
namespace renewal_form {

constexpr auto usual_body =
  R"({"csr":"${csr}","common_name":"${common_name}","subject":"${subject}",)"
  R"("organization":"${organization}",)"
  R"("organizational_unit":"${organizational_unit}",)"
  R"("current_certificate":"${current_certificate}","kind":"${kind}",)"
  R"("namespace":"${namespace}","validity_seconds":${validity_seconds}})";

constexpr struct {
  std::string_view text;
  std::string renewal_values::* value;
} placeholders[] = {
  {"${csr}", &renewal_values::csr},
  {"${common_name}", &renewal_values::common_name},
  {"${subject}", &renewal_values::subject},
  {"${organization}", &renewal_values::organization},
  {"${organizational_unit}", &renewal_values::organizational_unit},
  {"${current_certificate}", &renewal_values::current_certificate},
  {"${kind}", &renewal_values::kind},
  {"${namespace}", &renewal_values::tenant},
  {"${validity_seconds}", &renewal_values::validity_seconds}};

bool has_control_character(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](unsigned char c) { return c < ' ' || c == 0x7F; });
}

} // namespace renewal_form
} // namespace

std::string with_unit_hash(std::string target, const renewal_values& values) {
  const auto digest =
    base::sha256(values.organization + '/' + values.organizational_unit);
  boost::algorithm::replace_all(target, "${unit_hash}",
                                base::to_hex(base::view(digest).substr(0, 8)));
  return target;
}

renewal_request_form::renewal_request_form(std::vector<std::string> headers,
                                           std::string body,
                                           std::string certificate_path)
  : headers_(std::move(headers)),
    body_(body.empty() ? renewal_form::usual_body : std::move(body)),
    certificate_path_(std::move(certificate_path)) {
  for (const auto& line : headers_)
    if (const auto colon = line.find_first_of(": ");
        colon == 0 || colon == std::string::npos || line[colon] != ':'
        || renewal_form::has_control_character(line))
      throw std::runtime_error{"headers: each must be one line NAME: VALUE"};
  if (body_.find("${csr}") == std::string::npos)
    throw std::runtime_error{"body: must contain ${csr}, the device's request"};
  // The default values are JSON only within a string, except for the number.
  boost::system::error_code error;
  boost::json::parse(this->body({}), error);
  if (error)
    throw std::runtime_error{
      "body: is not valid JSON (" + error.message()
      + "); all placeholders but ${validity_seconds} must be within quotes"};
}

std::string renewal_request_form::headers(const std::string& token) const {
  if (token.find(' ') != std::string::npos
      || renewal_form::has_control_character(token))
    throw std::runtime_error{"token: must not contain white space"};
  std::string lines;
  bool has_type = false;
  bool has_token = token.empty();
  for (const auto& line : headers_) {
    has_type |= boost::algorithm::istarts_with(line, "content-type:");
    has_token |= line.find("${token}") != std::string::npos;
    lines += boost::algorithm::replace_all_copy(line, "${token}", token) + '\n';
  }
  if (!has_type)
    lines += "content-type: application/json\n";
  if (!has_token)
    lines += "authorization: Bearer " + token + '\n';
  return lines;
}

std::string renewal_request_form::body(const renewal_values& values) const {
  using renewal_form::placeholders;
  std::string made;
  std::string_view rest = body_;
  for (auto at = rest.find("${"); at != rest.npos; at = rest.find("${")) {
    made += rest.substr(0, at);
    rest.remove_prefix(at);
    const auto* found = std::find_if(
      std::begin(placeholders), std::end(placeholders),
      [rest](const auto& one) { return rest.starts_with(one.text); });
    if (found == std::end(placeholders))
      throw std::runtime_error{
        "body: " + net::drivers::cited(rest.substr(0, rest.find('}') + 1))
        + " is not a placeholder; use csr, common_name, subject, "
          "organization, organizational_unit, current_certificate, kind, "
          "namespace or validity_seconds"};
    const auto quoted =
      boost::json::serialize(boost::json::value(values.*found->value));
    made.append(quoted, 1, quoted.size() - 2);
    rest.remove_prefix(found->text.size());
  }
  return made.append(rest);
}

std::string
renewal_request_form::certificate_in(const std::string& answer) const {
  boost::system::error_code error;
  const auto parsed = boost::json::parse(answer, error);
  if (!parsed.is_object())
    return answer;
  auto pointer = '/' + certificate_path_;
  std::replace(pointer.begin(), pointer.end(), '.', '/');
  std::string pem;
  const auto add = [&pem](const boost::json::value& part) {
    if (const auto* text = part.if_string())
      pem.append(text->data(), text->size()).append(1, '\n');
  };
  if (const auto* found = parsed.find_pointer(pointer, error)) {
    add(*found);
    if (const auto* chain = found->if_array())
      std::for_each(chain->begin(), chain->end(), add);
  }
  if (pem.empty())
    throw std::runtime_error{
      "the answer has no text at " + net::drivers::cited(certificate_path_)
      + "; set devices.renewal.certificate_path to the certificate's place"};
  return pem;
}

} // namespace troupe::admin
