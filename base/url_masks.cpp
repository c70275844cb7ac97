#include "base/url_masks.hpp"

#include <algorithm>

namespace troupe::base {

std::string without_url_paths(std::string_view text) {
  constexpr std::string_view slashes = "://";
  const bool is_one_url =
    text.starts_with("http://") || text.starts_with("https://");
  std::string masked;
  for (auto at = text.find(slashes); at != text.npos; at = text.find(slashes)) {
    const auto before = text.substr(0, at);
    masked.append(before).append(slashes);
    text.remove_prefix(at + slashes.size());
    if (!before.ends_with("http") && !before.ends_with("https"))
      continue;
    const auto url =
      text.substr(0, is_one_url ? text.npos : text.find_first_of(" \t\r\n\"`"));
    text.remove_prefix(url.size());
    const auto path = std::min(url.find_first_of("/?#"), url.size());
    const auto server = url.substr(0, path);
    if (const auto user = server.rfind('@'); user != server.npos)
      masked.append("******").append(server.substr(user));
    else
      masked.append(server);
    masked.append(url.size() > path + 1 ? "/******" : url.substr(path));
  }
  return masked.append(text);
}

} // namespace troupe::base
