#include "server/backup/backup_service.hpp"

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "base/time_text.hpp"
#include "base/wall_time.hpp"
#include "server/backup/backup_job.hpp"
#include "server/backup/encrypted_nodes.hpp"
#include "server/monitoring/log.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace troupe::server {

namespace {

/// The metadata record of the last success: its time, pause and size.
constexpr const char* last_backup_key = "backup/last";

/// A name is one path component, so that no caller writes outside the root.
base::result<void> check_backup_name(const std::string& name) {
  constexpr std::size_t size_max = 64;
  const auto is_alphanumeric = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z')
           || (c >= 'A' && c <= 'Z');
  };
  if (!name.empty() && name.size() <= size_max && is_alphanumeric(name.front())
      && std::all_of(name.begin(), name.end(), [&](char c) {
           return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
         }))
    return {};
  return base::error{
    base::error_kind::invalid,
    '"' + printable(shortened(name, 2 * size_max))
      + "\" is not a valid name for a backup; use up to 64 letters, digits, "
        "dots, hyphens and underscores, and begin with a letter or a digit"};
}

bool is_stored_backup(const std::filesystem::path& directory) {
  std::error_code ignored;
  return std::filesystem::is_directory(
           std::filesystem::symlink_status(directory, ignored))
         && backup_manifest::exists(directory);
}

backup_status status_of(const backup_job& job) {
  const auto progress = job.now();
  backup_status status;
  status.directory = job.directory();
  status.at = progress.copying ? backup_status::stage::copying
                               : backup_status::stage::pausing;
  status.started_ms = job.started_ms();
  status.bytes_done = progress.bytes_done;
  status.bytes_total = progress.bytes_total;
  return status;
}

backup_status status_of(const std::filesystem::path& directory,
                        const base::result<backup_manifest>& manifest) {
  backup_status status;
  status.directory = directory;
  if (!manifest) {
    status.error = manifest.error().message;
    return status;
  }
  if (manifest->complete)
    status.at = backup_status::stage::done;
  else
    status.error = "the backup was interrupted; delete it";
  status.started_ms = manifest->started_ms;
  status.finished_ms = manifest->finished_ms;
  status.bytes_done = status.bytes_total = manifest->bytes;
  status.pause_ms = manifest->pause_ms;
  status.attempts = manifest->attempts;
  return status;
}

/// An error unless the node has storage that takes writes.
/// @param hanging_write  a write that has taken this long counts as hanging.
base::result<void> check_backup_source(
  actors::node& node,
  std::chrono::seconds hanging_write = std::chrono::seconds{5}) {
  auto* disk = node.storage();
  if (disk == nullptr)
    return base::error{
      base::error_kind::conflict,
      "there is nothing to back up, because storage.enable is false"};
  const auto pending =
    std::chrono::floor<std::chrono::seconds>(disk->log().timing().pending);
  const bool hangs = pending >= hanging_write;
  if (!hangs && !node.shared().withdrawn.load()
      && !node.shared().replicas_suspended.load() && !disk->ran_out_of_space())
    return {};
  return base::error{
    base::error_kind::unavailable,
    fmt::format(
      "no backup can be made on this node, because {}; see troupe "
      "ctl alarms{}",
      hangs ? fmt::format("a write to the disk of {} has not finished for {} s",
                          disk->options().directory.string(), pending.count())
            : "it has withdrawn its replicas from its cluster",
      node.shared().clustered() ? ", or use another node" : "")};
}

} // namespace

std::string backup_name_at(std::string_view prefix, std::int64_t unix_ms) {
  auto time = base::print_time(unix_ms);
  std::erase_if(time, [](char c) { return c == '-' || c == ':' || c == 'Z'; });
  std::replace(time.begin(), time.end(), 'T', '-');
  return std::string{prefix} + time;
}

backup_service::backup_service(actors::node& node,
                               const std::filesystem::path& root,
                               log_writer& log)
  : node_(node),
    root_(std::filesystem::absolute(root)),
    log_(log) {
  if (!node.shared().clustered())
    return;
  actors::backup_cut::follow_pauses(node.shared());
  announce_encryption(node);
}

backup_service::~backup_service() { stop(); }

void backup_service::stop() {
  std::unique_lock lock(mutex_);
  if (job_)
    job_->cancel();
  finished_.wait(lock, [&] { return job_ == nullptr; });
  if (worker_.joinable()) // It needs the mutex no more.
    worker_.join();
}

base::result<backup_service::job_ptr>
backup_service::begin(const std::filesystem::path& directory,
                      bool checks_space) {
  auto job = std::make_shared<backup_job>(node_, directory);
  {
    const std::lock_guard lock(mutex_);
    if (job_)
      return base::error{base::error_kind::conflict,
                         "another backup is under way, to "
                           + job_->directory().string()
                           + "; wait until it has finished"};
    if (worker_.joinable())
      worker_.join();
    job_ = job;
  }
  if (const auto prepared = job->prepare(checks_space); !prepared) {
    // A disk that has just begun to hang looks like a lost majority to the job.
    const auto usable = prepared.error().kind == base::error_kind::unavailable
                          ? check_backup_source(node_, std::chrono::seconds{1})
                          : base::result<void>{};
    const std::lock_guard lock(mutex_);
    ++failed_;
    job_.reset();
    finished_.notify_all();
    return usable ? prepared.error() : usable.error();
  }
  return job;
}

base::result<backup_status> backup_service::complete(backup_job& job,
                                                     const delivery& deliver) {
  auto manifest = job.run();
  if (manifest && deliver) {
    const auto delivered = deliver(job.directory(), job.cancellation());
    if (!delivered)
      manifest = delivered.error();
  }
  auto status = status_of(job.directory(), manifest);
  const auto where = "the backup " + job.directory().string();
  if (manifest) {
    node_.shared().records.put_and_wait(
      last_backup_key,
      fmt::format("{} {} {}", manifest->finished_ms, manifest->pause_ms,
                  manifest->bytes),
      shard::put_record_command::any);
    log_.info("backup",
              fmt::format("{} is complete; it has {} and paused writes for "
                          "{} ms",
                          where, print_bytes(manifest->bytes),
                          manifest->pause_ms));
  } else {
    status.started_ms = job.started_ms();
    status.finished_ms = base::wall_ms();
    log_.warning("backup", where + " failed: " + status.error);
  }
  const std::lock_guard lock(mutex_);
  ++(manifest ? succeeded_ : failed_);
  last_ = status;
  job_.reset();
  finished_.notify_all();
  if (!manifest)
    return manifest.error();
  return status;
}

base::result<backup_status>
backup_service::run(const std::filesystem::path& directory) {
  if (const auto usable = check_backup_source(node_); !usable)
    return usable.error();
  // `remove` compares paths, so `a/b/` and `a/./b` have to become `a/b`.
  const auto job =
    begin((directory / "").lexically_normal().parent_path(), false);
  if (!job)
    return job.error();
  return complete(**job);
}

base::result<backup_service::job_ptr>
backup_service::begin_named(const std::string& name) {
  if (const auto valid = check_backup_name(name); !valid)
    return valid.error();
  if (const auto usable = check_backup_source(node_); !usable)
    return usable.error();
  // Its parents are not created: a missing one may be a disk to be mounted.
  std::error_code error;
  std::filesystem::create_directory(root_, error);
  if (error)
    return base::error{base::error_kind::conflict,
                       root_.string() + " cannot be created: " + error.message()
                         + "; create it, or change storage.backup_dir"};
  return begin(root_ / name, true);
}

base::result<backup_status> backup_service::run_named(const std::string& name,
                                                      const delivery& deliver) {
  const auto job = begin_named(name);
  if (!job)
    return job.error();
  return complete(**job, deliver);
}

base::result<backup_status> backup_service::start(std::string name) {
  if (name.empty())
    name = backup_name_at("backup-", base::wall_ms());
  const auto job = begin_named(name);
  if (!job)
    return job.error();
  const std::lock_guard lock(mutex_);
  // `list` reports the result.
  worker_ = std::thread{
    [this, started = *job] { static_cast<void>(complete(*started)); }};
  return status_of(**job);
}

base::result<void> backup_service::remove(const std::string& name) {
  if (auto valid = check_backup_name(name); !valid)
    return valid;
  const auto directory = root_ / name;
  bool known = false;
  {
    std::unique_lock lock(mutex_);
    if (const auto job = job_; job && job->directory() == directory) {
      known = true;
      job->cancel();
      finished_.wait(lock, [&] { return job_ != job; });
    }
    if (last_ && last_->directory == directory) {
      known = true;
      last_.reset();
    }
  }
  if (!is_stored_backup(directory)) {
    if (known)
      return {};
    return base::error{base::error_kind::not_found,
                       "there is no backup " + name + " in " + root_.string()
                         + " on node " + node_.options().name};
  }
  std::error_code error;
  std::filesystem::remove_all(directory, error);
  if (error)
    return base::error{base::error_kind::internal,
                       directory.string()
                         + " cannot be deleted: " + error.message()};
  return {};
}

std::vector<backup_status> backup_service::list() const {
  // The disk is read first. A backup that finishes meanwhile then appears as
  // the last one, and not as an interrupted one.
  std::vector<backup_status> all;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{root_, error}, end;
       !error && entry != end; entry.increment(error))
    if (is_stored_backup(entry->path()))
      all.push_back(
        status_of(entry->path(), backup_manifest::read(entry->path())));
  const auto put = [&](const backup_status& status) {
    std::erase_if(all, [&](const backup_status& x) {
      return x.directory == status.directory;
    });
    all.push_back(status);
  };
  std::unique_lock lock(mutex_);
  const auto last = last_;
  const auto job = job_;
  lock.unlock();
  if (last && (!last->error.empty() || is_stored_backup(last->directory)))
    put(*last);
  if (job)
    put(status_of(*job));
  std::sort(all.begin(), all.end(),
            [](const backup_status& a, const backup_status& b) {
              return a.started_ms > b.started_ms;
            });
  return all;
}

backup_stats backup_service::stats() const {
  backup_stats stats;
  if (const auto record = node_.shared().records.find(last_backup_key)) {
    std::istringstream in{record->value};
    in >> stats.last_finished_ms >> stats.last_pause_ms >> stats.last_bytes;
  }
  const std::lock_guard lock(mutex_);
  stats.running = job_ != nullptr;
  stats.succeeded = succeeded_;
  stats.failed = failed_;
  return stats;
}

} // namespace troupe::server
