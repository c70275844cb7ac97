#include "rules/sinks/input/intake.hpp"

#include "actors/rules/rule_taps.hpp"
#include "protocol/safe_text.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sinks/node_port.hpp"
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
/// A first attempt that comes later than this after the first start is late.
constexpr std::int64_t first_attempt_ms = 5'000;
/// Every node gets a source's notes, so a topic with many partitions is read in
/// fewer and larger batches.
constexpr std::size_t note_bytes_per_ms = 1'000;

} // namespace

intake::intake(plan what, rule_view rules, node_port& port)
  : plan_(std::move(what)),
    port_(port),
    record_(port, plan_.id, plan_.first_start),
    held_(port, plan_.id, plan_.writer, record_),
    retry_wait_(first_wait),
    rules_(std::move(rules)) {
  stop_ = task_.stop_token();
  task_.start({"source"}, [this] { return run(); });
}

void intake::set_rules(rule_view rules) {
  const bool has_readers = !rules.readers.empty();
  std::unique_lock lock(mutex_);
  const bool had_readers =
    !std::exchange(rules_, std::move(rules)).readers.empty();
  lock.unlock();
  if (has_readers && !had_readers)
    task_.wake();
}

std::vector<std::string> intake::readers() const {
  const std::lock_guard lock(mutex_);
  return rules_.readers;
}

std::optional<std::vector<std::string>> intake::await_readers() {
  std::unique_lock lock(mutex_);
  while (held_revision_ < rules_.revision) {
    const auto awaited = rules_.revision;
    lock.unlock();
    if (!port_.await_holds(stop_))
      return std::nullopt;
    held_revision_ = awaited;
    lock.lock();
  }
  return rules_.readers;
}

bool intake::lacks_receiver(std::span<const std::string> rules) const {
  return rules.empty() && !plan_.source->has_local_topic();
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
  is_known_there_ = true;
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

clock::duration intake::run() {
  auto ended = connectors::attempt([this] { take_over(); });
  // Held messages do not need the other system.
  if (ended.what == connectors::outcome::kind::done)
    ended = take({})
              ? plan_.source->run(*this, stop_)
              : connectors::outcome{connectors::outcome::kind::unavailable,
                                    "its position cannot be stored"};
  if (stop_.stop_requested())
    return base::background_task::until_woken;
  if (is_superseded_) {
    note_failure("another node has taken the source over", outage_before_alarm);
    return base::background_task::until_woken;
  }
  has_failed_ = true;
  if (is_known_there_ && lacks_receiver(readers())) {
    note_failure("it does not read, because it has no local topic and no "
                 "enabled rule reads it: create a rule FROM \""
                   + std::string{source_prefix} + plan_.id
                   + "\", or set parameters.local.topic",
                 outage_before_alarm);
    return std::chrono::seconds{1};
  }
  note_failure(std::move(ended.reason),
               ended.what == connectors::outcome::kind::unavailable
                 ? outage_before_alarm
                 : std::chrono::seconds{0});
  return std::exchange(retry_wait_, std::min(longest_wait, 2 * retry_wait_));
}

void intake::take_over() {
  if (has_taken_over_ && record_.is_owned())
    return;
  const auto demand = [](const base::result<void>& step) {
    if (!step)
      throw connectors::unavailable(step.error().message);
  };
  has_taken_over_ = false;
  demand(port_.fence_before(plan_.writer, stop_));
  demand(record_.take_over(stop_));
  demand(held_.load(stop_));
  has_taken_over_ = true;
}

bool intake::may_go_on() const {
  return !stop_.stop_requested() && !is_superseded_ && record_.is_owned();
}

connectors::source_memory intake::recall() const {
  const auto& stored = record_.get();
  const auto now_ms = port_.wall_ms();
  return {stored.notes, stored.started_ms, now_ms,
          !has_failed_ && !record_.has_predecessor()
            && now_ms - stored.started_ms < first_attempt_ms,
          plan_.revision};
}

void intake::remember(std::string notes) {
  auto next = record_.get();
  const std::chrono::milliseconds rest{
    notes == next.notes ? 0 : notes.size() / note_bytes_per_ms};
  next.notes = std::move(notes);
  if (const auto saved = record_.save(std::move(next), stop_); !saved)
    throw connectors::unavailable(saved.error().message);
  if (rest.count() != 0)
    base::sleep_for(rest, stop_);
}

bool intake::take(std::span<const connectors::arrival> all) {
  held_.release(stop_);
  is_known_there_ = is_known_there_ || !all.empty();
  if (all.empty())
    return may_go_on() && !(is_known_there_ && lacks_receiver(readers()));
  const auto rules = await_readers();
  if (!rules || lacks_receiver(*rules) || !may_go_on())
    return false;
  std::vector<shard_port::publication> made;
  std::vector<dead_letter> letters;
  std::size_t received = 0;
  std::int64_t oldest_ms = 0;
  for (const auto& x : all)
    if (!was_sent_from_here(x)) {
      add(x, *rules, made, letters);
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
  while (may_go_on()) {
    const auto tried = try_to_publish(messages);
    if (tried || !may_go_on())
      return static_cast<bool>(tried);
    note_failure(tried.error().message, outage_before_alarm);
    base::sleep_for(std::chrono::seconds{1}, stop_);
    held_.release(stop_);
  }
  return false;
}

base::result<void>
intake::try_to_publish(std::vector<shard_port::publication>& messages) {
  using publications = std::vector<shard_port::publication>;
  if (auto current = held_.catch_up(stop_); !current)
    return current;
  publications sent;
  publications to_hold;
  for (auto& x : std::exchange(messages, {})) {
    x.writer = plan_.writer;
    auto& list = held_.must_wait(*x.message) ? to_hold : sent;
    list.push_back(std::move(x));
  }
  const auto left =
    publish_refused_first(port_, sent, port_.topic_keys(), stop_);
  const bool is_disk_full = port_.is_disk_full();
  std::vector<dead_letter> letters;
  // Later messages follow a failed one, even if they were accepted, so that the
  // destination ends with the newest.
  std::map<std::uint64_t, publications*> followed;
  for (auto i = left.empty() ? sent.size() : left.front(); i < sent.size();
       ++i) {
    const auto& x = sent[i];
    const bool has_failed = std::ranges::binary_search(left, i);
    is_superseded_ = is_superseded_ || x.is_superseded;
    auto*& list = followed[held_.destination_of(*x.message)];
    if (!x.unjudged.empty())
      letters.push_back(give_up(x.message, x.unjudged));
    else if (x.lacks_room && port_.is_of_full_tenant(x.message->topic()))
      letters.push_back(
        give_up(x.message, "its tenant has used up its share of the disk"));
    else if (list != nullptr
             && (has_failed || x.message->qos() != protocol::qos::at_most_once))
      list->push_back(x);
    else if (has_failed)
      (list = x.lacks_room && !is_disk_full ? &to_hold : &messages)
        ->push_back(x);
  }
  if (is_superseded_ || !store(letters))
    return base::error{base::error_kind::unavailable, "the run has ended"};
  if (const auto held = held_.add(to_hold, stop_); !held) {
    messages.insert(messages.end(), to_hold.begin(), to_hold.end());
    return base::error{
      held.error().kind,
      "a receiver is at its quota (see the alarm backlog_large), "
      "and no more messages can be held for it: "
        + held.error().message};
  }
  if (messages.empty())
    return {};
  return base::error{base::error_kind::unavailable,
                     is_disk_full ? "there is no disk space for its messages"
                                  : "a shard has no quorum, or is too slow"};
}

bool intake::store(std::span<const dead_letter> letters) {
  while (!letters.empty()) {
    const auto stored = port_.store_dead_letters(letters, stop_);
    if (stored)
      break;
    note_failure(stored.error().message, outage_before_alarm);
    base::sleep_for(std::chrono::seconds{1}, stop_);
    if (!may_go_on())
      return false;
  }
  return true;
}

dead_letter intake::give_up(protocol::message_ptr message, std::string reason) {
  ++plan_.counters->failed;
  port_.log(true, "source.failed",
            "source " + plan_.id
              + ": a message is not published; the dead letter has the reason");
  plan_.notes->last_defect.set(reason);
  return {.kind = dead_letter_kind::source,
          .name = plan_.id,
          .reason = std::move(reason),
          .message = std::move(message),
          .writer = plan_.writer};
}

void intake::add(const connectors::arrival& what,
                 std::span<const std::string> rules,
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
     .payload = connectors::bytes_in(what.payload),
     .properties = {connectors::bytes_in(what.properties)},
     .qos = static_cast<protocol::qos>(what.qos),
     .retain = what.retain,
     .message_expiry_interval = what.message_expiry_interval,
     .received_at = port_.now(),
     .origin = encode_origin(from)});
  // The other system forgets the message, so its dead letter is whole.
  if (const auto refusal = port_.size_refusal(*message); !refusal.empty())
    return letters.push_back(give_up(
      message, (what.defect.empty() ? "" : what.defect + "; ") + refusal));
  if (!what.defect.empty())
    letters.push_back(give_up(message, what.defect));
  else if (wrong.empty())
    to.push_back(
      {.message = message, .is_validated = true, .may_rewrite = true});
  else if (!what.local_topic.empty())
    letters.push_back(
      give_up(message, "its local topic " + std::string{wrong}));
  else if (rules.empty())
    letters.push_back(give_up(message, "no rule reads it, and its topic "
                                         + connectors::cited(what.topic)
                                         + " gives no valid local topic"));
  if (rules.empty())
    return;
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
  for (const auto& rule : rules)
    to.push_back({actors::copy_for_rule(shard::own_topic(rule), message.get(),
                                        from, message->received_at())});
}

} // namespace troupe::rules::sinks
