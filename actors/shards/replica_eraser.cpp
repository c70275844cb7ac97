#include "actors/shards/replica_eraser.hpp"

#include "actors/shards/indexed_filters.hpp"
#include "actors/shards/node_storage.hpp"

#include <exception>
#include <memory>
#include <string>

namespace troupe::actors {

// The callbacks may refer to this object, because the node stops its disk
// threads and reactors before it destroys the shards.

void replica_eraser::begin(std::size_t open_reads) {
  is_erasing_ = true;
  open_reads_ = open_reads;
  auto* const disk = access_.storage();
  disk->state().after_writes(
    [this, disk] { disk->run_later([this] { collect_filters(); }); });
}

void replica_eraser::collect_filters() {
  auto& disk = *access_.storage();
  const auto filters = std::make_shared<indexed_filters>();
  try {
    filters->collect(disk, access_.number(), access_.here().shared().index);
  } catch (const std::exception& e) {
    disk.fail("shard " + std::to_string(access_.number())
              + " cannot read the rows of a replica that has moved away: "
              + e.what());
    return;
  }
  access_.here().post([this, filters] {
    filters->remove_from(access_.here().shared().index);
    access_.storage()->log().begin_erasing(access_.number());
  });
}

void replica_eraser::log_erased() {
  access_.storage()->erase_rows(access_.number(), [this] {
    access_.here().post([this] { is_erasing_ = false; });
  });
}

} // namespace troupe::actors
