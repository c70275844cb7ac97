#pragma once
// Messages, random topics and filters, and a shard whose effects are written
// down, for the tests of rules.

#include "protocol/hash.hpp"
#include "protocol/topic.hpp"
#include "shard/state/shard_state_machine.hpp"
#include "tests/support/seed.hpp"

#include <functional>
#include <map>
#include <random>
#include <set>
#include <sstream>

namespace troupe::test {

using namespace std::chrono_literals;
using protocol::message_ptr;
using protocol::qos;
using protocol::time_point;

inline const time_point start_time{std::chrono::hours{100}};

struct message_shape {
  protocol::qos qos = qos::at_least_once;
  bool retain = false;
  std::optional<std::uint32_t> expiry{}; ///< seconds
  time_point at = start_time;
  std::string_view publisher{};
};

inline message_ptr make_message(std::string_view topic,
                                std::string_view payload,
                                const message_shape& shape = {}) {
  protocol::message_options made;
  made.topic = topic;
  made.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()),
                  payload.size()};
  made.qos = shape.qos;
  made.retain = shape.retain;
  made.message_expiry_interval = shape.expiry;
  made.received_at = shape.at;
  if (!shape.publisher.empty())
    made.publisher = protocol::hash64(shape.publisher);
  return protocol::message::make(made);
}

inline shard::session_user_ptr user_of(std::string name,
                                       std::string mountpoint = {}) {
  return std::make_shared<const shard::session_user>(
    shard::session_user{std::move(name), std::move(mountpoint)});
}

inline std::string payload_of(const protocol::message& x) {
  const auto bytes = x.payload();
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

/// Few levels of few names, so that filters match often; some are odd.
inline std::string random_topic(std::minstd_rand& random) {
  static constexpr std::string_view names[] = {
    "a", "b", "ab", "", "$x", "a\x01", "\xC3\xA4", "c c"};
  std::string made;
  const auto levels = 1 + random() % 4;
  for (std::size_t i = 0; i < levels; ++i)
    made.append(i == 0 ? "" : "/").append(names[random() % std::size(names)]);
  return made.empty() ? "/" : made;
}

inline std::string random_filter(std::minstd_rand& random) {
  auto made = random_topic(random);
  std::string filter;
  for (std::size_t at = 0; at != std::string::npos;) {
    const auto slash = made.find('/', at);
    const auto level = made.substr(at, slash - at);
    filter.append(at == 0 ? "" : "/");
    const auto dice = random() % 6;
    if (dice == 0)
      return filter + '#';
    filter.append(dice < 3 ? "+" : level);
    at = slash == std::string::npos ? slash : slash + 1;
  }
  return filter;
}

template <class... Ts>
std::string text(const Ts&... parts) {
  std::ostringstream made;
  (made << ... << parts);
  return made.str();
}

inline std::string describe(const shard::hold_command& x) {
  return text(x.holds ? "hold " : "unhold ", x.client_id, ' ',
              x.subscription.filter);
}

/// What shards forward to each other, in words.
inline std::string describe(const shard::command& of) {
  using namespace shard;
  if (const auto* x = std::get_if<publish_command>(&of))
    return text("publish ", x->message->topic(), ' ', payload_of(*x->message));
  if (const auto* x = std::get_if<hold_command>(&of))
    return describe(*x);
  if (const auto* x = std::get_if<advance_command>(&of))
    return text("advance ", x->client_id, ' ', x->sequence);
  if (const auto* x = std::get_if<inbound_end_command>(&of))
    return text("inbound_end ", x->what.client_id, ' ', x->what.incarnation,
                ' ', x->what.packet_identifier);
  if (const auto* x = std::get_if<inbound_forget_command>(&of))
    return text("inbound_forget ", x->client_id, ' ', x->incarnation);
  if (const auto* x = std::get_if<group_done_command>(&of))
    return text("done ", x->share_name, ' ', x->filter, ' ', x->sequence);
  return text("command ", of.index());
}

/// Writes each effect down as a line of text; those without a receiver only if
/// they matter to somebody else.
class recorder final : public shard::shard_effects {
public:
  std::vector<std::string> lines;
  std::vector<shard::claim_granted> grants;
  std::vector<std::string> granted_to; ///< the Client Identifier of each
  std::vector<shard::fetched_page> pages;
  std::vector<shard::retained_page> retained_pages;
  std::vector<devices::reply> device_replies;
  std::vector<shard::discard> discards;
  int retained_count = 0;
  bool somebody_listens = false;      ///< what `route` answers
  std::set<std::string> live_groups;  ///< "share filter": have a live member
  std::set<std::string> kept_filters; ///< "share filter"
  std::set<std::string> exclusive;    ///< "client filter"
  /// If set, forwards go there and are not written down.
  std::function<void(std::uint16_t, shard::forward_command&&)> on_forward;
  std::function<void(std::uint16_t, std::uint64_t)> on_forwarded;
  std::function<void(shard::disk_wants&&)> on_read;
  /// If set, it gets what `hand_to_node` does, which is not written down.
  std::function<void(shard::node_life, const message_ptr&, std::uint64_t,
                     const shard::lease_terms&)>
    on_lease;
  std::vector<std::uint64_t> members{1}; ///< of each of the `live_groups`
  shard::share_choice strategy = shard::share_choice::turn;
  std::vector<shard::command> proposed; ///< for the shard itself
  bool leads = true;                    ///< else `proposed` stays empty
  /// Members of groups are served there alone; `alone`: wherever they are.
  shard::node_life self = shard::node_life::alone;

  /// What was written down since the last call.
  std::vector<std::string> take() { return std::exchange(lines, {}); }

  void acknowledge(shard::client_ref to, std::uint32_t token,
                   protocol::reason_code reason) override {
    if (to)
      write("ack ", to.slot, ' ', token, ' ', static_cast<unsigned>(reason));
  }
  void retained_changed(int by) override { retained_count += by; }
  bool route(const message_ptr& x, protocol::shard_position at) override {
    write("route ", x->topic(), ' ', payload_of(*x), ' ', at.sequence);
    return somebody_listens;
  }
  bool has_live_member(const std::string& share_name,
                       const std::string& filter) override {
    return live_groups.contains(share_name + ' ' + filter);
  }
  std::vector<std::uint64_t>
  members_of(const shard::filter_name& group) override {
    return has_live_member(group.share_name, group.filter)
             ? members
             : std::vector<std::uint64_t>{};
  }
  shard::share_choice share_strategy() override { return strategy; }
  bool is_here(shard::node_life life) const {
    return self == shard::node_life::alone || life == self;
  }
  bool leads_shard() override { return leads; }
  void hand_to_node(shard::node_life to, const std::string& share_name,
                    const std::string& filter, const message_ptr& x,
                    protocol::shard_position at, std::uint32_t,
                    const shard::lease_terms& terms) override {
    if (on_lease)
      return on_lease(to, x, at.sequence, terms);
    if (!is_here(to))
      return;
    if (x)
      write("group ", share_name, ' ', filter, ' ', payload_of(*x), ' ',
            at.sequence);
    else
      write("group ", share_name, ' ', filter, " on disk ", at.sequence);
  }
  void forward(std::uint16_t to, shard::forward_command&& x) override {
    if (on_forward)
      on_forward(to, std::move(x));
    else
      write("forward ", to, ' ', x.sequence, ' ', describe(x.what->what));
  }
  void forwarded(std::uint16_t from, std::uint64_t sequence) override {
    if (on_forwarded)
      on_forwarded(from, sequence);
    else
      write("forwarded ", from, ' ', sequence);
  }
  void filter_held(const std::string& share_name, const std::string& filter,
                   bool kept) override {
    const auto name = share_name + ' ' + filter;
    if (!(kept ? kept_filters.insert(name).second
               : kept_filters.erase(name) != 0))
      write("wrong filter_held ", name, ' ', kept);
  }
  void exclusive_held(const std::string& client_id, const std::string& filter,
                      bool kept) override {
    if (kept)
      exclusive.insert(client_id + ' ' + filter);
    else
      exclusive.erase(client_id + ' ' + filter);
  }
  void exclusive_decided(shard::client_ref who, std::uint32_t token,
                         const std::string& filter, bool has_it) override {
    if (who)
      write(has_it ? "exclusive " : "not exclusive ", who.slot, ' ', token, ' ',
            filter);
  }
  void no_room_for(shard::client_ref who, const std::string& id) override {
    write("no room ", who.slot, ' ', id);
  }
  void granted(shard::client_ref who, const std::string& client_id,
               const shard::claim_granted& x) override {
    grants.push_back(x);
    granted_to.push_back(client_id);
    write("granted ", who.slot, x.session_present ? " present" : " fresh",
          " epoch ", x.epoch);
  }
  void not_granted(shard::client_ref who, const std::string& id) override {
    write("not granted ", who.slot, ' ', id);
  }
  void evict(shard::client_ref who, bool discard) override {
    write("evict ", who.slot, discard ? " discard" : "");
  }
  void fenced(shard::client_ref former) override {
    if (is_here(former.life))
      write("fenced ", former.slot);
  }
  void claim_again(shard::client_ref who) override {
    write("again ", who.slot);
  }
  void superseded(shard::client_ref who) override {
    write("superseded ", who.slot);
  }
  void connection_ended(const shard::presence_command& end) override {
    ended_for_hooks.push_back(end.reason);
  }
  std::vector<std::string> ended_for_hooks; ///< the reasons
  void released(const std::string& client_id) override {
    write("released ", client_id);
  }
  void session_ended(const std::string& client_id,
                     const shard::session_row& row, bool) override {
    write("ended ", client_id, ' ', row.record->subscriptions.size());
  }
  void subscribed(shard::client_ref who, std::uint32_t token) override {
    if (who)
      write("subscribed ", who.slot, ' ', token);
  }
  void held(shard::client_ref who, std::uint32_t token,
            std::uint64_t start) override {
    if (who)
      write("held ", who.slot, ' ', token, ' ', start);
  }
  void inbound_begun(shard::client_ref who, std::uint16_t id) override {
    if (who)
      write("begun ", who.slot, ' ', id);
  }
  void inbound_ended(shard::client_ref who, std::uint16_t id) override {
    if (who)
      write("inbound ended ", who.slot, ' ', id);
  }
  void inbound_surveyed(shard::client_ref who,
                        std::vector<shard::inbound_place> places) override {
    std::string found;
    for (const auto& x : places)
      found += text(' ', x.packet_identifier)
               + (x.digest != 0 ? text('=', x.digest) : "");
    write("surveyed ", who.slot, found);
  }
  void group_taken(shard::client_ref who, std::uint16_t id) override {
    write("taken ", who.slot, ' ', id);
  }
  void outbound_noted(shard::client_ref who) override {
    if (who)
      write("noted ", who.slot);
  }
  void group_unclaimed(shard::node_life at,
                       const shard::group_place& what) override {
    if (is_here(at))
      write("unclaimed ", what.share_name, ' ', what.filter, ' ',
            what.position.sequence);
  }
  void fetched(shard::client_ref who, shard::fetched_page&& x) override {
    auto line = text("fetched ", who.slot, " to ", x.up_to,
                     x.complete ? " complete" : " more", x.only ? " only" : "");
    for (const auto& m : x.messages)
      line += text(' ', m.position.sequence, ':', payload_of(*m.message));
    lines.push_back(line);
    pages.push_back(std::move(x));
  }
  void retained(shard::client_ref who, shard::retained_page&& x) override {
    write("retained ", who.slot, ' ', x.token, ' ', x.rows.size(),
          x.next.empty() ? " complete" : " more");
    retained_pages.push_back(std::move(x));
  }
  void record_changed(const std::string& key,
                      const shard::shared_record* now) override {
    if (now == nullptr)
      write("record ", key, " gone");
    else
      write("record ", key, ' ', now->revision, ' ', now->value);
  }
  void record_put(std::uint32_t token, bool done,
                  std::uint64_t revision) override {
    write("put ", token, done ? " done " : " not done ", revision);
  }
  void device_replied(shard::client_ref, devices::reply&& reply) override {
    device_replies.push_back(std::move(reply));
  }
  void revoke(shard::client_ref who) override { write("revoke ", who.slot); }
  void revoke_owner(const std::string& client_id, const std::string&) override {
    write("revoke ", client_id);
  }
  void count_for_devices(devices::counter) override {}
  void read(shard::disk_wants&& what) override { on_read(std::move(what)); }
  void propose_next(shard::command&& what) override {
    if (leads)
      proposed.push_back(std::move(what));
  }
  void not_kept(const message_ptr& x, shard::no_room why) override {
    write("not kept ", x->topic(), ' ', static_cast<unsigned>(why));
  }
  void dropped(protocol::drop_reason why, std::size_t count) override {
    write("dropped ", static_cast<unsigned>(why), ' ', count);
  }
  void discarded(const shard::discard& what) override {
    discards.push_back(what);
  }

private:
  template <class... Ts>
  void write(const Ts&... parts) {
    lines.push_back(text(parts...));
  }
};

/// A copy that shares nothing that applying it changes.
inline shard::command copy_of(const shard::command& x) {
  auto made = x;
  if (auto* release = std::get_if<shard::release_command>(&made))
    if (release->record)
      release->record =
        std::make_shared<shard::session_record>(*release->record);
  return made;
}

/// A state machine with a clock of its own.
struct test_shard {
  /// The shard begins at `options.max_version`, as that of a new node does.
  explicit test_shard(const shard::shard_options& options = {.shard = 3})
    : state(options, effects) {
    shard::command version = shard::version_command{options.max_version};
    state.apply(version, {});
  }
  test_shard(const test_shard&) = delete;
  test_shard& operator=(const test_shard&) = delete;
  virtual ~test_shard() = default;

  /// Applies one command now. @returns the lines it led to.
  virtual std::vector<std::string> operator()(const shard::command& x) {
    auto own = copy_of(x);
    state.apply(own, now);
    while (!effects.proposed.empty()) {
      auto next = std::move(effects.proposed.front());
      effects.proposed.erase(effects.proposed.begin());
      state.apply(next, now);
    }
    return effects.take();
  }
  /// Time passes, and timers with it.
  std::vector<std::string> wait(std::chrono::milliseconds time) {
    now += time;
    return (*this)(shard::time_command{});
  }
  std::vector<std::string> publish(message_ptr x) {
    return (*this)(shard::publish_command{std::move(x), {}, 0, 0, true});
  }

  recorder effects;
  shard::shard_state_machine state;
  time_point now = start_time;
};

using lines = std::vector<std::string>;

} // namespace troupe::test
