#include "rules/connectors/http/url.hpp"

#include <boost/url/encode.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

namespace troupe::rules::connectors {
namespace {

namespace urls = boost::urls;

constexpr std::size_t target_max = 8'000; // what RFC 9110, 4.1, has all take

std::pair<std::string_view, std::string_view>
path_and_query(std::string_view target) {
  const auto path = target.substr(0, target.find('?'));
  return {path, target.substr(std::min(target.size(), path.size() + 1))};
}

/// Some servers decode before they resolve, and some end a segment at `;`.
bool has_dot_segment(std::string_view target) {
  std::string path{path_and_query(target).first};
  for (const auto* separator : {"%2F", "%5C", "%3B"})
    for (auto at = path.find(separator); at != std::string::npos;
         at = path.find(separator, at))
      path.replace(at, 3, "///");
  path += '/';
  return path.find("/../") != std::string::npos
         || path.find("/./") != std::string::npos;
}

std::string joined_target(const url& base, std::string_view more) {
  auto [path, query] = path_and_query(more);
  auto target = base.path;
  if (target.empty() || (!path.empty() && !target.ends_with('/')))
    target += '/';
  target += path.substr(path.starts_with('/') ? 1 : 0);
  if (!base.query.empty())
    target += "?" + base.query;
  if (!query.empty())
    target.append(base.query.empty() ? "?" : "&").append(query);
  return target;
}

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

target_template::target_template(const url& base, std::string_view more) {
  const auto target = joined_target(base, more);
  if (has_dot_segment(target))
    throw bad_setting{"url, parameters.path: must have no segment . or .."};
  pieces_ = parse_template(target, "url with parameters.path").pieces();
  for (auto& piece : pieces_)
    if (!piece.is_placeholder)
      piece.text = percent_encoded(piece.text, "%/?:@!$&'()*+,;=");
}

std::string target_template::render(sql::value output,
                                    sql::arena& memory) const {
  if (pieces_.size() == 1)
    return pieces_.front().text;
  std::string target;
  for (const auto& piece : pieces_)
    target += piece.is_placeholder
                ? percent_encoded(sql::to_text(piece.look_up(output, memory)))
                : piece.text;
  if (target.size() > target_max)
    throw unfit_output{"the path would have more than 8000 bytes"};
  if (has_dot_segment(target))
    throw unfit_output{"the path would have a segment . or .."};
  return target;
}

} // namespace troupe::rules::connectors
