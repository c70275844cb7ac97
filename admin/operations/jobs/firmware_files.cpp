#include "admin/operations/jobs/firmware_files.hpp"

#include "actors/devices/file_store.hpp"
#include "actors/devices/file_writer.hpp"
#include "actors/node.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/time_text.hpp"

#include <boost/scope_exit.hpp>

#include <thread>

namespace troupe::admin::ops {

namespace {

boost::json::value firmware_row(const devices::firmware_file& file) {
  boost::json::object row;
  row["name"] = file.link.name;
  row["namespace"] = file.tenant;
  row["size"] = file.size;
  row["sha256"] = file.sha256;
  row["sm3"] = nullptr;
  if (!file.sm3.empty())
    row["sm3"] = file.sm3;
  row["created_at"] = base::print_time(file.written_at_ms);
  return row;
}

base::result<void> wait_for_upload_rate(actors::shared_state& node,
                                        upload_limits& limits,
                                        std::size_t bytes) {
  using clock = std::chrono::steady_clock;
  const auto start = limits.schedule(
    bytes, node.options.device_limits.upload_bytes_per_s, clock::now());
  // It waits in steps, because the node may be about to stop.
  while (clock::now() < start) {
    if (node.no_more_questions.load())
      return unavailable("the broker is stopping");
    std::this_thread::sleep_until(std::min<clock::time_point>(
      start, clock::now() + std::chrono::milliseconds{100}));
  }
  return {};
}

base::result<devices::firmware_file> copy_upload(actors::shared_state& node,
                                                 upload_limits& limits,
                                                 actors::file_writer& writer,
                                                 const byte_source& read) {
  std::string pending;
  for (bool has_ended = false; !has_ended;) {
    const auto bytes = read();
    if (!bytes)
      return bytes.error();
    has_ended = bytes->empty();
    pending += *bytes;
    while (pending.size() >= devices::file_part_bytes
           || (has_ended && !pending.empty())) {
      const auto part =
        std::string_view{pending}.substr(0, devices::file_part_bytes);
      auto written = wait_for_upload_rate(node, limits, part.size());
      if (written)
        written = writer.write_part(part);
      if (!written)
        return written.error();
      pending.erase(0, part.size());
    }
  }
  return writer.finish();
}

} // namespace

operation_result
list_firmware_files::run(const operation_context& context) const {
  refresh_catalog(context.node.shared());
  boost::json::array rows;
  for (const auto& file : actors::list_files(context.node.shared(), tenant))
    rows.push_back(firmware_row(file));
  return boost::json::value(std::move(rows));
}

operation_result
show_firmware_file::run(const operation_context& context) const {
  refresh_catalog(context.node.shared());
  const auto file = actors::find_file(context.node.shared(), name, tenant);
  if (!file)
    return file.error();
  return firmware_row(*file);
}

operation_result
delete_firmware_file::run(const operation_context& context) const {
  auto row = show_firmware_file{name, tenant}.run(context);
  if (!row)
    return row;
  if (const auto deleted =
        actors::delete_file(context.node.shared(), name, tenant);
      !deleted)
    return deleted.error();
  return row;
}

std::string delete_firmware_file::log_text() const {
  return log_word(name)
         + (tenant.empty() ? "" : " --namespace " + log_word(tenant));
}

operation_result upload_firmware_file(actors::node& node,
                                      node_services& services,
                                      const std::string& caller_tenant,
                                      const actors::file_upload& upload,
                                      const byte_source& read) {
  auto& shared = node.shared();
  refresh_catalog(shared);
  if (!tenant_exists(shared.records, upload.tenant))
    return no_such_tenant(upload.tenant);
  auto& limits = services.firmware_uploads;
  if (!limits.begin(caller_tenant))
    return unavailable("a tenant can upload "
                       + std::to_string(upload_limits::of_one_tenant_max)
                       + " files to a node at once, and all tenants together "
                       + std::to_string(upload_limits::of_all_tenants_max)
                       + "; try again when an upload has ended");
  BOOST_SCOPE_EXIT_ALL(&) { limits.end(caller_tenant); };
  actors::file_writer writer{shared, upload};
  if (const auto begun = writer.begin(); !begun)
    return begun.error();
  const auto file = copy_upload(shared, limits, writer, read);
  if (!file) {
    writer.discard();
    return file.error();
  }
  return firmware_row(*file);
}

operation_list firmware_operations() {
  return entries_of<list_firmware_files, show_firmware_file,
                    delete_firmware_file>;
}

} // namespace troupe::admin::ops
