#include "actors/shards/split/split_opening.hpp"

#include "actors/shards/node_storage.hpp"
#include "actors/shards/replica_driver.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/row_codec.hpp"

#include <cassert>
#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

/// Counts the new shards that have not begun, on the reactor of shard 0.
struct split_opening {
  std::size_t left = 0;
  std::function<void()> opened;
};

/// Blocks on the disk.
inherited_shard find_inherited(node_storage& disk, std::uint16_t number) {
  constexpr auto family = static_cast<std::uint8_t>(shard::row_family::applied);
  inherited_shard found;
  found.has_rows =
    disk.state().get(family, shard::applied_key(number)).has_value();
  if (const auto start = disk.state().get(family, shard::start_key(number)))
    found.start = shard::decode_log_start(
      {reinterpret_cast<const std::uint8_t*>(start->data()), start->size()});
  return found;
}

// The format precedes the new logs, so a node that starts with one shard has
// none of them. It follows the division, so one that starts with all has done
// that.
void open_new_shards(shared_state& node, const shard::split_record& split,
                     bool was_running, std::function<void()> opened) {
  auto& disk = *node.storage;
  note_split_in_format(disk.options().directory, split);
  const auto opening = std::make_shared<split_opening>(
    split_opening{split.shards - std::size_t{1}, std::move(opened)});
  const auto count = [&node, opening] {
    auto* const first = node.shard_actors.front();
    if (--opening->left != 0 || first == nullptr || first->ended())
      return;
    if (first->replica() != nullptr) // It could not address the new shards.
      first->replica()->forward_again();
    node.storage->note_split_shards();
    opening->opened();
  };
  const auto begun = [&node, count] { node.reactors.front()->post(count); };
  for (std::uint16_t number = 1; number < split.shards; ++number) {
    auto found = find_inherited(disk, number);
    found.was_running = was_running;
    node.reactors[number % node.reactors.size()]->post(
      [&node, number, found, begun] {
        if (auto* actor = node.shard_actors[number];
            actor != nullptr && !actor->ended())
          actor->inherit(*node.storage, found, begun);
      });
  }
}

} // namespace

void open_split_shards(shared_state& node, std::function<void()> opened) {
  auto& first = *node.shard_actors.front();
  first.after_division([&node, &first, tell = std::move(opened)] {
    const auto split =
      shard::split_record::parse(
        node.records.find(shard::split_record::key).value().value)
        .value();
    assert(split.is_done() && split.shards == node.options.actors.shards);
    const bool was_running = node.clustered()
                               ? split.is_ready(node.options.life)
                               : first.replica()->has_made_cut();
    node.storage->note_split();
    node.storage->run_later([&node, split, was_running, tell] {
      try {
        open_new_shards(node, split, was_running, tell);
      } catch (const std::exception& e) {
        node.storage->write_failed(
          std::string{"the new shards cannot be opened: "} + e.what());
      }
    });
  });
}

} // namespace troupe::actors
