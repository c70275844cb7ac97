#include "admin/api/api_path.hpp"

#include "base/utf8.hpp"

#include <boost/url/pct_string_view.hpp>

#include <algorithm>

namespace troupe::admin {

namespace {

bool is_place(std::string_view segment) noexcept {
  return segment.starts_with('{');
}

} // namespace

std::optional<std::string> decode_url(std::string_view text, bool plus) {
  // Only the escapes are checked: clients send `[`, `|` and UTF-8 as they are,
  // which the parsers of whole URLs refuse.
  const auto escaped = boost::urls::make_pct_string_view(text);
  if (!escaped)
    return std::nullopt;
  boost::urls::encoding_opts options;
  options.space_as_plus = plus;
  auto decoded = escaped->decode(options);
  // Boost.URL 1.81 ignores its option `disallow_null`.
  if (decoded.find('\0') != std::string::npos || !base::is_utf8(decoded))
    return std::nullopt;
  return decoded;
}

std::vector<std::string_view> segments_of(std::string_view path) {
  std::vector<std::string_view> made;
  if (path.starts_with('/'))
    path.remove_prefix(1);
  while (!path.empty()) {
    const auto end = path.find('/');
    made.push_back(path.substr(0, end));
    path.remove_prefix(end == std::string_view::npos ? path.size() : end + 1);
  }
  return made;
}

api_router::api_router(std::span<const api_subject> all) {
  for (const auto& subject : all)
    for (const auto& x : subject.calls)
      routes_.push_back({segments_of(x.path), &x});
  // `/clients/kickout/bulk` is no client of the name kickout.
  const auto places = [](const route& x) {
    return std::count_if(x.segments.begin(), x.segments.end(), is_place);
  };
  std::stable_sort(
    routes_.begin(), routes_.end(),
    [&](const route& a, const route& b) { return places(a) < places(b); });
}

std::variant<api_router::found, api_router::missing>
api_router::find(std::string_view method, std::string_view path) const {
  const auto asked = segments_of(path);
  missing none;
  for (const auto& x : routes_) {
    if (x.segments.size() != asked.size())
      continue;
    const bool same =
      std::equal(asked.begin(), asked.end(), x.segments.begin(),
                 [](std::string_view came, std::string_view its) {
                   return is_place(its) ? !came.empty() : came == its;
                 });
    if (!same)
      continue;
    const auto its = to_string(x.call->method);
    if (its != method && (method != "HEAD" || its != "GET")) {
      none.allowed += (none.allowed.empty() ? "" : ", ") + std::string{its};
      continue;
    }
    const auto adds_name = [&x](const route& other) {
      return other.call->method == x.call->method
             && other.call->path.starts_with(x.call->path)
             && other.call->path.substr(x.call->path.size()).starts_with("/{");
    };
    found made{.call = x.call,
               .may_lack_name =
                 path.ends_with('/')
                 && std::any_of(routes_.begin(), routes_.end(), adds_name)};
    for (std::size_t i = 0; i < asked.size(); ++i)
      if (is_place(x.segments[i]))
        made.places.emplace_back(
          x.segments[i].substr(1, x.segments[i].size() - 2), asked[i]);
    return made;
  }
  return none;
}

} // namespace troupe::admin
