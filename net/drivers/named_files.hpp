#pragma once
// Tells when the secrets and certificates that settings name must be read
// again.

#include <boost/json/object.hpp>

#include <cstdint>
#include <string>

namespace troupe::net::drivers {

/// Says which directory `${config_dir}` stands for in this process.
void set_config_file(const std::string& file);
/// Replaces `${config_dir}` at the beginning of a path. A definition that all
/// nodes share thus names a file in each node's own folder. Thread-safe.
std::string resolved_path(std::string path);

/// Changes with the content of each file that the settings name. Blocks.
std::string hash_of_named_files(const boost::json::object& in);

/// Counts a reload of this process. Thread-safe, as is `reload_count`.
void count_reload();
std::uint64_t reload_count();

} // namespace troupe::net::drivers
