#include "actors/shards/indexed_filters.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <optional>
#include <utility>

namespace troupe::actors {

namespace {

struct filter_name_target final : shard::row_target {
  void load_filter(shard::filter_name&& name,
                   const shard::filter_row&) override {
    found = std::move(name);
  }
  std::optional<shard::filter_name> found;
};

} // namespace

void index_filter(subscription_index& index, const std::string& share_name,
                  const std::string& filter, bool kept) {
  if (!share_name.empty()) {
    if (kept)
      index.hold(share_name, filter);
    else
      index.unhold(share_name, filter);
  } else if (!protocol::has_wildcard(filter)) {
    if (kept)
      index.durable_sets_changed();
  } else if (shard::shape_of(filter)) {
    index.durable_sets_changed();
  } else if (kept) {
    index.add_durable(index.acquire(filter), 1);
  } else if (auto* node = index.find(filter)) {
    index.add_durable(*node, -1);
    index.release(*node);
  }
}

void indexed_filters::collect(node_storage& disk, std::uint16_t shard,
                              subscription_index& index) {
  constexpr auto family = shard::row_family::filter;
  disk.state().scan(static_cast<std::uint8_t>(family), storage::key_of(shard),
                    [&](std::string_view key, std::string_view value) {
                      filter_name_target row;
                      load_row(family, key, value, shard, disk.times(), row);
                      // The set of exact filters never forgets one.
                      if (!row.found || row.found->by_topic())
                        return true;
                      if (row.found->by_shape())
                        index.wildcard_durable().remove(row.found->filter);
                      else
                        filters_.push_back(std::move(*row.found));
                      return true;
                    });
}

void indexed_filters::remove_from(subscription_index& index) {
  for (const auto& name : std::exchange(filters_, {}))
    index_filter(index, name.share_name, name.filter, false);
  index.durable_sets_changed();
}

} // namespace troupe::actors
