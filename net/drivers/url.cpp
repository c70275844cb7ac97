#include "net/drivers/url.hpp"

#include "net/drivers/settings.hpp"

#include <boost/url/encode.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

namespace troupe::net::drivers {
namespace {

namespace urls = boost::urls;

} // namespace

url parse_url(std::string_view text, const std::string& name,
              std::uint16_t bare_port) {
  url made{.https = text.starts_with("https://")};
  auto port = bare_port;
  if (made.https || text.starts_with("http://")) {
    text.remove_prefix(text.find("//") + 2);
    port = made.https ? 443 : 80;
  } else if (bare_port == 0 || text.find("://") != std::string_view::npos) {
    throw bad_setting{name + ": must begin with http:// or https://"};
  }
  // A setting may hold spaces, placeholders, `#` and stray `%`, so the parser
  // gets all but the delimiters escaped. Host and port are escaped too:
  // Boost.URL 1.81 reads the host 10.0.0.1.example.org as 10.0.0.1, and the
  // port 99999 as 34463.
  const auto escaped =
    "//" + urls::encode(text, urls::grammar::lut_chars{"/?@"});
  const auto parts = urls::parse_relative_ref(escaped);
  if (!parts || parts->has_userinfo()) // only a second `@` fails to parse
    throw bad_setting{
      name
      + ": must not contain user and password, which would be shown; "
        "use their settings or the header Authorization"};
  made.server =
    parse_endpoint(parts->encoded_host().decode(), port, name + ", its host");
  made.path = parts->encoded_path().decode();
  made.query = parts->encoded_query().decode();
  return made;
}

std::string percent_encoded(std::string_view text, std::string_view kept) {
  auto allowed = urls::unreserved_chars;
  for (const char c : kept)
    allowed = allowed + c;
  // Boost.URL asserts that it escapes each `%`, so a kept one is copied here.
  std::string encoded;
  for (auto at = text.find('%'); allowed('%') && at != std::string_view::npos;
       at = text.find('%')) {
    encoded += urls::encode(text.substr(0, at), allowed - '%') + '%';
    text.remove_prefix(at + 1);
  }
  return encoded + urls::encode(text, allowed - '%');
}

// Some servers decode before they resolve, and some end a segment at `;`.
bool has_dot_segment(std::string_view target) {
  std::string path{target.substr(0, target.find('?'))};
  for (const auto* separator : {"%2F", "%5C", "%3B"})
    for (auto at = path.find(separator); at != std::string::npos;
         at = path.find(separator, at))
      path.replace(at, 3, "///");
  path += '/';
  return path.find("/../") != std::string::npos
         || path.find("/./") != std::string::npos;
}

} // namespace troupe::net::drivers
