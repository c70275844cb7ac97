#include "auth/subject_spelling.hpp"

#include <boost/algorithm/string/case_conv.hpp>

#include <cstddef>
#include <format>
#include <locale>
#include <string>
#include <string_view>

namespace troupe::auth {

namespace {

std::string with_bytes_escaped(std::string_view text, unsigned char least) {
  std::string escaped;
  for (const char c : text)
    if (const auto byte = static_cast<unsigned char>(c); byte >= least)
      escaped += std::format("\\{:02X}", byte);
    else
      escaped += c;
  return escaped;
}

/// @param name  OpenSSL's short name of an attribute
std::string emqx_attribute(const std::string& name) {
  if (name == "GN")
    return "GIVENNAME";
  if (name == "postalCode")
    return "2.5.4.17";
  return boost::algorithm::to_upper_copy(name, std::locale::classic());
}

} // namespace

std::string mosquitto_subject(std::string_view subject) {
  return with_bytes_escaped(subject, 0x80);
}

std::string emqx_subject(std::string_view subject) {
  std::string spelled;
  for (std::size_t at = 0; at < subject.size();) {
    const auto equals = subject.find('=', at);
    auto end = equals;
    while (end < subject.size() && subject[end] != ',' && subject[end] != '+')
      end += subject[end] == '\\' ? 2 : 1;
    spelled += emqx_attribute(std::string{subject.substr(at, equals - at)});
    if (equals == subject.npos)
      break;
    spelled += subject.substr(equals, end + 1 - equals);
    at = end + 1;
  }
  return with_bytes_escaped(spelled, '~');
}

} // namespace troupe::auth
