#include "actors/rules/rule_taps.hpp"

#include "actors/hooks/hooked_message.hpp"
#include "actors/routing/origins.hpp"
#include "actors/routing/quota_exemptions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/rules/message_reports.hpp"
#include "actors/rules/validations.hpp"

#include <algorithm>
#include <array>

namespace troupe::actors {

namespace {

/// These name the publisher, whatever the topic is.
constexpr rule_events about_messages =
  bit_of(rule_event::message_delivered) | bit_of(rule_event::message_acked)
  | bit_of(rule_event::message_dropped) | bit_of(rule_event::delivery_dropped);

/// Events about messages may be many times what was published, and nobody can
/// be slowed down for them: so much of all commands may wait for the disk.
bool has_room(routing_reactor& on, std::size_t bytes) {
  constexpr std::int64_t most = std::int64_t{64} << 20;
  // Shards have not counted those of this turn yet.
  thread_local protocol::time_point turn;
  thread_local std::int64_t of_turn = 0;
  if (std::exchange(turn, on.now()) != on.now())
    of_turn = 0;
  auto waiting = of_turn;
  for (const auto& x : on.shared().reactors)
    waiting += x->numbers().uncommitted_bytes.load(std::memory_order_relaxed);
  of_turn += static_cast<std::int64_t>(bytes);
  return waiting < most;
}

void store(routing_reactor& on, const rule_taps::rule& of, std::uint16_t shard,
           const protocol::message* about, const protocol::origin& from,
           bool is_exempt,
           std::vector<shard::publish_command>* into = nullptr) {
  if (on.shared().disk_full.load(std::memory_order_relaxed)
      || (about != nullptr
          && !has_room(on, about->memory() + from.facts.size()))) {
    of.tap->missed();
    return;
  }
  shard::publish_command command;
  command.message = copy_for_rule(of.own_topic, about, from,
                                  on.shared().message_time(on.now()));
  command.is_exempt = is_exempt;
  if (into != nullptr)
    into->push_back(std::move(command));
  else
    on.outboxes().to_shard(shard, std::move(command));
}

} // namespace

std::string_view topic_of(rule_event x) noexcept {
  static constexpr std::array<std::string_view, rule_event_count> all{
    "$events/message/delivered",
    "$events/message/acked",
    "$events/message/dropped",
    "$events/message/delivery_dropped",
    "$events/client/connected",
    "$events/client/disconnected",
    "$events/client/connack",
    "$events/client/ping",
    "$events/auth/check_authn_complete",
    "$events/auth/check_authz_complete",
    "$events/session/subscribed",
    "$events/session/unsubscribed",
    "$events/sys/alarm_activated",
    "$events/sys/alarm_deactivated",
    "$events/schema_validation/failed",
    "$events/device/online",
    "$events/device/offline",
    "$events/device/missing",
    "$events/device/changed",
    "$events/receipt/finished",
    "$events/audit/recorded",
    "$events/client/subscribe",
    "$events/client/unsubscribe",
    "$events/session/terminated",
  };
  return all[static_cast<std::size_t>(x)];
}

message_ptr copy_for_rule(std::string_view topic,
                          const protocol::message* about,
                          const protocol::origin& from,
                          protocol::time_point at) {
  const auto bytes = protocol::encode_origin(from);
  auto made = about != nullptr ? about->parts() : protocol::message_options{};
  made.topic = topic;
  made.qos = protocol::qos::at_least_once;
  made.retain = false;
  made.received_at = at;
  made.received_part = 0;
  made.publisher = 0;
  made.origin = bytes;
  return protocol::message::make(made);
}

void rule_taps::add(rule x, std::span<const std::string> filters) {
  for (const auto& one : filters)
    filters_.add(one, static_cast<std::uint32_t>(all_.size()));
  events_ |= x.events;
  all_.push_back(std::move(x));
}

bool rule_taps::validates(std::string_view topic) const {
  return validations_ != nullptr && validations_->covers(topic);
}

void rule_taps::match(std::string_view topic, match_result& into) const {
  auto& found = into.rules;
  filters_.match(topic, found);
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  into.ruled = !found.empty() || (events_ & about_messages) != 0;
  into.validated = validates(topic);
}

bool rule_taps::store_qos0(const match_result& of) const {
  return std::any_of(of.rules.begin(), of.rules.end(),
                     [&](auto place) { return all_[place].stores_qos0; });
}

void rule_taps::published(routing_reactor& on, const message_ptr& what,
                          const match_result& to, std::uint16_t shard,
                          bool wanted) const {
  for (const auto place : to.rules) {
    const auto& x = all_[place];
    if (x.tap == nullptr)
      continue;
    if (what->qos() != protocol::qos::at_most_once) {
      x.tap->stored(shard);
    } else if (x.stores_qos0) {
      auto from = protocol::decode_origin(what->origin());
      from.subject = what->topic();
      from.facts = what->retain()
                     ? R"({"qos":0,"flags":{"retain":true,"dup":false}})"
                     : R"({"qos":0})";
      store(on, x, shard, what.get(), from, false);
    } else {
      x.tap->passing(shard, what.kept());
    }
  }
  if (!wanted)
    notify_unwanted(on, *what);
  // What the node itself publishes has no origin, and nobody misses it.
  if (!wanted && on.rules_want(rule_event::message_dropped)
      && !protocol::decode_origin(what->origin()).client_id.empty())
    report_failed(on, *this, rule_event::message_dropped, *what,
                  "no_subscribers");
}

void rule_taps::logged(const protocol::message& what, const match_result& to,
                       std::uint16_t shard) const {
  if (what.qos() != protocol::qos::at_most_once)
    return;
  for (const auto place : to.rules)
    if (const auto& tap = all_[place].tap)
      tap->stored_for_others(shard);
}

void rule_taps::happened(routing_reactor& on, rule_event what,
                         std::string_view key, std::string_view facts,
                         const protocol::message* about,
                         std::vector<shard::publish_command>* into) const {
  auto from = new_origin(on.shared(), on.now());
  if (about != nullptr)
    from.rules = protocol::decode_origin(about->origin()).rules;
  from.subject = topic_of(what);
  from.facts = facts;
  for (const auto& x : all_)
    if ((x.events & bit_of(what)) != 0)
      store(on, x, on.shard_of(key), about, from, exempts_events(on.shared()),
            into);
}

} // namespace troupe::actors
