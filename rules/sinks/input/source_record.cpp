#include "rules/sinks/input/source_record.hpp"

#include "rules/connectors/connector.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/input/held_messages.hpp"
#include "rules/sinks/node_port.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {

namespace {

std::string key_of_source(const std::string& id) {
  return "source-state/" + id;
}

} // namespace

source_record::source_record(node_port& port, const std::string& source_id,
                             content first)
  : port_(port),
    key_(key_of_source(source_id)),
    content_(std::move(first)) {}

void source_record::erase(node_port& port, const std::string& source_id,
                          const std::stop_token& stop) {
  const auto key = key_of_source(source_id);
  if (port.records().revision_of(key) == 0)
    return;
  const auto held =
    port.dead_letters().open(held_messages::queue_of(source_id), stop);
  if (held ? (*held)->stats().count == 0
           : held.error().kind == base::error_kind::not_found)
    port.records().put(key, std::nullopt, shard::put_record_command::any, {});
}

base::result<void> source_record::take_over(const std::stop_token& stop) {
  // The previous run's last write may come between the read and this one.
  for (int tries = 3;; --tries) {
    const auto stored = port_.records().find(key_);
    revision_ = stored ? stored->revision : 0;
    if (stored)
      read(stored->value);
    auto written = write(stop);
    if (written || written.error().kind != base::error_kind::conflict
        || tries == 1)
      return written;
  }
}

base::result<void> source_record::save(content next,
                                       const std::stop_token& stop) {
  if (!is_owned_)
    return base::error{base::error_kind::unavailable,
                       "the source has to read its position again"};
  if (next == content_ && revision_ != 0)
    return {};
  content_ = std::move(next);
  return write(stop);
}

void source_record::read(const std::string& value) {
  const auto parsed = boost::json::parse(value);
  const auto& stored = parsed.as_object();
  if (connectors::text_of(stored, "scope") == content_.scope) {
    has_predecessor_ = true;
    content_.started_ms = stored.at("started").as_int64();
    content_.notes = connectors::text_of(stored, "notes");
  }
  content_.released.clear();
  for (const auto& one : stored.at("released").as_array())
    content_.released[one.at(0).to_number<std::uint64_t>()] =
      one.at(1).to_number<std::uint64_t>();
}

base::result<void> source_record::write(const std::stop_token& stop) {
  using answer = actors::record_board::outcome;
  boost::json::array released;
  for (const auto& [destination, id] : content_.released)
    released.push_back(boost::json::array{destination, id});
  // Without `follows`, a takeover would change neither value nor revision.
  boost::json::object stored{{"follows", revision_},
                             {"scope", content_.scope},
                             {"started", content_.started_ms},
                             {"notes", content_.notes},
                             {"released", std::move(released)}};
  auto value = boost::json::serialize(stored);
  if (value.size() > shard::shared_records::value_max) {
    stored["notes"] = ""; // The next run then relies on the consumer group.
    value = boost::json::serialize(stored);
  }
  const auto written =
    port_.put_records({{key_, std::move(value), revision_}}, stop).front();
  revision_ = written.revision;
  is_owned_ = written.what == answer::done;
  if (written.what == answer::other_revision)
    return base::error{base::error_kind::conflict,
                       "another node has taken the source over"};
  if (!is_owned_)
    return base::error{
      base::error_kind::unavailable,
      "its position cannot be stored: the cluster has no quorum"};
  return {};
}

} // namespace troupe::rules::sinks
