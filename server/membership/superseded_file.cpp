#include "server/membership/superseded_file.hpp"

#include "base/whole_file.hpp"
#include "protocol/safe_text.hpp"

namespace troupe::server {

namespace {

constexpr auto superseded_file_name = "superseded";

} // namespace

std::string read_superseded(const std::filesystem::path& directory) {
  const auto path = directory / superseded_file_name;
  if (!std::filesystem::exists(path))
    return {};
  const auto text = base::read_whole_file(path, 4'096);
  const auto name = protocol::printable(text.substr(0, text.find('\n')));
  return name.empty() ? "unknown" : name;
}

base::result<void> write_superseded(const std::filesystem::path& directory,
                                    const std::string& by) {
  try {
    base::replace_file(directory / superseded_file_name, by + '\n');
    return {};
  } catch (const std::filesystem::filesystem_error& e) {
    return base::error{base::error_kind::unavailable,
                       std::string{"this node may serve its old data again "
                                   "after a restart, so disable its service: "}
                         + e.what()};
  }
}

void remove_superseded(const std::filesystem::path& directory) {
  std::filesystem::remove(directory / superseded_file_name);
}

} // namespace troupe::server
