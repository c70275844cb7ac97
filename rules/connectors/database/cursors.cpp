#include "rules/connectors/database/cursors.hpp"

#include "rules/connectors/connector.hpp"
#include "rules/connectors/rendering.hpp"

#include <charconv>
#include <utility>

namespace troupe::rules::connectors {
namespace {

template <class Number>
bool read_number(const std::string& text, Number& into) {
  const auto* last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, into);
  return error == std::errc{} && end == last;
}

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

} // namespace

cursors::cursors(std::string_view sink, std::span<const record> batch)
  : sink_{sink} {
  if (!batch.empty() && !batch.front().writers.empty())
    sink_ = sink_of_writer(sink, batch.front().writers.back());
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

void cursors::add_rows_for(std::string_view sink, const record& one) {
  if (one.at.sequence == 0)
    return;
  by_shard_.try_emplace(one.at.shard);
  for (const auto& writer : ancestors_of(one))
    if (!ancestors_.contains(writer))
      ancestors_[writer].sink = sink_of_writer(sink, writer);
  if (one.expected == nullptr || one.expected->at.sequence == 0
      || !expected_.try_emplace(one.at.shard, one.expected).second)
    return;
  const auto writers = one.expected->writers;
  for (const auto& writer : writers.first(writers.size() - 1))
    ancestors_[writer].sink = sink_of_writer(sink, writer);
}

void cursors::load(std::span<const std::string> row) {
  position at;
  if (row.size() != 5 || !read_number(row[1], at.shard)
      || !read_number(row[2], at.sequence) || !read_number(row[3], at.item)
      || !read_number(row[4], at.received_ms))
    throw misconfigured("the cursor table has a row of the sink " + sink_
                        + " that is not a cursor");
  loaded_.insert(at.shard);
  for (auto& entry : ancestors_)
    if (row[0].starts_with(entry.second.sink)) { // CHAR may be padded
      entry.second.by_shard[at.shard] = at;
      return;
    }
  by_shard_[at.shard] = at;
}

bool cursors::find_losses() {
  bool has_lost = false;
  for (const auto& [shard, expected] : std::exchange(expected_, {})) {
    // Kafka forgets the cursors of an idle sink. SQL creates a missing row.
    if (!loaded_.contains(shard))
      continue;
    auto found = by_shard_.at(shard);
    const auto writers = expected->writers;
    for (const auto& writer : writers.first(writers.size() - 1)) {
      const auto& rows = ancestors_.at(writer).by_shard;
      if (const auto row = rows.find(shard);
          row != rows.end() && found.is_before(row->second))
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

bool cursors::pass(const record& one) {
  if (!expected_.empty() && find_losses())
    throw unavailable("the target has lost records that it had acknowledged");
  return one.at.sequence == 0 || (admit(one) && !is_written_by_ancestor(one));
}

bool cursors::is_written_by_ancestor(const record& one) const {
  const auto writers = ancestors_of(one);
  return std::any_of(writers.begin(), writers.end(), [&](const auto& writer) {
    const auto& rows = ancestors_.at(writer).by_shard;
    const auto cursor = rows.find(one.at.shard);
    return cursor != rows.end() && is_behind_cursor(one.at, cursor->second);
  });
}

// The cursor follows a new message with an old sequence backwards. Times do not
// ascend with sequences, so the cursor's time has to cover the messages that
// gave no row as well: one of them may give a row when it comes again.
bool cursors::admit(const record& one) {
  const auto& at = one.at;
  auto& cursor = by_shard_[at.shard];
  if (is_behind_cursor(at, cursor))
    return false;
  cursor.sequence = at.sequence;
  cursor.item = at.item;
  cursor.received_ms =
    std::max({cursor.received_ms, at.later_ms(), one.latest_ms});
  return true;
}

std::string cursors::values() const {
  std::string text;
  for (const auto& [shard, at] : by_shard_)
    text += (text.empty() ? "('" : ",('") + sink_ + "'," + std::to_string(shard)
            + "," + std::to_string(at.sequence) + "," + std::to_string(at.item)
            + "," + std::to_string(at.received_ms) + ")";
  return text;
}

std::vector<std::string> cursors::conditions() const {
  std::vector<std::string> all;
  all.reserve(by_shard_.size());
  for (const auto& [shard, at] : by_shard_)
    all.push_back("sink='" + sink_ + "' AND shard=" + std::to_string(shard));
  return all;
}

std::vector<std::string> cursors::inherited_sinks() const {
  std::vector<std::string> sinks;
  sinks.reserve(ancestors_.size());
  for (const auto& entry : ancestors_)
    sinks.push_back(entry.second.sink);
  return sinks;
}

std::string cursors::select_inherited(const std::string& table) const {
  if (ancestors_.empty())
    return {};
  std::string sinks;
  for (const auto& entry : ancestors_)
    sinks += (sinks.empty() ? "'" : ",'") + entry.second.sink + "'";
  return std::string{"SELECT "} + columns + " FROM " + table
         + " WHERE sink IN (" + sinks + ")";
}

std::string create_cursor_table(const std::string& name) {
  return "CREATE TABLE IF NOT EXISTS " + name
         + " (sink CHAR(16), shard INTEGER, sequence BIGINT NOT NULL, item "
           "BIGINT NOT NULL, received_ms BIGINT NOT NULL, PRIMARY KEY (sink, "
           "shard))";
}

} // namespace troupe::rules::connectors
