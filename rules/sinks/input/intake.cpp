#include "rules/sinks/input/intake.hpp"

#include "actors/rules/rule_taps.hpp"
#include "protocol/safe_text.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "shard/sink_names.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {

namespace {

constexpr std::chrono::milliseconds first_wait{100};
constexpr std::chrono::milliseconds longest_wait{5'000};
/// How long the other broker may be away without an alarm.
constexpr std::chrono::seconds outage_before_alarm{60};
/// A connection that takes no message has to last this long to end an alarm: a
/// source may fail at the same message after each SUBACK.
constexpr std::chrono::seconds stable_after{5};

void pause(const std::stop_token& stop, std::chrono::milliseconds time) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any{}.wait_for(lock, stop, time,
                                         [] { return false; });
}

protocol::bytes_view bytes_of(std::string_view x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

} // namespace

intake::intake(plan what, rule_view rules, shard_port& port)
  : plan_(std::move(what)),
    port_(port),
    rules_(std::move(rules)),
    thread_([this](const std::stop_token& stop) { run(stop); }) {}

void intake::set_rules(rule_view rules) {
  const std::lock_guard lock(mutex_);
  rules_ = std::move(rules);
}

std::optional<std::string> intake::trouble() const {
  const std::lock_guard lock(mutex_);
  return trouble_;
}

bool intake::has_recovered(clock::time_point now) const {
  return trouble_ == "" && now - connected_at_ >= stable_after;
}

std::string intake::alarm() const {
  const auto now = clock::now();
  const std::lock_guard lock(mutex_);
  return alarm_at_ <= now && !has_recovered(now) ? last_failure_ : "";
}

void intake::note_failure(std::string reason,
                          std::chrono::seconds alarm_after) {
  const auto now = clock::now();
  const std::lock_guard lock(mutex_);
  if (trouble_ != reason)
    port_.log(true, "source.failed", "source " + plan_.id + ": " + reason);
  alarm_at_ = std::min(has_recovered(now) ? worker_pool::never : alarm_at_,
                       now + alarm_after);
  trouble_ = last_failure_ = std::move(reason);
}

void intake::note_connected() {
  const std::lock_guard lock(mutex_);
  trouble_.emplace();
  connected_at_ = clock::now();
}

void intake::note_progress() {
  const std::lock_guard lock(mutex_);
  trouble_.emplace();
  alarm_at_ = worker_pool::never;
}

bool intake::was_sent_from_here(const connectors::arrival& what) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(what.forwarded_by, [&](const std::string& sink) {
    return rules_.sinks->contains(sink);
  });
}

void intake::run(const std::stop_token& stop) {
  for (auto wait = first_wait;; wait = std::min(longest_wait, 2 * wait)) {
    auto ended = plan_.source->run(
      [&] {
        wait = first_wait;
        note_connected();
      },
      [&](auto all) { return take(all, stop); }, stop);
    if (stop.stop_requested())
      return;
    note_failure(std::move(ended.reason),
                 ended.what == connectors::outcome::kind::unavailable
                   ? outage_before_alarm
                   : std::chrono::seconds{0});
    pause(stop, wait);
  }
}

bool intake::take(std::span<const connectors::arrival> all,
                  const std::stop_token& stop) {
  std::vector<shard_port::publication> made;
  std::vector<dead_letter> letters;
  std::size_t received = 0;
  for (const auto& x : all)
    if (!was_sent_from_here(x)) {
      add(x, made, letters);
      ++received;
    }
  if (!store(letters, stop))
    return false;
  // Not refused as a whole: the other broker would send all of them again.
  for (port_.publish_from(made, stop); !made.empty();
       port_.publish_from(made, stop)) {
    note_failure(
      "there is no disk space for its messages, or the cluster has no quorum",
      outage_before_alarm);
    pause(stop, std::chrono::seconds{1});
    if (stop.stop_requested())
      return false;
  }
  note_progress();
  plan_.counters->matched += received;
  return true;
}

bool intake::store(std::span<const dead_letter> letters,
                   const std::stop_token& stop) {
  while (!letters.empty()) {
    const auto stored = port_.store_dead_letters(letters, stop);
    if (stored)
      break;
    note_failure(stored.error().message, outage_before_alarm);
    pause(stop, std::chrono::seconds{1});
    if (stop.stop_requested())
      return false;
  }
  return true;
}

void intake::add(const connectors::arrival& what,
                 std::vector<shard_port::publication>& to,
                 std::vector<dead_letter>& letters) {
  const auto name = std::string{source_prefix} + plan_.id;
  auto from = port_.new_origin();
  from.client_id = name;
  from.rules = what.mark;
  if (!what.removed.empty())
    port_.log(true, "source.invalid_property",
              "source " + plan_.id + ": removed an invalid " + what.removed
                + " from a message of "
                + protocol::printable(protocol::shortened(what.topic, 200)));
  const auto wrong = wrong_with_topic(what.local_topic);
  const auto message = protocol::message::make(
    {.topic = what.local_topic,
     .payload = bytes_of(what.payload),
     .properties = {bytes_of(what.properties)},
     .qos = static_cast<protocol::qos>(what.qos),
     .retain = what.retain,
     .message_expiry_interval = what.message_expiry_interval,
     .received_at = port_.now(),
     .origin = encode_origin(from)});
  const bool is_for_rules_only =
    what.local_topic.empty() && what.defect.empty();
  if (wrong.empty()) {
    to.push_back({message});
  } else if (!is_for_rules_only) {
    const auto reason = what.defect.empty()
                          ? "its local topic " + std::string{wrong}
                          : what.defect;
    ++plan_.counters->failed;
    port_.log(true, "source.failed",
              "source " + plan_.id + ": a message is not published: " + reason);
    letters.push_back({.kind = dead_letter_kind::source,
                       .name = plan_.id,
                       .reason = reason,
                       .message = message});
  }

  const std::lock_guard lock(mutex_);
  if (rules_.readers.empty()) {
    plan_.counters->failed += is_for_rules_only ? 1 : 0; // nobody has it
    return;
  }
  const auto facts =
    boost::json::serialize(boost::json::object{{"server", plan_.server},
                                               {"topic", what.topic},
                                               {"qos", what.qos},
                                               {"dup", what.dup},
                                               {"retain", what.retain}});
  from.subject = name;
  from.facts = facts;
  for (const auto& rule : rules_.readers)
    to.push_back({actors::copy_for_rule(shard::own_topic(rule), message.get(),
                                        from, message->received_at())});
}

} // namespace troupe::rules::sinks
