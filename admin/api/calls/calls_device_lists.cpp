// Lists, counts, imports and exports of devices.

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/device_fields.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/api/upload_reader.hpp"
#include "admin/operations/devices/device_import_service.hpp"
#include "admin/operations/devices/device_imports.hpp"
#include "admin/operations/devices/device_lists.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "base/text_file.hpp"
#include "devices/catalog.hpp"

#include <algorithm>

namespace troupe::admin {

namespace {
namespace device_list_routes {

base::result<device_filter> filter_of(const api_request& request) {
  auto tenant = registry_input::chosen_tenant(request);
  if (!tenant)
    return tenant.error();
  device_filter filter{.tenant = std::move(*tenant),
                       .group = request.parameter("group"),
                       .kind = request.parameter("kind"),
                       .status = request.parameter("status"),
                       .name = request.parameter("name"),
                       .where = request.parameter("where"),
                       .sees_shadows = request.who.sees_payloads};
  if (request.has("enabled"))
    filter.enabled = request.parameter("enabled") == "true";
  return filter;
}

api_result list(api_server& api, const api_request& request) {
  const auto filter = filter_of(request);
  if (!filter)
    return to_api(filter.error());
  return to_api(
    api.run(request, ops::list_devices{*filter, request.parameter("cursor"),
                                       request.limit()}));
}

api_result count_tree(api_server& api, const api_request& request) {
  const auto tenant = registry_input::chosen_tenant(request);
  if (!tenant)
    return to_api(tenant.error());
  return to_api(api.run(
    request,
    ops::count_devices{*tenant, request.parameter("group"),
                       request.parameter("kind"), request.number("depth", 0),
                       request.parameter("kinds") == "false"}));
}

// ---- export ----------------------------------------------------------------

/// Runs the steps of an export.
struct export_parts {
  operation_runner& runner;
  std::string caller;
  ops::export_devices step;
  bool is_complete = false;

  /// Returns an empty text only at the end.
  base::result<std::string> next() {
    std::string csv;
    while (csv.empty() && !is_complete) {
      const auto reply = runner.run(step, caller);
      if (!reply)
        return reply.error();
      csv = server::text_in(reply->as_object(), "csv");
      step.cursor = server::text_in(reply->as_object(), "cursor");
      is_complete = step.cursor.empty();
    }
    return csv;
  }
};

api_result export_csv(api_server& api, const api_request& request) {
  const auto filter = filter_of(request);
  if (!filter)
    return to_api(filter.error());
  export_parts parts{api.runner(), caller_of(request), {*filter}};
  // Up to the header, an error can still become the status.
  const auto header = parts.next();
  if (!header)
    return to_api(header.error());
  auto response = api_result::stream(
    "text/csv; charset=utf-8",
    [parts, first = *header]() mutable -> base::result<std::string> {
      if (first.empty())
        return parts.next();
      return std::exchange(first, {});
    });
  response.headers.emplace_back("Content-Disposition",
                                "attachment; filename=\"devices.csv\"");
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return response;
}

// ---- import ----------------------------------------------------------------

base::result<std::string> read_upload(const actors::shared_state& node,
                                      upload_reader& upload) {
  const auto bytes_max = node.options.device_limits.import_bytes_max;
  if (upload.size().value_or(0) > bytes_max)
    return import_too_large(node);
  std::string bytes;
  bytes.reserve(upload.size().value_or(0));
  for (;;) {
    const auto part = upload.read();
    if (!part)
      return part.error();
    if (part->empty())
      return bytes;
    if (bytes.size() + part->size() > bytes_max)
      return import_too_large(node);
    bytes += *part;
  }
}

api_result import_csv(api_server& api, const api_request& request) {
  const auto tenant = registry_input::chosen_tenant(request);
  if (!tenant)
    return to_api(tenant.error());
  auto& node = api.node().shared();
  const auto started = api.runner().services().imports->start(
    node,
    {.tenant = *tenant,
     .encoding = {request.parameter("encoding"), base::named_with::parameter},
     .dry_run = request.parameter("dry_run") == "true",
     .replace_credentials = request.parameter("replace_credentials") == "true"},
    [&] { return read_upload(node, *request.upload); }, request.who.tenant);
  if (!started)
    return to_api(started.error());
  const bool waits = request.parameter("wait") != "false";
  if (waits)
    (*started)->wait_until_finished();
  api_result response{waits ? 200U : 202U,
                      boost::json::value((*started)->view(true))};
  response.audited = boost::json::value((*started)->view(false));
  return response;
}

/// Runs `what` on the node that has the import, and returns its row.
operation_result on_import(api_server& api, const api_request& request,
                           const operation& what) {
  const auto& id = request.parameter("id");
  const auto here =
    api.runner().services().imports->visible_to(request.who.tenant);
  auto found =
    std::any_of(here.begin(), here.end(),
                [&](const auto& one) { return one->id() == id; })
      ? ask_node_or_all(api, request, what, api.node().options().name)
      : ask_all(api, request, what);
  if (found.failure)
    return *found.failure;
  if (found.rows.empty())
    return absent_from(found, "there is no import " + devices::quoted_value(id)
                                + "; if its node has restarted, repeat it");
  return std::move(found.rows.front());
}

api_result list_imports(api_server& api, const api_request& request) {
  auto all =
    ask_all(api, request, ops::list_device_imports{request.who.tenant});
  std::stable_sort(all.rows.begin(), all.rows.end(),
                   [](const auto& a, const auto& b) {
                     return server::text_in(a.as_object(), "started_at")
                            > server::text_in(b.as_object(), "started_at");
                   });
  return page_of_all(std::move(all), request);
}

api_result show_import(api_server& api, const api_request& request) {
  return to_api(on_import(
    api, request,
    ops::list_device_imports{request.who.tenant, request.parameter("id")}));
}

api_result cancel_import(api_server& api, const api_request& request) {
  return no_content(on_import(
    api, request,
    ops::cancel_device_import{request.who.tenant, request.parameter("id")}));
}

// ---- declarations ----------------------------------------------------------

constexpr api_field of_group =
  text("group", "The ID or path of a group, which includes those below it");
constexpr api_field of_kind = text("kind", "The name of a kind");
constexpr api_field of_tenant = text("namespace", "The name of a tenant");
/// The last two are only for the list.
constexpr api_field list_parameters[] = {
  of_group,
  of_kind,
  of_tenant,
  text("status", "The presence; offline includes the missing devices")
    .one_of("never|online|offline|missing"),
  boolean("enabled", "Whether the device may log in"),
  text("name", "The beginning of the name"),
  text("where", "An SQL condition over the fields, attributes.X, reported.X "
                "and desired.X. For the last two, a viewer needs the scope "
                "payloads"),
  text("cursor", "meta.cursor of the previous page"),
  integer("limit", "The most rows on a page; 100 by default").in(1, 10'000)};
constexpr auto export_parameters =
  std::span<const api_field>{list_parameters}.first(std::size(list_parameters)
                                                    - 2);
constexpr api_field count_parameters[] = {
  of_group, of_kind, of_tenant,
  integer("depth", "The levels of groups to list; by default all").in(1, 7),
  boolean("kinds", "false leaves kinds out, which is faster")};
constexpr api_field import_parameters[] = {
  boolean("dry_run", "Checks and counts the rows, and changes nothing"),
  boolean("replace_credentials",
          "Deletes the old secrets or certificates at once, and not when a "
          "device has used its new one"),
  boolean("wait", "false answers as soon as the file has arrived"),
  encoding_parameter,
  text("namespace", "The tenant that owns all devices of the file, or "
                    "@head-office for the new devices that have no namespace")};
constexpr api_field page_parameters[] = {page_parameter, limit_parameter};

constexpr api_field page_meta_fields[] = {
  integer("limit", "The most rows on a page").must(),
  boolean("hasnext", "More rows may follow, even if this page is empty").must(),
  text("cursor", "Continues the list, if hasnext is true")};
constexpr api_field page_fields[] = {
  object("data", "The devices", device_view_fields).many().must(),
  object("meta", "How the list goes on", page_meta_fields).must()};

constexpr api_field kind_count_fields[] = {
  text("name", "The name of the kind").must(), device_counts_field};
constexpr api_field group_count_fields[] = {
  integer("id", "The ID of the group").must(),
  text("name", "Its name").must(),
  integer("parent", "The ID of its parent").or_null().must(),
  text("path", "The names from the root down to it").must(),
  text("namespace", "Its tenant; empty for the head office").must(),
  integer("children", "The number of groups directly below it").must(),
  device_counts_field};
constexpr api_field tree_fields[] = {
  device_counts_field,
  object("kinds", "The kinds that have devices", kind_count_fields).many(),
  object("groups",
         "Each group before its children, whose devices it counts too",
         group_count_fields)
    .many()
    .must()};

constexpr api_field line_error_fields[] = {
  integer("line", "The line of the file, from 1").must(),
  text("name", "The name in that line").must(),
  text("message", "Why the line was skipped").must()};
constexpr api_field import_fields[] = {
  text("id", "Names the import").must(),
  text("node", "The node that runs it").must(),
  text("namespace", "Its tenant; empty for the head office").must(),
  text("state", "An import that is done may have skipped lines")
    .one_of("running|done|failed|canceled")
    .must(),
  boolean("dry_run", "Whether it only checks and counts").must(),
  text("encoding", "The encoding in which the file was read").must(),
  integer("percent", "Its progress, from 0 to 100").must(),
  integer("rows", "The rows below the header, without empty ones").must(),
  integer("created", "The new devices").must(),
  integer("updated", "The devices that were changed").must(),
  integer(
    "disconnected",
    "The online devices that the changes disconnect, or would in a dry run"),
  integer("unchanged", "The devices that were as their rows say").must(),
  integer("failed", "The rows that were skipped").must(),
  integer("groups_created", "The new groups").must(),
  object("errors", "The first 10,000 skipped rows; not in the list of imports",
         line_error_fields)
    .many(),
  text("warnings", "What may not be intended").many().must(),
  text("error", "Why it has failed").or_null().must(),
  text("started_at", "When it started, in RFC 3339").must(),
  text("finished_at", "When it ended, in RFC 3339").or_null().must()};

constexpr api_outcome bad_filter{
  400, "The group or kind does not exist, or a parameter is not valid"};
constexpr api_outcome no_import{404, "No running node has such an import"};
constexpr api_outcome listed[] = {
  {200, "The devices that were found within about a second",
   object(page_fields)},
  bad_filter};
constexpr api_outcome counted[] = {{200, "The counts", object(tree_fields)},
                                   bad_filter};
constexpr api_outcome exported[] = {
  api_outcome{200, "A CSV file in UTF-8, without secrets"}.sent_as("text/csv"),
  bad_filter};
constexpr api_outcome imported[] = {
  {200, "The import has ended; see state and failed", object(import_fields)},
  {202, "The import has started", object(import_fields)},
  {400, "The file is too large, or its encoding or header is not valid"},
  {503, "The node runs too many imports"}};
constexpr api_outcome imports_listed[] = {
  {200, "Up to 20 recent imports of each node, newest first",
   page_of(import_fields)}};
constexpr api_outcome import_shown[] = {
  {200, "The import", object(import_fields)}, no_import};
constexpr api_outcome import_canceled[] = {
  {204, "The import ends soon. The rows that it has written stay"}, no_import};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/devices",
   .summary = "List or search devices",
   .access = api_access::read,
   .answer = &list,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/device_counts",
   .summary = "Count devices by presence, group and kind",
   .access = api_access::read,
   .answer = &count_tree,
   .parameters = count_parameters,
   .outcomes = counted,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/devices/export",
   .summary = "Export devices as CSV",
   .access = api_access::read,
   .answer = &export_csv,
   .parameters = export_parameters,
   .outcomes = exported,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::exports},
  {.method = api_method::post,
   .path = "/devices/import",
   .summary = "Create and change devices from a CSV file",
   .access = api_access::change,
   .answer = &import_csv,
   .parameters = import_parameters,
   .outcomes = imported,
   .body = &streamed_file,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/device_imports",
   .summary = "List the running and recent imports",
   .access = api_access::read,
   .answer = &list_imports,
   .parameters = page_parameters,
   .outcomes = imports_listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/device_imports/{id}",
   .summary = "Show the progress and the skipped lines of an import",
   .access = api_access::read,
   .answer = &show_import,
   .outcomes = import_shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   // The answer can have thousands of errors.
   .audit = api_auditing::without_data},
  {.method = api_method::del,
   .path = "/device_imports/{id}",
   .summary = "Cancel an import",
   .access = api_access::change,
   .answer = &cancel_import,
   .outcomes = import_canceled,
   .tenants = api_tenancy::by_owner},
};

} // namespace device_list_routes
} // namespace

std::span<const api_call> device_list_calls() {
  return device_list_routes::calls;
}

} // namespace troupe::admin
