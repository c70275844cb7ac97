#include "rules/connectors/kafka/kafka_fence.hpp"

#include "rules/connectors/kafka/producer.hpp"

namespace troupe::rules::connectors {

kafka_fence::kafka_fence(const kafka_client_options& options,
                         std::chrono::milliseconds timeout,
                         std::shared_ptr<history_fence> fence)
  : options_{options},
    timeout_{timeout},
    fence_{std::move(fence)},
    group_{"troupe-fence-" + fence_->name()} {}

std::string kafka_fence::shared_name_of(std::string_view sink) const {
  return fingerprint(std::string{sink} + ' ' + group_);
}

void kafka_fence::check(const std::string& cursor_topic,
                        const patience& limit) {
  std::unique_lock lock{mutex_, std::defer_lock};
  while (!lock.try_lock_for(limit.slice()))
    limit.demand();
  const offset_place place{group_, cursor_topic};
  try {
    // A cluster without ancestors has none to stop. Its nodes would only abort
    // each other's updates whenever an action is created.
    if (needs_update(place, limit) && fence_->has_ancestors())
      update(place, limit);
  } catch (const std::exception&) {
    reader_.reset();
    throw;
  }
}

bool kafka_fence::needs_update(const offset_place& place,
                               const patience& limit) {
  if (!reader_)
    reader_.emplace(RD_KAFKA_CONSUMER, options_,
                    kafka_properties{{"group.id", group_}});
  reader_->poll(); // Its errors would pile up otherwise.
  const auto text = fetch_text(*reader_, place, limit).value_or("");
  history_fence::numbers stored;
  for (const auto number : split(text, ' '))
    stored.emplace_back(number);
  return fence_->needs_update(stored);
}

void kafka_fence::update(const offset_place& place, const patience& limit) {
  producer writer{options_, transaction_properties(group_, timeout_)};
  auto& client = writer.client();
  // A refused login ends here, and not in a call that goes on trying.
  client.ask_for_metadata(nullptr, limit);
  init_transactions(client, group_, limit);
  // From here on, any other update makes this one fail, so an older beginning
  // never replaces a newer one.
  if (!needs_update(place, limit))
    return;
  const auto& own = fence_->own();
  begin_transaction(client, group_);
  commit_with_text(client, group_, place, own[0] + ' ' + own[1] + ' ' + own[2],
                   limit);
}

} // namespace troupe::rules::connectors
