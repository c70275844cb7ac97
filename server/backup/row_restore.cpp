#include "server/backup/row_restore.hpp"

#include "base/whole_file.hpp"
#include "server/backup/row_archive.hpp"
#include "server/backup/single_node_rows.hpp"
#include "server/process/data_directory.hpp"
#include "shard/log_codec.hpp"
#include "storage/encryption/encrypted_env.hpp"
#include "storage/log_store.hpp"

#include <atomic>
#include <thread>

namespace troupe::server {

namespace {

/// The first failure of the databases' writer threads.
class write_failure {
public:
  std::function<void(std::string_view)> handler() {
    return [this](std::string_view what) {
      text_ = what;
      happened_ = true;
    };
  }
  bool happened() const noexcept { return happened_; }
  base::result<void> result() const {
    if (happened_)
      return base::error{base::error_kind::unavailable, text_};
    return {};
  }

private:
  std::string text_;
  std::atomic<bool> happened_{false};
};

base::result<void> restore_state(const std::filesystem::path& backup,
                                 const std::filesystem::path& directory,
                                 const storage::key_ring* keys,
                                 rocksdb::Env* env,
                                 single_node_rows& converter) {
  constexpr std::size_t batch_bytes_max = std::size_t{4} << 20;
  constexpr std::uint64_t batches_max = 4;
  write_failure failure;
  storage::state_store_options options;
  options.directory = directory / "state.db";
  options.env = env;
  options.families.assign(shard::row_family_names.begin(),
                          shard::row_family_names.end());
  options.on_fatal = failure.handler();
  storage::state_store state{std::move(options)};
  state.start([](std::uint16_t, std::uint64_t) {});
  std::vector<storage::row> batch;
  std::size_t batch_bytes = 0;
  auto read = read_row_files(
    backup, keys,
    [&](shard::row_family family, std::string_view key,
        std::string_view value) {
      if (failure.happened())
        return;
      if (auto converted = converter.convert(family, key, value))
        batch.push_back(std::move(*converted));
      batch_bytes += key.size() + value.size();
      if (batch_bytes < batch_bytes_max)
        return;
      batch_bytes = 0;
      state.write(0, 0, std::exchange(batch, {}));
      while (state.counters().queued >= batches_max && !failure.happened())
        std::this_thread::sleep_for(std::chrono::milliseconds{1});
    });
  state.write(0, 0, std::move(batch));
  state.stop();
  return read ? failure.result() : read;
}

/// A node takes a log and a state to belong together if the log has the last
/// entry that the state has applied.
base::result<void> restore_log(const std::filesystem::path& directory,
                               rocksdb::Env* env,
                               const single_node_rows& converter,
                               const shard::time_base& times) {
  write_failure failure;
  storage::log_store_options options;
  options.directory = directory / "log.db";
  options.env = env;
  options.on_fatal = failure.handler();
  storage::log_store log{std::move(options)};
  for (const auto& [number, position] : converter.positions()) {
    shard::log_entry entry;
    entry.at = position.now;
    log.append(number, position.index, shard::encode_entry(entry, times));
  }
  log.start([](std::span<const storage::appended>) {});
  log.stop();
  return failure.result();
}

} // namespace

base::result<void>
restore_rows(const std::filesystem::path& backup,
             const backup_manifest& manifest,
             const std::filesystem::path& directory,
             const std::shared_ptr<const storage::key_ring>& keys) {
  const storage::encrypted_env env{keys};
  const shard::time_base times{shard::time_point{}, manifest.started_ms};
  single_node_rows converter{times};
  if (auto restored =
        restore_state(backup, directory, keys.get(), env.get(), converter);
      !restored)
    return restored;
  if (converter.positions().size() != manifest.shards)
    return base::error{base::error_kind::invalid,
                       "the backup is damaged: its manifest names "
                         + std::to_string(manifest.shards)
                         + " shards, but its rows are of "
                         + std::to_string(converter.positions().size())
                         + "; restore another backup"};
  if (!converter.bans().empty())
    base::replace_file(directory / bans_file_name, converter.bans());
  return restore_log(directory, env.get(), converter, times);
}

} // namespace troupe::server
