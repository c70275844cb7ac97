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
  return trouble_ == "" ? std::optional{partial_trouble_} : trouble_;
}

bool intake::has_recovered(clock::time_point now) const {
  return trouble_ == "" && now - connected_at_ >= stable_after;
}

std::string intake::alarm() const {
  const auto now = clock::now();
  const std::lock_guard lock(mutex_);
  if (alarm_at_ <= now && !has_recovered(now))
    return last_failure_;
  return now - partial_trouble_since_ >= outage_before_alarm ? partial_trouble_
                                                             : "";
}

std::optional<intake::lag> intake::current_lag() const {
  const std::lock_guard lock(mutex_);
  if (!waiting_)
    return std::nullopt;
  return lag{*waiting_, oldest_ms_};
}

void intake::report_backlog(std::uint64_t waiting, std::string trouble) {
  const std::lock_guard lock(mutex_);
  waiting_ = waiting;
  if (partial_trouble_.empty() && !trouble.empty()) {
    partial_trouble_since_ = clock::now();
    port_.log(true, "source.failed", "source " + plan_.id + ": " + trouble);
  }
  partial_trouble_ = std::move(trouble);
}

void intake::report_gap(std::string description) {
  port_.log(true, "source.gap", "source " + plan_.id + ": " + description);
  plan_.notes->gap.set(std::move(description));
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

void intake::connected() {
  retry_wait_ = first_wait;
  const std::lock_guard lock(mutex_);
  trouble_.emplace();
  connected_at_ = clock::now();
}

void intake::note_progress() {
  const std::lock_guard lock(mutex_);
  trouble_.emplace();
  alarm_at_ = worker_pool::never;
  oldest_ms_ = 0;
}

bool intake::was_sent_from_here(const connectors::arrival& what) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(what.forwarded_by, [&](const std::string& sink) {
    return rules_.sinks->contains(sink);
  });
}

void intake::run(const std::stop_token& stop) {
  stop_ = stop;
  for (retry_wait_ = first_wait;;
       retry_wait_ = std::min(longest_wait, 2 * retry_wait_)) {
    auto ended = plan_.source->run(*this, stop);
    if (stop.stop_requested())
      return;
    note_failure(std::move(ended.reason),
                 ended.what == connectors::outcome::kind::unavailable
                   ? outage_before_alarm
                   : std::chrono::seconds{0});
    pause(stop, retry_wait_);
  }
}

bool intake::take(std::span<const connectors::arrival> all) {
  std::vector<shard_port::publication> made;
  std::vector<dead_letter> letters;
  std::size_t received = 0;
  std::int64_t oldest_ms = 0;
  for (const auto& x : all)
    if (!was_sent_from_here(x)) {
      add(x, made, letters);
      ++received;
      if (x.written_ms > 0 && (oldest_ms == 0 || x.written_ms < oldest_ms))
        oldest_ms = x.written_ms;
    }
  {
    const std::lock_guard lock(mutex_);
    oldest_ms_ = oldest_ms;
  }
  if (!store(letters) || !publish(std::move(made)))
    return false;
  note_progress();
  plan_.counters->matched += received;
  return true;
}

bool intake::publish(std::vector<shard_port::publication> messages) {
  // Not refused as a whole: the other broker would send all of them again.
  for (port_.publish_from(messages, stop_); !messages.empty();
       port_.publish_from(messages, stop_)) {
    // One tenant must not hold up the messages for the others.
    std::vector<dead_letter> letters;
    std::erase_if(messages, [&](const shard_port::publication& x) {
      if (!x.unjudged.empty()) {
        letters.push_back(give_up(x.message, x.unjudged));
        return true;
      }
      if (stop_.stop_requested()
          || !port_.is_of_full_tenant(x.message->topic()))
        return false;
      letters.push_back(
        give_up(x.message, "its tenant has used up its share of the disk"));
      return true;
    });
    if (!store(letters))
      return false;
    if (messages.empty())
      break;
    note_failure(
      "there is no disk space for its messages, or the cluster has no quorum",
      outage_before_alarm);
    pause(stop_, std::chrono::seconds{1});
    if (stop_.stop_requested())
      return false;
  }
  return true;
}

bool intake::store(std::span<const dead_letter> letters) {
  while (!letters.empty()) {
    const auto stored = port_.store_dead_letters(letters, stop_);
    if (stored)
      break;
    note_failure(stored.error().message, outage_before_alarm);
    pause(stop_, std::chrono::seconds{1});
    if (stop_.stop_requested())
      return false;
  }
  return true;
}

dead_letter intake::give_up(protocol::message_ptr message, std::string reason) {
  ++plan_.counters->failed;
  port_.log(true, "source.failed",
            "source " + plan_.id + ": a message is not published: " + reason);
  plan_.notes->last_defect.set(reason);
  return {.kind = dead_letter_kind::source,
          .name = plan_.id,
          .reason = std::move(reason),
          .message = std::move(message)};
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
  if (!what.defect.empty())
    letters.push_back(give_up(message, what.defect));
  else if (wrong.empty())
    to.push_back({.message = message, .is_validated = true});
  else if (!is_for_rules_only)
    letters.push_back(
      give_up(message, "its local topic " + std::string{wrong}));

  const std::lock_guard lock(mutex_);
  if (rules_.readers.empty()) {
    plan_.counters->failed += is_for_rules_only ? 1 : 0; // nobody has it
    return;
  }
  const auto facts =
    !what.columns.empty()
      ? what.columns
      : boost::json::serialize(boost::json::object{{"server", plan_.server},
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
