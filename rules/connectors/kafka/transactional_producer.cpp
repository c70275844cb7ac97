#include "rules/connectors/kafka/transactional_producer.hpp"

namespace troupe::rules::connectors {
namespace {

void load_cursor_text(cursors& into, const std::string& sink,
                      std::uint16_t shard,
                      const std::optional<std::string>& text) {
  if (!text)
    return;
  std::vector<std::string> row{sink, std::to_string(shard)};
  for (const auto number : split(*text, ' '))
    row.emplace_back(number);
  try {
    into.load(row);
  } catch (const failure&) {
    throw misconfigured(
      "the offset of the group " + transactional_producer::name_of(sink, shard)
      + " has the metadata " + cited(*text)
      + ", which is not a cursor. Delete the group, which can repeat records");
  }
}

} // namespace

std::string transactional_producer::name_of(std::string_view sink,
                                            std::uint16_t shard) {
  return "troupe-" + std::string{sink} + '-' + std::to_string(shard);
}

transactional_producer::transactional_producer(
  const kafka_client_options& options, std::chrono::milliseconds timeout,
  std::string sink, std::uint16_t shard, std::string id, kafka_fence* fence)
  : options_{options},
    sink_{std::move(sink)},
    shard_{shard},
    id_{std::move(id)},
    fence_{fence},
    producer_{options, transaction_properties(id_, timeout)} {}

bool transactional_producer::suits(const kafka_action& of) const {
  return cursor_topic_ == of.cursor_topic() && compression_ == of.compression()
         && !producer_.has_too_many_topics();
}

void transactional_producer::start(const kafka_action& of,
                                   const patience& limit) {
  cursor_topic_ = of.cursor_topic();
  compression_ = of.compression();
  // A refused login ends here, and not in a call that goes on trying.
  producer_.check(cursor_topic_, of, limit);
  init_transactions(producer_.client(), id_, limit);
  // A recovered cluster ends this producer before it writes to this shard, so
  // the fence need not be read again.
  if (fence_ != nullptr)
    fence_->check(cursor_topic_, limit);
  cursor_ = fetch_cursor(sink_, limit);
}

std::optional<std::string>
transactional_producer::fetch_cursor(const std::string& sink,
                                     const patience& limit) {
  if (!cursor_reader_)
    cursor_reader_.emplace(
      RD_KAFKA_CONSUMER, options_,
      kafka_properties{{"group.id", name_of(sink_, shard_)}});
  return fetch_text(*cursor_reader_, {name_of(sink, shard_), cursor_topic_},
                    limit);
}

void transactional_producer::load(cursors& at, const kafka_action& of,
                                  const patience& limit) {
  if (cursor_topic_.empty())
    start(of, limit);
  load_cursor_text(at, sink_, shard_, cursor_);
  const auto ancestors = at.inherited_sinks();
  for (const auto& ancestor : ancestors)
    load_cursor_text(at, ancestor, shard_, fetch_cursor(ancestor, limit));
  if (ancestors.empty())
    cursor_reader_.reset();
}

void transactional_producer::write(const kafka_action& of,
                                   std::string_view sink,
                                   std::span<const record* const> what,
                                   const patience& limit) {
  begin_transaction(producer_.client(), id_);
  try {
    producer_.send(of, sink, what, limit);
  } catch (const failure&) {
    // The library drops the records of a transaction that has failed, and
    // gives the reason only to the next transactional call.
    if (producer_.was_interrupted())
      begin_transaction(producer_.client(), id_);
    throw;
  }
}

void transactional_producer::commit(const cursors& at, const patience& limit) {
  const auto& last = at.by_shard().at(shard_);
  auto text = std::to_string(last.sequence) + ' ' + std::to_string(last.item)
              + ' ' + std::to_string(last.received_ms);
  commit_with_text(producer_.client(), id_,
                   {name_of(sink_, shard_), cursor_topic_}, text, limit);
  cursor_ = std::move(text);
}

} // namespace troupe::rules::connectors
