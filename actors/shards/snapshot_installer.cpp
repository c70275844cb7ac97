#include "actors/shards/snapshot_installer.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"
#include "storage/row_files.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::actors {

void snapshot_installer::begin(shard::log_index index,
                               std::shared_ptr<std::vector<storage::row>> rows,
                               installed done) {
  active_ = installation{};
  active_->index = index;
  active_->rows = std::move(rows);
  active_->done = std::move(done);
  replica_.storage()->state().sync_soon(); // its answer calls `advance`
  advance();
}

void snapshot_installer::load(installed done) {
  active_ = installation{.filters = std::make_shared<indexed_filters>(),
                         .loads = true,
                         .done = std::move(done)};
  load_new_state();
}

/// Each step waits for the one before: the old rows are on the disk, and no
/// question about them is open; the new ones are there; they are read.
void snapshot_installer::advance() {
  auto& x = *active_;
  if (owner_.ended())
    return;
  if (x.rows != nullptr) {
    if (flusher_.stored() >= flusher_.flushed() && replica_.open_reads() == 0)
      write_new_state();
  } else if (flusher_.stored() >= x.index && !std::exchange(x.loads, true)) {
    load_new_state();
  }
}

/// As one write, so a crash leaves the old rows or the new ones.
void snapshot_installer::write_new_state() {
  active_->filters = std::make_shared<indexed_filters>();
  replica_.storage()->run_later(
    [this, alive = caf::strong_actor_ptr{owner_.ctrl()}, index = active_->index,
     filters = active_->filters, rows = std::exchange(active_->rows, nullptr)] {
      try {
        filters->collect(*replica_.storage(), replica_.number(),
                         replica_.here().shared().index);
        std::vector<storage::row> all;
        const auto prefix = storage::key_of(replica_.number());
        constexpr std::uint8_t families = shard::row_family_names.size();
        if (!storage::row_files::are_in(*rows)) // files delete what is there
          for (std::uint8_t i = 0; i < families; ++i)
            all.push_back({i, prefix, storage::end_of_prefix(prefix), true});
        all.insert(all.end(), std::make_move_iterator(rows->begin()),
                   std::make_move_iterator(rows->end()));
        rows->clear();
        replica_.storage()->state().write(replica_.number(), index,
                                          std::move(all));
        replica_.storage()->state().sync_soon();
      } catch (const std::exception& e) {
        replica_.storage()->fail("shard " + std::to_string(replica_.number())
                                   + " cannot replace its rows",
                                 e);
      }
    });
}

/// What the new state says of filters is told from the thread that reads it.
/// For a moment they are missing from the index, which nobody minds: what this
/// node's clients publish is logged in any case.
void snapshot_installer::load_new_state() {
  active_->filters->remove_from(replica_.here().shared().index);
  replica_.storage()->run_later(
    [this, alive = caf::strong_actor_ptr{owner_.ctrl()},
     made = std::make_shared<std::unique_ptr<shard::shard_state_machine>>(
       replica_.make_state(effects_))] {
      try {
        const shard::stored_rows rows{replica_.storage()->state()};
        shard::load_shard(rows, replica_.number(), replica_.storage()->times(),
                          **made);
      } catch (const std::exception& e) {
        replica_.storage()->fail(
          "shard " + std::to_string(replica_.number())
            + " cannot read the snapshot that another node sent",
          e);
        return;
      }
      owner_.here().post([this, alive, made] {
        if (!owner_.ended())
          finish(std::move(*made));
      });
    });
}

void snapshot_installer::finish(
  std::unique_ptr<shard::shard_state_machine> state) {
  replica_.set_state(std::move(state));
  const auto done = std::move(active_->done);
  active_.reset();
  flusher_.state_loaded();
  done();
}

} // namespace troupe::actors
