#include "rules/sinks/losses/delivery_ledger.hpp"

#include "base/wall_time.hpp"
#include "rules/sinks/losses/delivery_notes.hpp"
#include "shard/delivery_holders.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::rules::sinks {

namespace {

constexpr std::chrono::seconds ledger_retry{1};

/// Joins two pages from the same place. Either may have messages that the other
/// lacks, because the action may have begun to keep them during a backlog.
void add_kept_messages(shard_port::page& to, shard_port::page&& kept,
                       std::uint64_t resend_up_to) {
  if (!kept.complete && kept.up_to < resend_up_to) {
    to.up_to = std::min(to.up_to, kept.up_to);
    to.complete = false;
  }
  std::map<std::uint64_t, protocol::outbound> joined;
  const auto take = [&](shard_port::page& page, std::uint64_t up_to) {
    for (auto& one : page.messages)
      if (const auto sequence = one.position.sequence; sequence <= up_to)
        joined.try_emplace(sequence, std::move(one));
  };
  take(to, to.up_to);
  take(kept, std::min(to.up_to, resend_up_to));
  to.messages.clear();
  for (auto& one : joined)
    to.messages.push_back(std::move(one.second));
}

/// As culprits of an outage, the records do not become dead letters.
connectors::outcome without_blame(connectors::outcome answer,
                                  std::size_t sent) {
  if (answer.what == connectors::outcome::kind::unavailable
      && answer.culprits.empty())
    for (auto index = answer.taken; index < sent; ++index)
      answer.culprits.push_back(index);
  return answer;
}

/// Further outputs of the message at the cursor may be missing too.
std::uint64_t resend_after(const connectors::position& found) {
  return std::max<std::uint64_t>(found.sequence, 1) - 1;
}

} // namespace

delivery_ledger::delivery_ledger(const sink_plan& plan, shard_port& port,
                                 std::span<const std::uint16_t> shards,
                                 std::stop_token stop)
  : plan_(plan),
    port_(port),
    stop_(std::move(stop)),
    holder_(shard::sink_holder(plan.rule->id, plan.id)) {
  if (!plan.action->stores_cursors)
    return;
  assert(port.notes() != nullptr);
  if (std::ranges::count(plan.rule->compared, plan.id) != 0)
    written_holder_ = holder_ + shard::written_suffix;
  if (std::ranges::count(plan.rule->keeping, plan.id) != 0)
    kept_holder_ = holder_ + shard::kept_suffix;
  for (const auto number : shards)
    accounts_[number].written.shard = number;
  review_at_ = clock::now();
}

std::vector<shard_port::page>
delivery_ledger::read(std::span<const shard_port::place> from,
                      std::size_t limit, const std::stop_token& stop) {
  auto pages = port_.read(holder_, from, limit, stop);
  if (kept_holder_.empty())
    return pages;
  for (const auto& place : from) {
    auto& shard = accounts_.at(place.shard);
    const auto page =
      std::find_if(pages.begin(), pages.end(),
                   [&](const auto& one) { return one.shard == place.shard; });
    if (page == pages.end() || place.after >= shard.resend_up_to)
      continue;
    auto kept = port_.read(kept_holder_, {&place, 1}, limit, stop);
    if (kept.empty()) {
      pages.erase(page);
      continue;
    }
    add_kept_messages(*page, std::move(kept.front()), shard.resend_up_to);
    shard.is_resending = page->up_to < shard.resend_up_to;
  }
  return pages;
}

bool delivery_ledger::is_fenced() const { return plan_.action->publishes; }

void delivery_ledger::advance(std::uint16_t shard, std::uint64_t sequence,
                              std::uint64_t term) {
  // In this order, no replica has dropped a message without knowing that the
  // target should have it.
  if (!accounts_.empty())
    store(accounts_.at(shard));
  port_.advance_as({shard, is_fenced() ? term : 0}, holder_, sequence);
}

void delivery_ledger::store(account& shard) {
  if (written_holder_.empty() || shard.stored >= shard.written.sequence)
    return;
  shard.stored = shard.written.sequence;
  port_.advance(written_holder_, shard.written.shard, shard.stored);
}

void delivery_ledger::expect(account& shard,
                             const connectors::position& at) const {
  shard.expected.at = at;
  shard.expected.writers =
    plan_.action->lineage.writers_of(shard.written.shard, at.sequence);
  if (shard.written.is_before(at))
    shard.written = at;
}

void delivery_ledger::load() {
  std::vector<shard_port::place> led;
  for (auto& [number, shard] : accounts_)
    if (written_holder_.empty())
      shard.is_loaded = true;
    else if (port_.leads(number))
      led.push_back({number});
  for (const auto& page :
       port_.read(written_holder_, led, shard::only_the_cursor, stop_)) {
    auto& shard = accounts_.at(page.shard);
    shard.is_loaded = true;
    shard.stored = page.up_to;
    if (page.up_to > shard.written.sequence)
      expect(shard, {.shard = page.shard, .sequence = page.up_to});
  }
}

connectors::outcome
delivery_ledger::send(std::span<const connectors::record> records) {
  const auto& action = *plan_.action;
  if (accounts_.empty())
    return action.pool->send(*action.templates, plan_.id, records, stop_);
  for (const auto& one : records) {
    if (one.at.sequence == 0)
      continue;
    auto& shard = accounts_.at(one.at.shard);
    if (!shard.is_loaded)
      load();
    if (!shard.is_loaded)
      return without_blame(
        {connectors::outcome::kind::unavailable,
         "shard " + std::to_string(one.at.shard) + " does not answer"},
        records.size());
    one.expected = &shard.expected;
  }
  auto answer = action.pool->send(*action.templates, plan_.id, records, stop_);
  note_acknowledged(records, answer);
  for (const auto& entry : accounts_)
    if (entry.second.expected.found_behind)
      return without_blame(std::move(answer), records.size());
  return answer;
}

bool delivery_ledger::may_send_ahead(
  std::span<const connectors::record> records) const {
  if (accounts_.empty())
    return true;
  // The copies of a cluster share no slots.
  return accounts_.at(records.front().at.shard).is_loaded
         && std::ranges::none_of(records, [](const auto& one) {
              return one.at.sequence != 0 && one.writers.size() > 1;
            });
}

connectors::outcome
delivery_ledger::send_ahead(std::span<connectors::record> records) const {
  const auto& action = *plan_.action;
  if (accounts_.empty())
    return action.pool->send(*action.templates, plan_.id, records, stop_);
  // Nothing is written behind a gap. The next `send` reports it.
  auto expected = accounts_.at(records.front().at.shard).expected;
  for (auto& one : records) {
    one.expected = &expected;
    one.is_ahead = true;
  }
  auto answer = action.pool->send(*action.templates, plan_.id, records, stop_);
  for (auto& one : records) {
    one.expected = nullptr;
    one.is_ahead = false;
  }
  return answer;
}

void delivery_ledger::note_acknowledged(
  std::span<const connectors::record> records,
  const connectors::outcome& answer) {
  const auto& culprits = answer.culprits;
  if (answer.what != connectors::outcome::kind::done && culprits.empty())
    records = records.first(std::min(answer.taken, records.size() - 1));
  for (auto index = records.size(); index-- != 0;) {
    const auto& at = records[index].at;
    if (at.sequence == 0 || !records[index].expected->at.is_before(at)
        || std::binary_search(culprits.begin(), culprits.end(), index))
      continue;
    auto& shard = accounts_.at(at.shard);
    expect(shard, at);
    shard.is_confirmed = true;
  }
}

std::vector<shard_port::place> delivery_ledger::review(bool is_idle) {
  std::vector<shard_port::place> again;
  if (accounts_.empty())
    return again;
  if (clock::now() >= review_at_) {
    const auto& pool = *plan_.action->pool;
    const auto health = pool.health();
    const bool can_ask =
      is_idle && health && health->what == connectors::outcome::kind::done;
    if (can_ask)
      audit();
    review_at_ =
      clock::now() + (can_ask ? pool.check_interval() : ledger_retry);
  }
  for (auto& [number, shard] : accounts_) {
    if (!port_.leads(number)) { // The next leader finds a loss by itself.
      shard = {.written = shard.written, .stored = shard.stored};
      expect(shard, shard.written);
    }
    const auto found = std::exchange(shard.expected.found_behind, std::nullopt);
    if (!found)
      continue;
    store(shard);
    // Until the loss is committed, each send and audit finds it again.
    const auto loss = assess(shard, *found);
    if (!loss || !port_.notes()->report(plan_.id, number, *loss, stop_))
      break;
    expect(shard, *found);
    shard.resend_up_to = shard.written.sequence;
    shard.is_resending = !kept_holder_.empty();
    shard.is_confirmed = false;
    again.push_back({number, resend_after(*found)});
  }
  return again;
}

void delivery_ledger::audit() {
  load();
  std::vector<connectors::record> idle;
  for (auto& [number, shard] : accounts_)
    if (port_.leads(number) && !shard.is_confirmed
        && shard.expected.at.sequence != 0) {
      auto& last = idle.emplace_back();
      last.at = shard.expected.at;
      last.writers = shard.expected.writers;
      last.expected = &shard.expected;
    }
  const auto& action = *plan_.action;
  // While the target cannot tell what it has, every message stays.
  if (!idle.empty()
      && action.pool->compare_cursors(*action.templates, plan_.id, idle, stop_)
             .what
           != connectors::outcome::kind::done)
    return;
  std::vector<shard_port::place> confirmed;
  for (auto& [number, shard] : accounts_) {
    shard.is_confirmed = false;
    if (!shard.is_loaded || shard.is_resending || shard.expected.found_behind)
      continue;
    store(shard);
    port_.notes()->confirm(plan_.id, number, shard.expected.at.sequence);
    confirmed.push_back({number});
  }
  if (!kept_holder_.empty())
    release(confirmed);
}

void delivery_ledger::release(std::span<const shard_port::place> confirmed) {
  std::map<std::uint16_t, std::uint64_t> released;
  for (const auto& page :
       port_.read(kept_holder_, confirmed, shard::only_the_cursor, stop_))
    released[page.shard] = page.up_to;
  for (const auto& page :
       port_.read(holder_, confirmed, shard::only_the_cursor, stop_))
    if (page.up_to > released[page.shard])
      if (const auto expired = port_.notes()->expire(
            plan_.id, page.shard, page.up_to, plan_.action->keep_delivered))
        port_.advance(kept_holder_, page.shard, expired);
}

std::optional<std::int64_t>
delivery_ledger::next_received_ms(const std::string& holder,
                                  shard_port::place from) {
  while (true) {
    const auto pages = port_.read(holder, {&from, 1}, 1, stop_);
    if (pages.empty())
      return std::nullopt;
    const auto& page = pages.front();
    if (!page.messages.empty()) {
      const auto& message = *page.messages.front().message;
      const auto lead = protocol::decode_origin(message.origin()).clock_lead_ms;
      return port_.received_ms(message) + std::max<std::int64_t>(lead, 0);
    }
    if (page.complete)
      return 0;
    from.after = page.up_to;
  }
}

std::optional<target_loss>
delivery_ledger::assess(const account& shard,
                        const connectors::position& found) {
  const auto number = shard.written.shard;
  const auto& oldest = kept_holder_.empty() ? holder_ : kept_holder_;
  // If the last lost message is gone, the next one or the present ends the
  // period.
  const auto end_ms =
    shard.written.received_ms != 0
      ? shard.written.later_ms()
      : next_received_ms(oldest, {number, shard.written.sequence - 1});
  if (!end_ms)
    return std::nullopt;
  const lost_period period{
    found.received_ms,
    std::max(found.received_ms, *end_ms != 0 ? *end_ms : base::wall_ms())};
  target_loss loss{plan_.action->connector_id, found.sequence,
                   shard.written.sequence, period, period};
  if (kept_holder_.empty())
    return loss;
  const shard_port::place from{number, found.sequence};
  const auto released =
    port_.read(kept_holder_, {&from, 1}, shard::only_the_cursor, stop_);
  const auto kept_ms = next_received_ms(kept_holder_, from);
  if (released.empty() || !kept_ms)
    return std::nullopt;
  loss.is_sent_again = released.front().up_to < loss.written;
  if (loss.is_sent_again && released.front().up_to <= found.sequence)
    loss.unkept = {};
  else if (loss.is_sent_again && *kept_ms != 0)
    loss.unkept.to_ms = *kept_ms;
  return loss;
}

} // namespace troupe::rules::sinks
