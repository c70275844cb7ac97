#include "cli/data_commands.hpp"

#include "actors/observation/trace_event.hpp"
#include "admin/operations/audit/audit_files.hpp"
#include "base/replayed_features.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "cli/data_check.hpp"
#include "cli/offline_command.hpp"
#include "server/backup/audit_copy.hpp"
#include "server/backup/row_restore.hpp"
#include "server/backup/s3_backup.hpp"
#include "server/backup/schedule_options.hpp"
#include "server/backup/separation.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/settings/options.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"
#include "shard/state/retained_index.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/conversion.hpp"
#include "storage/encryption/directory_keys.hpp"
#include "storage/encryption/stream_file.hpp"
#include "storage/error.hpp"
#include "storage/keys.hpp"
#include "storage/log_store.hpp"
#include "storage/state_store.hpp"

#include <boost/json.hpp>
#include <boost/scope_exit.hpp>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <optional>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace troupe::cli {

namespace {

constexpr std::size_t families = shard::row_family_names.size();

/// What a restore writes. The last one makes the directory a data directory, so
/// it is written when the others are on the disk.
constexpr const char* data_names[] = {"log.db", "state.db",
                                      server::bans_file_name,
                                      server::separation_file_name, "format"};

/// @param advice  follows the number of problems, if there are any.
int report_findings(const data_findings& found, std::uint32_t shards,
                    const char* advice) {
  for (const auto& x : found.notes)
    std::printf("note: %s\n", x.c_str());
  for (const auto& x : found.problems)
    std::printf("%s\n", server::printable(x).c_str());
  if (const auto count = found.problems.size(); count != 0) {
    std::printf("%zu problem%s: %s\n", count, count == 1 ? "" : "s", advice);
    return server::exit_storage;
  }
  if (found.absent.empty())
    std::printf("the data of %u shards is sound\n", shards);
  else if (found.absent.size() == shards)
    std::printf("the directory is sound, and has no replica of any shard\n");
  else
    std::printf("the data of %zu of %u shards is sound; this node has no "
                "replica of %s\n",
                shards - found.absent.size(), shards,
                server::name_shards(found.absent).c_str());
  return server::exit_success;
}

void close_to_others(const std::filesystem::path& of) {
  namespace fs = std::filesystem;
  const auto close = [](const fs::path& x) {
    fs::permissions(x, fs::perms::others_all | fs::perms::group_write,
                    fs::perm_options::remove);
  };
  close(of);
  if (fs::is_directory(of))
    for (const auto& x : fs::recursive_directory_iterator(of))
      close(x.path());
}

/// Copies the databases from the backup of a single node.
void copy_databases(const std::filesystem::path& from,
                    const std::filesystem::path& to) {
  for (const auto* name : storage::database_names) {
    std::filesystem::copy(from / name, to / name,
                          std::filesystem::copy_options::recursive);
    close_to_others(to / name); // A copy has the permissions of its original.
  }
}

/// Like `copy_databases`, but encrypts a plain backup on its way, so that no
/// readable copy reaches the disk.
base::result<void> copy_databases_encrypted(const std::filesystem::path& from,
                                            const std::filesystem::path& to,
                                            const storage::key_ring& keys) {
  for (const auto* name : storage::database_names)
    std::filesystem::create_directory(to / name);
  for (const auto& file : storage::list_data_files(from))
    if (auto copied = storage::copy_content(
          file.path,
          to / file.path.parent_path().filename() / file.path.filename(), keys,
          true);
        !copied)
      return copied;
  return {};
}

/// Copies the bans from the backup of a single node. They are plain in a data
/// directory.
base::result<void> copy_bans(const std::filesystem::path& from,
                             const std::filesystem::path& to,
                             const shared_keys& keys) {
  const auto* name = server::bans_file_name;
  if (!std::filesystem::exists(from / name)) // Nobody was banned.
    return {};
  if (keys)
    return storage::copy_content(from / name, to / name, *keys, false);
  std::filesystem::copy(from / name, to / name);
  close_to_others(to / name);
  return {};
}

/// Adds an entry to the audit files, which the broker stores at its start.
void record_restore(const std::filesystem::path& backup,
                    const std::filesystem::path& directory,
                    const shared_keys& keys, bool encrypts,
                    const restore_options& options) {
  const auto at = actors::utc_of(base::wall_ms());
  const auto kind = admin::to_string(admin::audit_kind::change);
  boost::json::object entry;
  entry["id"] = admin::audit_id(at, 1, base::to_hex(base::random_bytes(4)));
  entry["kind"] = kind;
  entry["at"] = at;
  entry["who"] = "uid " + std::to_string(::geteuid());
  entry["from"] = "troupe restore";
  entry["method"] = "ctl";
  entry["path"] = "restore";
  entry["status"] = 200;
  entry["before"] = nullptr;
  auto& after = entry["after"].emplace_object();
  after["backup"] = options.downloaded_from.empty()
                      ? std::filesystem::absolute(backup).string()
                      : options.downloaded_from;
  after["drill"] = options.is_drill;
  admin::make_audit_fields_parsable(entry);

  admin::audit_files files{directory};
  files.open(keys, [](const std::string& message) {
    std::printf("note: %s\n", server::printable(message).c_str());
  });
  if (encrypts)
    files.begin_encrypting();
  files.add(kind, boost::json::serialize(entry));
  files.close();
}

/// Lets the broker's user open what root has restored into its directory.
void give_to_owner(const std::filesystem::path& directory) {
  struct stat owner{};
  if (::geteuid() != 0 || ::stat(directory.c_str(), &owner) != 0
      || owner.st_uid == 0)
    return;
  const auto give = [&](const std::filesystem::path& path) {
    if (::lchown(path.c_str(), owner.st_uid, owner.st_gid) != 0
        && errno != ENOENT)
      throw std::filesystem::filesystem_error("cannot change the owner", path,
                                              {errno, std::generic_category()});
  };
  give(directory / "troupe.lock");
  for (const auto& file : std::filesystem::directory_iterator(directory))
    if (storage::is_audit_file(file.path()))
      give(file.path());
  for (const auto* name : data_names) {
    if (std::filesystem::is_directory(directory / name))
      for (const auto& x :
           std::filesystem::directory_iterator(directory / name))
        give(x.path());
    give(directory / name);
  }
}

/// A locked directory without data. Unless `keep` is called, the destructor
/// removes what a restore has written there.
class restore_target {
public:
  /// @throws std::runtime_error  the directory is in use, or has data.
  explicit restore_target(const std::filesystem::path& directory)
    : directory_(directory),
      lock_(directory) {
    for (const auto* name : data_names)
      if (std::filesystem::exists(directory / name))
        throw std::runtime_error(
          directory.string() + " has data already (" + name
          + "): name an empty directory with --data-dir");
  }
  ~restore_target() {
    std::error_code ignored;
    if (!keeps_)
      for (const auto* name : data_names)
        std::filesystem::remove_all(directory_ / name, ignored);
  }
  restore_target(const restore_target&) = delete;
  restore_target& operator=(const restore_target&) = delete;

  void keep() noexcept { keeps_ = true; }

private:
  std::filesystem::path directory_;
  server::data_directory lock_;
  bool keeps_ = false;
};

/// @throws storage::storage_error  it is not a whole backup of a single node.
storage::data_format format_of_backup(const std::filesystem::path& backup,
                                      const shared_keys& keys) {
  const std::string advice =
    "; name the directory of a backup, which troupe ctl backup writes";
  std::error_code error;
  if (!std::filesystem::is_directory(backup, error))
    throw storage::unavailable_error(
      "the backup " + backup.string() + " cannot be read: "
      + (error ? error.message() : "Not a directory") + advice);
  if (!std::filesystem::exists(backup / "format", error) && !error)
    throw storage::storage_error(
      backup.string()
      + " is not a backup, or is incomplete: the file named format is missing"
      + advice);
  auto format = require_databases(backup);
  if (format.member)
    throw storage::storage_error(
      backup.string() + " is not a backup, but the data directory of node "
      + std::to_string(format.member->node) + " of the cluster "
      + format.member->cluster_name
      + "; make a backup with troupe ctl backup, or, if the cluster is lost, "
        "run troupe ctl cluster recover on this directory");
  if (format.encryption != storage::encryption_state::plain)
    storage::require_keys(backup, keys.get());
  return format;
}

/// @param format  has the topic keys of the backup.
void separate_restored(const std::filesystem::path& directory,
                       const storage::data_format& format,
                       const shared_keys& keys, bool is_drill,
                       const protocol::topic_keys* new_keys) {
  config::settings settings;
  settings.node.data_dir = directory.string();
  settings.shards.count = format.shards;
  settings.shards.topic_keys.texts = format.topic_keys;
  auto options = server::node_options_of(settings, {});
  options.storage->keys = keys;
  const auto report =
    server::separate(options,
                     is_drill ? server::separation_kind::drill
                              : server::separation_kind::restore,
                     new_keys);
  std::printf("%s", report.text().c_str());
  if (!is_drill)
    std::printf("Actions send the messages that waited in the backup. "
                "Exactly-once actions skip those that their targets have.\n");
}

/// Separates the data as well. Until that is done, no broker starts on it.
/// @returns the findings in the changed data.
data_findings adopt_restored(const std::filesystem::path& directory,
                             const storage::data_format& format,
                             const shared_keys& keys,
                             const restore_options& options) {
  auto changed = format;
  changed.topic_keys = options.topic_keys;
  changed.version =
    std::max<std::uint32_t>(format.version, base::features::topic_keys.since);
  changed.write(directory);
  const protocol::topic_keys new_keys{options.topic_keys};
  separate_restored(directory, format, keys, options.is_drill, &new_keys);
  return check_databases(databases{directory, keys});
}

int check_backup(const std::filesystem::path& directory,
                 const shared_keys& keys) {
  const auto manifest = verify_cluster_backup(directory, keys);
  if (!manifest)
    return report_failure(manifest.error());
  const auto found = check_cluster_backup(directory, *manifest, keys);
  if (!found)
    return report_failure(found.error());
  return report_findings(*found, manifest->shards, "restore another backup");
}

} // namespace

int check_data(const std::filesystem::path& directory,
               const shared_keys& keys) try {
  if (is_cluster_backup(directory))
    return check_backup(directory, keys);
  const owner_rights as{directory};
  require_databases(directory); // The lock would create a missing directory.
  const server::data_directory lock{directory};
  const databases in{directory, keys};
  return report_findings(
    check_databases(in), in.format.shards,
    in.format.member
      ? "start the node with an empty data directory if a majority of its "
        "cluster is healthy, or else restore a backup"
      : "restore the directory from a backup");
} catch (const std::exception& e) {
  return report_failure(e);
}

int show_data(const std::filesystem::path& directory, const shared_keys& keys,
              bool as_json) try {
  const owner_rights as{directory};
  require_databases(directory); // The lock would create a missing directory.
  const server::data_directory lock{directory};
  const databases in{directory, keys};
  boost::json::array shards;
  std::vector<std::string> heading{"shard", "first entry", "last entry"};
  for (const auto* name : shard::row_family_names)
    heading.emplace_back(name);
  server::table rows(heading);
  for (std::uint32_t i = 0; i < in.format.shards; ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    boost::json::object one{{"shard", i},
                            {"first_entry", in.log.first_index(shard)},
                            {"last_entry", in.log.last_index(shard)}};
    std::vector<std::string> cells{std::to_string(i),
                                   std::to_string(in.log.first_index(shard)),
                                   std::to_string(in.log.last_index(shard))};
    for (std::size_t k = 0; k < families; ++k) {
      std::uint64_t count = 0;
      const bool has_index =
        static_cast<shard::row_family>(k) == shard::row_family::retained;
      in.state.scan(
        static_cast<std::uint8_t>(k), storage::key_of(shard),
        [&](std::string_view key, std::string_view) {
          if (has_index
              && shard::is_retained_index_key(key.substr(sizeof shard)))
            return false; // It follows the messages.
          ++count;
          return true;
        });
      one[shard::row_family_names[k]] = count;
      cells.push_back(std::to_string(count));
    }
    rows.add(std::move(cells));
    shards.push_back(std::move(one));
  }
  if (as_json)
    std::printf(
      "%s\n", boost::json::serialize(
                boost::json::object{
                  {"format", in.format.version},
                  {"shards", std::move(shards)},
                  {"topic_keys", boost::json::value_from(in.format.topic_keys)},
                  {"log_bytes", in.log.disk().total()},
                  {"state_bytes", in.state.disk().total()}})
                .c_str());
  else
    std::printf("format %u, log %s, state %s; rows of the state by family:\n%s",
                in.format.version,
                server::print_bytes(in.log.disk().total()).c_str(),
                server::print_bytes(in.state.disk().total()).c_str(),
                rows.text().c_str());
  if (!as_json && !in.format.topic_keys.empty())
    std::printf("topic keys: %s\n",
                storage::print_topic_keys(in.format.topic_keys).c_str());
  return server::exit_success;
} catch (const std::exception& e) {
  return report_failure(e);
}

int restore_data(const std::filesystem::path& backup,
                 const std::filesystem::path& directory,
                 const shared_keys& keys, const restore_options& options) try {
  const bool of_cluster = is_cluster_backup(backup);
  auto format =
    of_cluster ? storage::data_format{} : format_of_backup(backup, keys);
  // Existing data is refused before the checksums take their time, but a bad
  // backup creates no directory.
  std::optional<restore_target> target;
  if (!of_cluster || std::filesystem::exists(directory))
    target.emplace(directory);
  if (of_cluster) {
    const auto manifest = verify_cluster_backup(backup, keys);
    if (!manifest)
      return report_failure(manifest.error());
    if (!target)
      target.emplace(directory);
    if (const auto restored =
          server::restore_rows(backup, *manifest, directory, keys);
        !restored)
      return report_failure(restored.error());
    format.shards = manifest->shards;
    format.topic_keys = manifest->topic_keys;
    format.was_split = manifest->was_split;
  } else if (keys && format.encryption == storage::encryption_state::plain) {
    if (const auto copied = copy_databases_encrypted(backup, directory, *keys);
        !copied)
      return report_failure(copied.error());
  } else {
    copy_databases(backup, directory);
  }
  if (!of_cluster)
    if (const auto copied = copy_bans(backup, directory, keys); !copied)
      return report_failure(copied.error());
  if (keys && format.encryption == storage::encryption_state::plain)
    format.encryption = storage::encryption_state::encrypted;
  const bool encrypts_audit =
    format.cluster_version() >= base::features::encrypted_audit_files.since;
  const auto audit_files =
    server::copy_audit_files(backup, directory, keys.get(), encrypts_audit);
  if (!audit_files)
    return report_failure(audit_files.error());
  if (options.is_drill) // An older program would run the connectors.
    format.version = std::max<std::uint32_t>(
      format.version, base::features::restored_writers.since);
  server::begin_separation(directory);
  storage::sync_file_system(directory);
  format.write(directory);
  auto found = check_databases(databases{directory, keys});
  const bool has_other_keys = format.topic_keys != options.topic_keys;
  const bool adopts = has_other_keys && options.adopts_topic_keys;
  if (adopts && !found.problems.empty())
    return report_findings(
      found, format.shards,
      "damaged data cannot adopt topic keys, so nothing was restored");
  if (!adopts
      && (options.adopts_topic_keys
          || (has_other_keys && !options.topic_keys.empty()
              && !format.was_split)))
    std::printf("The data keeps the topic keys of the backup, and needs "
                "shards.topic_keys = %s. To change them, restore into an empty "
                "directory with --config and --adopt-topic-keys.\n",
                storage::print_topic_keys(format.topic_keys).c_str());
  try {
    if (adopts)
      found = adopt_restored(directory, format, keys, options);
    else
      separate_restored(directory, format, keys, options.is_drill, nullptr);
  } catch (const std::exception& e) {
    if (found.problems.empty())
      throw;
    found.problems.push_back(
      std::string{e.what()}
      + "; this copy would act as the original broker, with its cursors, "
        "sources and jobs. To start it anyway, delete "
      + (directory / server::separation_file_name).string());
  }
  record_restore(backup, directory, keys, encrypts_audit, options);
  give_to_owner(directory);
  // Data that can be read stays, since it may be the operator's only copy.
  target->keep();
  return report_findings(
    found, format.shards,
    "the data was restored anyway; if you have another backup, empty the "
    "directory and restore that one");
} catch (const std::filesystem::filesystem_error& e) {
  return report_failure(
    base::error{base::error_kind::unavailable,
                "the backup cannot be copied to " + directory.string() + ": "
                  + e.code().message() + "; nothing of it was left there"});
} catch (const std::exception& e) {
  return report_failure(e);
}

/// Only the address goes to the standard output, where scripts read it.
void print_choice(const server::listed_backup& backup) {
  std::printf("%s\n", server::printable(backup.address).c_str());
  std::fflush(stdout);
  if (backup.beginning == 0)
    return;
  const auto site = backup.site.empty() ? "" : "site " + backup.site + ", ";
  std::fprintf(stderr, "  %sgeneration %u%s\n", server::printable(site).c_str(),
               server::generation_in(backup.beginning),
               backup.is_superseded
                 ? ", which a promotion or recovery has superseded"
                 : "");
}

int restore_from_s3(const std::string& address,
                    const config::settings& settings, const shared_keys& keys,
                    const restore_options& options) try {
  const auto folder = server::s3_folder::parse(address);
  if (!folder) {
    std::fprintf(stderr, "troupe: %s\n", folder.error().message.c_str());
    return server::exit_usage;
  }
  std::optional<net::drivers::s3_client> client;
  try {
    client.emplace(server::s3_options_of(settings.backup_s3), folder->bucket,
                   std::stop_token{});
  } catch (const std::runtime_error& wrong) {
    std::fprintf(stderr,
                 "troupe: %s; these settings come from --config FILE, or from "
                 "variables such as TROUPE_BACKUP__S3__URL\n",
                 wrong.what());
    return server::exit_configuration;
  }
  // After a disaster, no broker is left to tell the names of the backups.
  const auto choices = server::list_backups_below(*client, folder->prefix);
  if (!choices)
    return report_failure(choices.error());
  if (!choices->empty()) {
    for (const auto& choice : *choices)
      print_choice(choice);
    std::fprintf(stderr, "These are the complete backups, with the newest "
                         "first. To restore one, give its address.\n");
    return server::exit_usage; // A script must not go on as after a restore.
  }
  const std::filesystem::path directory{settings.node.data_dir};
  const auto download = directory / "backup.download";
  // Existing data is refused before the download takes its time.
  std::optional<restore_target> target{std::in_place, directory};
  std::filesystem::remove_all(download); // An earlier restore was killed.
  std::filesystem::create_directory(download);
  BOOST_SCOPE_EXIT_ALL(&download) {
    std::error_code ignored;
    std::filesystem::remove_all(download, ignored);
  };
  if (const auto fetched =
        server::download_backup(*client, folder->prefix, download, keys.get());
      !fetched)
    return report_failure(fetched.error());
  std::printf("%s was downloaded, and its checksums match\n",
              folder->address().c_str());
  target.reset();
  auto with_address = options;
  with_address.downloaded_from = folder->address();
  return restore_data(download, directory, keys, with_address);
} catch (const std::exception& e) {
  return report_failure(e);
}

} // namespace troupe::cli
