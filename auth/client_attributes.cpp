#include "auth/client_attributes.hpp"

#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::auth {

namespace {

bool is_named_before(const client_attributes::entry& entry,
                     std::string_view name) noexcept {
  return entry.first < name;
}

} // namespace

bool client_attributes::is_name(std::string_view name) noexcept {
  return !name.empty() && name.size() <= name_bytes_max
         && std::all_of(name.begin(), name.end(), [](char c) {
              return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
                     || (c >= '0' && c <= '9') || c == '_' || c == '-';
            });
}

bool client_attributes::set(std::string_view name, std::string_view value) {
  if (!is_name(name) || value.size() > value_bytes_max
      || !protocol::is_valid_utf8(value))
    return false;
  const auto at =
    std::lower_bound(entries_.begin(), entries_.end(), name, is_named_before);
  if (at != entries_.end() && at->first == name)
    at->second = value;
  else if (entries_.size() < count_max)
    entries_.emplace(at, name, value);
  else
    return false;
  return true;
}

bool client_attributes::merge(const client_attributes& other) {
  return std::all_of(
    other.entries_.begin(), other.entries_.end(),
    [this](const entry& one) { return set(one.first, one.second); });
}

std::string_view
client_attributes::value_of(std::string_view name) const noexcept {
  const auto at =
    std::lower_bound(entries_.begin(), entries_.end(), name, is_named_before);
  return at != entries_.end() && at->first == name
           ? std::string_view{at->second}
           : std::string_view{};
}

} // namespace troupe::auth
