#include "rules/sinks/losses/delivery_notes.hpp"

#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/definitions/definition.hpp"
#include "rules/sinks/node_port.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::rules::sinks {

namespace {

constexpr std::string_view notes_prefix = "delivered/";
constexpr std::string_view losses_prefix = "delivered/lost/";
constexpr std::string_view times_prefix = "delivered/times/";
constexpr std::string_view archives_prefix = "delivered/archived/";
constexpr std::string_view flushes_prefix = "delivered/flush/";

std::string note_key(std::string_view prefix, const std::string& sink,
                     std::uint16_t shard) {
  return std::string{prefix} + std::to_string(shard) + '/' + sink;
}

/// A missing record is empty, and has the revision 0.
shard::shared_record note_at(node_port& port, const std::string& key) {
  return port.records().find(key).value_or(shard::shared_record{});
}

/// A loss is forgotten when it is cleared and the target has passed it.
std::optional<std::string> record_of_loss(const target_loss& loss) {
  if (loss.is_cleared() && loss.written == 0)
    return std::nullopt;
  return loss.to_record();
}

} // namespace

bool delivery_notes::report(const std::string& sink, std::uint16_t shard,
                            target_loss loss, const std::stop_token& stop) {
  const auto key = note_key(losses_prefix, sink, shard);
  const auto stored = note_at(port_, key);
  const auto known = target_loss::from_record(stored.value);
  if (known.covers(loss))
    return true;
  loss.add(known);
  const auto answers =
    port_.put_records({{note_key(times_prefix, sink, shard), std::nullopt,
                        shard::put_record_command::any},
                       {key, loss.to_record(), stored.revision}},
                      stop);
  return answers.back().what == actors::record_board::outcome::done;
}

void delivery_notes::confirm(const std::string& sink, std::uint16_t shard,
                             std::uint64_t sequence) {
  const auto key = note_key(losses_prefix, sink, shard);
  const auto stored = port_.records().find(key);
  if (!stored)
    return;
  auto loss = target_loss::from_record(stored->value);
  if (loss.written == 0 || sequence < loss.written)
    return;
  loss.written = 0;
  port_.records().put(key, record_of_loss(loss), stored->revision, {});
}

std::uint64_t delivery_notes::expire(const std::string& sink,
                                     std::uint16_t shard,
                                     std::uint64_t delivered,
                                     std::chrono::milliseconds keep) {
  const auto key = note_key(times_prefix, sink, shard);
  const auto stored = note_at(port_, key);
  const auto now_ms = port_.shard_ms();
  delivery_times times{stored.value};
  times.note(delivered, now_ms, keep.count());
  const auto expired = times.take_expired(now_ms, keep.count());
  // If this write is lost, the messages are only kept for longer.
  if (const auto next = times.to_record(); next != stored.value)
    port_.records().put(key, next.empty() ? std::nullopt : std::optional{next},
                        stored.revision, {});
  return expired;
}

shard::shared_record delivery_notes::archive(const std::string& sink,
                                             std::uint16_t shard) const {
  return note_at(port_, note_key(archives_prefix, sink, shard));
}

std::optional<std::uint64_t>
delivery_notes::put_archive(const std::string& sink, std::uint16_t shard,
                            shard::shared_record next,
                            const std::stop_token& stop) {
  const auto answer = port_
                        .put_records({{note_key(archives_prefix, sink, shard),
                                       std::move(next.value), next.revision}},
                                     stop)
                        .front();
  if (answer.what != actors::record_board::outcome::done)
    return std::nullopt;
  return answer.revision;
}

void delivery_notes::request_flush(const std::string& rule) {
  port_.records().put(std::string{flushes_prefix} + rule, random_id(),
                      shard::put_record_command::any, {});
}

std::uint64_t delivery_notes::flush_request(const std::string& rule) const {
  return port_.records().revision_of(std::string{flushes_prefix} + rule);
}

std::map<std::string, target_loss> delivery_notes::losses() const {
  std::map<std::string, target_loss> all;
  for (const auto& stored : port_.records().all(losses_prefix))
    if (const auto loss = target_loss::from_record(stored.second.value);
        !loss.is_cleared())
      all[loss.connector].add(loss);
  return all;
}

void delivery_notes::tidy(const std::stop_token& stop) {
  // A note follows its definitions, so it is read before them.
  const auto notes = port_.records().all(notes_prefix);
  if (notes.empty())
    return;
  std::set<std::string> enabled;
  for (const auto& connector : find_all(port_.records(), subject::connector))
    if (connector.enabled())
      enabled.insert(connector.id);
  std::set<std::string> compared;
  std::set<std::string> keeping;
  std::set<std::string> sinks;
  for (const auto& rule : find_all(port_.records(), subject::rule)) {
    compared.insert(rule.compared.begin(), rule.compared.end());
    sinks.insert(rule.sinks.begin(), rule.sinks.end());
    keeping.insert(rule.keeping.begin(), rule.keeping.end());
  }
  std::vector<shard::put_record_command> writes;
  for (const auto& [key, stored] : notes) {
    const auto sink = key.substr(key.rfind('/') + 1);
    std::optional<std::string> next;
    if (key.starts_with(losses_prefix)) {
      auto loss = target_loss::from_record(stored.value);
      if (!enabled.contains(loss.connector))
        loss = {loss.connector, loss.found, loss.written};
      if (!compared.contains(sink))
        loss.written = 0;
      next = record_of_loss(loss);
    } else if ((key.starts_with(archives_prefix) ? sinks : keeping)
                 .contains(sink)) {
      continue;
    }
    if (next != stored.value)
      writes.push_back({key, std::move(next), shard::put_record_command::any});
  }
  port_.put_records(std::move(writes), stop);
}

} // namespace troupe::rules::sinks
