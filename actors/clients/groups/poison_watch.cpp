#include "actors/clients/groups/poison_watch.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/groups/member_choice.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "protocol/hash.hpp"
#include "protocol/safe_text.hpp"
#include "shard/rules.hpp"

namespace troupe::actors {

namespace {

constexpr std::chrono::milliseconds watch_interval{100};
/// A client that hangs up may lose its acknowledgements of earlier messages.
constexpr std::size_t blamed_max = 32;
/// How long a trial waits for the acknowledgements of earlier messages.
constexpr std::chrono::seconds trial_drain_timeout{30};
/// How long a trial waits for a message that can be a witness.
constexpr std::chrono::seconds witness_timeout{2};

/// Whether the message is sent again after the connection has ended.
bool outlives_connection(const session& to, const protocol::outbound& x) {
  return x.qos != protocol::qos::at_most_once
         && (x.group != nullptr || to.is_durable());
}

/// Null for a session's own message. A QoS 2 message belongs to the session as
/// soon as it is sent.
const shared_group* receiving_group(const protocol::outbound& x) {
  return x.qos == protocol::qos::exactly_once
           ? nullptr
           : static_cast<const shared_group*>(x.group);
}

/// Which messages may pass `x`. A bad line fails like a poison message, so a
/// client's own message is passed only if it has a known cause of failures.
std::optional<witness_scope> witness_scope_of(const session& to,
                                              const protocol::outbound& x) {
  const auto& message = *x.message;
  witness_scope scope{.group = receiving_group(x),
                      .hashes_publishers =
                        choice_of(to.here().mqtt().shared_subscription_strategy)
                        == shard::share_choice::publisher,
                      .gets_properties =
                        to.link().version()
                        == protocol::protocol_version::mqtt_5_0};
  if (has_odd_text(message, scope.gets_properties)
      || !shard::holds(shard::rule::witnesses_keep_order))
    return scope;
  // A session's record does not keep the group of a message.
  scope.needs_group =
    x.group != nullptr || to.filters().matches_only_groups(message.topic());
  return scope.needs_group ? std::optional{scope} : std::nullopt;
}

failing_receiver describe_receiver(const session& to,
                                   const protocol::outbound& x) {
  constexpr std::size_t bytes_max = 200;
  const auto* group = receiving_group(x);
  const auto name = group == nullptr ? to.client_id()
                                     : "$share/" + group->share_name + '/'
                                         + std::string{group->filter->text()};
  return {
    protocol::shortened(name, bytes_max),
    protocol::printable(protocol::shortened(x.message->topic(), bytes_max)),
    group != nullptr};
}

} // namespace

poison_watch::poison_watch(client_reactor& on)
  : reactor_(on),
    table_(*on.shared().suspects) {}

bool poison_watch::may_concern(const session& to,
                               const protocol::outbound& x) const {
  return outlives_connection(to, x)
         && table_.may_concern(
           protocol::hash64(x.message->topic(), reactor_.shared().route_seed));
}

std::uint64_t poison_watch::receiver_of(const session& to,
                                        const protocol::outbound& x) const {
  using protocol::hash64;
  const auto seed = reactor_.shared().route_seed;
  const auto* group = receiving_group(x);
  return group == nullptr
           ? hash64(to.client_id(), seed)
           : hash64(group->filter->text(), hash64(group->share_name, seed));
}

suspect_id poison_watch::id_of(const session& to, const protocol::outbound& x,
                               std::uint16_t packet_identifier) const {
  using protocol::hash64;
  const auto seed = reactor_.shared().route_seed;
  const auto topic = hash64(x.message->topic(), seed);
  const auto payload = x.message->payload();
  const auto content = hash64(
    {reinterpret_cast<const char*>(payload.data()), payload.size()}, seed);
  // A session's record keeps the identifier of a message, but not its position.
  const bool is_own = receiving_group(x) == nullptr;
  std::uint64_t number = is_own ? packet_identifier : 0;
  if (number == 0)
    number = x.position && !is_own
               ? ~x.position.sequence
               : static_cast<std::uint64_t>(
                   x.message->received_at().time_since_epoch().count());
  return {receiver_of(to, x), topic, content + number};
}

std::optional<suspect_table::ruling>
poison_watch::ruling_on(const suspect_id& id, const protocol::message& what) {
  if (protocol::decode_origin(what.origin()).rules == replay_mark)
    table_.pardon_topic(id);
  return table_.find(id, reactor_.now());
}

poison_watch::watched_session& poison_watch::watch(const session& which) {
  if (!armed())
    reactor_.wheel().arm(*this, reactor_.now() + watch_interval);
  auto& state = watched_[shard::connection_number(which.self())];
  state.was_checked = true;
  return state;
}

bool poison_watch::is_trying(const session& to) {
  const auto at = watched_.find(shard::connection_number(to.self()));
  if (at == watched_.end() || at->second.now != watched_session::phase::trying)
    return false;
  if (to.rules().unacknowledged() != 0 && reactor_.now() < at->second.deadline)
    return true;
  table_.pardon_topic(at->second.suspect);
  table_.forget(at->second.suspect);
  at->second = {};
  return false;
}

bool poison_watch::delays(const session& to, const protocol::outbound& x) {
  if (is_trying(to))
    return true;
  if (!may_concern(to, x) || !ruling_on(id_of(to, x, 0), *x.message))
    return false;
  watch(to);
  reactor_.go_on_later([this, who = to.self()] { resume(who); });
  return true;
}

bool poison_watch::is_seeking(shard::client_ref who) const {
  const auto at = watched_.find(shard::connection_number(who));
  return at != watched_.end() && at->second.was_checked
         && at->second.lacks_witness;
}

void poison_watch::note_progress(const session& by,
                                 const protocol::outbound& x) {
  using phase = watched_session::phase;
  if (const auto at = watched_.find(shard::connection_number(by.self()));
      at != watched_.end() && at->second.now != phase::trying
      && (at->second.group == nullptr || at->second.group == x.group))
    at->second.has_taken = true;
  if (x.message && table_.failing().may_have(receiver_of(by, x)))
    table_.failing().note_taken(id_of(by, x, 0), by.hash());
}

trial_verdict poison_watch::check(const session& to,
                                  protocol::client_session& delivery,
                                  const protocol::outbound& x,
                                  std::uint16_t packet_identifier,
                                  std::optional<witness>& ahead) {
  using stage = suspect_table::stage;
  if (is_trying(to))
    return trial_verdict::wait;
  if (!may_concern(to, x))
    return trial_verdict::send;
  const auto id = id_of(to, x, packet_identifier);
  const auto ruling = ruling_on(id, *x.message);
  if (!ruling)
    return trial_verdict::send;
  if (ruling->now == stage::on_trial)
    return prepare_trial(delivery, withhold(to, x, id, *ruling), *ruling,
                         ahead);
  if (ruling->now == stage::stored) {
    table_.forget(id);
    table_.failing().note_taken(id, to.hash());
    return trial_verdict::skip;
  }
  poison_message letter{id, x.message, to.self(),          to.client_id(),
                        {}, {},        ruling->is_by_topic};
  if (const auto* group = static_cast<const shared_group*>(x.group)) {
    letter.share_name = group->share_name;
    letter.filter = group->filter->text();
  }
  table_.set_aside(std::move(letter));
  watch(to) = {};
  return trial_verdict::wait;
}

poison_watch::watched_session&
poison_watch::withhold(const session& to, const protocol::outbound& x,
                       const suspect_id& id,
                       const suspect_table::ruling& ruling) {
  using phase = watched_session::phase;
  auto& state = watch(to);
  if (state.now != phase::waiting && state.suspect == id)
    return state;
  const auto now = reactor_.now();
  const auto scope = witness_scope_of(to, x);
  // Only a verdict needs a connection that has outlived the earlier ones.
  const auto begins_at =
    scope ? to.link().connected_at() + ruling.min_age : now;
  state = {phase::withholding,
           id,
           receiving_group(x),
           begins_at,
           std::max(now, begins_at) + ruling.timeout + trial_drain_timeout,
           now + witness_timeout,
           scope};
  if (now < begins_at)
    reactor_.log(
      {.level = log_level::warning,
       .cause = "delivery.suspect",
       .text =
         "connections keep ending before this message is acknowledged, "
         "so it is withheld for "
         + std::to_string(
           std::chrono::ceil<std::chrono::seconds>(begins_at - now).count())
         + " s and then sent alone",
       .client = to.client_id(),
       .topic = x.message->topic()});
  return state;
}

trial_verdict poison_watch::prepare_trial(protocol::client_session& delivery,
                                          watched_session& state,
                                          const suspect_table::ruling& ruling,
                                          std::optional<witness>& ahead) {
  using phase = watched_session::phase;
  const auto now = reactor_.now();
  const bool is_alone = delivery.unacknowledged() == 0;
  const bool is_due = is_alone && now >= state.trial_at;
  state.lacks_witness = false;
  // A group gives its messages to the other members unless this one asks early.
  if (state.scope && ruling.wants_witness && !state.has_taken
      && state.now == phase::withholding
      && (is_due || (is_alone && state.group != nullptr))) {
    const auto chosen =
      choose_witness(delivery, *state.scope, reactor_.dials().topic_keys,
                     table_.failed_witnesses(state.suspect));
    if (chosen && is_due) {
      state.now = phase::witnessing;
      state.witness_origin = chosen->origin;
      state.deadline = now + ruling.timeout + trial_drain_timeout;
      ahead = chosen;
      return trial_verdict::wait;
    }
    if (!is_due || now < state.witness_due) {
      state.lacks_witness = !chosen;
      return trial_verdict::wait;
    }
  }
  if (is_due) {
    state.now = phase::trying;
    state.deadline = now + ruling.timeout;
    return trial_verdict::send;
  }
  if (now < state.deadline)
    return trial_verdict::wait;
  // The client may acknowledge only when it has a whole batch.
  table_.pardon_topic(state.suspect);
  table_.forget(state.suspect);
  state = {};
  return trial_verdict::send;
}

void poison_watch::withdraw_witness(shard::client_ref who, bool is_refused) {
  auto& state = watched_.at(shard::connection_number(who));
  state.now = watched_session::phase::withholding;
  if (is_refused)
    table_.fail_witness(state.suspect, state.witness_origin);
}

const protocol::client_session::in_flight*
poison_watch::report_loss(const session& of, const watched_session& state,
                          const suspect_table::loss& end) {
  using phase = watched_session::phase;
  using in_flight = protocol::client_session::in_flight;
  std::vector<suspect_id> ids;
  const in_flight* oldest = nullptr;
  // Some libraries pass a QoS 2 message on at its PUBREL, and fail only then.
  const bool blames_releases = of.rules().unacknowledged() == 0;
  of.rules().for_each_in_flight([&](const in_flight& x) {
    const bool is_sent =
      x.now != in_flight::state::waiting && (x.uses_quota || blames_releases);
    if (!is_sent || !x.what.message || ids.size() == blamed_max
        || !outlives_connection(of, x.what))
      return;
    if (oldest == nullptr)
      oldest = &x;
    ids.push_back(id_of(of, x.what, x.packet_identifier));
  });
  if (oldest == nullptr)
    return nullptr;
  const bool is_alone = of.rules().unacknowledged() == 1;
  if (is_alone && state.now == phase::witnessing) {
    table_.fail_witness(state.suspect, state.witness_origin);
    return nullptr; // The alarm goes on naming the suspect.
  }
  if (is_alone && state.now == phase::trying
      && ids.front().topic == state.suspect.topic)
    table_.fail_trial({state.suspect, ids.front(),
                       state.has_taken && state.scope,
                       is_odd_topic(oldest->what.message->topic())},
                      end);
  else if (!table_.blame(ids, oldest->what.group == nullptr, end))
    return nullptr;
  return oldest;
}

void poison_watch::note_end(const session& of, const ending& why,
                            protocol::time_point connected_at) {
  using phase = watched_session::phase;
  withheld_.erase(shard::connection_number(of.self()));
  is_trying(of); // It ends a trial that the client has survived.
  const auto node = watched_.extract(shard::connection_number(of.self()));
  const auto state = node ? node.mapped() : watched_session{};
  if (state.now != phase::waiting && of.rules().unacknowledged() == 0)
    table_.acquit_all(state.suspect.receiver);
  if (of.rules().in_flight_count() == 0)
    return;
  const bool is_hang_up =
    why.by_client
    && why.word != word_of(protocol::reason_code::normal_disconnection);
  const bool is_silence = why.word == "keepalive_timeout"
                          || why.word == "send_timeout"
                          || why.word == "takenover" || why.word == "discarded";
  if ((!is_hang_up && !is_silence) || is_inside(of.link().scope()))
    return;
  const suspect_table::loss end{reactor_.now(), reactor_.now() - connected_at,
                                is_hang_up};
  const auto* failed = report_loss(of, state, end);
  if (failed == nullptr)
    return;
  const auto id = id_of(of, failed->what, failed->packet_identifier);
  auto who = describe_receiver(of, failed->what);
  who.client = of.hash();
  if (failed->now == protocol::client_session::in_flight::state::sent)
    who.message = id;
  table_.failing().note_failure(id.receiver, std::move(who), end.at, end.age);
}

void poison_watch::resume(shard::client_ref who) {
  pump_session(reactor_, who);
}

bool poison_watch::awaits_letter(const session& to,
                                 const protocol::outbound& x) {
  constexpr std::size_t batch_max = 1'024;
  // A retained message stays in its store.
  const auto needs_letter = [&](const protocol::outbound& copy) {
    return copy.message && copy.qos != protocol::qos::at_most_once
           && (copy.group != nullptr
               || (to.is_durable() && (copy.position || !copy.retain)))
           && reactor_.shared().downtime.withholds(*copy.message,
                                                   reactor_.message_now());
  };
  if (!needs_letter(x))
    return false;
  auto& batch = withheld_[shard::connection_number(to.self())];
  if (!batch.copies.empty()
      && (!batch.is_stored
          || batch.copies.contains({x.message.get(), x.group})))
    return !batch.is_stored;
  batch = {};
  std::vector<poison_message> letters;
  const auto add = [&](const protocol::outbound& copy) {
    if (letters.size() == batch_max || !needs_letter(copy)
        || !batch.copies
              .try_emplace({copy.message.get(), copy.group}, copy.message)
              .second)
      return;
    auto& letter = letters.emplace_back();
    letter.message = copy.message.kept();
    letter.client_id = to.client_id();
    letter.is_withheld = true;
    if (const auto* group = static_cast<const shared_group*>(copy.group)) {
      letter.share_name = group->share_name;
      letter.filter = group->filter->text();
    }
  };
  add(x);
  to.rules().for_each_queued(add);
  letters.back().who = to.self();
  table_.set_withheld_aside(std::move(letters));
  return true;
}

void poison_watch::note_letters_stored(shard::client_ref who) {
  if (const auto at = withheld_.find(shard::connection_number(who));
      at != withheld_.end())
    at->second.is_stored = true;
  resume(who);
}

void poison_watch::on_timer() {
  std::vector<shard::client_ref> all;
  all.reserve(watched_.size());
  for (auto& [number, state] : watched_) {
    all.push_back(
      shard::connection_at(number, reactor_.clients().whose().life));
    const auto* its = reactor_.clients().session_of(all.back());
    // A witness may fill the session's window, so that it calls no `check`.
    const bool has_witness = state.now == watched_session::phase::witnessing
                             && reactor_.now() < state.deadline;
    state.was_checked = its != nullptr && (has_witness || is_trying(*its));
  }
  for (const auto who : all)
    resume(who);
  // These sessions wait for something else, which calls `pump` itself.
  std::erase_if(watched_, [](const auto& x) { return !x.second.was_checked; });
  if (!watched_.empty())
    reactor_.wheel().arm(*this, reactor_.now() + watch_interval);
}

} // namespace troupe::actors
