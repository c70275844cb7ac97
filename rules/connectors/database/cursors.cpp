#include "rules/connectors/database/cursors.hpp"

#include "net/number_text.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/rendering.hpp"

#include <cassert>
#include <utility>

namespace troupe::rules::connectors {
namespace {

std::string sink_of_writer(std::string_view sink, const std::string& writer) {
  return writer.empty() ? std::string{sink}
                        : fingerprint(std::string{sink} + ' ' + writer);
}

std::span<const std::string> ancestors_of(const record& one) {
  return one.writers.empty() ? one.writers
                             : one.writers.first(one.writers.size() - 1);
}

// An old sequence with a later time is a new message of a broker whose data
// went back without a new writer, as with the snapshot of a virtual machine.
bool is_behind_cursor(const position& at, const position& cursor) {
  return std::tie(at.sequence, at.item)
           <= std::tie(cursor.sequence, cursor.item)
         && at.later_ms() <= cursor.received_ms;
}

using cursor_map = std::map<std::uint16_t, position>;

bool covers(const cursor_map& rows, std::uint16_t number, const record& one) {
  const auto cursor = rows.find(number);
  return cursor != rows.end() && is_behind_cursor(one.at, cursor->second);
}

// The cursor follows a new message with an old sequence backwards. Times do not
// ascend with sequences, so the cursor's time has to cover the messages that
// gave no row as well: one of them may give a row when it comes again.
bool admit(position& cursor, const record& one) {
  if (is_behind_cursor(one.at, cursor))
    return false;
  cursor.sequence = one.at.sequence;
  cursor.item = one.at.item;
  cursor.received_ms =
    std::max({cursor.received_ms, one.at.later_ms(), one.latest_ms});
  return true;
}

std::uint16_t slot_number_of(const record& one) {
  assert(one.at.shard <= UINT16_MAX / record::slots);
  return static_cast<std::uint16_t>(one.at.shard * record::slots + one.slot());
}

std::string select_rows(const std::string& table, const std::string& sinks) {
  return std::string{"SELECT "} + cursors::columns + " FROM " + table
         + " WHERE sink IN (" + sinks + ")";
}

} // namespace

cursors::writer::writer(const std::string& sink)
  : shards{sink},
    slots{fingerprint(sink + " slots")},
    bypasses{fingerprint(sink + " bypasses")},
    passed{fingerprint(sink + " passed")} {}

bool cursors::writer::has_written(const record& one) const {
  const auto slot = slot_number_of(one);
  const auto left_out = passed.by_number.find(slot);
  return covers(shards.by_number, one.at.shard, one)
         || covers(slots.by_number, slot, one)
         || (left_out != passed.by_number.end()
             && left_out->second.sequence != one.order_key
             && covers(bypasses.by_number, slot, one));
}

cursors::cursors(std::string_view sink, std::span<const record> batch)
  : own_{batch.empty() || batch.front().writers.empty()
           ? std::string{sink}
           : sink_of_writer(sink, batch.front().writers.back())},
    is_ahead_{!batch.empty() && batch.front().is_ahead} {
  for (const auto& one : batch)
    add_rows_for(sink, one);
}

cursors cursors::of_part(std::string_view sink,
                         std::span<const record* const> part) {
  cursors made{sink, {part.front(), 1}};
  for (const auto* one : part)
    made.add_rows_for(sink, *one);
  return made;
}

cursors::writer& cursors::add_ancestor(std::string_view sink,
                                       const std::string& id) {
  const auto known = ancestors_.find(id);
  return known != ancestors_.end()
           ? known->second
           : ancestors_.try_emplace(id, sink_of_writer(sink, id)).first->second;
}

void cursors::add_rows_for(std::string_view sink, const record& one) {
  if (one.at.sequence == 0)
    return;
  own_.shards.by_number.try_emplace(one.at.shard);
  if (is_ahead_)
    own_.slots.by_number.try_emplace(slot_number_of(one));
  const auto ancestors = ancestors_of(one);
  for (const auto& id : ancestors)
    add_ancestor(sink, id);
  if (!ancestors.empty()) {
    auto& origin = ancestors_.at(ancestors.front());
    if (origin.heirs.sink.empty())
      origin.heirs.sink = fingerprint(origin.shards.sink + " heirs");
    origin.heirs.by_number.try_emplace(one.at.shard);
  }
  if (one.expected == nullptr || one.expected->at.sequence == 0
      || !expected_.try_emplace(one.at.shard, one.expected).second)
    return;
  const auto writers = one.expected->writers;
  for (const auto& id : writers.first(writers.size() - 1))
    add_ancestor(sink, id);
}

void cursors::load(std::span<const std::string> row) {
  position at;
  if (row.size() != 5 || !net::read_number(row[1], at.shard)
      || !net::read_number(row[2], at.sequence)
      || !net::read_number(row[3], at.item)
      || !net::read_number(row[4], at.received_ms))
    throw misconfigured("the cursor table has a row of the sink " + sink()
                        + " that is not a cursor");
  const auto offer = [&](writer& owner) {
    for (auto* kind : {&owner.shards, &owner.slots, &owner.bypasses,
                       &owner.passed, &owner.heirs})
      // CHAR may be padded.
      if (!kind->sink.empty() && row[0].starts_with(kind->sink)) {
        kind->by_number[at.shard] = at;
        if (kind == &owner.shards)
          loaded_.insert(at.shard);
      }
  };
  offer(own_);
  for (auto& entry : ancestors_)
    offer(entry.second);
}

bool cursors::find_losses() {
  bool has_lost = false;
  for (const auto& [shard, expected] : std::exchange(expected_, {})) {
    // Kafka forgets the cursors of an idle sink. SQL creates a missing row.
    if (!loaded_.contains(shard))
      continue;
    auto found = by_shard().at(shard);
    const auto writers = expected->writers;
    for (const auto& id : writers.first(writers.size() - 1)) {
      const auto& older = ancestors_.at(id).shards.by_number;
      if (const auto row = older.find(shard);
          row != older.end() && found.is_before(row->second))
        found = row->second;
    }
    if (found.is_before(expected->at)) {
      expected->found_behind = found;
      has_lost = true;
    }
  }
  return has_lost;
}

std::vector<const record*> cursors::advance(std::span<const record> batch) {
  std::vector<const record*> fresh;
  fresh.reserve(batch.size());
  for (const auto& one : batch)
    if (pass(one))
      fresh.push_back(&one);
  return fresh;
}

position& cursors::cursor_for(const record& one) {
  auto& of_shard = own_.shards.by_number[one.at.shard];
  if (!is_ahead_)
    return of_shard;
  const auto slot = slot_number_of(one);
  auto& of_slot = own_.slots.by_number[slot];
  if (!one.passes)
    return of_slot;
  assert(*one.passes != one.order_key);
  auto& bypass = own_.bypasses.by_number[slot];
  auto& left_out = own_.passed.by_number[slot].sequence;
  if (left_out != *one.passes) {
    // Until another cursor is as far, only the former bypass knows its records.
    if (!is_behind_cursor(bypass, of_shard)
        && !is_behind_cursor(bypass, of_slot))
      throw unavailable("the records of this slot already pass another topic");
    bypass = {};
    left_out = *one.passes;
  }
  bypassed_.insert(slot);
  return bypass;
}

bool cursors::pass(const record& one) {
  if (!expected_.empty() && find_losses())
    throw unavailable("the target has lost records that it had acknowledged");
  if (one.at.sequence == 0)
    return true;
  const bool is_written = own_.has_written(one);
  admit(cursor_for(one), one);
  const auto ancestors = ancestors_of(one);
  if (is_written || std::ranges::any_of(ancestors, [&](const auto& id) {
        return ancestors_.at(id).has_written(one);
      }))
    return false;
  // Each copy has a beginning of its origin's messages, so one row serves all.
  return ancestors.empty()
         || admit(
           ancestors_.at(ancestors.front()).heirs.by_number[one.at.shard], one);
}

bool cursors::lacks_history_of(const record& one) const {
  const auto ancestors = ancestors_of(one);
  if (ancestors.empty() || loaded_.contains(one.at.shard))
    return false;
  const auto& heirs = ancestors_.at(ancestors.front()).heirs;
  return heirs.by_number.at(one.at.shard).sequence == 0;
}

std::string cursors::cursor_row::values() const {
  return "('" + std::string{sink} + "'," + std::to_string(at.shard) + ","
         + std::to_string(at.sequence) + "," + std::to_string(at.item) + ","
         + std::to_string(at.received_ms) + ")";
}

std::string cursors::cursor_row::condition() const {
  return "sink='" + std::string{sink}
         + "' AND shard=" + std::to_string(at.shard);
}

std::vector<cursors::cursor_row> cursors::moved() const {
  std::vector<cursor_row> all;
  const auto add = [&](const rows& some) {
    for (const auto& [number, at] : some.by_number)
      all.emplace_back(cursor_row{some.sink, at}).at.shard = number;
  };
  add(is_ahead_ ? own_.slots : own_.shards);
  for (const auto slot : bypassed_)
    for (const auto* kind : {&own_.bypasses, &own_.passed})
      all.emplace_back(cursor_row{kind->sink, kind->by_number.at(slot)})
        .at.shard = slot;
  for (const auto& entry : ancestors_)
    add(entry.second.heirs);
  return all;
}

std::string cursors::values() const {
  std::string text;
  for (const auto& one : moved())
    text += (text.empty() ? "" : ",") + one.values();
  return text;
}

std::optional<cursors::cursor_row> cursors::shared() const {
  if (!is_ahead_ || empty())
    return std::nullopt;
  assert(by_shard().size() == 1);
  return cursor_row{sink(), {.shard = by_shard().begin()->first}};
}

std::string cursors::select_slots(const std::string& table) const {
  // A batch that is sent ahead would store all slots that it has loaded.
  const auto slots = is_ahead_ ? "" : "'" + own_.slots.sink + "',";
  return empty() ? std::string{}
                 : select_rows(table, slots + "'" + own_.bypasses.sink + "','"
                                        + own_.passed.sink + "'");
}

std::string cursors::select_inherited(const std::string& table) const {
  std::string sinks;
  for (const auto& entry : ancestors_)
    sinks += (sinks.empty() ? "'" : ",'") + entry.second.shards.sink + "','"
             + entry.second.slots.sink + "','" + entry.second.bypasses.sink
             + "','" + entry.second.passed.sink + "'";
  return sinks.empty() ? sinks : select_rows(table, sinks);
}

std::vector<std::string> cursors::inherited_sinks() const {
  std::vector<std::string> sinks;
  sinks.reserve(ancestors_.size());
  for (const auto& entry : ancestors_)
    sinks.push_back(entry.second.shards.sink);
  return sinks;
}

std::string create_cursor_table(const std::string& name) {
  return "CREATE TABLE IF NOT EXISTS " + name
         + " (sink CHAR(16), shard INTEGER, sequence BIGINT NOT NULL, item "
           "BIGINT NOT NULL, received_ms BIGINT NOT NULL, PRIMARY KEY (sink, "
           "shard))";
}

} // namespace troupe::rules::connectors
