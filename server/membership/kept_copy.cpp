#include "server/membership/kept_copy.hpp"

#include "base/whole_file.hpp"
#include "server/membership/cluster_entry.hpp"
#include "server/membership/member_list_file.hpp"
#include "server/membership/rejoin_file.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"

#include <algorithm>
#include <sstream>
#include <string>

namespace troupe::server {

namespace {

/// Its line is `MILLISECONDS CLUSTER`.
constexpr auto kept_copy_file_name = "kept_copy";

} // namespace

stored_membership read_membership(const std::filesystem::path& folder) {
  const auto member = storage::data_format::read(folder).member;
  const auto id = read_cluster_id(member ? member->cluster : std::string{});
  if (!id)
    throw storage::storage_error{
      folder.string()
      + "/format contains no cluster identifier: restore that file"};
  return {*id, cluster::members::node_list{read_member_list(folder, *id).text}};
}

std::optional<kept_copy>
read_kept_copy(const std::filesystem::path& directory) {
  const auto path = directory / kept_copy_file_name;
  if (!std::filesystem::exists(path))
    return std::nullopt;
  std::istringstream in{base::read_whole_file(path, 4'096)};
  std::int64_t set_aside_ms = 0;
  std::string hex;
  in >> set_aside_ms >> hex;
  const auto promoted = read_cluster_id(hex);
  const auto folder = set_aside_folder(directory, set_aside_ms);
  if (!promoted || !storage::data_format::exists(folder))
    return std::nullopt;
  return kept_copy{set_aside_ms, folder, *promoted};
}

void keep_copy(const std::filesystem::path& directory, std::int64_t now_ms,
               const cluster::links::cluster_id& promoted) {
  const auto earlier = read_kept_copy(directory);
  base::replace_file(directory / kept_copy_file_name,
                     std::to_string(earlier ? earlier->set_aside_ms : now_ms)
                       + ' ' + cluster::links::to_string(promoted) + '\n');
}

void give_up_kept_copy(const std::filesystem::path& directory) {
  std::filesystem::remove(directory / kept_copy_file_name);
}

void bring_back_kept_copy(const std::filesystem::path& directory,
                          const std::filesystem::path& later) {
  const auto kept = read_kept_copy(directory);
  if (!kept)
    return;
  end_rejoin(directory);
  if (!storage::data_format::exists(later)) {
    std::filesystem::create_directory(later);
    move_history(directory, later);
  }
  // The later shards know the starts that this node has had since.
  auto format = storage::data_format::read(kept->folder);
  if (const auto since = storage::data_format::read(later).member;
      since && format.member) {
    format.member->starts = std::max(format.member->starts, since->starts);
    format.write(kept->folder);
  }
  move_history(kept->folder, directory);
  give_up_kept_copy(directory);
  std::filesystem::remove_all(kept->folder);
}

} // namespace troupe::server
