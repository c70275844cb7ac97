#include "server/monitoring/alarm_history.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "config/text.hpp"
#include "protocol/hash.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::server {

namespace {
namespace alarm_records {

constexpr const char* active_prefix = "alarm/active/";
constexpr const char* ended_prefix = "alarm/ended/";
constexpr const char* cleared_key = "alarm/cleared";
constexpr std::size_t writes_max = 256; // at once
constexpr std::size_t text_bytes_max = 2'048;
constexpr std::size_t details_max = 16;

std::string key_of(const char* prefix, const actors::shared_state& node,
                   const actors::alarm& alarm) {
  return prefix + node.options.name + '/' + std::to_string(alarm.activated_ms)
         + '-' + std::to_string(protocol::hash64(alarm.name));
}

std::string encode(const actors::alarm& alarm, const std::string& node) {
  boost::json::object record;
  record["node"] = node;
  record["name"] = shortened(alarm.name, text_bytes_max);
  record["message"] = shortened(alarm.message, text_bytes_max);
  record["activated_ms"] = alarm.activated_ms;
  record["deactivated_ms"] = alarm.deactivated_ms;
  auto& details = record["details"].emplace_object();
  for (const auto& detail : alarm.details)
    if (details.size() < details_max)
      details[detail.first] = shortened(detail.second, text_bytes_max);
  return boost::json::serialize(record);
}

/// A damaged record yields an alarm without a name and times.
actors::alarm decode(const std::string& value) {
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true; // A message may quote a file's name.
  boost::system::error_code error;
  const auto parsed = boost::json::parse(value, error, {}, options);
  actors::alarm alarm;
  const auto* record = parsed.if_object();
  if (record == nullptr)
    return alarm;
  alarm.node = text_in(*record, "node");
  alarm.name = text_in(*record, "name");
  alarm.message = text_in(*record, "message");
  alarm.activated_ms =
    static_cast<std::int64_t>(number_in(*record, "activated_ms"));
  alarm.deactivated_ms =
    static_cast<std::int64_t>(number_in(*record, "deactivated_ms"));
  if (const auto* details = record->if_contains("details");
      details != nullptr && details->is_object())
    for (const auto& detail : details->get_object())
      alarm.details.emplace_back(std::string{detail.key()},
                                 text_in(details->get_object(), detail.key()));
  return alarm;
}

/// Alarms that have ended until this time are cleared.
std::int64_t cleared_until(const actors::shared_state& node,
                           std::int64_t now_ms) {
  constexpr std::int64_t clock_tolerance_ms = 60'000;
  const auto record = node.records.find(cleared_key);
  const auto until =
    record ? config::read_integer(record->value).value_or(0) : 0;
  // A clock that has been set back must not hide new alarms.
  return until > now_ms + clock_tolerance_ms ? 0 : until;
}

} // namespace alarm_records
} // namespace

void alarm_recorder::set_limit(std::size_t most) {
  limit_ = most;
  needs_trim_ = true;
}

void alarm_recorder::step(std::int64_t now_ms) {
  if (open_writes_->load() != 0 || node_.cut_off.load())
    return;
  has_written_ = false;
  // In this order, an alarm that ends in between is in both lists.
  const auto active = node_.alarms.active();
  auto ended = node_.alarms.history();
  store_active(active, ended, now_ms);
  for (const auto& alarm : ended)
    store_ended(alarm);
  const auto cleared = node_.records.revision_of(alarm_records::cleared_key);
  if (std::exchange(cleared_revision_, cleared) != cleared)
    needs_trim_ = true;
  if (needs_trim_ && !has_written_)
    trim(now_ms);
}

void alarm_recorder::store_ended(const actors::alarm& ended) {
  auto key = alarm_records::key_of(alarm_records::ended_prefix, node_, ended);
  if (node_.records.revision_of(key) != 0)
    node_.alarms.forget(ended);
  else
    write(std::move(key), alarm_records::encode(ended, node_.options.name));
  needs_trim_ = true;
}

/// Adds the alarms to `ended` that an earlier run of the node has left active.
void alarm_recorder::store_active(const std::vector<actors::alarm>& active,
                                  std::vector<actors::alarm>& ended,
                                  std::int64_t now_ms) {
  using alarm_records::active_prefix;
  std::set<std::string> current;
  for (const auto& alarm : active) {
    auto key = alarm_records::key_of(active_prefix, node_, alarm);
    current.insert(key);
    if (limit_ != 0 && node_.records.revision_of(key) == 0)
      write(std::move(key), alarm_records::encode(alarm, node_.options.name));
  }
  for (const auto& stored :
       node_.records.all(active_prefix + node_.options.name + '/')) {
    if (current.contains(stored.first))
      continue;
    auto alarm = alarm_records::decode(stored.second.value);
    const auto is_same = [&alarm](const actors::alarm& other) {
      return other.activated_ms == alarm.activated_ms
             && other.name == alarm.name;
    };
    if (node_.records.revision_of(
          alarm_records::key_of(alarm_records::ended_prefix, node_, alarm))
        != 0) {
      write(stored.first, std::nullopt);
    } else if (std::none_of(ended.begin(), ended.end(), is_same)) {
      alarm.deactivated_ms = std::max(now_ms, alarm.activated_ms);
      ended.push_back(std::move(alarm));
    }
  }
}

void alarm_recorder::trim(std::int64_t now_ms) {
  const auto cleared = alarm_records::cleared_until(node_, now_ms);
  std::vector<std::pair<std::int64_t, std::string>> own;
  for (auto& stored : node_.records.all(alarm_records::ended_prefix)) {
    const auto alarm = alarm_records::decode(stored.second.value);
    if (alarm.deactivated_ms <= cleared)
      write(std::move(stored.first), std::nullopt);
    else if (alarm.node == node_.options.name)
      own.emplace_back(alarm.deactivated_ms, std::move(stored.first));
  }
  std::sort(own.begin(), own.end());
  for (std::size_t i = 0; i + limit_ < own.size(); ++i)
    write(std::move(own[i].second), std::nullopt);
  needs_trim_ = has_written_;
}

void alarm_recorder::write(std::string key, std::optional<std::string> value) {
  has_written_ = true;
  if (open_writes_->load() >= alarm_records::writes_max)
    return; // A later step finds it again.
  ++*open_writes_;
  // A node that is catching up must not replace a record that it lacks.
  const auto expected = value ? 0 : shard::put_record_command::any;
  node_.records.put(
    std::move(key), std::move(value), expected,
    [open = open_writes_](actors::record_board::answer) { --*open; });
}

std::vector<actors::alarm> ended_alarms(const actors::shared_state& node,
                                        std::int64_t now_ms) {
  // In this order, an alarm that is stored in between is not missed.
  auto all = node.alarms.history();
  std::set<std::string> unstored;
  for (auto& alarm : all) {
    alarm.node = node.options.name;
    unstored.insert(
      alarm_records::key_of(alarm_records::ended_prefix, node, alarm));
  }
  for (const auto& stored : node.records.all(alarm_records::ended_prefix))
    if (!unstored.contains(stored.first))
      all.push_back(alarm_records::decode(stored.second.value));
  std::erase_if(all, [cleared = alarm_records::cleared_until(node, now_ms)](
                       const actors::alarm& alarm) {
    return alarm.deactivated_ms <= cleared;
  });
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.deactivated_ms > b.deactivated_ms;
  });
  return all;
}

bool clear_ended_alarms(actors::shared_state& node, std::int64_t now_ms) {
  return node.records
           .put_and_wait(alarm_records::cleared_key, std::to_string(now_ms),
                         shard::put_record_command::any)
           .what
         == actors::record_board::outcome::done;
}

} // namespace troupe::server
