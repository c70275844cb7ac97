// SUBSCRIBE and UNSUBSCRIBE.

#include "actors/clients/client_link.hpp"
#include "actors/clients/session.hpp"
#include "actors/operations/cluster_versions.hpp"
#include "actors/rules/event_reports.hpp"
#include "actors/streams/stream_cursor.hpp"
#include "actors/tenants/group_names.hpp"
#include "base/features/version_9.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::qos;
using protocol::reason_code;
using protocol::subscription_filter;

namespace {

/// What shards of a cluster choose the node by; there the strategy chooses
/// among its members.
shard::share_choice choice_of(share_strategy x) noexcept {
  switch (x) {
  case share_strategy::local:
    return shard::share_choice::local;
  case share_strategy::sticky:
  case share_strategy::hash_clientid:
    return shard::share_choice::publisher;
  case share_strategy::hash_topic:
    return shard::share_choice::topic;
  case share_strategy::random:
  case share_strategy::round_robin:
  case share_strategy::round_robin_per_group:
    break;
  }
  return shard::share_choice::turn;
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

bool session::answer_filter(pending_request& request, reason_code answer,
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

reason_code session::resume_request(const protocol::frame& in) {
  assert(has_open_request());
  const auto& request = extras_->requests.current();
  const auto& rest = request.rest;
  assert(std::max(rest.filter_bytes, rest.properties_from_end)
         <= in.body.size());
  const auto filters = in.body.last(rest.filter_bytes);
  const auto properties =
    in.body.last(rest.properties_from_end).first(rest.properties_bytes);
  if (in.type() == protocol::packet_type::unsubscribe)
    return on_unsubscribe({request.packet_identifier, properties, filters});
  return on_subscribe({request.packet_identifier, rest.subscription_identifier,
                       properties, filters});
}

bool session::has_subscription(const subscription_filter& what) {
  if (what.what == subscription_filter::kind::shared)
    return subscriptions_.contains(here(), what);
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  const auto* found = subscriptions_.find(here(), what.filter);
  return (found != nullptr && found->exclusive == exclusive)
         || (!exclusive && find_stream(what.filter) != nullptr);
}

void session::prepare_route(std::string_view filter) {
  more().prepared_routes.emplace_back(filter);
  here().add_route(filter);
}

void session::release_routes(std::vector<std::string>& filters) {
  for (const auto& filter : std::exchange(filters, {}))
    here().remove_route(filter);
}

reason_code session::on_subscribe(const protocol::subscribe_packet& in) {
  // [MQTT-3.8.3-4]: an operator's request has not passed the decoder.
  bool no_local_shared = false;
  if (in.packet_identifier == 0)
    protocol::for_each_subscription(
      in, [&](const protocol::subscription_request& x) {
        no_local_shared |=
          x.options.no_local && x.filter.starts_with("$share/");
      });
  if (no_local_shared)
    return reason_code::protocol_error;
  auto& request = more().requests.open(next_token_++, true,
                                       in.packet_identifier, in.filter_count);
  // An operator's request has no Packet Identifier, and prepares nothing.
  if (in.packet_identifier != 0 && request.routes.empty())
    request.routes.swap(extras_->prepared_routes);
  const auto first = request.reasons.size();
  auto rest = in.filters;
  bool goes_on = true;
  auto failure = reason_code::success;
  while (goes_on && !rest.empty()) {
    const protocol::subscribe_packet next{
      .filters = rest.first(first_filter_bytes(rest) + 1)};
    protocol::for_each_subscription(
      next, [&](const protocol::subscription_request& x) {
        const auto allowed = connection_->may_subscribe(x);
        if (auth::is_failure(allowed))
          failure = login::authorization_failed(allowed).reason;
        if (allowed == auth::decision::later || auth::is_failure(allowed)) {
          goes_on = false;
          return;
        }
        const auto answer = allowed == auth::decision::allow
                              ? subscribe_one(x, in, request)
                              : reason_code::not_authorized;
        const bool granted = static_cast<unsigned>(answer) < 0x80;
        count(granted ? here().numbers().client_subscribe
                      : here().numbers().subscribe_error);
        if (granted && here().rules_want(rule_event::session_subscribed))
          report_subscribed(here(), *connection_, x.filter,
                            static_cast<qos>(answer), in.user_properties);
        rest = rest.subspan(next.filters.size());
        goes_on = answer_filter(request, answer, first);
      });
  }
  request.rest =
    remainder_of(rest, in.user_properties, in.subscription_identifier);
  if (failure != reason_code::success)
    return failure;
  if (rest.empty())
    part_of_request_done(extras_->requests.close());
  release_unused_extras();
  return reason_code::success;
}

reason_code session::subscribe_one(const protocol::subscription_request& in,
                                   const protocol::subscribe_packet& packet,
                                   pending_request& request) {
  const auto identifier = packet.subscription_identifier;
  const auto& limits = connection_->limits();
  const auto parsed = protocol::parse_subscription_filter(in.filter);
  if (!parsed)
    return parsed.error();
  auto what = parsed.value();
  if (protocol::level_count(what.filter) > limits.max_topic_levels)
    return reason_code::topic_filter_invalid;
  if (!limits.wildcard_subscription && protocol::has_wildcard(what.filter))
    return reason_code::wildcard_subscriptions_not_supported;
  if (what.what == subscription_filter::kind::shared
      && !limits.shared_subscription)
    return reason_code::shared_subscriptions_not_supported;
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  if (exclusive && !limits.exclusive_subscription)
    return reason_code::topic_filter_invalid;
  subscription_mount room;
  if (!room.mount(what, *connection_))
    return reason_code::topic_filter_invalid;
  if (const auto as_sent = parsed.value().filter;
      connection_->mount().may_omit(as_sent)
      && connection_->names_visible_device(as_sent))
    what.filter = as_sent;
  // A consumer repeats its SUBSCRIBE when it returns to drain its backlog.
  if (durable_ && here().shared().disk_full.load(std::memory_order_relaxed)
      && !has_subscription(what))
    return reason_code::quota_exceeded;
  if (limits.max_subscriptions != 0
      && subscription_count() >= limits.max_subscriptions
      && !subscriptions_.contains(here(), what) // [MQTT-3.8.4-3]
      && find_stream(what.filter) == nullptr)
    return reason_code::quota_exceeded;
  auto options = in.options;
  options.maximum_qos =
    std::min(options.maximum_qos, static_cast<qos>(limits.max_qos_allowed));
  if (parsed.value().filter.starts_with(stream_filters)
      && has_feature(here().shared(), base::features::streams)) {
    if (what.what != subscription_filter::kind::plain || serves_inside_client())
      return reason_code::topic_filter_invalid;
    return subscribe_stream(
      in.filter, {{}, std::string{what.filter}, options, identifier, false},
      packet.user_properties, request);
  }
  // Last: what is refused for another reason must not keep the filter.
  const bool clustered = here().shared().clustered();
  if (exclusive && !clustered
      && !here().shared().exclusive.hold(what.filter, hash_))
    return reason_code::quota_exceeded;
  if (bridge_) { // as Mosquitto: it could not ask for it
    options.no_local = what.what != subscription_filter::kind::shared;
    options.retain_as_published = true;
  }
  if (what.what == subscription_filter::kind::shared)
    subscribe_group(what, pack(options), identifier, request);
  else if (exclusive && clustered) {
    extras_->requests.add_claim(request, what.filter, options, identifier);
    ask_for_exclusive(what.filter, true, request.token);
  } else
    subscribe_plain(what, options, identifier, request);
  return static_cast<reason_code>(options.maximum_qos);
}

void session::ask_for_exclusive(std::string_view filter, bool takes,
                                std::uint32_t token) {
  here().outboxes().to_shard(
    here().shard_of(client_id_),
    shard::exclusive_command{client_id_, epoch_, std::string{filter}, takes,
                             takes ? self_ : client_ref{}, token});
}

void session::give_exclusive_back(std::string_view filter) {
  if (here().shared().clustered())
    ask_for_exclusive(filter, false, 0);
  else
    here().shared().exclusive.release(filter, hash_);
}

/// Only now it enters the index: nobody gets what another one has for itself.
void session::handle(const exclusive_decided& x) {
  auto& requests = more().requests;
  const auto asked = requests.take_claim(x.token, x.filter);
  auto* request = requests.find(x.token);
  if (!asked || request == nullptr)
    return;
  if (asked->withdrawn) {
    // It was given back at once, before anything that was asked for since.
  } else if (x.has_it) {
    subscription_filter what;
    what.what = subscription_filter::kind::exclusive;
    what.filter = asked->filter;
    subscribe_plain(what, asked->options, asked->identifier, *request);
  } else {
    request->reasons.at(asked->answer) = reason_code::quota_exceeded;
    if (!requests.has_claim(asked->filter)) // a later claim may still succeed
      give_exclusive_back(asked->filter);
  }
  part_of_request_done(x.token);
}

qos session::granted_for(std::string_view text) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return qos::at_most_once;
  subscription_mount room;
  auto what = parsed.value();
  room.mount(what, *connection_);
  return subscriptions_.granted_qos(here(), what);
}

void session::keep_subscription(const shard::subscription_record& what,
                                bool subscribes, bool held_before,
                                pending_request& request) {
  shard::subscribe_command command;
  command.client_id = client_id_;
  command.epoch = epoch_;
  command.subscription = what;
  command.subscribes = subscribes;
  command.who = self_;
  command.token = request.token;
  ++request.waiting;
  const bool holds = subscribes && what.held();
  const bool forgets = held_before && !holds && what.share_name.empty();
  request.forgets |= forgets;
  if (forgets)
    command.unread = more().backlog.unread_cursors();
  // Each of these shards sends one confirmation. If it copies the subscription
  // to a device's shard, that shard sends it instead.
  if (holds || held_before)
    here().for_each_shard_of(what.filter, [&](std::uint16_t) {
      request.waiting += shard::holds(shard::rule::subacks_wait) ? 1 : 0;
    });
  if ((holds || held_before) && what.share_name.empty())
    here().for_each_source_of(what.filter, [&](std::uint16_t shard) {
      auto& progress = more().backlog.track(shard);
      if (forgets)
        progress.mark_all_uncertain();
      // A leaving client's SUBSCRIBE has not waited for the feed, whose copies
      // may be older. The next connection reads what the shard stores.
      if (holds && connection_->is_leaving() && here().shared().clustered()) {
        progress.fall_behind();
        progress.suspend_fetches();
      }
    });
  if (recovering())
    extras_->journal.defer(std::move(command));
  else
    send_subscription(std::move(command));
}

void session::send_subscription(shard::subscribe_command&& x) {
  send_receipt_reports();
  const auto& what = x.subscription;
  if (what.share_name.empty() && !(x.subscribes && what.held())
      && more().journal.keep_matching(rules_, what.filter))
    send_notes(); // before the shards hear that the filter is given up
  here().outboxes().to_shard(here().shard_of(client_id_), std::move(x));
}

void session::subscribe_plain(const subscription_filter& parsed,
                              const protocol::subscription_options& options,
                              std::uint32_t identifier,
                              pending_request& request) {
  const auto packed = pack(options);
  const bool exclusive = parsed.what == subscription_filter::kind::exclusive;
  const auto before = subscriptions_.subscribe(here(), *this, parsed.filter,
                                               packed, identifier, exclusive);
  const bool fresh = !before.existed;
  request.raises_qos = request.raises_qos || (!fresh && !before.held);
  if (before.exclusive && !exclusive)
    give_exclusive_back(parsed.filter);
  // An earlier request may still be storing the same. So may a device's shard,
  // which the session's shard does not hear from.
  const bool is_stored = before.is_same && !more().doubts_holds
                         && more().requests.size() == 1
                         && !parsed.filter.starts_with('$');
  if (durable_ && !is_stored)
    keep_subscription(
      {{}, std::string{parsed.filter}, options, identifier, exclusive}, true,
      before.held, request);
  using protocol::retain_handling;
  if (options.handling == retain_handling::send_on_subscribe
      || (options.handling == retain_handling::send_on_new_subscription
          && fresh))
    begin_retained(parsed.filter, packed, identifier, request);
}

void session::subscribe_group(const subscription_filter& parsed,
                              packed_options options, std::uint32_t identifier,
                              pending_request& request) {
  const auto joined = subscriptions_.join(
    here(), parsed.share_name, parsed.filter, {self_, options, identifier});
  const auto& group = *joined.group;
  if (!joined.before.existed)
    tell_shards_of(group, true, &request);
  if (durable_)
    keep_subscription({std::string{parsed.share_name},
                       std::string{parsed.filter}, unpack(options), identifier,
                       false},
                      true, joined.before.held, request);
  if (group.durable_members.load() != 0 && !here().shared().clustered())
    here().for_each_source_of(parsed.filter, [&](std::uint16_t shard) {
      here().outboxes().to_shard(
        shard, shard::group_online_command{std::string{parsed.share_name},
                                           std::string{parsed.filter}});
    });
}

void session::tell_shards_of(const shared_group& group, bool joins,
                             pending_request* waits) {
  if (!here().shared().clustered())
    return;
  shard::group_member_command command;
  command.share_name = group.share_name;
  command.filter = group.filter->text();
  command.life = self_.life;
  command.joins = joins;
  command.choice = choice_of(here().mqtt().shared_subscription_strategy);
  if (waits != nullptr) {
    command.who = self_;
    command.token = waits->token;
  }
  here().for_each_source_of(command.filter, [&](std::uint16_t shard) {
    if (waits != nullptr)
      ++waits->waiting;
    here().outboxes().to_shard(shard, shard::group_member_command{command});
  });
}

void session::handle(const hold_committed& in) {
  if (auto* progress = more().backlog.find(in.shard);
      progress != nullptr && !progress->behind())
    progress->skip_to(in.start);
  part_of_request_done(in.token);
}

void session::handle(const subscription_committed& in) {
  part_of_request_done(in.token);
}

void session::part_of_request_done(std::uint32_t token) {
  if (auto complete = more().requests.complete_part(token))
    finish(*complete);
}

void session::finish(pending_request& request) {
  release_routes(request.routes);
  if ((request.forgets && !awaits_shards(protocol::packet_type::subscribe))
      || (request.packet_identifier != 0
          && !awaits_shards(protocol::packet_type::publish)))
    connection_->publications_committed();
  if (!request.subscribe && request.packet_identifier == 0)
    return; // nobody asked for it
  if (!request.subscribe) {
    connection_->send_unsuback(request.packet_identifier, request.reasons);
    return;
  }
  if (version_ != protocol_version::mqtt_5_0)
    for (auto& x : request.reasons)
      if (static_cast<unsigned>(x) >= 0x80)
        // MQTT 3.1 knows no failure: granted, and nothing is delivered.
        x = version_ == protocol_version::mqtt_3_1
              ? reason_code::granted_qos_0
              : reason_code::unspecified_error;
  if (request.packet_identifier != 0) // else an operator asked for it
    connection_->send_suback(request.packet_identifier, request.reasons);
  if (reads_streams())
    begin_streams(request.token);
  for (const auto token : request.reads)
    if (auto* scan = extras_->retained.find(token))
      read_retained(*scan);
}

// ---- UNSUBSCRIBE -----------------------------------------------------------

reason_code session::on_unsubscribe(const protocol::unsubscribe_packet& in) {
  const bool follows_uncommitted = durable_ && !more().requests.empty();
  auto& request = more().requests.open(next_token_++, false,
                                       in.packet_identifier, in.filter_count);
  const auto first = request.reasons.size();
  auto rest = in.filters;
  bool goes_on = true;
  // An earlier UNSUBSCRIBE may have removed the filter only in memory so far.
  const auto await_commit = [&](std::string_view text) {
    auto what = protocol::parse_subscription_filter(text).value();
    subscription_mount room;
    if (!room.mount(what, *connection_))
      return; // No such subscription can have existed.
    if (what.what == subscription_filter::kind::shared
        || (subscriptions_.find(here(), what.filter) == nullptr
            && find_stream(what.filter) == nullptr))
      keep_subscription(
        {std::string{what.share_name}, std::string{what.filter}, {}, 0, false},
        false, false, request);
  };
  while (goes_on && !rest.empty()) {
    const protocol::unsubscribe_packet next{
      .filters = rest.first(first_filter_bytes(rest))};
    rest = rest.subspan(next.filters.size());
    protocol::for_each_filter(next, [&](std::string_view filter) {
      const bool reports = here().rules_want(rule_event::session_unsubscribed);
      const auto had = reports ? granted_for(filter) : qos::at_most_once;
      const auto answer = unsubscribe_one(filter, request);
      if (follows_uncommitted && answer == reason_code::no_subscription_existed)
        await_commit(filter);
      if (reports && answer == reason_code::success)
        report_unsubscribed(here(), *connection_, filter, had,
                            in.user_properties);
      goes_on = answer_filter(request, answer, first);
    });
  }
  request.rest = remainder_of(rest, in.user_properties, 0);
  if (rest.empty())
    part_of_request_done(extras_->requests.close());
  release_unused_extras();
  return reason_code::success;
}

reason_code session::unsubscribe_one(std::string_view text,
                                     pending_request& request) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return parsed.error();
  auto what = parsed.value();
  subscription_mount room;
  room.mount(what, *connection_);
  count(here().numbers().client_unsubscribe);
  const auto answer = remove(what, request);
  what.filter = parsed.value().filter;
  return connection_->mount().may_omit(what.filter)
             && remove(what, request) == reason_code::success
           ? reason_code::success
           : answer;
}

std::size_t session::drop_subscriptions(
  const std::function<bool(std::string_view, qos)>& which) {
  std::vector<subscription_info> dropped;
  for (auto& x : describe_subscriptions())
    if (which(x.filter, x.options.maximum_qos))
      dropped.push_back(std::move(x));
  if (dropped.empty())
    return 0;
  pending_request request;
  request.token = next_token_++;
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
       .client = client_id_,
       .topic = x.filter});
  }
  if (request.waiting != 0)
    more().requests.add(std::move(request));
  return dropped.size();
}

reason_code session::remove(const subscription_filter& what,
                            pending_request& request) {
  if (what.what == subscription_filter::kind::shared) {
    const auto* x =
      subscriptions_.leave(here(), what.share_name, what.filter, self_);
    if (x == nullptr)
      return reason_code::no_subscription_existed;
    tell_shards_of(*x->group, false, nullptr);
    if (durable_)
      keep_subscription({x->group->share_name, std::string{what.filter},
                         unpack(x->options), 0, false},
                        false, (x->options & 3U) != 0, request);
    return reason_code::success;
  }
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  if (!exclusive && remove_stream(what.filter, request))
    return reason_code::success;
  const bool withdrawn =
    exclusive && more().requests.withdraw_claims(what.filter);
  if (withdrawn)
    give_exclusive_back(what.filter);
  auto* x = subscriptions_.find(here(), what.filter);
  if (x == nullptr || x->exclusive != exclusive)
    return withdrawn ? reason_code::success
                     : reason_code::no_subscription_existed;
  if (durable_)
    keep_subscription(
      {{}, std::string{what.filter}, unpack(x->options), 0, x->exclusive},
      false, (x->options & 3U) != 0, request);
  if (x->exclusive)
    give_exclusive_back(what.filter);
  if (reads_retained_) {
    here().slice().did(extras_->retained.scan_count());
    extras_->retained.cancel(what.filter);
    retained_came();
  }
  subscriptions_.unsubscribe(here(), *x);
  return reason_code::success;
}

} // namespace troupe::actors
