#include "cluster/links/setting_list.hpp"

#include "protocol/safe_text.hpp"

#include <algorithm>
#include <map>

namespace troupe::cluster::links {

namespace {

constexpr std::string_view setting_separator = " = ";
constexpr std::string_view content_prefix = "the content of ";

std::map<std::string_view, std::string_view>
parse_settings(std::string_view list) {
  std::map<std::string_view, std::string_view> values;
  while (!list.empty()) {
    const auto line = list.substr(0, list.find('\n'));
    list.remove_prefix(std::min(list.size(), line.size() + 1));
    if (const auto at = line.find(setting_separator); at != line.npos)
      values.emplace(line.substr(0, at),
                     line.substr(at + setting_separator.size()));
  }
  return values;
}

/// "The digest of" a file differs with its spaces and its order, so it does not
/// count between nodes with the same content.
bool has_same_content(std::string_view name, const node_settings& first,
                      const node_settings& second) {
  constexpr std::string_view digest_prefix = "the digest of ";
  if (!name.starts_with(digest_prefix))
    return false;
  name.remove_prefix(digest_prefix.size());
  const auto digest = contents_in(first.list)[name];
  return !digest.empty() && digest == contents_in(second.list)[name];
}

} // namespace

void add_setting(std::string& list, std::string_view name,
                 std::string_view value) {
  list.append(name).append(setting_separator).append(value).push_back('\n');
}

void add_content(std::string& list, std::string_view subject,
                 std::string_view digest) {
  add_setting(list.append(content_prefix), subject, digest);
}

std::map<std::string_view, std::string_view>
contents_in(std::string_view list) {
  std::map<std::string_view, std::string_view> digests;
  for (const auto& [name, value] : parse_settings(list))
    if (name.starts_with(content_prefix))
      digests.emplace(name.substr(content_prefix.size()), value);
  return digests;
}

std::string describe_differences(const node_settings& first,
                                 const node_settings& second) {
  if (first.list
      == second.list) // Each node asks about all others every second.
    return {};
  const auto others = parse_settings(second.list);
  std::string text;
  for (const auto& [name, value] : parse_settings(first.list)) {
    const auto other = others.find(name);
    if (other == others.end() || other->second == value
        || name.starts_with(content_prefix)
        || has_same_content(name, first, second))
      continue;
    text.append(text.empty() ? "" : "; ").append(protocol::printable(name));
    text.append(" is ").append(protocol::printable(value));
    text.append(" on ").append(first.node);
    text.append(" and ").append(protocol::printable(other->second));
    text.append(" on ").append(second.node);
  }
  return text;
}

} // namespace troupe::cluster::links
