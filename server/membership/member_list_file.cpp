#include "server/membership/member_list_file.hpp"

#include "base/whole_file.hpp"

#include <sstream>

namespace troupe::server {

namespace {

/// Its first line has the cluster's identifier and the list's revision.
constexpr auto member_list_file_name = "members";
constexpr std::uint64_t member_list_file_max = 1'048'576;

} // namespace

cluster::members::member_list_copy
read_member_list(const std::filesystem::path& directory,
                 const cluster::links::cluster_id& id) {
  try {
    std::istringstream in{base::read_whole_file(
      directory / member_list_file_name, member_list_file_max)};
    std::string owner;
    cluster::members::member_list_copy list;
    if (!(in >> owner >> list.revision >> std::ws)
        || owner != cluster::links::to_string(id))
      return {};
    std::getline(in, list.text, '\0');
    return list.text.empty() ? cluster::members::member_list_copy{} : list;
  } catch (const std::filesystem::filesystem_error&) {
    return {};
  }
}

base::result<void>
write_member_list(const std::filesystem::path& directory,
                  const cluster::links::cluster_id& id,
                  const cluster::members::member_list_copy& list) {
  try {
    base::replace_file(directory / member_list_file_name,
                       cluster::links::to_string(id) + ' '
                         + std::to_string(list.revision) + '\n' + list.text);
    return {};
  } catch (const std::filesystem::filesystem_error& e) {
    return base::error{
      base::error_kind::unavailable,
      std::string{"the member list cannot be saved, so the next start needs "
                  "one of the configured nodes: "}
        + e.what()};
  }
}

} // namespace troupe::server
