#include "devices/job_document.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {
constexpr std::string_view file_reference_start = "${file:";
} // namespace

std::vector<std::string_view> referenced_files(std::string_view document) {
  std::vector<std::string_view> names;
  for (;;) {
    const auto start = document.find(file_reference_start);
    if (start == std::string_view::npos)
      return names;
    document.remove_prefix(start + file_reference_start.size());
    // Without a closing brace, the name includes the quotation mark at the end
    // of the JSON string, so it matches no file.
    const auto name = document.substr(0, document.find('}'));
    names.push_back(name);
    document.remove_prefix(name.size());
  }
}

std::string document_for(const job_plan& plan, std::string_view device_name,
                         std::int64_t now_ms) {
  const std::string_view source = plan.document;
  const auto expires_at_s = now_ms / 1'000 + plan.url_lifetime_s;
  std::string text;
  std::size_t copied = 0;
  for (const auto name : referenced_files(source)) {
    const auto file =
      std::find_if(plan.files.begin(), plan.files.end(),
                   [&](const file_link& link) { return link.name == name; });
    if (file == plan.files.end())
      continue;
    const auto name_at = static_cast<std::size_t>(name.data() - source.data());
    const auto start = name_at - file_reference_start.size();
    text.append(source.substr(copied, start - copied));
    text.append(signed_url(plan.file_url, *file, device_name, expires_at_s));
    copied = std::min(name_at + name.size() + 1, source.size());
  }
  text.append(source.substr(copied));
  return text;
}

} // namespace troupe::devices
