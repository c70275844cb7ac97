#include "rules/sinks/input/intake.hpp"

#include "actors/rules/rule_taps.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "shard/sink_names.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {

namespace {

constexpr std::chrono::milliseconds first_wait{100};
constexpr std::chrono::milliseconds longest_wait{5'000};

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

intake::intake(plan what, std::vector<std::string> readers, shard_port& port)
  : plan_(std::move(what)),
    port_(port),
    readers_(std::move(readers)),
    thread_([this](const std::stop_token& stop) { run(stop); }) {}

void intake::set_readers(std::vector<std::string> rules) {
  const std::lock_guard lock(mutex_);
  readers_ = std::move(rules);
}

std::optional<std::string> intake::trouble() const {
  const std::lock_guard lock(mutex_);
  return trouble_;
}

void intake::note_trouble(std::string now) {
  const std::lock_guard lock(mutex_);
  if (!now.empty() && trouble_ != now)
    port_.log(true, "source.failed", "source " + plan_.id + ": " + now);
  trouble_ = std::move(now);
}

void intake::run(const std::stop_token& stop) {
  for (auto wait = first_wait;; wait = std::min(longest_wait, 2 * wait)) {
    auto ended = plan_.source->run(
      [&] {
        wait = first_wait;
        note_trouble({});
      },
      [&](auto all) { return take(all, stop); }, stop);
    if (stop.stop_requested())
      return;
    note_trouble(std::move(ended.reason));
    pause(stop, wait);
  }
}

bool intake::take(std::span<const connectors::arrival> all,
                  const std::stop_token& stop) {
  std::vector<shard_port::publication> made;
  for (const auto& x : all)
    add(x, made);
  // Not refused as a whole: the other broker would send all of them again.
  for (port_.publish_from(made, stop); !made.empty();
       port_.publish_from(made, stop)) {
    note_trouble(
      "there is no room for its messages, or the cluster has no majority");
    pause(stop, std::chrono::seconds{1});
    if (stop.stop_requested())
      return false;
  }
  note_trouble({});
  plan_.counters->matched += all.size();
  return true;
}

void intake::add(const connectors::arrival& what,
                 std::vector<shard_port::publication>& to) {
  const auto name = std::string{source_prefix} + plan_.id;
  auto from = port_.new_origin();
  from.client_id = name;
  const auto wrong = wrong_with_topic(what.local_topic);
  const auto message = protocol::message::make(
    {.topic = wrong.empty() ? what.local_topic : what.topic,
     .payload = bytes_of(what.payload),
     .properties = {bytes_of(what.properties)},
     .qos = static_cast<protocol::qos>(what.qos),
     .retain = what.retain,
     .message_expiry_interval = what.message_expiry_interval,
     .received_at = port_.now(),
     .origin = encode_origin(from)});
  if (wrong.empty()) {
    to.push_back({message});
  } else if (!what.local_topic.empty()) {
    ++plan_.counters->failed;
    port_.log(true, "source.failed",
              "source " + plan_.id
                + ": a message is not published: its topic here "
                + std::string{wrong});
  }

  const std::lock_guard lock(mutex_);
  if (readers_.empty()) {
    plan_.counters->failed += what.local_topic.empty() ? 1 : 0; // nobody has it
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
  for (const auto& rule : readers_)
    to.push_back({actors::copy_for_rule(shard::own_topic(rule), message.get(),
                                        from, message->received_at())});
}

} // namespace troupe::rules::sinks
