#include "admin/operations/devices/device_import_service.hpp"

#include "actors/shards/shared_state.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/devices/device_importer.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "base/tenant_name.hpp"
#include "base/text_file.hpp"
#include "server/text/json_fields.hpp"

#include <exception>
#include <map>
#include <utility>

namespace troupe::admin {

namespace {

/// What an import holds until it ends.
struct import_input {
  std::shared_ptr<void> place{};
  std::string text{};
  std::optional<devices::device_table> table{}; ///< borrows `text`
};

base::result<void> import_rows(actors::shared_state& node,
                               const import_input& input,
                               device_import& progress) try {
  return device_importer{node, *input.table, progress}.run();
} catch (const std::exception& failure) { // The storage layer throws.
  return base::error{base::error_kind::internal, failure.what()};
}

void finish_import(actors::shared_state& node, device_import& progress,
                   const base::result<void>& outcome) {
  const auto report = progress.view(false);
  const bool is_complete = server::number_in(report, "percent") == 100;
  std::string text =
    progress.options().dry_run ? "the dry run " : "the import ";
  text += progress.id() + " of devices has ended:";
  for (const auto* key : {"rows", "created", "updated", "unchanged", "failed"})
    text.append(" ").append(key).append("=").append(
      server::text_in(report, key));
  if (!outcome)
    text += "; " + outcome.error().message;
  node.log(
    {.level = outcome ? actors::log_level::info : actors::log_level::warning,
     .cause = "devices.import",
     .text = text});
  if (!outcome)
    progress.finish(device_import_state::failed, outcome.error().message);
  else
    progress.finish(is_complete ? device_import_state::done
                                : device_import_state::canceled,
                    {});
}

} // namespace

base::error import_too_large(const actors::shared_state& node) {
  return {base::error_kind::exhausted,
          "the file has more than "
            + std::to_string(node.options.device_limits.import_bytes_max)
            + " bytes; split it, or raise devices.import_max_size"};
}

base::result<std::shared_ptr<void>>
device_import_service::reserve_place(const std::string& caller) {
  std::unique_lock lock(mutex_);
  if (!caller.empty() && running_.contains(caller))
    return ops::unavailable("this node already runs an import of the tenant; "
                            "try again when it has ended");
  const auto of_office = running_.count(std::string{});
  if (caller.empty() ? of_office >= office_running_max
                     : running_.size() - of_office >= tenants_running_max)
    return ops::unavailable("this node runs too many imports; try again when "
                            "one has ended");
  const auto entry = running_.insert(caller);
  lock.unlock();
  std::shared_ptr<void> place{this, [this, entry](void*) {
                                const std::lock_guard releasing(mutex_);
                                running_.erase(entry);
                              }};
  return place;
}

base::result<std::shared_ptr<device_import>> device_import_service::start(
  actors::shared_state& node, device_import_options options,
  const file_source& read_file, const std::string& caller) {
  // The kinds of the file may just have been created on another node.
  ops::refresh_catalog(node);
  if (options.tenant == base::head_office) {
    options.tenant.clear();
    options.names_office = true;
  }
  if (!options.tenant.empty() && !node.tenants.find(options.tenant))
    return ops::invalid(ops::no_such_tenant(options.tenant).message);
  if (const auto& tenant = options.tenant; !tenant.empty())
    options.is_tenant_deleted = [&node, tenant,
                                 owner = node.tenants.incarnation(tenant)] {
      return node.tenants.incarnation(tenant) != owner;
    };
  auto place = reserve_place(caller);
  if (!place)
    return place.error();
  auto bytes = read_file();
  if (!bytes)
    return bytes.error();
  if (bytes->size() > node.options.device_limits.import_bytes_max)
    return import_too_large(node);
  auto decoded = base::decode_text(std::move(*bytes), options.encoding);
  if (!decoded)
    return decoded.error();

  auto input = std::make_shared<import_input>();
  input->place = std::move(*place);
  input->text = std::move(decoded->text);
  auto table = devices::device_table::open(input->text);
  if (!table)
    return table.error();
  input->table = *table;
  if (!table->next())
    return ops::invalid("the file has no rows below its header; with curl, "
                        "send it with --data-binary, which keeps line ends");

  auto progress =
    std::make_shared<device_import>(node.options.name, std::move(options));
  progress->update(
    [&](device_import_report& report) { report.encoding = decoded->encoding; });
  remember(progress);
  const auto accepted =
    workers_.submit([&node, progress, held = std::move(input)]() mutable {
      const auto outcome = import_rows(node, *held, *progress);
      held.reset(); // A caller that sees the end may start the next import.
      finish_import(node, *progress, outcome);
    });
  if (accepted)
    return progress;
  progress->finish(device_import_state::failed, accepted.error().message);
  return accepted.error();
}

void device_import_service::remember(
  const std::shared_ptr<device_import>& started) {
  const std::lock_guard lock(mutex_);
  if (is_joined_)
    started->cancel();
  imports_.push_front(started);
  if (imports_.size() <= reports_max)
    return;
  // The tenant with the most reports loses its oldest one, so that many imports
  // of one tenant leave the reports of the others.
  std::map<std::string, std::size_t> counts;
  for (const auto& one : imports_)
    ++counts[one->options().tenant];
  auto dropped = imports_.end();
  std::size_t most = 0;
  for (auto at = imports_.begin(); at != imports_.end(); ++at)
    if (const auto count = counts[(*at)->options().tenant];
        count >= most && !(*at)->is_running()) {
      most = count;
      dropped = at;
    }
  if (dropped != imports_.end())
    imports_.erase(dropped);
}

std::vector<std::shared_ptr<device_import>>
device_import_service::visible_to(std::string_view tenant) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::shared_ptr<device_import>> found;
  for (const auto& one : imports_)
    if (tenant.empty()
        || (one->options().tenant == tenant && !one->has_lost_tenant()))
      found.push_back(one);
  return found;
}

void device_import_service::join() {
  {
    const std::lock_guard lock(mutex_);
    is_joined_ = true;
    for (const auto& one : imports_)
      one->cancel();
  }
  workers_.join();
}

} // namespace troupe::admin
