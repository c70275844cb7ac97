#include "actors/clients/session/subscription_handler.hpp"

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/client_view.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/groups/member_choice.hpp"
#include "actors/clients/session/stream_subscription.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/streams/stream_cursor.hpp"
#include "actors/tenants/group_names.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::qos;
using protocol::reason_code;
using protocol::subscription_filter;

namespace {

/// Tells the shards whether a stored group has members now.
/// @param begins_grace  the shards have to store the group from now on.
void report_on_single_node(client_reactor& on, const shared_group& group,
                           bool begins_grace) {
  if (!begins_grace && !group.is_stored())
    return;
  group.is_kept = begins_grace;
  const auto report = [&](bool joins, std::uint32_t seconds) {
    const shard::group_member_command command{
      .share_name = group.share_name,
      .filter = std::string{group.filter->text()},
      .joins = joins,
      .grace_s = seconds};
    on.for_each_group_shard(command.filter, [&](std::uint16_t shard) {
      on.outboxes().to_shard(shard, shard::group_member_command{command});
    });
  };
  const auto grace_s = on.mqtt().group_grace_s;
  const bool has_members = !group.members.load()->empty();
  if (begins_grace || !has_members)
    report(false, begins_grace ? grace_s : 0);
  if (has_members)
    report(true, grace_s);
}

/// Owns the texts of a subscription that `mount` has changed.
class subscription_mount {
public:
  /// Adds the client's mountpoint to the filter, and its tenant to the group.
  /// @returns false if either becomes too long to be stored.
  bool mount(subscription_filter& what, const client_link& client) {
    const auto tenant = client.tenant_name();
    what.filter = client.mount().add(what.filter, filter_);
    if (!tenant.empty() && !what.share_name.empty()) {
      share_name_ = tenant_group_prefix(tenant).append(what.share_name);
      what.share_name = share_name_;
    }
    return what.filter.size() <= mounted_topic_max
           && what.share_name.size() <= mounted_topic_max;
  }

private:
  std::string filter_;
  std::string share_name_;
};

/// Whether the client's listener offers such a filter.
reason_code check_filter(const subscription_filter& what,
                         const mqtt_options& limits) {
  if (protocol::level_count(what.filter) > limits.max_topic_levels)
    return reason_code::topic_filter_invalid;
  if (!limits.wildcard_subscription && protocol::has_wildcard(what.filter))
    return reason_code::wildcard_subscriptions_not_supported;
  if (what.what == subscription_filter::kind::shared
      && !limits.shared_subscription)
    return reason_code::shared_subscriptions_not_supported;
  if (what.what == subscription_filter::kind::exclusive
      && !limits.exclusive_subscription)
    return reason_code::topic_filter_invalid;
  return reason_code::success;
}

/// Owns the filter that a rewrite rule has made.
struct subscription_rewrite {
  std::string room{};
  std::string_view sent{}; ///< empty: no rule has changed the filter

  /// Gives an allowed subscription its new filter.
  reason_code apply(const client_link& client, std::string_view& text) {
    auto made = rewrite_filter(client, text);
    if (!made) {
      log_client(client.here(), client.identity(), log_level::warning,
                 "rewrite.refused", made.error().message, text);
      return reason_code::topic_filter_invalid;
    }
    if (!made->empty()) {
      sent = protocol::parse_subscription_filter(text).value().filter;
      text = room = std::move(*made);
    }
    return reason_code::success;
  }
};

std::optional<subscription_starts::terms>
former_terms(const subscriptions::replaced& before) noexcept {
  if (!before.existed)
    return std::nullopt;
  return subscription_starts::terms{before.options, before.identifier};
}

/// The bytes of the first of some validated filters, without its options.
std::size_t first_filter_bytes(protocol::bytes_view filters) noexcept {
  return 2 + (std::size_t{filters[0]} << 8U | filters[1]);
}

/// @param filters  those without an answer, which end the packet.
subscription_requests::remainder
remainder_of(protocol::bytes_view filters,
             protocol::user_properties_view properties,
             std::uint32_t subscription_identifier) noexcept {
  const auto from_end = properties.empty()
                          ? 0
                          : filters.data() + filters.size() - properties.data();
  return {filters.size(), static_cast<std::size_t>(from_end), properties.size(),
          subscription_identifier};
}

} // namespace

bool subscription_handler::answer_filter(pending_request& request,
                                         reason_code answer,
                                         std::size_t first) {
  // A long packet also advances when others have used up the slice.
  const auto part_min =
    std::min<std::size_t>(request.reasons.capacity() / 32, 64);
  auto& all = request.reasons;
  all.push_back(answer);
  auto& slice = here().slice();
  slice.did(4);
  return !slice.over() || all.size() - first < part_min;
}

reason_code subscription_handler::resume_request(const protocol::frame& in) {
  assert(requests_.has_open());
  const auto& request = requests_.current();
  const auto& rest = request.rest;
  assert(std::max(rest.filter_bytes, rest.properties_from_end)
         <= in.body.size());
  const auto filters = in.body.last(rest.filter_bytes);
  const auto properties =
    in.body.last(rest.properties_from_end).first(rest.properties_bytes);
  if (in.type() == protocol::packet_type::unsubscribe)
    return on_unsubscribe({request.packet_identifier, properties, filters, 0,
                           request.is_from_client});
  return on_subscribe({request.packet_identifier, rest.subscription_identifier,
                       properties, filters, 0, request.is_from_client});
}

bool subscription_handler::has_subscription(const subscription_filter& what) {
  if (what.what == subscription_filter::kind::shared)
    return table().contains(here(), what);
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  const auto* found = table().find(here(), what.filter);
  return (found != nullptr && found->exclusive == exclusive)
         || (!exclusive && streams_.find(what.filter) != nullptr);
}

bool subscription_handler::has_room_for(const subscription_filter& what) {
  // A consumer repeats its SUBSCRIBE when it returns to drain its backlog.
  if (is_durable() && here().shared().disk_full.load(std::memory_order_relaxed)
      && !has_subscription(what))
    return false;
  const auto most = client().limits().max_subscriptions;
  return most == 0 || table().size() + streams_.size() < most
         || table().contains(here(), what) // [MQTT-3.8.4-3]
         || streams_.find(what.filter) != nullptr;
}

void subscription_handler::prepare_route(std::string_view filter) {
  prepared_routes_.emplace_back(filter);
  here().add_route(filter);
}

void subscription_handler::release_routes(std::vector<std::string>& filters) {
  for (const auto& filter : std::exchange(filters, {}))
    here().remove_route(filter);
}

void subscription_handler::move_routes() {
  const auto move_all = [this](const std::vector<std::string>& filters) {
    for (const auto& filter : filters)
      here().move_route(filter);
  };
  move_all(prepared_routes_);
  requests_.for_each([&](const pending_request& x) { move_all(x.routes); });
}

void subscription_handler::close() {
  release_routes(prepared_routes_);
  requests_.for_each([this](pending_request& x) { release_routes(x.routes); });
}

reason_code
subscription_handler::on_subscribe(const protocol::subscribe_packet& in) {
  // [MQTT-3.8.3-4]: an operator's request has not passed the decoder.
  bool no_local_shared = false;
  if (!in.is_from_client)
    protocol::for_each_subscription(
      in, [&](const protocol::subscription_request& x) {
        no_local_shared |=
          x.options.no_local && x.filter.starts_with("$share/");
      });
  if (no_local_shared)
    return reason_code::protocol_error;
  auto& request = requests_.open(owner_.new_token(), true, in.packet_identifier,
                                 in.filter_count);
  request.is_from_client = in.is_from_client;
  // An operator's request prepares nothing.
  if (in.is_from_client && request.routes.empty())
    request.routes.swap(prepared_routes_);
  const auto first = request.reasons.size();
  auto rest = in.filters;
  bool goes_on = true;
  auto failure = reason_code::success;
  while (goes_on && !rest.empty()) {
    const protocol::subscribe_packet next{
      .filters = rest.first(first_filter_bytes(rest) + 1)};
    protocol::for_each_subscription(next, [&](
                                            protocol::subscription_request x) {
      const auto allowed = client().may_subscribe(x);
      if (auth::is_failure(allowed))
        failure = login::authorization_failed(allowed).reason;
      if (allowed == auth::decision::later || auth::is_failure(allowed)) {
        goes_on = false;
        return;
      }
      const auto size_before = table().size();
      subscription_rewrite rewrite;
      auto answer = allowed == auth::decision::allow
                      ? reason_code::success
                      : reason_code::not_authorized;
      if (answer == reason_code::success)
        answer = rewrite.apply(client(), x.filter);
      if (answer == reason_code::success)
        answer = subscribe_one(x, rewrite.sent, in, request);
      const bool granted = static_cast<unsigned>(answer) < 0x80;
      count(granted ? here().numbers().client_subscribe
                    : here().numbers().subscribe_error);
      client_events::subscribe_answered(
        client(), x, answer, table().size() != size_before, in.user_properties);
      rest = rest.subspan(next.filters.size());
      goes_on = answer_filter(request, answer, first);
    });
  }
  request.rest =
    remainder_of(rest, in.user_properties, in.subscription_identifier);
  if (failure != reason_code::success)
    return failure;
  if (rest.empty())
    part_of_request_done(requests_.close());
  return reason_code::success;
}

reason_code
subscription_handler::subscribe_one(const protocol::subscription_request& in,
                                    std::string_view sent,
                                    const protocol::subscribe_packet& packet,
                                    pending_request& request, bool needs_room) {
  const auto identifier = packet.subscription_identifier;
  const auto& limits = client().limits();
  const auto parsed = protocol::parse_subscription_filter(in.filter);
  if (!parsed)
    return parsed.error();
  auto what = parsed.value();
  if (const auto refusal = check_filter(what, limits);
      refusal != reason_code::success)
    return refusal;
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  subscription_mount room;
  if (!room.mount(what, client()))
    return reason_code::topic_filter_invalid;
  if (const auto as_sent = parsed.value().filter;
      client().mount().may_omit(as_sent)
      && client().names_visible_device(as_sent))
    what.filter = as_sent;
  if (needs_room && !has_room_for(what))
    return reason_code::quota_exceeded;
  auto options = in.options;
  options.maximum_qos =
    std::min(options.maximum_qos, static_cast<qos>(limits.max_qos_allowed));
  if (parsed.value().filter.starts_with(stream_filters)) {
    if (what.what != subscription_filter::kind::plain
        || is_inside(client().scope()))
      return reason_code::topic_filter_invalid;
    return subscribe_stream(
      in.filter, {{}, std::string{what.filter}, options, identifier, false},
      packet.user_properties, request);
  }
  // Last: what is refused for another reason must not keep the filter.
  const bool clustered = here().shared().clustered();
  if (exclusive && !clustered
      && !here().shared().exclusive.hold(
        what.filter, protocol::hash64(owner_.view().client_id)))
    return reason_code::quota_exceeded;
  if (owner_.view().is_bridge) { // as Mosquitto: it could not ask for it
    options.no_local = what.what != subscription_filter::kind::shared;
    options.retain_as_published = true;
  }
  options.keeps_qos0 = limits.offline_qos0 && is_durable()
                       && what.what != subscription_filter::kind::shared
                       && !what.filter.starts_with(devices::things_prefix);
  if (what.what == subscription_filter::kind::shared)
    subscribe_group(what, sent, pack(options), identifier, request);
  else if (exclusive && clustered) {
    requests_.add_claim(request, what.filter, options, identifier, sent);
    ask_for_exclusive(what.filter, true, request.token);
  } else
    subscribe_plain(what, sent, options, identifier, request);
  return static_cast<reason_code>(options.maximum_qos);
}

void subscription_handler::ask_for_exclusive(std::string_view filter,
                                             bool takes, std::uint32_t token) {
  const auto owner = owner_.view();
  here().outboxes().to_shard(
    here().shard_of(owner.client_id),
    shard::exclusive_command{owner.client_id, owner.epoch, std::string{filter},
                             takes, takes ? owner.self : client_ref{}, token});
}

void subscription_handler::give_exclusive_back(std::string_view filter) {
  if (here().shared().clustered())
    ask_for_exclusive(filter, false, 0);
  else
    here().shared().exclusive.release(
      filter, protocol::hash64(owner_.view().client_id));
}

/// Only now it enters the index: nobody gets what another one has for itself.
void subscription_handler::handle(const exclusive_decided& x) {
  const auto asked = requests_.take_claim(x.token, x.filter);
  auto* request = requests_.find(x.token);
  if (!asked || request == nullptr)
    return;
  if (asked->withdrawn) {
    // It was given back at once, before anything that was asked for since.
  } else if (x.has_it) {
    subscription_filter what;
    what.what = subscription_filter::kind::exclusive;
    what.filter = asked->filter;
    subscribe_plain(what, asked->sent, asked->options, asked->identifier,
                    *request);
  } else {
    request->reasons.at(asked->answer) = reason_code::quota_exceeded;
    if (!requests_.has_claim(asked->filter)) // a later claim may still succeed
      give_exclusive_back(asked->filter);
  }
  part_of_request_done(x.token);
}

qos subscription_handler::granted_for(std::string_view text) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return qos::at_most_once;
  subscription_mount room;
  auto what = parsed.value();
  room.mount(what, client());
  return table().granted_qos(here(), what);
}

void subscription_handler::subscribe_plain(
  const subscription_filter& parsed, std::string_view sent,
  const protocol::subscription_options& options, std::uint32_t identifier,
  pending_request& request) {
  const auto packed = pack(options);
  const bool exclusive = parsed.what == subscription_filter::kind::exclusive;
  auto* const receiver = here().clients().session_of(owner_.view().self);
  assert(receiver != nullptr);
  const auto before = table().subscribe(here(), *receiver, parsed.filter,
                                        packed, identifier, exclusive);
  const bool fresh = !before.existed;
  const bool has_new_sent = note_sent(parsed, sent, before.existed);
  if (before.exclusive && !exclusive)
    give_exclusive_back(parsed.filter);
  using protocol::retain_handling;
  const bool wants_retained =
    options.handling == retain_handling::send_on_subscribe
    || (options.handling == retain_handling::send_on_new_subscription && fresh);
  auto* const scan =
    wants_retained
      ? owner_.begin_retained(parsed.filter, packed, identifier, request)
      : nullptr;
  const auto scan_token = scan != nullptr ? scan->token : 0;
  // An earlier request may still be storing the same. So may a device's shard,
  // which the session's shard does not hear from.
  const bool is_stored = before.is_same && !has_new_sent && !doubts_holds_
                         && requests_.size() == 1
                         && !parsed.filter.starts_with('$');
  if (is_durable() && !is_stored) {
    const auto& added = *table().find(here(), parsed.filter);
    const auto waiting = request.waiting;
    if (const auto token = keep_plain(added, before.held, request);
        token != request.token) {
      if (!starts_)
        starts_ = std::make_unique<subscription_starts>();
      // The session's shard answers, and each shard that gets a cursor.
      const auto awaited = request.waiting - waiting;
      starts_->add(token, {.node = added.node,
                           .request = request.token,
                           .awaited = awaited,
                           .has_one_shard = awaited <= 2,
                           .former = former_terms(before)});
    }
  }
  auto* const start =
    starts_ ? starts_->find(*table().find(here(), parsed.filter)->node)
            : nullptr;
  if (start != nullptr && wants_retained) {
    start->wants_retained = client().limits().retains();
    start->scan = scan_token;
  } else if (auto* const its = retained_.find(scan_token)) {
    its->has_cursors = is_durable() && before.held && !doubts_holds_;
  }
}

std::uint32_t subscription_handler::keep_plain(const subscriptions::plain& x,
                                               bool held_before,
                                               pending_request& request) {
  subscription_filter what;
  what.filter = x.node->text();
  return owner_.keep_subscription(
    {{},
     std::string{what.filter},
     unpack(x.options),
     x.node->list(here().index()).at(x.slot).identifier,
     x.exclusive,
     false,
     {},
     table().sent_for(here(), what)},
    true, held_before, request);
}

void subscription_handler::update_scan(subscription_starts::start& x,
                                       shard_position cursor) {
  const auto filter = x.node->text();
  const auto number = shard::only_shard_of(filter, here().dials().shards,
                                           here().dials().topic_keys)
                        .value_or(cursor.shard);
  auto* scan = retained_.find(x.scan);
  if (here().retained_counts()[number].load() > 0
      && (scan == nullptr || !scan->has_to_read(number))) {
    auto& request = *requests_.find(x.request);
    const auto& held = *table().find(here(), filter);
    if (scan != nullptr)
      retained_reader::extend(*scan, number);
    else
      scan = &retained_.begin_in(
        owner_.new_token(), number, filter, held.options,
        x.node->list(here().index()).at(held.slot).identifier);
    x.scan = scan->token;
    // Each request that waits for the scan starts it, so only one may.
    requests_.for_each(
      [&](pending_request& y) { std::erase(y.reads, x.scan); });
    owner_.await_retained(*scan, request);
    if (has_backlog_for(held.options)) // The record must have it at SUBACK.
      keep_plain(held, true, request);
  }
  if (scan == nullptr)
    return;
  if (x.has_one_shard) // Its confirmation may come from a device's shard.
    scan->cuts.clear();
  scan->set_cut({cursor.shard, cursor.sequence + 1});
  scan->has_cursors = true;
}

void subscription_handler::cursor_confirmed(std::uint32_t token,
                                            shard_position cursor) {
  if (auto* const start = starts_ ? starts_->find(token) : nullptr) {
    start->confirmed.push_back(cursor.shard);
    if (start->node != nullptr && start->wants_retained)
      update_scan(*start, cursor);
  }
  part_of_request_done(token);
}

void subscription_handler::subscribe_group(const subscription_filter& parsed,
                                           std::string_view sent,
                                           packed_options options,
                                           std::uint32_t identifier,
                                           pending_request& request) {
  const auto joined = table().join(here(), parsed.share_name, parsed.filter,
                                   {owner_.view().self, options, identifier});
  const auto& group = *joined.group;
  note_sent(parsed, sent, joined.before.existed);
  if (!joined.before.existed)
    tell_shards_of(here(), owner_.view().self, group, true, &request);
  if (is_durable())
    owner_.keep_subscription({std::string{parsed.share_name},
                              std::string{parsed.filter},
                              unpack(options),
                              identifier,
                              false,
                              false,
                              {},
                              table().sent_for(here(), parsed)},
                             true, joined.before.held, request);
  if (group.durable_members.load() != 0 && !here().shared().clustered())
    here().for_each_group_shard(parsed.filter, [&](std::uint16_t shard) {
      here().outboxes().to_shard(
        shard, shard::group_online_command{std::string{parsed.share_name},
                                           std::string{parsed.filter}});
    });
}

void tell_shards_of(client_reactor& on, client_ref member,
                    const shared_group& group, bool joins,
                    subscription_requests::request* waits, bool is_ejected) {
  const auto grace_s = joins || is_ejected ? on.mqtt().group_grace_s : 0;
  if (!on.shared().clustered()) {
    // A group's queue has to learn who has left.
    if (!joins && group.durable_members.load() != 0)
      on.for_each_group_shard(group.filter->text(), [&](std::uint16_t shard) {
        on.outboxes().to_shard(
          shard, shard::group_online_command{
                   group.share_name, std::string{group.filter->text()}, true});
      });
    return report_on_single_node(on, group, is_ejected && grace_s != 0);
  }
  shard::group_member_command command;
  command.share_name = group.share_name;
  command.filter = group.filter->text();
  command.life = member.life;
  command.connection = shard::connection_number(member);
  command.joins = joins;
  command.grace_s = grace_s;
  command.choice = choice_of(on.mqtt().shared_subscription_strategy);
  if (waits != nullptr) {
    command.who = member;
    command.token = waits->token;
  }
  on.for_each_group_shard(command.filter, [&](std::uint16_t shard) {
    if (waits != nullptr)
      ++waits->waiting;
    on.outboxes().to_shard(shard, shard::group_member_command{command});
  });
}

void subscription_handler::part_of_request_done(std::uint32_t token) {
  if (starts_) {
    token = starts_->note_answer(token);
    if (starts_->empty())
      starts_.reset();
  }
  if (auto complete = requests_.complete_part(token))
    finish(*complete);
}

void subscription_handler::finish(pending_request& request) {
  release_routes(request.routes);
  if (request.then) {
    client().publications_committed();
    request.then();
  }
  if ((request.forgets
       && !owner_.awaits_shards(protocol::packet_type::subscribe))
      || (request.is_from_client
          && !owner_.awaits_shards(protocol::packet_type::publish)))
    client().publications_committed();
  if (request.forgets)
    owner_.pump();
  if (!request.subscribe && !request.is_from_client)
    return; // nobody asked for it
  if (!request.subscribe) {
    client().send_unsuback(request.packet_identifier, request.reasons);
    return;
  }
  if (client().version() != protocol_version::mqtt_5_0)
    for (auto& x : request.reasons)
      if (static_cast<unsigned>(x) >= 0x80)
        // MQTT 3.1 knows no failure: granted, and nothing is delivered.
        x = client().version() == protocol_version::mqtt_3_1
              ? reason_code::granted_qos_0
              : reason_code::unspecified_error;
  if (request.is_from_client) // else an operator asked for it
    client().send_suback(request.packet_identifier, request.reasons);
  streams_.begin(request.token);
  for (const auto token : request.reads)
    if (auto* scan = retained_.find(token))
      owner_.read_retained(*scan);
}

// ---- automatic subscriptions -----------------------------------------------

std::set<std::uint16_t> subscription_handler::begin_automatic(
  const std::vector<protocol::auto_subscription>& wanted,
  std::function<void()> then) {
  pending_request request;
  request.token = owner_.new_token();
  request.subscribe = request.is_automatic = true;
  request.waiting = 1; // `apply_automatic`
  request.then = std::move(then);
  std::set<std::uint16_t> feeds;
  std::string room;
  for (const auto& one : wanted) {
    std::string rewritten;
    const auto filter = client().mount().add(
      rewritten_filter(client(), one.filter, rewritten), room);
    if (!here().shared().clustered() || filter.size() > mounted_topic_max)
      continue;
    if (one.share_prefix.empty() || one.share_prefix == "$exclusive/")
      here().add_route(request.routes.emplace_back(filter));
    here().for_each_feed_of(filter,
                            [&](std::uint16_t shard) { feeds.insert(shard); });
  }
  requests_.add(std::move(request));
  return feeds;
}

void subscription_handler::apply_automatic(
  const std::vector<protocol::auto_subscription>& wanted) {
  auto& request = requests_.automatic();
  for (const auto& one : wanted) {
    const auto whole = one.share_prefix + one.filter;
    std::string_view text = whole;
    subscription_rewrite rewrite;
    if (rewrite.apply(client(), text) != reason_code::success)
      continue;
    if (auto what = protocol::parse_subscription_filter(text);
        one.is_repeated && what) {
      subscription_mount room;
      room.mount(what.value(), client());
      if (is_result_of(what.value(), one.filter))
        continue;
    }
    const auto size_before = table().size();
    // A lower QoS could delete the backlog of a resumed subscription.
    auto options = one.options;
    options.maximum_qos = std::max(options.maximum_qos, granted_for(text));
    // A repeated one needs no room, because it replaces the former one.
    const auto answer = subscribe_one(
      {text, options}, rewrite.sent,
      {.subscription_identifier = one.identifier}, request, !one.is_repeated);
    request.reasons.push_back(answer);
    client_events::subscribe_answered(client(), {text, one.options}, answer,
                                      table().size() != size_before, {});
    if (static_cast<unsigned>(answer) >= 0x80) {
      count(here().numbers().subscribe_error);
      here().log(
        {.level = log_level::warning,
         .cause = "subscribe.automatic",
         .text = answer == reason_code::quota_exceeded
                   ? "an automatic subscription is refused, because the disk "
                     "is full or the client has max_subscriptions"
                   : "an automatic subscription is refused, because the "
                     "listener does not allow such a filter",
         .client = owner_.view().client_id,
         .topic = text});
      continue;
    }
    count(here().numbers().client_subscribe);
  }
  part_of_request_done(request.token);
}

void subscription_handler::end_automatic() {
  if (const auto then = std::exchange(requests_.automatic().then, nullptr))
    then();
}

// ---- UNSUBSCRIBE -----------------------------------------------------------

reason_code
subscription_handler::on_unsubscribe(const protocol::unsubscribe_packet& in) {
  const bool follows_uncommitted = is_durable() && !requests_.empty();
  auto& request = requests_.open(owner_.new_token(), false,
                                 in.packet_identifier, in.filter_count);
  request.is_from_client = in.is_from_client;
  const auto first = request.reasons.size();
  auto rest = in.filters;
  bool goes_on = true;
  // An earlier UNSUBSCRIBE may have removed the filter only in memory so far.
  const auto await_commit = [&](std::string_view text) {
    auto what = protocol::parse_subscription_filter(text).value();
    subscription_mount room;
    if (!room.mount(what, client()))
      return; // No such subscription can have existed.
    if (what.what == subscription_filter::kind::shared
        || (table().find(here(), what.filter) == nullptr
            && streams_.find(what.filter) == nullptr))
      owner_.keep_subscription(
        {std::string{what.share_name}, std::string{what.filter}, {}, 0, false},
        false, false, request);
  };
  while (goes_on && !rest.empty()) {
    const protocol::unsubscribe_packet next{
      .filters = rest.first(first_filter_bytes(rest))};
    rest = rest.subspan(next.filters.size());
    protocol::for_each_filter(next, [&](std::string_view filter) {
      client_events::unsubscribe_requested(client(), filter);
      const auto as_sent = filter;
      std::string room;
      if (in.is_from_client)
        filter = rewritten_filter(client(), as_sent, room);
      const auto had = granted_for(filter);
      auto answer = unsubscribe_one(filter, request);
      if (in.is_from_client && (filter != as_sent || table().has_rewritten())
          && remove_former(as_sent, request)
          && answer != reason_code::success) {
        filter = as_sent;
        answer = reason_code::success;
      }
      if (follows_uncommitted && answer == reason_code::no_subscription_existed)
        await_commit(filter);
      if (answer == reason_code::success)
        client_events::unsubscribed(client(), filter, had, in.user_properties);
      goes_on = answer_filter(request, answer, first);
    });
  }
  request.rest = remainder_of(rest, in.user_properties, 0);
  if (rest.empty())
    part_of_request_done(requests_.close());
  return reason_code::success;
}

reason_code subscription_handler::unsubscribe_one(std::string_view text,
                                                  pending_request& request) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return parsed.error();
  auto what = parsed.value();
  subscription_mount room;
  room.mount(what, client());
  count(here().numbers().client_unsubscribe);
  const auto answer = remove(what, request);
  what.filter = parsed.value().filter;
  return client().mount().may_omit(what.filter)
             && remove(what, request) == reason_code::success
           ? reason_code::success
           : answer;
}

bool subscription_handler::remove_former(std::string_view text,
                                         pending_request& request) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return false;
  const auto sent = parsed.value().filter;
  auto what = parsed.value();
  subscription_mount room;
  room.mount(what, client());
  bool has_removed = false;
  const auto remove_at = [&](std::string_view filter) {
    what.filter = filter;
    if (is_result_of(what, sent)
        && remove(what, request) == reason_code::success)
      has_removed = true;
  };
  remove_at(what.filter);
  if (table().has_rewritten()) {
    here().slice().did(table().size() / 16);
    for (const auto& one : table().describe(here(), sent))
      remove_at(one.filter);
  }
  return has_removed;
}

void subscription_handler::revoke(std::span<const subscription_info> dropped) {
  pending_request request;
  request.token = owner_.new_token();
  for (const auto& x : dropped) {
    using kind = subscription_filter::kind;
    subscription_filter what;
    what.share_name = x.share_name;
    what.filter = x.filter;
    what.what = x.share_name.empty() ? kind::plain : kind::shared;
    if (remove(what, request) != reason_code::success) {
      what.what = kind::exclusive;
      remove(what, request);
    }
    here().log(
      {.level = log_level::warning,
       .cause = "subscription.removed",
       .text =
         "the subscription was removed because the ACL no longer allows it",
       .client = owner_.view().client_id,
       .topic = x.filter});
  }
  if (request.waiting != 0)
    requests_.add(std::move(request));
}

reason_code subscription_handler::remove(const subscription_filter& what,
                                         pending_request& request) {
  if (what.what == subscription_filter::kind::shared) {
    const auto* x =
      table().leave(here(), what.share_name, what.filter, owner_.view().self);
    if (x == nullptr)
      return reason_code::no_subscription_existed;
    tell_shards_of(here(), owner_.view().self, *x->group, false, nullptr);
    if (is_durable())
      owner_.keep_subscription({x->group->share_name, std::string{what.filter},
                                unpack(x->options), 0, false},
                               false, (x->options & 3U) != 0, request);
    return reason_code::success;
  }
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  if (!exclusive && remove_stream(what.filter, request))
    return reason_code::success;
  const bool withdrawn = exclusive && requests_.withdraw_claims(what.filter);
  if (withdrawn)
    give_exclusive_back(what.filter);
  auto* x = table().find(here(), what.filter);
  if (x == nullptr || x->exclusive != exclusive)
    return withdrawn ? reason_code::success
                     : reason_code::no_subscription_existed;
  if (is_durable())
    owner_.keep_subscription(
      {{}, std::string{what.filter}, unpack(x->options), 0, x->exclusive},
      false, has_backlog_for(x->options), request);
  if (x->exclusive)
    give_exclusive_back(what.filter);
  if (retained_.scan_count() != 0) {
    here().slice().did(retained_.scan_count());
    retained_.cancel(what.filter);
    owner_.retained_came();
  }
  if (starts_)
    starts_->remove(*x->node);
  table().unsubscribe(here(), *x);
  return reason_code::success;
}

// ---- streams ---------------------------------------------------------------

reason_code subscription_handler::subscribe_stream(
  std::string_view as_sent, shard::subscription_record granted,
  protocol::user_properties_view properties, pending_request& request) {
  const auto found =
    streams_.admit(owner_.view(), as_sent, std::move(granted), properties);
  if (found.continued != nullptr && is_durable()) {
    owner_.checkpoint(); // The cursor must not precede the messages in flight.
    owner_.keep_subscription(found.continued->take_record(), true, false,
                             request);
  } else if (found.created) {
    // It may also replace a plain subscription from before there were streams.
    subscription_filter replaced;
    replaced.filter = found.created->granted().filter;
    remove(replaced, request);
    ++request.waiting;
    streams_.add(found.created);
    found.created->open(request.token, request.reasons.size());
  }
  return found.answer;
}

void subscription_handler::stream_opened(stream_subscription& reader,
                                         std::uint32_t token, std::size_t place,
                                         protocol::reason_code why) {
  auto* const request = requests_.find(token);
  if (request == nullptr)
    return;
  // A later packet may have removed or replaced the subscription.
  const bool is_current = streams_.find(reader.granted().filter) == &reader;
  if (is_current && why != protocol::reason_code::success) {
    request->reasons.at(place) = why;
    remove_stream(reader.granted().filter, *request);
  } else if (is_current && is_durable()) {
    owner_.keep_subscription(reader.take_record(), true, false, *request);
  }
  part_of_request_done(token);
}

void subscription_handler::stream_deleted(const stream_subscription& reader) {
  if (streams_.find(reader.granted().filter) != &reader)
    return;
  pending_request request;
  request.token = owner_.new_token();
  remove_stream(reader.granted().filter, request);
  if (request.waiting != 0)
    requests_.add(std::move(request));
  // MQTT has no other way to tell a client that a subscription has ended.
  here().clients().send(owner_.view().self,
                        kick{protocol::reason_code::administrative_action,
                             false, "a stream that it reads was deleted"});
}

bool subscription_handler::remove_stream(std::string_view filter,
                                         pending_request& request) {
  if (streams_.find(filter) == nullptr)
    return false;
  if (is_durable())
    owner_.keep_subscription({{}, std::string{filter}, {}, 0, false}, false,
                             false, request);
  streams_.erase(filter);
  return true;
}

} // namespace troupe::actors
