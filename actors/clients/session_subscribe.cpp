// SUBSCRIBE and UNSUBSCRIBE.

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/rules/event_reports.hpp"
#include "shard/rules.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::qos;
using protocol::reason_code;
using protocol::subscription_filter;

namespace {

/// Takes the request out of the list once nothing is waited for any more.
template <class Requests>
auto find_request(Requests& all, std::uint32_t token) {
  return std::find_if(all.begin(), all.end(),
                      [&](const auto& x) { return x.token == token; });
}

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

} // namespace

session::pending_request& session::open_request(bool subscribes,
                                                std::uint16_t packet_identifier,
                                                std::size_t filters) {
  auto& x = more();
  if (x.open_request != 0)
    return *find_request(x.requests, x.open_request);
  x.open_request = x.next_token++;
  // It waits for its filters, and for what shards have to do for them.
  x.requests.push_back(
    {x.open_request, subscribes, packet_identifier, 1, {}, {}});
  x.requests.back().reasons.reserve(filters);
  return x.requests.back();
}

bool session::answer_filter(pending_request& request, reason_code answer,
                            std::size_t first) {
  // Each part goes through the whole packet: there must not be many.
  constexpr std::size_t most_parts = 32;
  auto& all = request.reasons;
  all.push_back(answer);
  auto& slice = here().slice();
  slice.did(4);
  return !slice.over() || all.size() - first < all.capacity() / most_parts;
}

reason_code session::on_subscribe(const protocol::subscribe_packet& in) {
  // [MQTT-3.8.3-4]: checked for all before any takes effect.
  bool no_local_shared = false;
  if (!has_open_request())
    protocol::for_each_subscription(
      in, [&](const protocol::subscription_request& x) {
        no_local_shared |=
          x.options.no_local && x.filter.starts_with("$share/");
      });
  if (no_local_shared)
    return reason_code::protocol_error;
  auto& request = open_request(true, in.packet_identifier, in.filter_count);
  const auto first = request.reasons.size();
  std::size_t at = 0;
  bool goes_on = true;
  protocol::for_each_subscription(
    in, [&](const protocol::subscription_request& x) {
      if (at++ != request.reasons.size() || !goes_on)
        return; // it has its answer, or is for another turn
      const auto allowed = connection_->may_subscribe(x);
      if (allowed == auth::decision::later) {
        goes_on = false;
        return;
      }
      const auto answer =
        allowed == auth::decision::allow
          ? subscribe_one(x, in.subscription_identifier, request)
          : reason_code::not_authorized;
      const bool granted = static_cast<unsigned>(answer) < 0x80;
      count(granted ? here().numbers().client_subscribe
                    : here().numbers().subscribe_error);
      if (granted && here().rules_want(rule_event::session_subscribed))
        report_subscribed(here(), *connection_, x.filter,
                          static_cast<qos>(answer), in.user_properties);
      goes_on = answer_filter(request, answer, first);
    });
  if (request.reasons.size() == in.filter_count)
    part_of_request_done(std::exchange(extras_->open_request, 0));
  return reason_code::success;
}

reason_code session::subscribe_one(const protocol::subscription_request& in,
                                   std::uint32_t identifier,
                                   pending_request& request) {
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
  std::string room;
  what.filter = mounted(what.filter, room);
  if (durable_ && here().shared().disk_full.load(std::memory_order_relaxed))
    return reason_code::quota_exceeded;
  if (limits.max_subscriptions != 0
      && subscription_count() >= limits.max_subscriptions
      && !has_subscription(what)) // else it is replaced [MQTT-3.8.4-3]
    return reason_code::quota_exceeded;
  // Last: what is refused for another reason must not keep the filter.
  const bool clustered = here().shared().clustered();
  if (exclusive && !clustered
      && !here().shared().hold_exclusive(what.filter, hash_))
    return reason_code::quota_exceeded;
  auto options = in.options;
  options.maximum_qos =
    std::min(options.maximum_qos, static_cast<qos>(limits.max_qos_allowed));
  if (bridge_) { // as Mosquitto: it could not ask for it
    options.no_local = what.what != subscription_filter::kind::shared;
    options.retain_as_published = true;
  }
  if (what.what == subscription_filter::kind::shared)
    subscribe_group(what, pack(options), identifier, request);
  else if (exclusive && clustered) {
    more().asked.push_back({request.token, request.reasons.size(),
                            std::string{what.filter}, options, identifier});
    ++request.waiting;
    ask_for_exclusive(what.filter, true, request.token);
  } else
    subscribe_plain(what, options, identifier, request);
  return static_cast<reason_code>(options.maximum_qos);
}

void session::ask_for_exclusive(std::string_view filter, bool takes,
                                std::uint32_t token) {
  here().to_shard(
    here().shard_of(client_id_),
    shard::exclusive_command{client_id_, epoch_, std::string{filter}, takes,
                             takes ? self_ : client_ref{}, token});
}

void session::give_exclusive_back(std::string_view filter) {
  if (here().shared().clustered())
    ask_for_exclusive(filter, false, 0);
  else
    here().shared().release_exclusive(filter, hash_);
}

/// Only now it enters the index: nobody gets what another one has for itself.
void session::handle(const exclusive_decided& x) {
  auto& all = more().asked;
  const auto at = std::find_if(all.begin(), all.end(), [&](const auto& y) {
    return y.token == x.token && y.filter == x.filter;
  });
  if (at == all.end())
    return;
  const auto asked = std::move(*at);
  all.erase(at);
  const auto request = find_request(extras_->requests, x.token);
  if (request == extras_->requests.end())
    return;
  if (asked.withdrawn) {
    // It was given back at once, before anything that was asked for since.
  } else if (x.has_it) {
    subscription_filter what;
    what.what = subscription_filter::kind::exclusive;
    what.filter = asked.filter;
    subscribe_plain(what, asked.options, asked.identifier, *request);
  } else {
    request->reasons.at(asked.answer) = reason_code::quota_exceeded;
    if (std::none_of(all.begin(), all.end(), [&](const auto& y) {
          return y.filter == asked.filter; // its answer may be another one
        }))
      give_exclusive_back(asked.filter);
  }
  part_of_request_done(x.token);
}

bool session::withdraw_asked(std::string_view filter) {
  if (!extras_)
    return false;
  bool any = false;
  for (auto& x : extras_->asked)
    if (x.filter == filter && !std::exchange(x.withdrawn, true))
      any = true;
  if (any)
    give_exclusive_back(filter);
  return any;
}

bool session::has_subscription(const subscription_filter& what) {
  if (what.what != subscription_filter::kind::shared) {
    const auto* node = here().shared().index.find(what.filter);
    return node != nullptr && subscriptions_.find(node) != nullptr;
  }
  return extras_
         && std::any_of(extras_->groups.begin(), extras_->groups.end(),
                        [&](const group_subscription& x) {
                          return !x.left
                                 && x.group->share_name == what.share_name
                                 && x.group->filter->text() == what.filter;
                        });
}

qos session::granted_for(std::string_view text) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return qos::at_most_once;
  std::string room;
  const auto filter = mounted(parsed.value().filter, room);
  auto& index = here().shared().index;
  const auto of = [](const auto* x) {
    return x == nullptr ? qos::at_most_once : static_cast<qos>(x->options & 3U);
  };
  if (parsed.value().what == subscription_filter::kind::shared)
    return of(
      more().groups.find(index.find_group(parsed.value().share_name, filter)));
  return of(subscriptions_.find(index.find(filter)));
}

void session::add_to_index(filter_node& node, packed_options options,
                           std::uint32_t identifier, bool exclusive) {
  auto& list = node.list(here().index());
  const bool first = list.empty();
  const auto slot = list.add(this, options, identifier);
  subscriptions_.push_back({&node, slot, options, exclusive});
  // Also when the bit is set already: results found before do not hold.
  if (first)
    here().shared().index.set_reactor(node, here().index(), true);
  count(here().numbers().subscriptions, std::int64_t{1});
}

void session::remove_from_index(subscription& x) {
  auto& list = x.node->list(here().index());
  if (auto* moved = list.remove(x.slot))
    moved->subscription_moved(*x.node, x.slot);
  if (list.empty())
    here().shared().index.set_reactor(*x.node, here().index(), false);
  here().shared().index.release(*x.node);
  count(here().numbers().subscriptions, std::int64_t{-1});
}

void session::subscription_moved(const filter_node& node,
                                 std::uint32_t slot) noexcept {
  if (auto* x = subscriptions_.find(&node))
    x->slot = slot;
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
  if (holds || held_before)
    here().for_each_shard_of(what.filter, [&](std::uint16_t shard) {
      request.waiting += shard::holds(shard::rule::subacks_wait) ? 1 : 0;
      if (!what.share_name.empty())
        return;
      auto& progress = make_progress(shard);
      if (forgets)
        progress.unsure = progress.taken;
    });
  if (extras_->recovering)
    extras_->recovering->subscriptions.push_back(std::move(command));
  else
    send_subscription(std::move(command));
}

void session::send_subscription(shard::subscribe_command&& x) {
  const auto& what = x.subscription;
  if (what.share_name.empty() && !(x.subscribes && what.held()))
    keep_in_flight_of(what.filter);
  here().to_shard(here().shard_of(client_id_), std::move(x));
}

void session::subscribe_plain(const subscription_filter& parsed,
                              const protocol::subscription_options& options,
                              std::uint32_t identifier,
                              pending_request& request) {
  auto& index = here().shared().index;
  const auto packed = pack(options);
  const bool exclusive = parsed.what == subscription_filter::kind::exclusive;
  auto* existing = [&]() -> subscription* {
    auto* node = index.find(parsed.filter);
    return node == nullptr ? nullptr : subscriptions_.find(node);
  }();
  const bool fresh = existing == nullptr;
  const bool held_before = !fresh && (existing->options & 3U) != 0;
  if (fresh) {
    add_to_index(index.acquire(parsed.filter), packed, identifier, exclusive);
  } else { // [MQTT-3.8.4-3]: replaces the old one
    existing->node->list(here().index())
      .change(existing->slot, packed, identifier);
    existing->options = packed;
    if (std::exchange(existing->exclusive, exclusive) && !exclusive)
      give_exclusive_back(parsed.filter);
  }
  if (durable_)
    keep_subscription(
      {{}, std::string{parsed.filter}, options, identifier, exclusive}, true,
      held_before, request);
  using protocol::retain_handling;
  if (options.handling == retain_handling::send_on_subscribe
      || (options.handling == retain_handling::send_on_new_subscription
          && fresh))
    begin_retained(parsed.filter, packed, identifier, request);
}

void session::subscribe_group(const subscription_filter& parsed,
                              packed_options options, std::uint32_t identifier,
                              pending_request& request) {
  auto& index = here().shared().index;
  auto& group =
    index.join(parsed.share_name, parsed.filter, {self_, options, identifier});
  auto& all = more().groups;
  auto* at_group = all.find(&group);
  bool held_before = false;
  if (at_group == nullptr || at_group->left)
    tell_shards_of(group, true, &request);
  if (at_group == nullptr) {
    at_group = &all.push_back({&group, options, false, identifier});
    count(here().numbers().subscriptions, std::int64_t{1});
  } else if (at_group->left) {
    // `join` counted a second reference; the one of the former membership is
    // given back now that this one keeps the group alive.
    at_group->left = false;
    index.forget(group);
    count(here().numbers().subscriptions, std::int64_t{1});
  } else {
    held_before = (at_group->options & 3U) != 0;
  }
  at_group->options = options;
  at_group->identifier = identifier;
  if (durable_)
    keep_subscription({std::string{parsed.share_name},
                       std::string{parsed.filter}, unpack(options), identifier,
                       false},
                      true, held_before, request);
  if (group.durable_members.load() != 0 && !here().shared().clustered())
    here().for_each_shard_of(parsed.filter, [&](std::uint16_t shard) {
      here().to_shard(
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
  here().for_each_shard_of(command.filter, [&](std::uint16_t shard) {
    if (waits != nullptr)
      ++waits->waiting;
    here().to_shard(shard, shard::group_member_command{command});
  });
}

void session::handle(const hold_committed& in) {
  if (auto* progress = progress_of(in.shard);
      progress != nullptr && !progress->catching_up)
    progress->taken = std::max(progress->taken, in.start);
  part_of_request_done(in.token);
}

void session::handle(const subscription_committed& in) {
  part_of_request_done(in.token);
}

void session::part_of_request_done(std::uint32_t token) {
  auto& all = more().requests;
  const auto request = find_request(all, token);
  if (request == all.end() || --request->waiting != 0)
    return;
  auto complete = std::move(*request);
  all.erase(request);
  if (all.empty())
    all.shrink_to_fit();
  finish(complete);
}

void session::finish(pending_request& request) {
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
  for (const auto token : request.reads)
    if (const auto x = extras_->readings.find(token);
        x != extras_->readings.end())
      read_retained(token, x->second);
}

// ---- UNSUBSCRIBE -----------------------------------------------------------

reason_code session::on_unsubscribe(const protocol::unsubscribe_packet& in) {
  auto& request = open_request(false, in.packet_identifier, in.filter_count);
  const auto first = request.reasons.size();
  std::size_t at = 0;
  bool goes_on = true;
  protocol::for_each_filter(in, [&](std::string_view filter) {
    if (at++ != request.reasons.size() || !goes_on)
      return;
    const bool reports = here().rules_want(rule_event::session_unsubscribed);
    const auto had = reports ? granted_for(filter) : qos::at_most_once;
    const auto answer = unsubscribe_one(filter, request);
    if (reports && answer == reason_code::success)
      report_unsubscribed(here(), *connection_, filter, had,
                          in.user_properties);
    goes_on = answer_filter(request, answer, first);
  });
  if (request.reasons.size() == in.filter_count)
    part_of_request_done(std::exchange(extras_->open_request, 0));
  return reason_code::success;
}

reason_code session::unsubscribe_one(std::string_view text,
                                     pending_request& request) {
  const auto parsed = protocol::parse_subscription_filter(text);
  if (!parsed)
    return parsed.error();
  auto what = parsed.value();
  std::string room;
  what.filter = mounted(what.filter, room);
  count(here().numbers().client_unsubscribe);
  return remove(what, request);
}

std::size_t session::drop_subscriptions(
  const std::function<bool(std::string_view, qos)>& which) {
  std::vector<subscription_info> dropped;
  for (auto& x : describe_subscriptions())
    if (which(x.filter, x.options.maximum_qos))
      dropped.push_back(std::move(x));
  if (dropped.empty())
    return 0;
  pending_request request{more().next_token++, false, 0, 0, {}, {}};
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
    more().requests.push_back(std::move(request));
  return dropped.size();
}

reason_code session::remove(const subscription_filter& what,
                            pending_request& request) {
  auto& index = here().shared().index;
  if (what.what == subscription_filter::kind::shared) {
    auto* x =
      more().groups.find(index.find_group(what.share_name, what.filter));
    if (x == nullptr || x->left)
      return reason_code::no_subscription_existed;
    x->left = true; // its messages in flight are still completed
    index.leave(*x->group, self_);
    tell_shards_of(*x->group, false, nullptr);
    count(here().numbers().subscriptions, std::int64_t{-1});
    if (durable_)
      keep_subscription({x->group->share_name, std::string{what.filter},
                         unpack(x->options), 0, false},
                        false, (x->options & 3U) != 0, request);
    return reason_code::success;
  }
  const bool exclusive = what.what == subscription_filter::kind::exclusive;
  const bool withdrawn = exclusive && withdraw_asked(what.filter);
  auto* node = index.find(what.filter);
  auto* x = node == nullptr ? nullptr : subscriptions_.find(node);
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
    here().slice().did(extras_->readings.size());
    std::erase_if(extras_->readings, [&](const auto& reading) {
      return reading.second.filter == what.filter;
    });
    retained_came();
  }
  remove_from_index(*x);
  subscriptions_.erase(*x);
  return reason_code::success;
}

} // namespace troupe::actors
