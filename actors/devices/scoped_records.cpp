#include "actors/devices/scoped_records.hpp"

#include "actors/routing/metadata/record_board.hpp"
#include "devices/scoped_name.hpp"
#include "protocol/safe_text.hpp"

namespace troupe::actors {

std::vector<named_record<std::string>>
records_named(const record_board& records, std::string_view prefix,
              std::string_view name) {
  std::vector<named_record<std::string>> found;
  if (devices::plain_name(name) != name)
    return found;
  const auto key = std::string{prefix}.append(name);
  if (auto plain = records.find(key))
    found.push_back(
      {std::string{name}, std::move(plain->value), plain->revision});
  for (auto& scoped : records.all(key + '/'))
    found.push_back({scoped.first.substr(prefix.size()),
                     std::move(scoped.second.value), scoped.second.revision});
  return found;
}

base::error no_such_name(std::string_view what, std::string_view name) {
  return {base::error_kind::not_found,
          "there is no " + std::string{what} + " \""
            + protocol::printable(protocol::shortened(name, 128)) + '"'};
}

base::error ambiguous_name(std::string_view what, std::string_view name) {
  return {base::error_kind::invalid,
          "several tenants have a " + std::string{what} + " \""
            + std::string{name} + "\"; choose one with namespace"};
}

} // namespace troupe::actors
