#include "rules/sinks/node_port.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/operations/outside_messages.hpp"
#include "actors/operations/outside_rewrites.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/origins.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/shards/split/node_switch.hpp"
#include "base/comes_true.hpp"
#include "base/message_size.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"
#include "protocol/origin.hpp"
#include "protocol/topic.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/definitions/definition.hpp"
#include "shard/sink_names.hpp"
#include "shard/split/split_record.hpp"

namespace troupe::rules::sinks {

namespace {

using actors::answer_box;
using actors::reactor;
using std::chrono::seconds;

/// For what needs a turn of a reactor, or a read of the disk.
constexpr seconds answer_within{5};
/// For a commit. What is published again after that may be doubled.
constexpr seconds commit_within{30};
constexpr seconds holds_within{10};

/// Runs `f(reactor&, shard_actor&)` where the shard is.
template <class F>
void at_shard(actors::node& of, std::uint16_t shard, F f) {
  auto& all = of.shared().reactors;
  auto& on = *all[shard % all.size()];
  on.post([&on, shard, f = std::move(f)] {
    f(on, *on.shared().shard_actors[shard]);
  });
}

/// Sends a command from where the shard is, behind the calls of `at_shard`.
actors::shard_proposal proposal_at_shard(actors::node& of, std::uint16_t number,
                                         const shard::command& command) {
  return {number % of.shared().reactors.size(), number, {command}};
}

/// Tells for each publication whether it is a request for a registered device.
base::result<std::vector<bool>>
find_requests(actors::shared_state& node,
              std::span<const shard_port::publication> all) {
  std::vector<bool> is_request(all.size());
  std::vector<std::size_t> places;
  std::vector<std::string> names;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (const auto topic = devices::parse_topic(all[i].message->topic());
        all[i].may_request && topic.is_request()) {
      places.push_back(i);
      names.emplace_back(topic.device);
    }
  if (names.empty() || !node.has_devices.load())
    return is_request;
  const auto found = actors::device_store{node}.find_all(names);
  if (!found)
    return found.error();
  for (std::size_t i = 0; i < places.size(); ++i)
    is_request[places[i]] = (*found)[i].has_value();
  return is_request;
}

/// The rules see the name of the rule or the source as the client ID.
/// @param room  gets the text of the result's topic.
base::result<protocol::delayed_topic>
destination_of(const shard_port::publication& what,
               const actors::topic_rewrites* rules,
               const actors::shared_state& node, std::string& room) {
  const auto topic = what.message->topic();
  if (rules == nullptr || !what.may_rewrite)
    return protocol::delayed_topic{what.delay_seconds, topic};
  if (what.delay_seconds != 0)
    room = "$delayed/" + std::to_string(what.delay_seconds) + '/';
  const auto from = protocol::decode_origin(what.message->origin());
  auto made =
    actors::rewrite_outside(*rules, node, {from.client_id}, room.append(topic));
  if (!made)
    return made.error();
  room = std::move(*made);
  const auto delayed = protocol::parse_delayed_topic(room);
  return delayed && delayed.value() ? *delayed.value()
                                    : protocol::delayed_topic{0, room};
}

std::string line_of(const rule_step& x, std::string_view rule,
                    std::int64_t wall_ms, actors::trace_payload form,
                    std::size_t payload_max) {
  actors::trace_event line{wall_ms, x.event};
  line.text("rule", rule)
    .some("action", x.action)
    .some("topic", x.topic)
    .some("client", x.client)
    .some("cause", x.cause);
  if (x.records != 0)
    line.number("records", static_cast<std::int64_t>(x.records));
  if (!x.payload.empty() && form != actors::trace_payload::none)
    line.payload({reinterpret_cast<const std::uint8_t*>(x.payload.data()),
                  x.payload.size()},
                 form == actors::trace_payload::hex, payload_max);
  return line.take();
}

} // namespace

node_port::node_port(actors::node& of)
  : node_(of),
    leads_(of.shared().layout.capacity()),
    terms_(leads_.size()),
    fenced_terms_(leads_.size()) {
  for (auto& x : leads_)
    x = !clustered();
  of.shared().splitting->postpone();
  dead_letters_ = std::make_unique<dead_letter_store>(*this, of.shared());
}

node_port::~node_port() = default;

std::vector<shard_port::page> node_port::read(const std::string& holder,
                                              std::span<const place> from,
                                              std::size_t limit,
                                              std::stop_token stop) {
  std::vector<actors::shard_request> reads;
  reads.reserve(from.size());
  for (const auto at : from)
    reads.push_back({at.shard % node_.shared().reactors.size(),
                     [=](actors::routing_reactor& on, shard::client_ref who) {
                       on.outboxes().to_shard(
                         at.shard,
                         shard::fetch_read{holder, who, at.after, limit});
                     }});
  std::vector<page> pages;
  for (auto& answer :
       send_requests(node_.shared(), std::move(reads), {answer_within, stop}))
    if (answer) {
      auto& x = *std::get<actors::fetched_page_ptr>(*answer);
      pages.push_back({x.shard, std::move(x.messages), x.up_to, x.complete});
    }
  return pages;
}

void node_port::advance(const std::string& holder, std::uint16_t shard,
                        std::uint64_t sequence) {
  advance_as({shard, 0}, holder, sequence);
}

void node_port::advance_as(shard::leader_term leader, const std::string& holder,
                           std::uint64_t sequence) {
  shard::advance_command moved{holder, sequence};
  if (leader)
    moved.writer = leader;
  at_shard(node_, leader.shard, [=](reactor& on, const actors::shard_actor&) {
    on.outboxes().to_shard(leader.shard, shard::advance_command{moved});
  });
}

std::vector<std::size_t> node_port::publish(std::span<publication> what,
                                            std::stop_token stop) {
  const auto requests = find_requests(node_.shared(), what);
  const answer_box<bool> bell;
  actors::outside_messages door{node_, [bell] { bell.fill(0, true); }};
  std::vector<std::shared_ptr<actors::outside_batch>> batches(
    node_.shared().reactors.size());
  std::map<const actors::outside_batch*, std::vector<std::size_t>>
    places;                                      // in `what`
  const auto count = requests ? what.size() : 0; // Otherwise all are left.
  const auto rewrites = node_.rewrites();
  auto open = count;
  for (std::size_t i = 0; i < count; ++i) {
    std::string room;
    const auto where =
      destination_of(what[i], rewrites.get(), node_.shared(), room);
    if (!where)
      what[i].unjudged = where.error().message;
    if (!where || !what[i].unjudged.empty()) {
      --open;
      continue;
    }
    auto& to = batches[door.reactor_for(where->topic)];
    if (!to)
      to = std::make_shared<actors::outside_batch>();
    auto parts = what[i].message->parts();
    parts.topic = where->topic;
    node_.shared().stamp(parts, std::chrono::steady_clock::now());
    to->items.push_back({.message = protocol::message::make(parts),
                         .delay_seconds = where->delay_seconds,
                         .is_request = (*requests)[i],
                         .is_validated = what[i].is_validated,
                         .is_reply = what[i].is_reply,
                         .writer = what[i].writer});
    places[to.get()].push_back(i);
  }
  for (std::size_t i = 0; i < batches.size(); ++i)
    if (batches[i])
      door.send(i, batches[i]);

  std::vector<bool> kept(what.size());
  while (open != 0 && bell.wait_one(node_.shared(), {commit_within, stop}))
    for (const auto& [of, i] : door.fetch()) {
      const auto& answer = of->items[i];
      const auto at = places[of.get()][i];
      if (answer.is_judged)
        kept[at] = static_cast<unsigned>(answer.reason) < 0x80
                   || !answer.refusal.empty();
      else
        what[at].unjudged = answer.refusal;
      what[at].lacks_room =
        answer.reason == protocol::reason_code::quota_exceeded;
      what[at].is_superseded =
        answer.reason == protocol::reason_code::session_taken_over;
      --open;
    }
  std::vector<std::size_t> left;
  for (std::size_t i = 0; i < kept.size(); ++i)
    if (!kept[i])
      left.push_back(i);
  return left;
}

base::result<void>
node_port::store_dead_letters(std::span<const dead_letter> letters,
                              const std::stop_token& stop) {
  return dead_letters_->add(letters, stop);
}

base::result<void> node_port::return_to_group(
  const std::string& share_name, const std::string& filter,
  const protocol::message_ptr& message, const std::stop_token& stop) {
  const auto place_of_topic = node_.shared().shard_of_topic(message->topic());
  const auto groups = actors::shard_queries{node_.shared()}.ask(
    place_of_topic, actors::groups_query{{share_name, filter}, 1});
  if (!groups)
    return groups.error();
  if (groups->rows.empty() || groups->rows.front().name.share_name != share_name
      || groups->rows.front().name.filter != filter)
    return base::error{base::error_kind::not_found,
                       "the group $share/" + share_name + '/' + filter
                         + " stores no messages: declare it first"};
  const auto back = proposal_at_shard(
    node_, place_of_topic,
    shard::group_return_command{share_name, filter, message, 0});
  if (!propose_and_wait(node_.shared(), {back}, {answer_within, stop}))
    return base::error{base::error_kind::unavailable,
                       "the cluster has no majority"};
  return {};
}

base::result<void> node_port::fence_before(shard::leader_term leader,
                                           const std::stop_token& stop) {
  if (!leader)
    return {};
  std::vector<actors::shard_proposal> fences;
  fences.reserve(shards());
  for (std::size_t i = 0; i < shards(); ++i)
    fences.push_back(proposal_at_shard(node_, static_cast<std::uint16_t>(i),
                                       shard::term_command{leader}));
  if (!propose_and_wait(node_.shared(), std::move(fences),
                        {answer_within, stop}))
    return base::error{base::error_kind::unavailable, "a shard has no quorum"};
  // After that commit, this node's replica knows of any earlier election.
  const answer_box<bool> is_leader;
  at_shard(node_, leader.shard, [=](reactor&, const actors::shard_actor& home) {
    is_leader.fill(0, home.is_led_here() && home.term() == leader.term);
  });
  if (!is_leader.wait_one(node_.shared(), {answer_within, stop}))
    return base::error{base::error_kind::conflict,
                       "another node has taken the source over"};
  return {};
}

bool node_port::fence_own_shard(shard::leader_term leader,
                                const std::stop_token& stop) {
  if (leader.term <= fenced_terms_[leader.shard])
    return true;
  const auto fence =
    proposal_at_shard(node_, leader.shard, shard::term_command{leader});
  if (!propose_and_wait(node_.shared(), {fence}, {answer_within, stop}))
    return false;
  fenced_terms_[leader.shard] = leader.term;
  return true;
}

bool node_port::is_disk_full() const { return node_.shared().disk_full.load(); }

// More messages arrive while the waiting ones are sent, so a quarter of each
// limit is used.
shard_port::waiting_limits node_port::limits_of_waiting() const {
  const auto& mqtt = node_.options().mqtt;
  const auto* disk = node_.shared().storage;
  waiting_limits limits;
  if (mqtt.stored_age_max.count() != 0)
    limits.age = std::min<seconds>(limits.age, mqtt.stored_age_max / 4);
  if (mqtt.stored_bytes_max != 0)
    limits.bytes = mqtt.stored_bytes_max / 4 / (disk != nullptr ? 1 : shards());
  if (disk == nullptr)
    return limits;
  // The alarm `backlog_large` begins at half of a receiver's share.
  const auto alarm_bytes =
    static_cast<std::uint64_t>(disk->options().shares.of_client / 2
                               * static_cast<double>(disk->quota_bytes()));
  limits.bytes = std::min(
    limits.bytes, std::max(alarm_bytes, std::uint64_t{1} << 20) / 4 / shards());
  if (disk->quota_space() != storage::space_level::enough
      || !node_.shared().tenants.storage().nearly_full_tenants().empty())
    limits.age = std::min(limits.age, seconds{10});
  return limits;
}

bool node_port::is_newest(const std::string& rule, std::uint64_t revision,
                          std::stop_token stop) {
  using board = actors::record_board;
  if (clustered()) {
    // Erases nothing; when it is applied here, so is all that came before it.
    const answer_box<bool> is_done;
    records().put(std::string{record_prefix}, std::nullopt,
                  shard::put_record_command::any, [is_done](board::answer x) {
                    is_done.fill(0, x.what == board::outcome::done);
                  });
    if (!is_done.wait_one(node_.shared(), {board::patience, stop}))
      return false;
  }
  const auto record = records().find(definition{subject::rule, rule}.key());
  return record && record->revision == revision;
}

protocol::time_point node_port::now() const {
  return node_.shared().message_time(std::chrono::steady_clock::now());
}

protocol::time_point node_port::now_for(const protocol::message& of) const {
  return node_.shared().downtime.for_expiry(of, now());
}

std::int64_t node_port::received_ms(const protocol::message& of) const {
  return actors::shard_ms(node_.shared(), of.received_at());
}

protocol::origin node_port::new_origin() const {
  return actors::new_origin(node_.shared(), std::chrono::steady_clock::now());
}

std::string node_port::device_group_path(std::string_view id) const {
  return node_.shared().devices->catalog.path_of(id);
}

std::string node_port::size_refusal(const protocol::message& message) const {
  const auto size = message.payload().size() + message.properties().size();
  if (size <= base::cluster_packet_max || !clustered())
    return {};
  return "the message has " + std::to_string(size)
         + " bytes, but a cluster carries at most "
         + std::to_string(base::cluster_packet_max);
}

bool node_port::is_of_full_tenant(std::string_view topic) const {
  return !node_.shared().disk_full.load()
         && node_.shared().tenants.storage().is_full_in(
           node_.shared().shard_of_topic(topic), shard::tenant_level(topic));
}

const protocol::topic_keys& node_port::topic_keys() const {
  return node_.shared().layout.map().keys;
}

std::size_t node_port::shards() const { return node_.shared().shard_count(); }

std::size_t node_port::coming_shards() const {
  if (shards() != 1 && !node_.shared().layout.is_splitting())
    return 0;
  const auto stored = node_.shared().records.find(shard::split_record::key);
  const auto split =
    stored ? shard::split_record::parse(stored->value) : std::nullopt;
  return split ? split->shards : 0;
}

void node_port::allow_split() {
  if (!std::exchange(allows_split_, true))
    node_.shared().splitting->allow();
}

std::optional<std::uint64_t> node_port::split_sequence() const {
  const auto stored = node_.shared().records.find(shard::split_record::key);
  const auto split =
    stored ? shard::split_record::parse(stored->value) : std::nullopt;
  return split ? std::optional{split->sequence} : std::nullopt;
}

base::cluster_history node_port::data_history() const {
  return node_.options().history;
}

bool node_port::is_standby() const {
  return node_.shared().drain.standby_idle.load();
}

base::result<void> node_port::require(const base::feature& needed) const {
  return actors::require_feature(node_.shared(), needed);
}

std::string_view node_port::node_name() const { return node_.options().name; }

void node_port::log(bool warning, std::string_view cause,
                    std::string_view text) {
  using actors::log_level;
  node_.shared().log(
    {warning ? log_level::warning : log_level::info, cause, text});
}

rule_trace node_port::trace_of(const std::string& rule) {
  const auto which =
    node_.tracer().watched(protocol::hash64(shard::sink_holder(rule, {})));
  if (which == 0)
    return {};
  const answer_box<std::optional<actors::trace_set>> asked;
  at_shard(node_, 0, [asked](reactor& on, const actors::shard_actor&) {
    asked.fill(0, on.traces());
  });
  auto found = asked.wait_one(node_.shared(), {answer_within});
  if (!found)
    return {};
  return [this, rule, which, all = std::move(*found)](const rule_step& x) {
    all.for_each_form(which, [&](auto some, auto form, auto limit) {
      node_.tracer().write(some, line_of(x, rule, wall_ms(), form, limit));
    });
  };
}

bool node_port::clustered() const { return node_.shared().clustered(); }

std::int64_t node_port::wall_ms() const {
  return node_.options().world.wall_ms();
}

std::int64_t node_port::shard_ms() const {
  return actors::shard_ms(node_.shared(), now());
}

actors::record_board& node_port::records() { return node_.shared().records; }

actors::alarm_board& node_port::alarms() { return node_.alarms(); }

std::vector<std::uint16_t> node_port::look_for_leaders() {
  std::vector<std::uint16_t> changed;
  if (!clustered())
    return changed;
  const answer_box<std::optional<shard::leader_term>> all{shards()};
  for (std::size_t i = 0; i < shards(); ++i)
    at_shard(node_, static_cast<std::uint16_t>(i),
             [all, i](reactor&, const actors::shard_actor& its) {
               all.fill(i, shard::leader_term{
                             its.number(), its.is_led_here() ? its.term() : 0});
             });
  for (const auto& answer : all.wait(node_.shared(), {answer_within})) {
    if (!answer)
      continue;
    const auto [shard, term] = *answer;
    const bool here = term != 0;
    const bool is_new_term = here && terms_[shard].exchange(term) != term;
    if (leads_[shard].exchange(here) != here || is_new_term)
      changed.push_back(shard);
  }
  return changed;
}

void node_port::set_taps(const std::shared_ptr<const actors::rule_taps>& to) {
  const auto& all = node_.shared().reactors;
  const answer_box<bool> done{all.size()};
  for (const auto& x : all)
    x->post([&on = *x, to, done] {
      on.set_rules(to);
      on.outboxes().send(); // what has no origin comes before any new hold
      done.fill(on.index(), true);
    });
  done.wait(node_.shared(), {answer_within});
}

std::vector<actors::record_board::answer>
node_port::put_records(std::vector<shard::put_record_command> writes,
                       const std::stop_token& stop) {
  using board = actors::record_board;
  const answer_box<board::answer> pending{writes.size()};
  for (std::size_t i = 0; i < writes.size(); ++i)
    records().put(
      std::move(writes[i].key), std::move(writes[i].value), writes[i].expected,
      [pending, i](board::answer x) { pending.fill(i, x); },
      std::move(writes[i].holds));
  return pending.wait(node_.shared(), {board::patience + seconds{1}, stop});
}

bool node_port::await_holds(const std::stop_token& stop) {
  return base::comes_true(holds_within, stop, [this] {
    const auto status = actors::shard_queries{node_.shared()}.ask(
      shard::shared_records::shard, actors::status_query{});
    return status && !status->forwards_sink_holds;
  });
}

std::map<std::uint16_t, std::uint64_t> node_port::last_sequences() {
  const auto all =
    actors::shard_queries{node_.shared()}.ask_all(actors::status_query{});
  std::map<std::uint16_t, std::uint64_t> sequences;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (all[i])
      sequences.emplace(static_cast<std::uint16_t>(i), all[i]->last_sequence);
  return sequences;
}

} // namespace troupe::rules::sinks
