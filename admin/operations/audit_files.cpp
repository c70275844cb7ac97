#include "admin/operations/audit_files.hpp"

#include "base/whole_file.hpp"

namespace troupe::admin {

std::filesystem::path audit_files::path_of(audit_kind kind) const {
  return kind == audit_kind::change
           ? file_of_changes_
           : file_of_changes_.parent_path()
               / ("audit-" + std::string{to_string(kind)} + ".jsonl");
}

base::result<std::string> audit_files::read(audit_kind kind) try {
  const std::lock_guard lock(mutex_);
  const auto file = path_of(kind);
  if (!std::filesystem::exists(file))
    return std::string{};
  auto text = base::read_whole_file(file, 2 * change_file_max);
  is_torn_[static_cast<std::size_t>(kind)] =
    !text.empty() && text.back() != '\n';
  return text;
} catch (const std::filesystem::filesystem_error& failure) {
  return base::error{base::error_kind::internal, failure.what()};
}

base::result<void> audit_files::append(audit_kind kind,
                                       const std::string& lines) try {
  const std::lock_guard lock(mutex_);
  const auto file = path_of(kind);
  auto& is_torn = is_torn_[static_cast<std::size_t>(kind)];
  const bool was_torn = is_torn;
  is_torn = true;
  if (!std::filesystem::exists(file)) {
    base::replace_file(file, lines);
  } else if (std::filesystem::file_size(file)
             > (records_changes(kind) ? change_file_max : event_file_max)) {
    std::filesystem::rename(file, file.string() + ".1");
    base::replace_file(file, lines);
  } else {
    base::append_to_file(file, was_torn ? '\n' + lines : lines);
  }
  is_torn = false;
  return {};
} catch (const std::filesystem::filesystem_error& failure) {
  return base::error{base::error_kind::internal, failure.what()};
}

} // namespace troupe::admin
