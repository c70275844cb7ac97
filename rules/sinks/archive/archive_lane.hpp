#pragma once
// Archives the messages of some shards, one object at a time.

#include "rules/sinks/archive/object_upload.hpp"
#include "rules/sinks/archive/range_finder.hpp"
#include "rules/sinks/delivery/lane.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

namespace troupe::rules::sinks {

/// Takes the place of a `lane` for an action of the type `s3`. All that it is
/// given outlives it.
class archive_lane final : public sink_worker {
public:
  archive_lane(archive_context context, sink_inbox& inbox,
               std::span<const std::uint16_t> shards);
  ~archive_lane() override;

  clock::time_point run() noexcept override;
  progress look() const override;
  void skip(std::shared_ptr<skip_request> request) override;

private:
  struct shard_state {
    archive_note note;
    std::unique_ptr<range_finder> finder{}; ///< null: `note` has to be loaded
    std::uint64_t term = 0;                 ///< in which it was loaded
    std::uint64_t flush_seen = 0; ///< see `delivery_notes::flush_request`
    bool is_flushing = false;
  };

  /// @returns when the next step is due.
  base::result<clock::time_point> step(skip_request* skip);
  base::result<clock::time_point> continue_upload(skip_request* skip);
  /// Scans the shard, and begins an upload if one is due.
  base::result<clock::time_point> review(shard_state& shard);
  void load(shard_state& shard);
  void forget(shard_state& shard);
  /// @returns when to try again.
  clock::time_point back_off(const base::error& error);
  void clear_trouble();
  void show_sizes();

  const archive_context context_;
  sink_inbox& inbox_;
  std::vector<shard_state> shards_;
  std::size_t turn_ = 0; ///< in `shards_`; the upload is of this shard
  std::optional<object_upload> upload_;
  clock::duration pause_{}; ///< after the last failure
  clock::time_point retry_at_{};
  std::uint64_t recoveries_ = 0; ///< of the pool, at the last failure
  mutable std::mutex mutex_;
  progress shown_;                     ///< guarded by mutex_
  std::shared_ptr<skip_request> skip_; ///< guarded by mutex_
};

} // namespace troupe::rules::sinks
