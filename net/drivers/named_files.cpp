#include "net/drivers/named_files.hpp"

#include "base/whole_file.hpp"

#include <boost/json/value.hpp>

#include <atomic>
#include <filesystem>
#include <memory>

namespace troupe::net::drivers {

namespace {

std::atomic<std::uint64_t>& reloads_so_far() {
  static std::atomic<std::uint64_t> count{0};
  return count;
}

std::atomic<std::shared_ptr<const std::string>>& config_directory() {
  static std::atomic directory{std::make_shared<const std::string>(".")};
  return directory;
}

} // namespace

void set_config_file(const std::string& file) {
  const auto directory = std::filesystem::path{file}.parent_path();
  config_directory() = std::make_shared<const std::string>(
    directory.empty() ? "." : directory.string());
}

std::string resolved_path(std::string path) {
  constexpr std::string_view placeholder = "${config_dir}";
  if (path.starts_with(placeholder))
    path.replace(0, placeholder.size(), *config_directory().load());
  return path;
}

std::string hash_of_named_files(const boost::json::object& in) {
  constexpr std::string_view scheme = "file://";
  constexpr std::size_t file_bytes_max = 1U << 20U;
  std::string hashes;
  for (const auto& member : in) {
    if (const auto* nested = member.value().if_object())
      hashes += hash_of_named_files(*nested);
    if (!member.value().is_string())
      continue;
    std::string_view path = member.value().get_string();
    const std::string_view key = member.key();
    if (path.starts_with(scheme))
      path.remove_prefix(scheme.size());
    else if (!key.ends_with("file") && key != "public_key")
      continue;
    try {
      hashes += std::to_string(std::hash<std::string>{}(base::read_whole_file(
        resolved_path(std::string{path}), file_bytes_max)));
    } catch (const std::filesystem::filesystem_error&) {
      hashes += '-'; // The user of the file reports it.
    }
  }
  return hashes;
}

void count_reload() { ++reloads_so_far(); }

std::uint64_t reload_count() { return reloads_so_far(); }

} // namespace troupe::net::drivers
