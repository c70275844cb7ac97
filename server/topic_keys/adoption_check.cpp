#include "server/topic_keys/adoption_check.hpp"

#include "protocol/safe_text.hpp"
#include "shard/delivery_holders.hpp"
#include "shard/sink_names.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/streams/stream_records.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::server {

namespace {

using counts_by_consumer = std::map<std::string, std::uint64_t>;

/// Counts one shard's messages that wait for a group or a rule, and whose topic
/// moves to another shard.
class stranded_messages final : private shard::row_target {
public:
  stranded_messages(actors::offline_shards& shards, std::uint16_t number,
                    const protocol::topic_keys& keys,
                    counts_by_consumer& counts)
    : shards_(shards),
      number_(number),
      keys_(keys),
      counts_(counts) {}

  void count() {
    using shard::row_family;
    for (const auto family : {row_family::holder, row_family::filter,
                              row_family::group, row_family::backlog})
      shards_.scan(family, number_, *this);
  }

private:
  struct consumer {
    std::string name;
    shard::group_row progress{};
  };
  struct consumed_filter {
    std::uint64_t floor = 0;
    std::vector<consumer> consumers;
  };

  void load_holder_cursor(const std::string& holder,
                          std::uint64_t sequence) override {
    if (shard::is_sink_holder(holder))
      cursors_[holder] = sequence;
  }

  void load_holder(const std::string& holder, std::uint32_t filter,
                   const shard::holder_row& row) override {
    if (!shard::is_sink_holder(holder) || shard::is_kept_holder(holder))
      return;
    consumer sink{shard::shown_holder(holder)};
    sink.progress.up_to = std::max(row.start, cursors_[holder]);
    filters_[filter].consumers.push_back(std::move(sink));
  }

  void load_filter(shard::filter_name&& name,
                   const shard::filter_row& row) override {
    if (name.shared())
      filters_[row.id].consumers.push_back(
        {"$share/" + name.share_name + '/' + name.filter});
    if (name.filter.starts_with('$')) // Its topics stay where they are.
      filters_.erase(row.id);
    if (const auto at = filters_.find(row.id); at != filters_.end())
      at->second.floor = row.floor;
  }

  void load_group(std::uint32_t filter, shard::group_row&& row) override {
    if (const auto at = filters_.find(filter); at != filters_.end())
      at->second.consumers.back().progress = std::move(row);
  }

  void load_page(std::uint32_t filter, std::uint64_t /*last*/,
                 shard::page_row&& page) override {
    const auto at = filters_.find(filter);
    if (at == filters_.end())
      return;
    for (const auto& one : at->second.consumers)
      for (const auto& entry : page.entries)
        if (waits(one.progress, at->second.floor, entry.sequence)
            && moves(entry))
          ++counts_[one.name];
  }

  /// A group keeps its open messages even below the floor.
  static bool waits(const shard::group_row& progress, std::uint64_t floor,
                    std::uint64_t sequence) {
    return !progress.is_finished(sequence)
           && (sequence > floor || sequence <= progress.up_to);
  }

  bool moves(const shard::page_row::entry& entry) {
    shard::last_row found;
    if (!entry.message
        && !shards_.read(shard::row_family::message, number_,
                         shard::message_key(number_, entry.sequence), found))
      return false;
    const auto& message = entry.message ? entry.message : found.message.message;
    return shard::shard_of_topic(message->topic(), shards_.count(), keys_)
           != number_;
  }

  actors::offline_shards& shards_;
  std::uint16_t number_;
  const protocol::topic_keys& keys_;
  counts_by_consumer& counts_;
  std::map<std::string, std::uint64_t> cursors_;     ///< by sink
  std::map<std::uint32_t, consumed_filter> filters_; ///< by number
};

void require_finished_consumers(actors::offline_shards& shards,
                                const protocol::topic_keys& keys) {
  counts_by_consumer counts;
  for (std::uint16_t number = 0; number < shards.count(); ++number)
    stranded_messages{shards, number, keys, counts}.count();
  if (counts.empty())
    return;
  std::string list;
  for (const auto& [name, count] : counts)
    list += (list.empty() ? "" : ", ") + std::to_string(count) + " for "
            + protocol::printable(name);
  throw std::runtime_error{
    "the topic keys cannot be changed while messages on the affected topics "
    "wait for shared groups or rules: "
    + list
    + ". Stop the publishers, let these consumers finish, and make another "
      "backup"};
}

void require_readable_streams(actors::offline_shards& shards,
                              const protocol::topic_keys& keys) {
  struct used_stream final : shard::row_target {
    std::string name;
    void load_stream(shard::stream_row&& row) override {
      if (!row.segments.empty() && !row.is_audit_chain())
        name = row.definition.name;
    }
  } found;
  const auto& before = shards.topic_keys().patterns();
  const auto& after = keys.patterns();
  const auto removed =
    std::find_if(before.begin(), before.end(), [&after](const auto& pattern) {
      return std::find(after.begin(), after.end(), pattern) == after.end();
    });
  if (removed == before.end())
    return;
  for (std::uint16_t number = 0; number < shards.count(); ++number)
    shards.scan(shard::row_family::applied, number, found);
  if (!found.name.empty())
    throw std::runtime_error{
      "the topic key " + *removed + " cannot be removed while the stream "
      + found.name
      + " has messages. Keep that pattern at the end of shards.topic_keys, or "
        "delete the stream and make another backup"};
}

} // namespace

void require_adoptable(actors::offline_shards& shards,
                       const protocol::topic_keys& keys) {
  require_readable_streams(shards, keys);
  require_finished_consumers(shards, keys);
}

} // namespace troupe::server
