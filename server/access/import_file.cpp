#include "server/access/import_file.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "auth/tenant_name.hpp"
#include "base/secrets.hpp"
#include "base/text_file.hpp"
#include "server/access/account_tables.hpp"
#include "server/access/tenant_records.hpp"
#include "server/process/start_wait.hpp"
#include "server/text/json_fields.hpp"

#include <filesystem>
#include <limits>
#include <sstream>
#include <stdexcept>

namespace troupe::server {

namespace {

/// A record whose name is its whole key, and which has to be new.
using imported_record = base::parsed<actors::record_update>;

imported_record new_record(std::string_view prefix, const std::string& name,
                           std::string value) {
  if (name.size() > shared_access::name_max
      || value.size() > shard::shared_records::value_max)
    return std::unexpected{
      "a name may have 400 bytes, and its ACL rules 256 KB"};
  return actors::record_update{std::string{prefix} + name, std::move(value), 0};
}

imported_record imported_user(user_kind kind, std::string_view line) {
  const auto table = auth::user_table::parse(std::string{line});
  if (!table)
    return std::unexpected{table.error().listed.front().text};
  if (table.value()->size() == 0)
    return std::unexpected{"the user is missing"};
  return new_record(record_prefix(kind),
                    auth::unescape_name(line.substr(0, line.find(':'))).value(),
                    std::string{line});
}

imported_record imported_rules(std::string_view text) {
  boost::system::error_code error;
  const auto parsed = boost::json::parse(text, error);
  const auto* fields = parsed.if_object();
  const auto* rules =
    fields == nullptr ? nullptr : fields->if_contains("rules");
  if (rules == nullptr || !rules->is_array())
    return std::unexpected{
      "acl has to be followed by a JSON object with rules"};
  const auto of = fields->contains("username")   ? rule_subject::user
                  : fields->contains("clientid") ? rule_subject::client
                                                 : rule_subject::all;
  const auto name =
    text_in(*fields, of == rule_subject::user ? "username" : "clientid");
  if (fields->size() != (name.empty() ? 1U : 2U))
    return std::unexpected{
      "beside rules, there may be one username or clientid"};
  const auto read = rules_of_json(rules->get_array(), of, name);
  if (!read.problem.empty())
    return std::unexpected{read.problem};
  return new_record(record_prefix(of), name,
                    boost::json::serialize(read.as_written));
}

imported_record imported_key(std::string_view text) {
  boost::system::error_code error;
  const auto parsed = boost::json::parse(text, error);
  for (const auto* name : {"name", "api_key", "digest", "role"})
    if (!parsed.is_object() || text_in(parsed.get_object(), name).empty())
      return std::unexpected{"key has to be followed by a JSON object with "
                             + std::string{name}};
  return new_record(api_key_records, text_in(parsed.get_object(), "name"),
                    std::string{text});
}

/// The other broker had no share of the storage for these clients.
imported_record imported_tenant(std::string_view text) {
  const auto name = text.substr(0, text.find(' '));
  const auto tenant = name == text
                        ? tenant_config{.storage_percent = "100"}
                        : tenant_config::from_record(text.substr(name.size()));
  if (!base::is_tenant_name(name))
    return std::unexpected{std::string{base::tenant_name_help}};
  if (!tenant || !tenant->limits())
    return std::unexpected{"the limits of the tenant are not valid"};
  return new_record(auth::tenant_records, std::string{name},
                    tenant->to_record());
}

imported_record imported_line(std::string_view line) {
  const auto kind = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(line.size(), kind.size() + 1));
  if (kind == "acl")
    return imported_rules(line);
  if (kind == "key")
    return imported_key(line);
  if (kind == "tenant")
    return imported_tenant(line);
  if (kind == "user" || kind == "clientid")
    return imported_user(
      kind == "user" ? user_kind::user_name : user_kind::client_id, line);
  return std::unexpected{
    "a line has to begin with user, clientid or acl, or with key or tenant"};
}

/// @param use  gets each line but the last, and returns what is wrong with it.
void read_import_lines(
  const std::string& file,
  const std::function<std::string(std::string_view)>& use) {
  std::istringstream in;
  try {
    in.str(
      base::read_text_file(file, std::numeric_limits<std::uint32_t>::max()));
  } catch (const std::filesystem::filesystem_error&) {
    throw std::runtime_error(
      file
      + ": cannot be read; copy it from the output of "
        "troupe import, or remove auth.users.import_file");
  }
  bool has_ended = false;
  std::size_t number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.empty() || line.front() == '#')
      continue;
    has_ended = line == "end";
    if (const auto problem = has_ended ? "" : use(line); !problem.empty())
      throw std::runtime_error(file + ':' + std::to_string(number) + ": "
                               + problem);
  }
  if (!has_ended)
    throw std::runtime_error(
      file
      + ": is incomplete, because its last line is not end; copy it again");
}

std::string digest_of_import(const std::string& file) {
  std::string pending;
  read_import_lines(file, [&pending](std::string_view line) {
    if (pending.append(line).append("\n").size() > 1'000'000)
      pending = base::view(base::sha256(pending));
    return std::string{};
  });
  return base::to_hex(base::view(base::sha256(pending))) + '\n';
}

/// Repeats a write while there is no quorum; each attempt waits for seconds.
/// @returns false if a record had another revision than the expected one.
bool store_imported(actors::record_board& records,
                    const std::vector<actors::record_update>& updates) {
  for (;;)
    if (const auto written = actors::text_table{records, {}}.put_all(updates);
        written || actors::is_outdated(written))
      return static_cast<bool>(written);
}

/// @returns how many records of the file were left as the cluster has them.
std::size_t add_imported_records(const std::string& file,
                                 actors::record_board& records,
                                 start_wait& progress) {
  constexpr std::size_t batch_size = 500;
  std::vector<actors::record_update> batch;
  std::size_t done = 0;
  std::size_t differing = 0;
  bool requires_login = false;
  read_import_lines(file, [&](std::string_view line) {
    auto record = imported_line(line);
    if (!record)
      return record.error();
    if ((line.starts_with("user") || line.starts_with("clientid"))
        && !std::exchange(requires_login, true))
      batch.push_back({std::string{login_required_key}, "true", 0});
    if (const auto stored = records.find(record.value().name))
      differing += stored->value == record.value().value ? 0 : 1;
    else
      batch.push_back(std::move(record).value());
    if (++done % batch_size == 0) {
      progress.set("adding line " + std::to_string(done) + " of " + file);
      store_imported(records, std::exchange(batch, {}));
    }
    return std::string{};
  });
  store_imported(records, batch);
  return differing;
}

} // namespace

std::optional<std::string> deleted_record(const actors::record_board& records) {
  return records.revision_of(imports_key) == 0 ? std::nullopt
                                               : std::optional{std::string{}};
}

std::uint64_t expected_revision(const actors::text_table& table,
                                std::string_view name, std::uint64_t revision) {
  std::uint64_t stored = 0;
  return revision == 0 && table.find(name, &stored) == "" ? stored : revision;
}

void add_import_file(const std::string& file, actors::shared_state& node,
                     log_writer& log, start_wait& progress) {
  auto& records = node.records;
  const std::string key{imports_key};
  progress.set("reading " + file);
  if (!records.find(key)) // From here on, deletions leave a record.
    store_imported(records, {{key, "", 0}});
  const auto added = [&] { return records.find(key).value(); };
  if (std::error_code ignored;
      !added().value.empty() && !std::filesystem::exists(file, ignored))
    return log.warning("access",
                       file
                         + " is missing. The cluster has the users of "
                           "an earlier import; if these are all, "
                           "remove auth.users.import_file");
  const auto digest = digest_of_import(file);
  if (added().value.find(digest) != std::string::npos)
    return;
  read_import_lines(file, [](std::string_view line) {
    const auto record = imported_line(line);
    return record ? std::string{} : record.error();
  });
  const auto differing = add_imported_records(file, records, progress);
  for (auto now = added(); now.value.find(digest) == std::string::npos;
       now = added())
    store_imported(records, {{key, now.value + digest, now.revision}});
  log.info("access", "added the users and ACL rules of " + file);
  if (differing != 0)
    log.warning("access", std::to_string(differing) + " lines of " + file
                            + " were ignored, because the cluster has other "
                              "values for these names, or has deleted them; "
                              "change them with the HTTP API");
}

} // namespace troupe::server
