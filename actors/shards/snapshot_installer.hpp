#pragma once
// Replaces a shard's state with the snapshot of another node.

#include "actors/shards/flusher.hpp"
#include "actors/shards/indexed_filters.hpp"
#include "actors/shards/shard_replica.hpp"
#include "storage/state_store.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A node needs a snapshot when the entries that it lacks are in no log any
/// more. The installer waits until the old rows are stored, overwrites them,
/// loads a new state machine on another thread, and gives it to the replica.
class snapshot_installer {
public:
  using installed = std::function<void()>;

  /// @param owner  contains the installer, and is kept alive while it works.
  snapshot_installer(pinned_on<reactor>& owner, shard_replica& replica,
                     flusher& rows, shard::shard_effects& effects)
    : owner_(owner),
      replica_(replica),
      flusher_(rows),
      effects_(effects) {}

  /// The replica's changes must be flushed, and nothing may be applied until
  /// `done` is called. If the owner ends first, `done` is not called.
  /// @param rows  the whole state as of `index`.
  void begin(shard::log_index index,
             std::shared_ptr<std::vector<storage::row>> rows, installed done);
  /// Likewise for rows that are on the disk already. The replica must be empty.
  void load(installed done);
  bool is_active() const noexcept { return active_.has_value(); }
  /// Takes the next step if it can. While `is_active`, it must be called after
  /// each answer of the disk.
  void advance();

private:
  struct installation {
    shard::log_index index = 0;
    std::shared_ptr<std::vector<storage::row>>
      rows{};                                 ///< null once handed over
    std::shared_ptr<indexed_filters> filters; ///< of the old rows
    bool loads = false;                       ///< the new rows are being read
    installed done;
  };

  void write_new_state();
  void load_new_state();
  void finish(std::unique_ptr<shard::shard_state_machine> state);

  pinned_on<reactor>& owner_;
  shard_replica& replica_;
  flusher& flusher_;
  shard::shard_effects& effects_;
  std::optional<installation> active_;
};

} // namespace troupe::actors
