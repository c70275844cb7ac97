#include "storage/member_data.hpp"

#include "storage/error.hpp"

#include <string>

namespace troupe::storage {

namespace {

bool has_data(const std::filesystem::path& directory) {
  std::error_code error;
  return std::filesystem::exists(directory / "log.db", error)
         || std::filesystem::exists(directory / "state.db", error);
}

std::string text_of(const member_identity& x) {
  return "node " + std::to_string(x.node) + " of the cluster " + x.cluster_name;
}

} // namespace

data_owner owner_of(const std::filesystem::path& directory,
                    std::uint32_t shards, const member_identity& own) {
  // A node that the others refused for its shards.count has no data yet, and
  // may start again with another number.
  if (data_format::exists(directory) && !has_data(directory))
    if (auto unused = data_format::read(directory);
        !unused.member && unused.shards != shards) {
      unused.shards = shards;
      unused.write(directory);
    }
  require_format(directory, shards);
  const auto format = data_format::read(directory);
  if (!format.member)
    return has_data(directory) ? data_owner::alone : data_owner::nobody;
  const auto& its = *format.member;
  if (its.is_edge != own.is_edge)
    throw storage_error(
      directory.string() + " belongs to " + text_of(its) + ", which is "
      + (its.is_edge ? "an edge node" : "a storing node")
      + ": set cluster.role as it was. To change the role, remove the node "
        "with troupe ctl cluster remove, and start it with an empty directory");
  if (its.node != own.node || its.cluster_name != own.cluster_name)
    throw storage_error(
      directory.string() + " has the data of " + text_of(its) + ", and this is "
      + text_of(own)
      + ": set cluster.name, cluster.number and node.name as they were, or "
        "choose another directory with --data-dir");
  return data_owner::a_member;
}

member_identity begin_life(const std::filesystem::path& directory,
                           std::uint32_t shards, member_identity own) {
  const auto owner = owner_of(directory, shards, own);
  auto format = data_format::read(directory);
  if (owner == data_owner::a_member)
    own = *format.member;
  ++own.starts;
  format.member = own;
  format.write(directory);
  return own;
}

void note_voters(const std::filesystem::path& directory, std::uint32_t count) {
  auto format = data_format::read(directory);
  format.member->voters = count;
  format.write(directory);
}

void require_alone(const std::filesystem::path& directory) {
  if (!data_format::exists(directory))
    return;
  if (const auto format = data_format::read(directory); format.member)
    throw storage_error(directory.string() + " has the data of "
                        + text_of(*format.member)
                        + ", which needs the other nodes: set cluster.enable = "
                          "true, or choose another directory with --data-dir");
}

} // namespace troupe::storage
