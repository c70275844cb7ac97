#include "rules/sinks/delivery/dispatch.hpp"

#include <cassert>
#include <numeric>
#include <set>

namespace troupe::rules::sinks {

namespace {

/// Records that fit into one request are divided only after a send that has
/// taken this long, because several requests cost both sides more.
constexpr std::chrono::milliseconds slow_send{100};
/// After this time, the lane moves its cursors and others have a turn.
constexpr std::chrono::milliseconds longest_wave{250};

/// How many of the first records make one request.
std::size_t first_request_of(std::span<const connectors::record> records,
                             std::size_t window) {
  std::size_t count = 0;
  for (std::size_t bytes = 0;
       count < std::min(window, records.size()) && bytes < wave::part_bytes_max;
       ++count)
    bytes += records[count].bytes();
  return count;
}

} // namespace

void dispatch::begin_batch() {
  const auto records = batch_.records();
  is_divided_ =
    workers_ > 1 && records.size() > 1 && overtakes() != overtaking::is_undone
    && (is_slow_
        || first_request_of(records, plan_.action->batch_size) < records.size())
    && !has_keys_across_slots() && ledger_.may_send_ahead(records);
}

dispatch::result dispatch::send(std::size_t window, bool is_failing) {
  const auto started = clock::now();
  // The request that only moves the cursor says nothing about the speed.
  const bool is_measured = !batch_.records().front().awaits_cursor;
  auto made = is_divided_ ? send_divided(window, is_failing)
                          : send_in_order(window, is_failing);
  if (is_measured)
    is_slow_ = clock::now() - started >= slow_send;
  return made;
}

dispatch::result dispatch::send_in_order(std::size_t window, bool is_failing) {
  const auto records = batch_.records();
  auto count = std::min(window, records.size());
  if (workers_ > 1) {
    count =
      first_request_of(records, std::min(count, plan_.action->batch_size));
    while (!is_failing && records.front().awaits_cursor
           && count < records.size() && records[count].awaits_cursor)
      ++count;
  }
  wave::part only{.places = std::vector<std::size_t>(count),
                  .answer = ledger_.send(records.first(count))};
  std::iota(only.places.begin(), only.places.end(), std::size_t{0});
  return settle({&only, 1}, false);
}

dispatch::result dispatch::send_divided(std::size_t window, bool is_failing) {
  const bool uses_slots = overtakes() == overtaking::uses_slots;
  const auto records = batch_.records();
  wave all{records, workers_, window, uses_slots};
  const bool is_whole = !is_failing && window >= plan_.action->batch_size;
  if (!all.has_several_groups() || (uses_slots && !is_whole)) {
    is_divided_ = !is_whole && !uses_slots;
    return send_in_order(window, is_failing);
  }
  // With slots, the requests in order that follow deal with any failure.
  is_divided_ = !uses_slots;
  const auto to = [&](std::span<connectors::record> some) {
    return ledger_.send_ahead(some);
  };
  const auto shard = records.front().at.shard;
  // Only the next leader's records may be the last to arrive.
  const auto may_go_on = [&] {
    return !stop_.stop_requested() && port_.leads(shard);
  };
  if (is_whole)
    all.send(plan_.action->pool->workers(), to,
             uses_slots ? worker_pool::never : clock::now() + longest_wave,
             may_go_on);
  else
    all.send_first(to);
  return settle(all.parts(), uses_slots);
}

dispatch::result dispatch::settle(std::span<wave::part> parts,
                                  bool were_ahead) {
  using kind = connectors::outcome::kind;
  const auto records = batch_.records();
  result made;
  std::vector<std::size_t> gone;
  std::size_t first_open = records.size();
  for (auto& part : parts) {
    auto open = part.open();
    if (part.answer) {
      const auto taken = part.places.size() - open.size();
      batch_.trace_answer(part.places.size(), *part.answer);
      made.has_moved = made.has_moved || taken != 0;
      if (were_ahead && records[part.places.front()].at.sequence != 0) {
        for (const auto place : part.places)
          records[place].awaits_cursor = open.empty();
        continue;
      }
      const auto before = gone.size();
      std::ranges::set_difference(part.places, open, std::back_inserter(gone));
      std::size_t expired = 0;
      for (const auto place : std::span{gone}.subspan(before))
        expired += records[place].has_expired ? 1U : 0U;
      plan_.count_taken(taken, expired);
      // A rejected record is not retried once a later record has overtaken it.
      if (part.answer->what == kind::rejected && gone.size() != before) {
        const auto end = std::ranges::lower_bound(open, gone.back());
        for (auto place = open.begin(); place != end; ++place) {
          batch_.give_up(batch_.message_of(*place), records[*place].at,
                         part.answer->reason, part.answer->for_log());
          gone.push_back(*place);
        }
        open.erase(open.begin(), end);
      }
    }
    if (were_ahead || open.empty() || open.front() > first_open)
      continue;
    first_open = open.front();
    made.sent = part.answer ? part.places.size() : 0;
    made.left = part.answer ? open.size() : 0;
    made.answer = part.answer.value_or(connectors::outcome{});
  }
  if (made.left == 0)
    made.sent = gone.size();
  batch_.remove(std::move(gone));
  return made;
}

std::vector<std::size_t> dispatch::probes(bool is_rejected) const {
  if (workers_ == 1)
    return batch_.heads_of_others(false);
  if (overtakes() == overtaking::uses_slots) {
    std::vector<std::size_t> heads;
    std::set<std::uint32_t> slots;
    for (const auto& one :
         has_slots() ? passing() : std::vector<passing_record>{})
      if (slots
            .insert(
              has_keys_across_slots() ? 0 : batch_.records()[one.place].slot())
            .second)
        heads.push_back(one.place);
    return heads;
  }
  // A request that is undone cannot show that the target commits.
  return overtakes() != overtaking::is_undone || is_rejected
           ? batch_.heads_of_others(true)
           : std::vector<std::size_t>{};
}

bool dispatch::has_keys_across_slots() const {
  return overtakes() == overtaking::uses_slots && !port_.topic_keys().empty();
}

std::vector<passing_record> dispatch::passing() const {
  return find_passing(batch_.records(), port_.topic_keys());
}

bool dispatch::probe(std::size_t place) {
  if (has_slots())
    return send_slot(place, 1);
  const auto one = batch_.records().subspan(place, 1);
  const bool is_ahead = workers_ > 1 && overtakes() != overtaking::delivers;
  wave::part only{.places = {place},
                  .answer =
                    is_ahead ? ledger_.send_ahead(one) : ledger_.send(one)};
  if (only.answer->what != connectors::outcome::kind::done) {
    batch_.trace_answer(1, *only.answer);
    one.front().blocked_among = 0;
    return false;
  }
  settle({&only, 1}, is_ahead);
  return true;
}

bool dispatch::has_slots() const {
  return workers_ > 1 && overtakes() == overtaking::uses_slots
         && ledger_.may_send_ahead(batch_.records());
}

bool dispatch::send_slot(std::size_t place, std::size_t count_max) {
  const auto records = batch_.records();
  const auto& first = records[place];
  wave::part only;
  std::vector<connectors::record> some;
  std::size_t bytes = 0;
  for (const auto& next : passing()) {
    const auto& one = records[next.place];
    if (one.slot() != first.slot() && !has_keys_across_slots())
      continue;
    // No cursor will pass an unstored record.
    if (some.size() == count_max || bytes >= wave::part_bytes_max
        || (!some.empty()
            && (one.at.sequence == 0) != (some.front().at.sequence == 0)))
      break;
    bytes += one.bytes();
    only.places.push_back(next.place);
    some.emplace_back(one).passes = next.passes;
  }
  assert(!some.empty());
  only.answer = ledger_.send_ahead(some);
  settle({&only, 1}, true);
  return only.answer->what == connectors::outcome::kind::done;
}

} // namespace troupe::rules::sinks
