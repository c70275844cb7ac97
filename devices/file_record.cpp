#include "devices/file_record.hpp"

#include "devices/scoped_name.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace troupe::devices {

namespace {
namespace file_json {

std::string text(const boost::json::object& from, std::string_view key) {
  const auto* value = from.if_contains(key);
  if (value == nullptr || !value->is_string())
    return {};
  return {value->get_string().data(), value->get_string().size()};
}

std::uint64_t number(const boost::json::object& from, std::string_view key) {
  const auto* value = from.if_contains(key);
  return value != nullptr && value->is_int64() && value->get_int64() > 0
           ? static_cast<std::uint64_t>(value->get_int64())
           : 0;
}

boost::json::object print(const firmware_file& file) {
  boost::json::object fields;
  fields["id"] = file.link.id;
  fields["key"] = file.link.key;
  fields["tenant"] = file.tenant;
  fields["size"] = file.size;
  fields["sha256"] = file.sha256;
  fields["sm3"] = file.sm3;
  fields["written_at_ms"] = file.written_at_ms;
  return fields;
}

std::optional<firmware_file> parse(std::string_view name,
                                   const boost::json::value* value) {
  if (value == nullptr || !value->is_object())
    return std::nullopt;
  const auto& fields = value->get_object();
  firmware_file file{.link = {std::string{plain_name(name)}, text(fields, "id"),
                              text(fields, "key")},
                     .tenant = text(fields, "tenant"),
                     .size = number(fields, "size"),
                     .sha256 = text(fields, "sha256"),
                     .sm3 = text(fields, "sm3"),
                     .written_at_ms = static_cast<std::int64_t>(
                       number(fields, "written_at_ms"))};
  if (file.link.id.empty() || file.link.key.empty()
      || file.size > file_bytes_max)
    return std::nullopt;
  return file;
}

} // namespace file_json
} // namespace

std::uint32_t file_part_count(std::uint64_t size) noexcept {
  return static_cast<std::uint32_t>((size + file_part_bytes - 1)
                                    / file_part_bytes);
}

void file_record::discard_file() {
  if (file)
    unused.push_back({file->link.id, file_part_count(file->size)});
  file.reset();
}

void file_record::discard_upload() {
  if (upload)
    unused.push_back(
      {upload->link.id,
       file_part_count(upload->size != 0 ? upload->size : file_bytes_max)});
  upload.reset();
}

std::string print_file_record(const file_record& record) {
  boost::json::object fields;
  if (record.file)
    fields["file"] = file_json::print(*record.file);
  if (record.upload)
    fields["upload"] = file_json::print(*record.upload);
  boost::json::array unused;
  for (const auto& parts : record.unused) {
    boost::json::object item;
    item["id"] = parts.id;
    item["count"] = parts.count;
    unused.emplace_back(std::move(item));
  }
  fields["unused"] = std::move(unused);
  return boost::json::serialize(fields);
}

file_record parse_file_record(std::string_view name, std::string_view text) {
  boost::system::error_code error;
  const auto parsed = boost::json::parse(text, error);
  if (error || !parsed.is_object())
    return {};
  const auto& fields = parsed.get_object();
  file_record record{file_json::parse(name, fields.if_contains("file")),
                     file_json::parse(name, fields.if_contains("upload"))};
  const auto* unused = fields.if_contains("unused");
  if (unused == nullptr || !unused->is_array())
    return record;
  for (const auto& item : unused->get_array())
    if (const auto* parts = item.if_object())
      record.unused.push_back(
        {file_json::text(*parts, "id"),
         static_cast<std::uint32_t>(
           std::min<std::uint64_t>(file_json::number(*parts, "count"),
                                   file_part_count(file_bytes_max)))});
  return record;
}

} // namespace troupe::devices
