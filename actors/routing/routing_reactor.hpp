#pragma once
// A reactor that knows the node's settings, and can address shards.

#include "actors/routing/observers.hpp"
#include "actors/routing/operator_questions.hpp"
#include "actors/routing/outboxes.hpp"
#include "actors/routing/routing_shared.hpp"
#include "actors/runtime/event_loop.hpp"

#include <span>

namespace troupe::actors {

using auth::hooks::hook_point;

class routing_reactor : public event_loop {
public:
  using shared_type = routing_shared;
  ~routing_reactor() override;

  actors::outboxes& outboxes() noexcept { return *outboxes_; }
  /// Those that wait for an answer of a shard.
  operator_questions& questions() noexcept { return *questions_; }
  /// The mailbox for batches of other reactors.
  actor_of<dispatcher_interface> dispatcher_handle;

  // ---- settings, which a reload changes on each reactor in turn ------------

  const mqtt_options& mqtt() const noexcept { return mqtt_; }
  /// Whether QoS 0 messages are logged for the subscriptions that keep them. A
  /// full disk must not stop them.
  bool keeps_qos0() const noexcept {
    return mqtt_.offline_qos0
           && !shared().disk_full.load(std::memory_order_relaxed);
  }
  const access_control& access() const noexcept { return *access_; }
  /// If so, `access().hooks` is not null.
  bool hooks_want(hook_point point) const noexcept {
    return has_any(observer(point));
  }
  bool rules_want(rule_event x) const noexcept { return has_any(observer(x)); }
  const actor_options& dials() const noexcept {
    return shared().options.actors;
  }
  /// The current values of the hot settings in `[actors]`, of which `dials`
  /// has those of the start.
  const actor_options& tuning() const noexcept { return tuning_; }

  // ---- shards --------------------------------------------------------------

  /// For Client Identifiers and other names, but not for topics.
  std::uint16_t shard_of(std::string_view key) const noexcept {
    return shard::shard_of(key, dials().shards);
  }
  std::uint16_t shard_of_topic(std::string_view topic) const noexcept {
    return shard::shard_of_topic(topic, dials().shards, dials().topic_keys);
  }
  /// See `routing_shared::retained_in_shard`.
  std::span<const std::atomic<std::int64_t>> retained_counts() const noexcept {
    return std::span{shared().retained_in_shard}.first(dials().shards);
  }
  /// The shards that may publish a message for the filter.
  template <class F>
  void for_each_source_of(std::string_view filter, F&& f) const {
    shard::for_each_source_of(filter, dials().shards, dials().topic_keys,
                              std::forward<F>(f));
  }
  /// The shards to which a durable subscription of the filter is sent.
  template <class F>
  void for_each_shard_of(std::string_view filter, F&& f) const {
    shard::for_each_shard_of(filter, dials().shards, dials().topic_keys,
                             std::forward<F>(f));
  }
  /// The shards that have a shared group of the filter. After a split, shard 0
  /// has each group, for the messages from before.
  template <class F>
  void for_each_group_shard(std::string_view filter, F&& f) const {
    bool lacks_first = shared().layout.sequence() != 0;
    for_each_source_of(filter, [&](std::uint16_t shard) {
      lacks_first = lacks_first && shard != 0;
      f(shard);
    });
    if (lacks_first)
      f(std::uint16_t{0});
  }
  /// The shards whose feeds may have messages for a filter. The events of a
  /// client come from the shard of its session, whatever their topic.
  template <class F>
  void for_each_feed_of(std::string_view filter, F&& f) const {
    const bool is_client_event =
      filter.starts_with("$SYS/brokers/")
      && filter.find("/clients/") != std::string_view::npos;
    for_each_source_of(is_client_event ? std::string_view{"#"} : filter,
                       std::forward<F>(f));
  }
  /// In a cluster: asks the leaders of those shards for the filter's messages.
  /// Each call needs one `remove_route` on the same reactor.
  void add_route(std::string_view filter, bool is_qos0 = false) {
    if (shared().clustered())
      change_route(filter, true, is_qos0);
  }
  void remove_route(std::string_view filter, bool is_qos0 = false) {
    if (shared().clustered())
      change_route(filter, false, is_qos0);
  }

  // ---- a split -------------------------------------------------------------

  /// Whether the map has changed, and shard 0 still delivers for all shards.
  bool is_switching() const noexcept { return switched_until_ == shard::never; }
  /// Whether that was so at this time, or later.
  bool was_switching(shard::time_point since) const noexcept {
    return since <= switched_until_;
  }
  /// Gives a route of the only shard to the shards of the new map.
  void move_route(std::string_view filter, bool is_qos0 = false);

protected:
  routing_reactor(routing_shared& shared, const net::reactor_options& options);

  // The assembly owns these two parts.
  actors::outboxes* outboxes_ = nullptr;
  operator_questions* questions_ = nullptr;
  mqtt_options mqtt_;
  actor_options tuning_;
  std::shared_ptr<const access_control> access_;
  shard::time_point switched_until_ = shard::time_point::min();

private:
  void change_route(std::string_view filter, bool adds, bool is_qos0);
};

} // namespace troupe::actors
