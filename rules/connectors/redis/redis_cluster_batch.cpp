#include "rules/connectors/redis/redis_cluster_batch.hpp"

#include "net/drivers/redis_slots.hpp"

namespace troupe::rules::connectors {

void redis_cluster_batch::send(redis_router& router, const patience& limit) {
  std::map<std::uint16_t, slot_records> by_slot;
  for (std::size_t i = 0; i < records_.size(); ++i)
    by_slot[redis_slot_of(command_.key_of(records_[i]))].push_back(i);
  std::map<std::string, std::pair<endpoint, std::vector<slot_records>>> parts;
  for (auto& slot : by_slot) {
    const auto primary =
      router.primary_of(command_.key_of(records_[slot.second.front()]), limit);
    auto& part = parts[primary.text()];
    part.first = primary;
    part.second.push_back(std::move(slot.second));
  }
  auto left = parts.size();
  for (const auto& entry : parts) {
    const auto& part = entry.second;
    // A silent primary must leave time for the others.
    const auto share = limit.share(--left == 0 ? 1 : 2);
    try {
      std::vector<slot_records> aborted;
      router.with_server(part.first, share,
                         [&](redis_client& client, const patience&) {
                           aborted = transact(client, part.second, share);
                         });
      // Their slot has moved or is being migrated, or a record was refused.
      for (const auto& slot : aborted)
        send_singly(router, slot, share);
    } catch (const failure& failed) {
      note_failure(failed);
    }
  }
  if (worst_.what != outcome::kind::done)
    throw failure{worst_.what, worst_.reason, worst_.summary};
}

std::vector<redis_cluster_batch::slot_records>
redis_cluster_batch::transact(redis_client& client,
                              const std::vector<slot_records>& slots,
                              const patience& limit) {
  for (const auto& slot : slots) {
    client.add({"MULTI"});
    for (const auto index : slot)
      client.add(records_[index].parts);
    client.add({"EXEC"});
  }
  std::vector<slot_records> aborted;
  for (const auto& slot : slots) {
    client.next_success(limit);
    for (std::size_t queued = 0; queued < slot.size(); ++queued)
      client.next_reply(limit); // An error here aborts the transaction.
    const auto replies = client.next_reply(limit);
    if (error_of(*replies)) {
      aborted.push_back(slot);
      continue;
    }
    if (replies->type != REDIS_REPLY_ARRAY || replies->elements != slot.size())
      throw unavailable("Redis did not execute the batch");
    for (std::size_t i = 0; i < slot.size(); ++i)
      take_reply(slot[i], *replies->element[i]);
  }
  return aborted;
}

void redis_cluster_batch::send_singly(redis_router& router,
                                      const slot_records& slot,
                                      const patience& limit) {
  for (const auto index : slot) {
    const auto& one = records_[index];
    if (!take_reply(index, *router.ask(one.parts, command_.key_of(one), limit)))
      return;
  }
}

bool redis_cluster_batch::take_reply(std::size_t index,
                                     const redisReply& reply) {
  const auto error = error_of(reply);
  written_[index] = !error;
  if (!error)
    return true;
  const failure failed{command_.kind_of(*error), *error,
                       summary_of_redis_error(*error)};
  note_failure(failed);
  return failed.kind == outcome::kind::rejected;
}

void redis_cluster_batch::note_failure(const failure& failed) {
  if (worst_.what == outcome::kind::done
      || (worst_.what == outcome::kind::rejected && failed.kind != worst_.what))
    worst_ = {
      .what = failed.kind, .reason = failed.what(), .summary = failed.summary};
}

void redis_cluster_batch::describe_progress(outcome& of) const {
  std::vector<std::size_t> open;
  for (std::size_t i = 0; i < written_.size(); ++i)
    if (!written_[i])
      open.push_back(i);
  // Culprits that are not rejected mean that their part of the cluster is down,
  // and are never given up. That does not hold for a key that is forbidden.
  if (open.empty()
      || (open.size() == written_.size()
          && of.what == outcome::kind::misconfigured))
    return;
  of.taken = open.front();
  of.culprits = std::move(open);
}

} // namespace troupe::rules::connectors
