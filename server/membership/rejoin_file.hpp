#pragma once
// How a node joins again without its data, after a promotion or a conflict. The
// file `rejoin` exists from the decision until the node has joined, so a crash
// only delays that.
//
// All functions throw `std::filesystem::filesystem_error`.

#include "base/wall_time.hpp"
#include "cluster/members/node_list.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>

namespace troupe::server {

/// Makes the next start set the data aside, and join the cluster of `contact`.
void begin_rejoin(const std::filesystem::path& directory,
                  const cluster::members::known_node& contact,
                  std::int64_t now_ms = base::wall_ms());

/// The folder for the data that is set aside at this time.
std::filesystem::path set_aside_folder(const std::filesystem::path& directory,
                                       std::int64_t at_ms);
/// Moves the databases and the files of their history, and `format` last.
void move_history(const std::filesystem::path& from,
                  const std::filesystem::path& to);

/// Moves the data into a folder of the directory, if a rejoin has begun and
/// that has not been done yet. The databases must be closed.
/// @returns that folder, or an empty path if nothing was to be moved.
std::filesystem::path set_data_aside(const std::filesystem::path& directory);

/// Returns the node to ask for the cluster, or nothing outside a rejoin.
std::optional<cluster::members::known_node>
read_rejoin_contact(const std::filesystem::path& directory);

/// Returns the folder with the earlier data, or an empty path outside a rejoin.
std::filesystem::path
read_rejoin_folder(const std::filesystem::path& directory);

void end_rejoin(const std::filesystem::path& directory);

} // namespace troupe::server
