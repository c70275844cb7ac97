#include "server/backup/backup_job.hpp"

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "base/wall_time.hpp"
#include "base/whole_file.hpp"
#include "cluster/members/site_record.hpp"
#include "server/backup/audit_copy.hpp"
#include "server/backup/row_archive.hpp"
#include "server/process/data_directory.hpp"
#include "server/text/table.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/stream_file.hpp"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <thread>
#include <unistd.h>

namespace troupe::server {

namespace {

/// A backup begins again if a replica is lost while its rows are copied.
constexpr unsigned backup_copies_max = 3;

/// The directory that contains `path`, even if that ends with a slash.
std::filesystem::path parent_of(const std::filesystem::path& path) {
  return (path.has_filename() ? path : path.parent_path()).parent_path();
}

bool share_a_disk(const std::filesystem::path& a,
                  const std::filesystem::path& b) {
  struct stat first{};
  struct stat second{};
  return ::stat(a.c_str(), &first) == 0 && ::stat(b.c_str(), &second) == 0
         && first.st_dev == second.st_dev;
}

/// Makes the names in a directory survive a power failure.
void sync_path(const std::filesystem::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) // The broker may be allowed to write there, but not to read.
    return;
  const bool synced = ::fsync(fd) == 0;
  const std::error_code why{errno, std::generic_category()};
  ::close(fd);
  if (!synced)
    throw std::filesystem::filesystem_error("cannot sync", path, why);
}

} // namespace

backup_job::backup_job(actors::node& node, std::filesystem::path directory)
  : node_(node),
    directory_(std::move(directory)),
    started_ms_(base::wall_ms()) {
  manifest_.has_row_files = node.shared().clustered();
  manifest_.is_encrypted = node.storage()->options().keys != nullptr;
  manifest_.node = node.options().name;
  manifest_.beginning = node.options().history.beginning;
  using cluster::members::site_record;
  if (const auto sites = node.shared().records.find(site_record::key))
    manifest_.site =
      site_record::parse(sites->value).value_or(site_record{}).active;
  manifest_.was_split = node.storage()->has_split_shards();
  manifest_.shards = static_cast<std::uint32_t>(node.options().actors.shards);
  manifest_.topic_keys = node.options().actors.topic_keys.patterns();
  manifest_.started_ms = started_ms_;
  manifest_.attempts = 1;
}

base::result<void> backup_job::check_wanted() const {
  if (cancel_.stop_requested())
    return base::error{base::error_kind::conflict, "the backup was cancelled"};
  if (node_.shared().no_more_questions.load())
    return base::error{base::error_kind::unavailable,
                       "the backup was given up, because the broker stops"};
  if (!manifest_.was_split
      && node_.shared().records.find(shard::split_record::key))
    return base::error{base::error_kind::unavailable,
                       "the backup was given up, because the shard is being "
                       "split; try again when the split has ended"};
  return {};
}

base::result<void> backup_job::check_space(std::uint64_t bytes) const {
  const auto& data = node_.storage()->options();
  const auto parent = parent_of(directory_);
  const std::uint64_t margin =
    share_a_disk(parent, data.directory) ? 2 * data.full_space : 0;
  struct statvfs disk{};
  if (::statvfs(parent.c_str(), &disk) != 0)
    return {}; // Writing reports what is wrong.
  const std::uint64_t available = disk.f_bavail * disk.f_frsize;
  if (available > bytes + margin)
    return {};
  return base::error{
    base::error_kind::conflict,
    "there is no room for the backup " + directory_.string() + ": only "
      + print_bytes(available) + " are free"
      + (bytes == 0 ? "" : ", and it needs at least " + print_bytes(bytes))
      + (margin == 0 ? ""
                     : "; " + print_bytes(margin)
                         + " (twice storage.full_space) must stay free for the "
                           "node's own data")
      + "; make room, or choose another disk"};
}

base::result<void> backup_job::prepare(bool checks_space) {
  if (auto wanted = check_wanted(); !wanted)
    return wanted;
  std::error_code error;
  if (std::filesystem::exists(
        std::filesystem::symlink_status(directory_, error)))
    return base::error{base::error_kind::conflict,
                       directory_.string()
                         + " exists already; choose a new name"};
  const auto parent = parent_of(directory_);
  if (::eaccess(parent.c_str(), W_OK | X_OK) != 0) {
    error.assign(errno, std::generic_category());
    return base::error{base::error_kind::conflict,
                       directory_.string()
                         + " cannot be created: " + error.message()
                         + "; choose a place in an existing directory that "
                           "the broker may write to"};
  }
  if (checks_space || manifest_.has_row_files) {
    // A lower bound: the files also hold rows that were replaced or deleted.
    const auto files = node_.storage()->state().disk();
    if (auto fits = check_space((files.sst + files.blob) / 2); !fits)
      return fits;
  }
  if (!manifest_.has_row_files)
    return {};
  cut_.emplace(node_.shared(), [this] {
    std::this_thread::sleep_for(std::chrono::microseconds{500});
    return static_cast<bool>(check_wanted());
  });
  auto reserved = cut_->reserve();
  if (!reserved)
    cut_.reset();
  return reserved;
}

base::result<backup_manifest> backup_job::run() {
  base::result<void> copied;
  try {
    copied = manifest_.has_row_files ? copy_cluster() : copy_databases();
  } catch (const std::filesystem::filesystem_error& failure) {
    copied = base::error{base::error_kind::unavailable,
                         directory_.string()
                           + " cannot be written: " + failure.code().message()};
  } catch (const std::exception& failure) {
    copied = base::error{base::error_kind::unavailable, failure.what()};
  }
  cut_.reset();
  if (copied)
    return manifest_;
  if (std::error_code ignored; created_)
    std::filesystem::remove_all(directory_, ignored);
  const auto wanted = check_wanted();
  return wanted ? copied.error() : wanted.error();
}

base::result<void> backup_job::finish_manifest() {
  if (auto wanted = check_wanted(); !wanted)
    return wanted;
  const auto& data = node_.storage()->options();
  const auto copies =
    copy_audit_files(data.directory, directory_, data.keys.get());
  if (!copies)
    return copies.error();
  for (const auto& copy : *copies)
    sync_path(copy);
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator{directory_})
    if (entry.is_regular_file())
      manifest_.bytes += entry.file_size();
  manifest_.complete = true;
  manifest_.finished_ms = base::wall_ms();
  manifest_.write(directory_);
  sync_path(parent_of(directory_));
  return {};
}

base::result<void> backup_job::copy_databases() {
  constexpr std::uint64_t bans_size_max = std::uint64_t{1} << 30;
  auto& disk = *node_.storage();
  total_ = disk.state().disk().total() + disk.log().disk().total();
  copying_ = true;
  base::result<void> has_bans;
  disk.backup(directory_, [&](const std::filesystem::path& to) {
    const auto bans = disk.options().directory / bans_file_name;
    if (!std::filesystem::exists(bans))
      return;
    // Its last line may be incomplete.
    if (const auto& keys = disk.options().keys)
      has_bans = storage::copy_content(bans, to / bans_file_name, *keys, true);
    else
      base::replace_file(to / bans_file_name,
                         base::read_whole_file(bans, bans_size_max));
  });
  created_ = true;
  return has_bans ? finish_manifest() : has_bans;
}

base::result<void> backup_job::copy_cluster() {
  created_ = std::filesystem::create_directory(directory_);
  if (!created_)
    return base::error{base::error_kind::conflict,
                       directory_.string()
                         + " exists already; choose a new name"};
  // Both files come first, so that a crash leaves a recognizable directory.
  manifest_.write(directory_);
  base::replace_file(directory_ / "format",
                     std::string{storage::data_format::backup_mark} + '\n');
  manifest_.attempts = 0;
  for (unsigned copies = 1;; ++copies)
    try {
      if (auto copied = copy_rows(); !copied)
        return copied;
      break;
    } catch (const actors::backup_source_lost& lost) {
      if (copies == backup_copies_max || !check_wanted())
        return base::error{
          base::error_kind::unavailable,
          "the rows could not be copied in " + std::to_string(copies)
            + " attempts, because " + lost.what()
            + "; see troupe ctl cluster status, and try again"};
      discard_rows();
    }
  return finish_manifest();
}

base::result<void> backup_job::copy_rows() {
  auto snapshot = cut_->take();
  if (!snapshot)
    return snapshot.error();
  manifest_.pause_ms =
    std::max<std::int64_t>(manifest_.pause_ms, snapshot->pause.count());
  manifest_.attempts += snapshot->attempts;
  // Only now is the size of the shards on other nodes known.
  if (auto fits = check_space(snapshot->bytes / 2); !fits)
    return fits;
  total_ = snapshot->bytes;
  copying_ = true;
  const auto note_progress = [this] {
    done_ = std::max(done_.load(), cut_->bytes_fetched());
    const auto wanted = check_wanted();
    return wanted ? check_space(0) : wanted;
  };
  for (std::size_t i = 0; i < snapshot->families.size(); ++i) {
    const auto name = row_file_name(static_cast<shard::row_family>(i));
    const auto written =
      write_row_file(directory_ / name, *snapshot->families[i],
                     node_.storage()->options().keys.get(), note_progress);
    if (!written)
      return written.error();
    manifest_.files[name] = *written;
    if (auto goes_on = note_progress(); !goes_on)
      return goes_on;
  }
  return {};
}

void backup_job::discard_rows() {
  copying_ = false;
  done_ = 0;
  manifest_.files.clear();
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
    std::filesystem::remove(directory_
                            / row_file_name(static_cast<shard::row_family>(i)));
}

} // namespace troupe::server
