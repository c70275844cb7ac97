#include "shard/split/split_progress.hpp"

#include "base/replayed_features.hpp"
#include "shard/record_error.hpp"
#include "shard/streams/stream_store.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::shard {

void split_progress::on(const put_record_command& x) {
  auto& split = context_.split;
  const bool is_done =
    x.key == split_record::key ? begin(x) : split.has_value();
  if (x.key == split_record::ready_key && split && !split->is_done()
      && !split->is_ready(context_.proposer)) {
    split->ready.push_back(context_.proposer);
    store();
  }
  const auto* const stored = records_.find(x.key);
  if (x.token != 0)
    context_.effects.record_put(x.token, is_done,
                                stored == nullptr ? 0 : stored->revision);
}

bool split_progress::begin(const put_record_command& x) {
  auto asked = split_record::parse(x.value.value_or(""));
  if (!asked || context_.split || context_.options.shards != 1
      || !context_.options.has_disk
      || !context_.has(base::features::online_split))
    return false;
  context_.split = split_record{asked->shards, std::move(asked->topic_keys)};
  store();
  return true;
}

void split_progress::restart() {
  if (auto& split = context_.split; split && !split->is_done()) {
    split->ready.clear();
    store();
  }
}

// An incarnation whose first entry follows the cut has the record before the
// outcome of that entry, and addresses nothing until then.
bool split_progress::is_cut_due() const {
  const auto& split = context_.split;
  if (!split || split->is_done() || split->ready.empty())
    return false;
  const auto& nodes = context_.applied.proposers;
  return outbox_.has_forwarded({{context_.options.shard, ~std::uint64_t{0}}})
         && std::all_of(nodes.begin(), nodes.end(), [&](const auto& node) {
              return node.number == 0 || split->is_ready(node.life);
            });
}

void split_progress::cut(const stream_store& streams) {
  assert(is_cut_due());
  auto& split = *context_.split;
  split.sequence = context_.applied.sequence + 1;
  split.position = streams.last_position(context_.applied.now);
  if (!context_.has(base::features::lossless_split))
    return;
  split.next_delayed = context_.applied.next_delayed;
  for (const auto& stream : streams.states())
    split.streams.push_back(stream.row.definition.id);
  std::ranges::sort(split.streams);
}

void split_progress::store() {
  const put_record_command put{std::string{split_record::key},
                               context_.split->text(), put_record_command::any};
  if (records_.put(put, context_.applied.last_epoch + 1)
      != shared_records::outcome::changed)
    return;
  ++context_.applied.last_epoch;
  context_.effects.record_changed(put.key, records_.find(put.key));
}

void split_progress::load(std::string_view record) {
  context_.split = split_record::parse(record);
  if (!context_.split)
    throw record_error{"the record of the split cannot be read"};
  // A node learns of the split from these rows. A restore may have changed the
  // keys since, but its options never have one shard.
  if (context_.split->is_done() && !awaits_division()
      && context_.options.shards == 1)
    take_layout();
}

void split_progress::take_layout() {
  auto& options = context_.options;
  options.shards = context_.split->shards;
  options.topic_keys = protocol::topic_keys{context_.split->topic_keys};
  options.tail_bytes /= options.shards;
}

} // namespace troupe::shard
