#include "actors/devices/file_writer.hpp"

#include "actors/devices/device_shared.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/file_store.hpp"
#include "actors/devices/scoped_records.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "base/features/registry.hpp"
#include "base/secrets.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Every node has the records of all files in memory.
constexpr std::size_t file_names_max = 1'000;
/// Keeps a record small if its unused parts cannot be erased for a while.
constexpr std::size_t unused_uploads_max = 100;
constexpr std::int64_t upload_progress_interval_ms = 10'000;
/// Each attempt waits long enough for an election.
constexpr int file_part_attempts = 3;

base::error empty_file_error() {
  return {base::error_kind::invalid,
          "the file is empty; send its bytes as the body of the request"};
}

base::error over_tenant_share(const std::string& tenant,
                              const std::string& share) {
  return {base::error_kind::exhausted,
          "with this file, the tenant " + tenant + " would exceed its share of "
            + share
            + "; delete one of its files, or raise its storage_percent"};
}

} // namespace

file_writer::file_writer(device_shared& node, file_upload request)
  : node_(node),
    request_(std::move(request)),
    record_name_(file_record_name(node, request_.name, request_.tenant)),
    file_{.link = {request_.name, base::to_hex(base::random_bytes(12)),
                   base::to_hex(base::random_bytes(32))},
          .tenant = request_.tenant,
          .size = request_.size.value_or(0)} {}

base::result<void>
file_writer::check_name(const devices::file_record& record) const {
  const auto refusal = [&](const char* text) {
    return base::error{base::error_kind::conflict,
                       "the file " + request_.name + text};
  };
  const auto is_rival = [&](const devices::firmware_file& other) {
    return other.tenant != request_.tenant
           && share_names(other.tenant, request_.tenant);
  };
  const auto others = files_named(node_, request_.name);
  if ((record.file && record.file->tenant != request_.tenant)
      || (record.upload && record.upload->tenant != request_.tenant)
      || std::any_of(others.begin(), others.end(), is_rival))
    return refusal(" exists in another namespace; choose another name");
  if (!record.file)
    return {};
  if (!request_.replaces)
    return refusal(" exists already; choose another name, or replace the file "
                   "with the parameter replace=true");
  return check_file_is_unused(node_, *record.file);
}

base::result<void> file_writer::check_size(std::uint64_t size) const {
  if (size > devices::file_bytes_max)
    return base::error{base::error_kind::exhausted,
                       "the file is larger than the limit of "
                         + std::to_string(devices::file_bytes_max >> 20)
                         + " MB"};
  if (other_bytes_ + size > node_.options.device_limits.file_bytes_total_max)
    return base::error{base::error_kind::exhausted,
                       "with this file, all files would exceed "
                       "devices.files.max_total_size; delete one, or raise "
                       "that setting"};
  if (const auto most = share_of(
        tenant_percent_, node_.options.device_limits.file_bytes_total_max,
        other_bytes_ - tenant_bytes_);
      tenant_bytes_ + size > most)
    return over_tenant_share(request_.tenant,
                             std::to_string(most >> 10)
                               + " KB of devices.files.max_total_size");
  return {};
}

base::result<void>
file_writer::check_is_current(const devices::file_record& record) const {
  if (record.upload && record.upload->link == file_.link)
    return {};
  return base::error{base::error_kind::conflict,
                     "the upload of " + request_.name
                       + " was canceled, because another one of this name has "
                         "begun or because it made no progress"};
}

void file_writer::measure_others() {
  other_bytes_ = 0;
  other_names_ = 0;
  tenant_bytes_ = 0;
  tenant_names_ = 0;
  tenant_percent_ = node_.tenants.storage().stats(request_.tenant).percent;
  for (const auto& [key, stored] : node_.records.all(devices::file_records)) {
    const auto name = key.substr(devices::file_records.size());
    if (name == record_name_)
      continue;
    const auto record = devices::parse_file_record(name, stored.value);
    const auto bytes = (record.file ? record.file->size : 0)
                       + (record.upload ? record.upload->size : 0);
    other_bytes_ += bytes;
    ++other_names_;
    if (const auto& any = record.file ? record.file : record.upload;
        any && any->tenant == request_.tenant) {
      tenant_bytes_ += bytes;
      ++tenant_names_;
    }
  }
}

base::result<void> file_writer::begin() {
  if (!devices::is_file_name(request_.name))
    return base::error{
      base::error_kind::invalid,
      '"' + protocol::printable(protocol::shortened(request_.name, 128))
        + "\" is not valid: " + std::string{devices::file_name_help}};
  if (std::ranges::any_of(request_.name,
                          [](unsigned char c) { return c >= 0x80; }))
    if (auto usable =
          require_feature(node_, base::features::unicode_file_names);
        !usable)
      return usable;
  if (request_.size == std::uint64_t{0})
    return empty_file_error();
  measure_others();
  if (other_names_ >= file_names_max)
    return base::error{base::error_kind::exhausted,
                       "there are " + std::to_string(file_names_max)
                         + " files, which is the limit; delete one first"};
  if (const auto most =
        share_of(tenant_percent_, file_names_max, other_names_ - tenant_names_);
      tenant_names_ >= most)
    return over_tenant_share(request_.tenant, std::to_string(most) + " files");
  if (auto fits = check_size(file_.size); !fits)
    return fits;
  file_.written_at_ms = node_.options.world.wall_ms();
  return change_file_record(
    node_, record_name_,
    [&](devices::file_record& record) -> base::result<void> {
      if (auto available = check_name(record); !available)
        return available;
      if (record.unused.size() >= unused_uploads_max)
        return base::error{base::error_kind::unavailable,
                           "earlier uploads of " + request_.name
                             + " are still being erased; try again later"};
      record.discard_upload();
      record.upload = file_;
      return {};
    });
}

base::result<void> file_writer::report_progress() {
  const auto now_ms = node_.options.world.wall_ms();
  if (now_ms - file_.written_at_ms < upload_progress_interval_ms)
    return {};
  file_.written_at_ms = now_ms;
  return change_file_record(
    node_, record_name_,
    [&](devices::file_record& record) -> base::result<void> {
      if (auto current = check_is_current(record); !current)
        return current;
      record.upload = file_;
      return {};
    });
}

base::result<void> file_writer::write_part(std::string_view bytes) {
  if (auto fits = check_size(written_bytes_ + bytes.size()); !fits)
    return fits;
  if (auto reported = report_progress(); !reported)
    return reported;
  const auto index = proposed_parts_++;
  const auto shard = shard_of_file_part(node_, file_.link.id, index);
  for (int attempt = 1;; ++attempt) {
    const auto stored = device_store{node_}.apply(
      shard, devices::change{devices::put_file_part{file_.link.id, index,
                                                    std::string{bytes}}});
    if (stored)
      break;
    if (stored.error().kind != base::error_kind::unavailable
        || attempt == file_part_attempts)
      return stored.error();
  }
  written_bytes_ += bytes.size();
  sha256_.add(bytes);
  sm3_.add(bytes);
  return {};
}

base::result<devices::firmware_file> file_writer::finish() {
  if (written_bytes_ == 0)
    return empty_file_error();
  measure_others();
  if (const auto fits = check_size(written_bytes_); !fits)
    return fits.error();
  auto complete = file_;
  complete.size = written_bytes_;
  complete.sha256 = sha256_.finish();
  complete.sm3 = sm3_.finish();
  complete.written_at_ms = node_.options.world.wall_ms();
  if (complete.sha256.empty())
    return base::error{base::error_kind::internal,
                       "OpenSSL refuses to compute SHA-256"};
  if (!request_.sha256.empty() && request_.sha256 != complete.sha256)
    return base::error{base::error_kind::invalid,
                       "the received file has the SHA-256 digest "
                         + complete.sha256 + ", and not " + request_.sha256
                         + "; check the file and send it again"};
  const auto committed =
    change_file_record(node_, record_name_,
                       [&](devices::file_record& record) -> base::result<void> {
                         if (auto current = check_is_current(record); !current)
                           return current;
                         if (auto available = check_name(record); !available)
                           return available;
                         record.discard_file();
                         record.file = complete;
                         record.upload.reset();
                         return {};
                       });
  if (!committed)
    return committed.error();
  return complete;
}

void file_writer::discard() {
  static_cast<void>(change_file_record(
    node_, record_name_,
    [&](devices::file_record& record) -> base::result<void> {
      // A `finish` that got no answer may have been committed nevertheless.
      if (record.file && record.file->link == file_.link)
        return {};
      if (check_is_current(record))
        record.upload.reset();
      // A superseded upload may have written parts since they were erased.
      if (proposed_parts_ != 0)
        record.unused.push_back({file_.link.id, proposed_parts_});
      return {};
    }));
}

} // namespace troupe::actors
