// Firmware files, which jobs hand to devices.

#include "actors/devices/file_store.hpp"
#include "actors/devices/file_writer.hpp"
#include "actors/node.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/api/upload_reader.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/firmware_files.hpp"
#include "base/secrets.hpp"
#include "devices/file_link.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace file_routes {

api_result list(api_server& api, const api_request& request,
                const std::string& tenant) {
  auto rows = api.run(request, ops::list_firmware_files{tenant});
  if (!rows)
    return to_api(rows.error());
  return api_page(std::move(rows->as_array()), request);
}

api_result show(api_server& api, const api_request& request,
                const std::string& tenant) {
  return to_api(api.run(
    request, ops::show_firmware_file{request.parameter("name"), tenant}));
}

api_result upload(api_server& api, const api_request& request,
                  const std::string& tenant) {
  const auto digest = base::from_hex(request.parameter("sha256"));
  if (!digest)
    return to_api(ops::invalid("sha256 has to be 64 hexadecimal digits"));
  auto row = ops::upload_firmware_file(
    api.node(), api.runner().services(), request.who.tenant,
    {.name = request.parameter("name"),
     .tenant = tenant,
     .size = request.upload->size(),
     .sha256 = base::to_hex(*digest),
     .replaces = request.parameter("replace") == "true"},
    [&] { return request.upload->read(); });
  if (!row)
    return to_api(row.error());
  return {201, std::move(*row)};
}

api_result download(api_server& api, const api_request& request,
                    const std::string& tenant) {
  if (auto shown = show(api, request, tenant); shown.status != 200)
    return shown;
  auto& node = api.node().shared();
  const auto& name = request.parameter("name");
  const auto file = actors::find_file(node, name, tenant);
  if (!file)
    return to_api(file.error());
  auto response = api_result::stream(
    "application/octet-stream",
    [&node, stored = *file, index = std::uint32_t{0}]() mutable {
      return actors::read_file_part(node, stored, index++);
    },
    file->size);
  response.headers.emplace_back("Content-Disposition",
                                devices::attachment_named(name));
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return response;
}

api_result remove(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return no_content(api.run(
    request, ops::delete_firmware_file{request.parameter("name"), tenant}));
}

constexpr api_field list_parameters[] = {
  text("namespace", "Lists only the files of this tenant"), page_parameter,
  limit_parameter};
constexpr api_field file_parameters[] = {
  text("namespace",
       "The file's tenant; needed if several have a file of this name")};
constexpr api_field upload_parameters[] = {
  text("sha256", "The file is refused unless it has this digest"),
  boolean("replace", "Whether an existing file of this name is replaced"),
  text("namespace", "The tenant that owns the file; by default the caller's")};

constexpr api_field file_fields[] = {
  text("name", "The name, as in ${file:NAME}").must(),
  text("namespace", "The tenant; empty for the head office").must(),
  integer("size", "The size in bytes").must(),
  text("sha256", "The SHA-256 digest, in hexadecimal").must(),
  text("sm3", "The SM3 digest, unless OpenSSL lacks SM3").must().or_null(),
  text("created_at", "When the upload was completed").must()};

constexpr api_outcome no_file{404, "The file does not exist"};
constexpr api_outcome listed[] = {
  {200, "The files, by name", page_of(file_fields)}};
constexpr api_outcome described[] = {{200, "The file", object(file_fields)},
                                     no_file};
constexpr api_outcome uploaded[] = {
  {201, "All parts of the file are committed", object(file_fields)},
  {400, "The name is invalid, or the file is empty, incomplete, too large, or "
        "has another digest"},
  {409,
   "The name is taken, or a job refers to the file that would be replaced"}};
constexpr api_outcome downloaded[] = {
  api_outcome{200, "The bytes of the file"}.sent_as("application/octet-stream"),
  no_file};
constexpr api_outcome deleted[] = {
  {204, "The file is gone, and its URLs no longer work"},
  no_file,
  {409, "A job that has not ended refers to the file"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/files",
   .summary = "List the firmware files",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<list>,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/files/{name}",
   .summary = "Show the size and the digests of a firmware file",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<show>,
   .parameters = file_parameters,
   .outcomes = described,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::put,
   .path = "/files/{name}",
   .summary = "Upload a firmware file of up to 256 MB",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<upload>,
   .parameters = upload_parameters,
   .outcomes = uploaded,
   .body = &streamed_file,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/files/{name}/download",
   .summary = "Download a firmware file",
   .access = api_access::payloads,
   .answer = &registry_input::in_namespace<download>,
   .parameters = file_parameters,
   .outcomes = downloaded,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/files/{name}",
   .summary = "Delete a firmware file",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<remove>,
   .parameters = file_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
};

} // namespace file_routes
} // namespace

std::span<const api_call> file_calls() { return file_routes::calls; }

} // namespace troupe::admin
