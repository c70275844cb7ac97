#include "cli/import/embedded_files.hpp"

#include "base/whole_file.hpp"
#include "protocol/hash.hpp"

#include <stdexcept>

namespace troupe::cli {

embedded_files::~embedded_files() {
  std::error_code ignored;
  for (; !created_.empty(); created_.pop_back())
    std::filesystem::remove(created_.back(), ignored);
}

void embedded_files::keep(std::string_view text) {
  std::erase_if(created_, [text](const std::filesystem::path& file) {
    return text.contains(file.filename().string());
  });
}

void embedded_files::extract(hocon_value& settings) {
  constexpr std::size_t files_max = 1'000;
  for (auto& item : settings.items)
    extract(item);
  for (auto& [key, value] : settings.members) {
    extract(value);
    auto& text = value.text;
    const bool is_path = key == "cacertfile" || key == "certfile"
                         || key == "keyfile" || key == "bootstrap_file";
    // A file of API keys may have one line without an end.
    if (!is_path
        || (text.find('\n') == text.npos && !text.starts_with("-----BEGIN")
            && (key != "bootstrap_file" || text.find(':') == text.npos)))
      continue;
    // The content names the file, so a later import overwrites none in use.
    const auto file =
      directory_ / (key + '-' + std::to_string(protocol::hash64(text)));
    const auto known = static_cast<std::ptrdiff_t>(created_.size());
    for (auto part = file; !exists(part); part = part.parent_path())
      created_.insert(created_.begin() + known, part);
    if (created_.size() > files_max)
      throw std::runtime_error(*value.file + ": it has over 1,000 files in it");
    base::make_directories(directory_);
    base::replace_file(file, text);
    text = file.string();
  }
}

} // namespace troupe::cli
