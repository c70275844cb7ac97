#include "server/backup/separation.hpp"

#include "actors/routing/metadata/restore_drill.hpp"
#include "actors/shards/backup/new_history.hpp"
#include "actors/shards/backup/offline_shards.hpp"
#include "base/whole_file.hpp"
#include "devices/catalog.hpp"
#include "devices/changes.hpp"
#include "devices/job_approval.hpp"
#include "devices/job_controller.hpp"
#include "devices/row_keys.hpp"
#include "rules/connectors/writer_lineage.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "server/backup/backup_history.hpp"
#include "server/topic_keys/key_adoption.hpp"
#include "shard/devices/device_codec.hpp"
#include "storage/encryption/conversion.hpp"
#include "storage/error.hpp"

#include <cassert>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::server {

namespace {

using actors::offline_shards;

constexpr auto metadata_shard = shard::shared_records::shard;
constexpr auto applied_family =
  static_cast<std::uint8_t>(shard::row_family::applied);

/// The cluster metadata on the disk.
class offline_metadata final : private shard::row_target {
public:
  explicit offline_metadata(offline_shards& shards) : shards_(shards) {
    commit();
  }

  /// As of the last `commit`.
  const shard::shared_records::table& all() const { return records_; }

  void put(std::string_view key, std::optional<std::string> value) {
    writes_.emplace_back(shard::put_record_command{
      std::string{key}, std::move(value), shard::put_record_command::any});
  }

  void commit() {
    shards_.apply(metadata_shard, std::exchange(writes_, {}));
    records_.clear();
    shards_.scan(shard::row_family::applied, metadata_shard, *this);
  }

private:
  void load_record(std::string&& key, shard::shared_record&& record) override {
    records_.emplace(std::move(key), std::move(record));
  }

  offline_shards& shards_;
  shard::shared_records::table records_;
  std::vector<shard::command> writes_;
};

void begin_writer(offline_shards& shards, offline_metadata& metadata) {
  using rules::connectors::writer_lineage;
  const auto stored = metadata.all().find(writer_lineage::record_key);
  auto lineage = stored == metadata.all().end()
                   ? writer_lineage{}
                   : writer_lineage{stored->second.value};
  std::vector<std::uint64_t> last_sequences(shards.count());
  for (std::uint16_t i = 0; i < shards.count(); ++i)
    last_sequences[i] = shards.applied(i).sequence;
  lineage.begin_writer(rules::sinks::random_id(), std::move(last_sequences));
  metadata.put(writer_lineage::record_key, lineage.to_record());
}

std::vector<devices::job_plan> job_plans_of(offline_shards& shards,
                                            std::uint16_t number) {
  std::vector<devices::job_plan> plans;
  shards.disk().state().scan(
    applied_family,
    shard::device_row_key(number,
                          devices::row_prefix(devices::row_kind::job_plan)),
    [&](std::string_view, std::string_view value) {
      plans.push_back(shard::decode_device_row<devices::job_plan>(value));
      return true;
    });
  return plans;
}

/// Returns the job of a record if devices may still act on it.
std::optional<devices::job> unfinished_job(const offline_metadata& metadata,
                                           const std::string& key) {
  const auto stored = metadata.all().find(key);
  if (!key.starts_with(devices::job_records) || stored == metadata.all().end())
    return std::nullopt;
  auto job =
    devices::job_from_record(stored->second.value, stored->second.revision);
  if (job && (job->is_deleted || job->final_counts))
    job.reset();
  return job;
}

/// Shards answer devices by their plans, which must therefore be paused before
/// the first device connects.
void update_job_plans(offline_shards& shards,
                      const offline_metadata& metadata) {
  for (std::uint16_t i = 0; i < shards.count(); ++i) {
    std::vector<shard::command> commands;
    for (auto& plan : job_plans_of(shards, i)) {
      if (const auto job =
            unfinished_job(metadata, devices::job_record_key(plan.id))) {
        plan = devices::to_plan(*job);
      } else if (plan.state == devices::job_state::running) {
        plan.state = devices::job_state::paused;
      } else {
        continue;
      }
      commands.emplace_back(
        shard::device_command{std::make_shared<const devices::change>(
          devices::change{devices::put_job{std::move(plan)}})});
    }
    shards.apply(i, std::move(commands));
  }
}

} // namespace

std::string separation_report::text() const {
  if (is_drill)
    return adoption + "This is a drill: connectors and jobs will not run.\n";
  auto lines = adoption;
  if (paused_jobs != 0)
    lines +=
      "Jobs that were paused: " + std::to_string(paused_jobs)
      + ". Continue those that are still wanted with troupe ctl job resume.\n";
  if (waiting_sources != 0)
    lines += "Sources that wait: " + std::to_string(waiting_sources)
             + ". When the original broker has stopped for good, start each "
               "with POST /api/v5/sources/ID/start.\n";
  return lines;
}

void begin_separation(const std::filesystem::path& directory) {
  base::replace_file(directory / separation_file_name, "");
}

void refuse_unfinished_separation(const std::filesystem::path& directory) {
  if (std::error_code ignored;
      std::filesystem::exists(directory / separation_file_name, ignored))
    throw storage::storage_error{
      directory.string() + " has the file " + separation_file_name
      + ", because a restore or recovery did not finish: restore the backup "
        "into an empty directory, or repeat the recovery"};
}

separation_report separate(actors::node_options options, separation_kind kind,
                           const protocol::topic_keys* new_keys) {
  const bool is_recovery = kind == separation_kind::recovery;
  std::string failure; // The databases have no threads here.
  options.storage->on_failure = [&failure](std::string_view what) {
    failure = what;
  };
  offline_shards shards{options, is_recovery};
  if (!is_recovery) { // A recovery has done both before it aligned the shards.
    for (std::uint16_t i = 0; i < shards.count(); ++i)
      shards.replay(i);
    actors::begin_new_history(shards);
  }

  separation_report report;
  offline_metadata metadata{shards};
  begin_writer(shards, metadata);
  // The original's backups may be all that is left of it, so the copy must not
  // delete them.
  if (metadata.all().contains(backup_history::record_key))
    metadata.put(backup_history::record_key, std::nullopt);
  if (kind == separation_kind::drill)
    metadata.put(actors::restore_drill_record, "1");
  else if (kind == separation_kind::restore)
    metadata.put(actors::restore_drill_record, std::nullopt);
  for (const auto& [key, record] : metadata.all()) {
    if (auto source = rules::sinks::source_awaiting_start(key, record.value)) {
      metadata.put(key, std::move(source));
      ++report.waiting_sources;
    } else if (auto job = unfinished_job(metadata, key)) {
      if (job->state == devices::job_state::running && devices::pause_job(*job))
        ++report.paused_jobs;
      devices::withdraw_approval(*job);
      metadata.put(key,
                   std::nullopt); // An unchanged job needs a new revision too.
      metadata.put(key, devices::to_record(*job));
    }
  }
  metadata.commit();
  update_job_plans(shards, metadata);
  report.is_drill = metadata.all().contains(actors::restore_drill_record);

  if (new_keys != nullptr) {
    assert(!is_recovery);
    report.adoption = adopt_topic_keys(shards, *new_keys).text();
  }
  shards.close();
  if (!failure.empty())
    throw storage::storage_error{failure};
  std::filesystem::remove(options.storage->directory / separation_file_name);
  storage::sync_file_system(options.storage->directory);
  return report;
}

} // namespace troupe::server
