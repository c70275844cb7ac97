#include "admin/ctl/ctl_files.hpp"

#include "server/text/json_fields.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>

namespace troupe::admin {

namespace json = boost::json;

std::optional<ctl_failure>
read_bytes_into(std::string& text, const std::string& name, std::size_t limit) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> in(
    std::fopen(name.c_str(), "rb"), std::fclose);
  std::error_code error;
  if (!in || std::filesystem::is_directory(name, error))
    return ctl_failure{server::exit_configuration,
                       name + " cannot be read: "
                         + (in ? "it is a directory" : std::strerror(errno))};
  char part[16'384];
  while (const auto size = std::fread(part, 1, sizeof part, in.get())) {
    text.append(part, size);
    if (text.size() > limit)
      return ctl_failure{server::exit_configuration,
                         name + " is larger than the limit of "
                           + std::to_string(limit >> 20) + " MB"};
  }
  return std::nullopt;
}

std::optional<ctl_failure> read_file_into(json::object& with, std::size_t limit,
                                          base::named_with way) {
  const auto name = server::text_in(with, "file");
  std::string text;
  if (auto failure = read_bytes_into(text, name, limit))
    return failure;
  try {
    with["text"] = base::text_of_lines(
      std::move(text), {server::text_in(with, "encoding"), way});
  } catch (const base::wrong_encoding& why) {
    return ctl_failure{server::exit_configuration, name + ": " + why.what()};
  }
  with.erase("encoding");
  return std::nullopt;
}

} // namespace troupe::admin
