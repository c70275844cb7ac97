#include "server/backup/schedule_worker.hpp"

#include "actors/node.hpp"
#include "rules/connectors/writer_lineage.hpp"
#include "server/backup/backup_manifest.hpp"
#include "server/backup/backup_places.hpp"
#include "server/backup/backup_service.hpp"
#include "server/backup/encrypted_nodes.hpp"
#include "server/backup/s3_backup.hpp"
#include "server/monitoring/log.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::server {

namespace {

/// A complete backup of an abandoned run may be the source of this very data,
/// because a single node's backup has the history with itself as running.
void warn_of_unrecorded_backup(log_writer& log,
                               const scheduled_backup& backup) {
  log.warning("backup", "the backup " + backup.location()
                          + " is complete, but was not recorded as a success; "
                            "it stays until you delete it");
}

backup_fence fence_in(backup_place& place, actors::node& node) {
  return {place, node.options().history.beginning,
          node.shared().records.revision_of(
            rules::connectors::writer_lineage::record_key)
            != 0};
}

/// Returns the size of the backup.
base::result<std::uint64_t>
run_fenced(backup_service& backups, backup_fence& fence,
           const std::string& name, const backup_service::delivery& deliver) {
  std::uint64_t bytes = 0;
  const auto added = fence.add(name, [&]() -> base::result<void> {
    const auto status = backups.run_named(name, deliver);
    if (!status)
      return status.error();
    bytes = status->bytes_total;
    return {};
  });
  if (!added)
    return added.error();
  return bytes;
}

} // namespace

stored_backup_history read_backup_history(actors::node& node) {
  const auto record = node.shared().records.find(backup_history::record_key);
  if (!record)
    return stored_backup_history{};
  return {backup_history::from_record(record->value), record->revision};
}

base::result<void> delete_named_backup(actors::node& node,
                                       backup_service& backups,
                                       const std::string& name) {
  const auto has_name = [&name](const scheduled_backup& backup) {
    return backup.name == name;
  };
  const auto kept = read_backup_history(node).history.kept;
  const auto listed = std::find_if(kept.begin(), kept.end(), has_name);
  if (listed != kept.end() && listed->is_upload())
    return base::error{base::error_kind::not_found,
                       "the backup " + listed->location()
                         + " is not on a node; the schedule deletes it when "
                           "backup.keep newer ones exist"};
  // The files go first, because freeing a disk must not need a quorum.
  auto removed = backups.remove(name);
  const bool was_gone_already =
    !removed && removed.error().kind == base::error_kind::not_found
    && listed != kept.end() && listed->node == node.options().name;
  if (!removed && !was_gone_already)
    return removed;
  using outcome = actors::record_board::outcome;
  constexpr int attempts_max = 10;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    auto stored = read_backup_history(node);
    const auto erased =
      std::erase_if(stored.history.kept, [&](const scheduled_backup& backup) {
        return has_name(backup) && !backup.is_upload();
      });
    if (erased == 0)
      return {};
    const auto answer = node.shared().records.put_and_wait(
      std::string{backup_history::record_key}, stored.history.to_record(),
      stored.revision);
    if (answer.what == outcome::done)
      return {};
    if (answer.what == outcome::no_majority)
      break;
  }
  return base::error{base::error_kind::unavailable,
                     "the backup " + name
                       + " was deleted, but the schedule may still list it; "
                         "repeat the command on the node that made it when "
                         "the cluster has a quorum"};
}

schedule_worker::schedule_worker(actors::node& node, backup_service& backups,
                                 log_writer& log, schedule_options options,
                                 std::stop_token stop)
  : node_(node),
    backups_(backups),
    log_(log),
    options_(std::move(options)),
    stop_(std::move(stop)) {}

void schedule_worker::change_history(
  const std::function<void(backup_history&)>& change) {
  while (true) {
    auto stored = read_backup_history(node_);
    const auto before = stored.history.to_record();
    change(stored.history);
    const auto after = stored.history.to_record();
    if (after == before)
      return;
    const auto answer = node_.shared().records.put_and_wait(
      std::string{backup_history::record_key}, after, stored.revision);
    if (answer.what == actors::record_board::outcome::done
        || stop_.stop_requested())
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

base::result<std::uint64_t>
schedule_worker::make_in_folder(const std::string& name) {
  if (!options_.allow_unencrypted)
    if (const auto safe = check_scheduled_encryption(node_); !safe)
      return safe.error();
  disk_place place{backups_.root()};
  auto fence = fence_in(place, node_);
  return run_fenced(backups_, fence, name, {});
}

base::result<std::uint64_t>
schedule_worker::make_and_upload(const std::string& name) {
  const auto& target = *options_.upload;
  const auto prefix = target.folder.prefix_of(name);
  net::drivers::s3_client client{target.storage, target.folder.bucket,
                                 upload_stop_.get_token()};
  bucket_place place{client, target.folder};
  auto fence = fence_in(place, node_);
  return run_fenced(
    backups_, fence, name,
    [&](const std::filesystem::path& directory,
        const std::stop_token& cancelled) {
      const std::stop_callback forward{cancelled, [this] { cancel_upload(); }};
      has_begun_upload_ = true;
      auto sent = upload_backup(client, directory, prefix, fence, uploaded_);
      std::error_code ignored;
      std::filesystem::remove_all(directory, ignored);
      return sent;
    });
}

bool schedule_worker::run(scheduled_backup backup) {
  constexpr std::size_t reason_size_max = 1'000;
  const auto bytes = options_.upload ? make_and_upload(backup.name)
                                     : make_in_folder(backup.name);
  if (!bytes) {
    const auto reason =
      printable(shortened(bytes.error().message, reason_size_max));
    log_.warning("backup", "the scheduled backup " + backup.location()
                             + " failed: " + reason);
    change_history([&](backup_history& history) {
      history.fail(backup, reason, has_begun_upload_);
    });
    return false;
  }
  backup.bytes = *bytes;
  change_history(
    [&](backup_history& history) { history.succeed(backup, options_.keep); });
  const bool is_kept = read_backup_history(node_).history.is_kept(backup.name);
  if (is_kept)
    log_.info("backup",
              "the scheduled backup " + backup.location() + " is complete");
  return is_kept;
}

base::result<bool>
schedule_worker::delete_from_folder(const scheduled_backup& backup) {
  const auto directory = backups_.root() / backup.name;
  if (backup.bytes == 0 && !backup.place.empty()) {
    const auto manifest = backup_manifest::read(directory);
    if (manifest && manifest->complete) {
      warn_of_unrecorded_backup(log_, backup);
      return true;
    }
  }
  disk_place place{backups_.root()};
  const auto removed = backup.bytes == 0
                         ? place.delete_backup(backup.name)
                         : fence_in(place, node_).prune(backup.name);
  if (!removed)
    return removed.error();
  // The backup of another node is here only if the nodes share the folder.
  return *removed || backup.node == node_.options().name;
}

base::result<bool>
schedule_worker::delete_from_bucket(const scheduled_backup& backup,
                                    bool leads) {
  const auto& target = options_.upload;
  if (!target || target->folder.address() != backup.place) {
    if (!leads || !options_.schedule)
      return false;
    log_.warning("backup", "the old backup " + backup.location()
                             + " is not deleted, because backup.s3 names "
                               "another place now; delete it yourself");
    return true;
  }
  net::drivers::s3_client client{target->storage, target->folder.bucket, stop_};
  const auto prefix = target->folder.prefix_of(backup.name);
  if (backup.bytes == 0) {
    const auto manifest = client.get(prefix + backup_manifest::file_name, 0, 1);
    if (manifest) {
      warn_of_unrecorded_backup(log_, backup);
      return true;
    }
    if (manifest.error().kind != base::error_kind::not_found)
      return manifest.error();
  }
  bucket_place place{client, target->folder};
  // A superseded cluster may still remove its own unfinished upload.
  auto deleted = backup.bytes == 0 ? place.delete_backup(backup.name)
                                   : fence_in(place, node_).prune(backup.name);
  if (!deleted && !client.refusal().empty())
    return base::error{base::error_kind::forbidden, deleted.error().message};
  return deleted;
}

void schedule_worker::delete_discarded(bool leads) {
  const auto stored = read_backup_history(node_);
  bool bucket_fails = false; // Each further try could take minutes.
  for (const auto& backup : stored.history.discarded) {
    if (stop_.stop_requested())
      return;
    if ((!leads && backup.node != node_.options().name)
        || (backup.is_upload() && bucket_fails))
      continue;
    const auto is_gone = backup.is_upload() ? delete_from_bucket(backup, leads)
                                            : delete_from_folder(backup);
    if (!is_gone) {
      // A backup that is locked or fenced must not hold up the others.
      if (is_gone.error().kind != base::error_kind::forbidden)
        bucket_fails = bucket_fails || backup.is_upload();
      log_.warning("backup",
                   "the old or unfinished backup " + backup.name
                     + " cannot be deleted yet: " + is_gone.error().message);
    } else if (*is_gone) {
      change_history([&](backup_history& history) { history.forget(backup); });
    }
  }
}

} // namespace troupe::server
