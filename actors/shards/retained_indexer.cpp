#include "actors/shards/retained_indexer.hpp"

#include "actors/shards/node_storage.hpp"
#include "base/replayed_features.hpp"
#include "shard/state/retained_index.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <string>
#include <vector>

namespace troupe::actors {

namespace {

/// A pause is so many times as long as its step, including the step's wait for
/// the flushes before it.
constexpr int index_pause_factor = 3;
constexpr std::chrono::milliseconds index_pause_min{10};
constexpr std::chrono::milliseconds index_pause_max{1'000};

std::vector<storage::row> next_index_rows(node_storage& disk,
                                          std::uint16_t number) try {
  return shard::extend_retained_index(shard::stored_rows{disk.state()}, number);
} catch (const std::exception& failure) {
  if (!disk.tolerates(failure))
    disk.fail("shard " + std::to_string(number)
                + " cannot index its retained messages",
              failure);
  return {};
}

} // namespace

void retained_indexer::review() {
  auto* const disk = replica_.storage();
  if (step_ != nullptr || armed() || disk == nullptr
      || disk->space() == storage::space_level::full
      || replica_.state().retained_count() == 0
      || !replica_.state().has(base::features::retained_index))
    return;
  step_ = std::make_shared<retained_indexer*>(this);
  auto* const home = &replica_.here();
  const auto finish = [home, step = std::weak_ptr{step_},
                       began = home->now()](bool has_written) {
    const auto self = step.lock();
    if (self == nullptr)
      return;
    (*self)->step_.reset();
    if (!has_written)
      return;
    const auto pause = std::chrono::duration_cast<std::chrono::milliseconds>(
      index_pause_factor * (home->now() - began));
    home->wheel().arm(**self,
                      home->now()
                        + std::clamp(pause, index_pause_min, index_pause_max));
  };
  disk->state().write_derived([disk, home, finish, number = replica_.number()] {
    auto rows = next_index_rows(*disk, number);
    home->post([finish, has_written = !rows.empty()] { finish(has_written); });
    return rows;
  });
}

} // namespace troupe::actors
