#include "actors/clients/access/client_access.hpp"

#include "actors/clients/access/client_certificates.hpp"
#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/access/held_filters.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/login/guarded_names.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "auth/lockout_name.hpp"
#include "devices/renewal.hpp"
#include "devices/topics.hpp"

#include <algorithm>
#include <vector>

namespace troupe::actors {

using protocol::reason_code;

namespace {

/// Returns a callback for any thread that sends the answer to the client.
auth::authorization_chain::answered answer_callback(const client_view& client,
                                                    const auth::request& what) {
  return
    [on = &client.on, self = client.self, asked = permissions::question{what},
     generation = client.on.access().generation](
      const auth::authorization_chain::verdict& verdict) {
      const auto answer = std::make_shared<const acl_answer>(
        acl_answer{asked, generation, verdict.what, std::string{verdict.by},
                   verdict.valid_for});
      on->post([on, self, answer] { on->clients().send(self, answer); });
    };
}

void note_failure(const client_view& client, std::string_view topic,
                  std::string_view source) {
  count(client.on.numbers().authorization_error);
  client.log(log_level::warning, "access.failed",
             "the authorization source " + std::string{source}
               + " failed or is busy, so the request was not decided",
             topic);
}

/// Whether a subscription stays whatever the ACL says, because `may_receive`
/// decides about each of its messages.
bool is_checked_on_delivery(const client_view& client,
                            std::string_view filter) noexcept {
  return client.account.device_login != 0
         && filter.starts_with(devices::things_prefix);
}

/// `$SYS` names all clients and their addresses. Behind a mountpoint, it is an
/// ordinary topic.
bool is_guarded_sys(const client_view& client, const auth::request& what) {
  return what.what == auth::action::subscribe
         && (what.topic.starts_with("$SYS/") || what.topic == "$SYS")
         && client.listener.options().authorization && !client.is_local()
         && client.account.mount.empty();
}

/// A lookup of a device waits while the shard is split, which is no failure.
std::chrono::milliseconds answer_timeout(client_reactor& on) {
  return on.access().authentication_timeout
         + std::chrono::minutes{on.shared().layout.is_splitting() ? 1 : 0};
}

} // namespace

permissions& client_access::ensure_permissions(const client_reactor& on) {
  if (!permissions_)
    permissions_ = std::make_unique<permissions>(on.checks().cache());
  return *permissions_;
}

auth::decision client_access::may(const client_view& client,
                                  const auth::request& what, if_late late) {
  if (is_renewal_topic(client, what.topic)) {
    // Only the broker sends answers, and only to the connection that has asked.
    if (what.what == auth::action::publish)
      return auth::decision::deny;
    if (client.account.device_login != 0)
      return auth::decision::allow;
  }
  if (!client.asks_rules && !is_guarded_sys(client, what))
    return auth::decision::allow;
  // A client that stays after its login has expired keeps its subscriptions.
  if (late != if_late::go_on && client.account.login_acl_expired
      && !client.account.superuser) {
    note_denial(client, what, "login");
    client_events::authorized(client, what, auth::decision::deny, "login");
    return auth::decision::deny;
  }
  if (what.topic.starts_with(reply_topics)) {
    // A Will is mounted, and would then reach ordinary subscribers.
    const bool is_mounted = what.connecting && !client.account.mount.empty();
    // An answer is for now: what is retained needs room.
    return what.what == auth::action::publish && !what.retain && !is_mounted
             ? auth::decision::allow
             : auth::decision::deny;
  }
  const auto generation = client.on.access().generation;
  auto& numbers = client.on.numbers();
  auto& its = ensure_permissions(client.on);
  if (const auto known = its.cached(what, generation, client.on.now())) {
    count(numbers.authorization_cache_hit);
    if (!what.needs_rule || late != if_late::go_on) // not for each delivery
      report_known(client, what, *known);
    return *known;
  }
  count(numbers.authorization_cache_miss);
  if (const auto known =
        late == if_late::hold_packet ? its.decided_late(what) : std::nullopt) {
    if (auth::is_failure(*known))
      its.end_packet(); // An operator's request has no packet that would end.
    else
      report_known(client, what, *known);
    return *known;
  }
  const auto said = ask_chain(client, what, late);
  if (auth::is_failure(said.what)) {
    note_failure(client, what.topic, said.by);
  } else if (said.what != auth::decision::later) {
    if (said.what == auth::decision::deny)
      note_denial(client, what, said.by);
    client_events::authorized(client, what, said.what, said.by);
    its.store(what, said.what, generation, client.on.now(), said.valid_for);
  } else if (late == if_late::hold_packet) {
    its.hold(what, client.on.now());
  }
  return said.what;
}

void client_access::note_denial(const client_view& client,
                                const auth::request& what,
                                std::string_view by) {
  // Most devices lack an explicit rule, which must not cost them memory.
  if (what.needs_rule)
    return;
  const auto& chain = client.on.access().authorization;
  ensure_permissions(client.on).note_denial(
    {permissions::question{what}, std::string{by},
     chain ? chain->rule_of(by, client.identity(), what) : std::string{}},
    client.on.checks().cache().entries);
}

void client_access::report_known(const client_view& client,
                                 const auth::request& what,
                                 auth::decision answer) const {
  const auto* denial =
    answer == auth::decision::deny ? permissions_->denial_of(what) : nullptr;
  client_events::authorized(client, what, answer, {},
                            denial != nullptr ? denial->by
                                              : std::string_view{});
}

void client_access::log_denial(const client_view& client, auth::request what,
                               std::string_view text,
                               std::string_view topic) const {
  const permissions::denial* denial = nullptr;
  // A delayed message may have been denied for its whole topic.
  for (const auto asked : {what.topic, topic}) {
    what.topic = asked;
    if (denial == nullptr && permissions_)
      denial = permissions_->denial_of(what);
  }
  log_client(
    client.on, client.identity(), log_level::info,
    what.what == auth::action::publish ? "publish.denied" : "subscribe.denied",
    text, topic,
    denial != nullptr ? log_verdict{denial->by, denial->rule} : log_verdict{});
}

auth::authorization_chain::verdict
client_access::ask_chain(const client_view& client, auth::request what,
                         if_late late) {
  static const auth::authorization_chain without_links;
  what.is_denied_by_default = is_guarded_sys(client, what);
  const auto& access = client.on.access();
  const auto& chain =
    access.authorization ? *access.authorization : without_links;
  auth::client_rights rights;
  rights.superuser = client.account.superuser && client.exempts_superuser;
  rights.login_acl = client.account.login_acl.get();
  rights.no_match = access.no_match_with_login_acl;
  if (!chain.may_wait())
    return chain.authorize(client.identity(), rights, what, {});
  rights.kept = &permissions_->kept_rules(access.generation);
  rights.now = client.on.now();
  // Kept rules mostly decide, and then no callback has to be allocated.
  const auto at_once = chain.authorize(client.identity(), rights, what, {});
  if (at_once.what != auth::decision::later || late == if_late::do_not_ask)
    return at_once;
  client.stream.load_encoded_certificate(client.on);
  return chain.authorize(client.identity(), rights, what,
                         answer_callback(client, what));
}

// ---- packets ---------------------------------------------------------------

bool client_access::hold_for(const client_reactor& on,
                             std::shared_ptr<hooked_packet> hooked) {
  if (!hooked)
    return false;
  ensure_permissions(on).hold_for(std::move(hooked), on.now());
  return true;
}

bool client_access::pause_packet(client_reactor& on) {
  return ensure_permissions(on).pause_packet(on.now(), on.access().outage_wait);
}

bool client_access::repeats_allowed(client_reactor& on,
                                    const protocol::publish_packet& in) const {
  if (!permissions_
      || !permissions_->allowed_just_now(in, on.access().generation, on.now())
      || client_events::is_authorization_observed(on))
    return false;
  count(on.numbers().authorization_cache_hit);
  return true;
}

auth::decision client_access::may_delay(const client_view& client,
                                        auth::request what,
                                        std::string_view whole_topic) {
  if (!client.listener.mqtt().acl_sees_delayed_prefix)
    return auth::decision::allow;
  what.topic = whole_topic;
  return may(client, what, if_late::hold_packet);
}

auth::decision client_access::may_publish(const client_view& client,
                                          const protocol::publish_packet& in,
                                          device_publication& how) {
  auto topic = in.topic;
  bool is_for_device = false;
  if (topic.starts_with('$')) {
    if (topic == devices::renewal_topic && is_renewal_topic(client, topic)
        && !is_inside(client.listener)) {
      client.stream.load_encoded_certificate();
      how.is_request = true; // A client without the right gets a rejection.
      return auth::decision::allow;
    }
    topic = without_delay(topic);
    is_for_device = concerns_devices(client, topic);
  }
  const bool is_delayed = topic.size() != in.topic.size();
  // One earlier answer is not enough for a delay, which can take two.
  if (!is_for_device && !is_delayed && repeats_allowed(client.on, in))
    return auth::decision::allow;
  const auth::request what{auth::action::publish, topic, in.qos, in.retain};
  // A delayed answer is mounted, and would then reach ordinary subscribers.
  const bool is_mounted_answer = is_delayed && topic.starts_with(reply_topics)
                                 && !client.account.mount.empty();
  // The prefix alone decides only where it does so in EMQX 4.
  const bool skips_target =
    is_delayed && client.listener.mqtt().acl_sees_delayed_prefix
    && client.account.mount.empty() && client.account.device_login == 0
    && !topic.starts_with('$');
  auto answer = is_mounted_answer ? auth::decision::deny
                : is_delayed      ? may_delay(client, what, in.topic)
                                  : auth::decision::allow;
  if (answer != auth::decision::allow)
    topic = in.topic; // for the log
  else if (!skips_target)
    answer = is_for_device
               ? may_publish_for_device(client, what, !is_delayed, how)
               : may(client, what, if_late::hold_packet);
  if (answer == auth::decision::deny) {
    count(client.on.numbers().authorization_denied_publish);
    log_denial(client, what, "the client may not publish to the topic", topic);
  }
  return answer;
}

auth::decision
client_access::may_subscribe(const client_view& client,
                             const protocol::subscription_request& one) {
  if (!client.asks_rules && !one.filter.starts_with('$'))
    return auth::decision::allow;
  const auto parsed = protocol::parse_subscription_filter(one.filter);
  if (!parsed)
    return auth::decision::allow; // another rule refuses it
  auth::request what{auth::action::subscribe, parsed.value().filter,
                     one.options.maximum_qos, false};
  std::string room;
  if (const auto* const rules = rewrites_of(client.listener);
      rules != nullptr && client.listener.mqtt().acl_sees_rewritten_filter)
    if (auto made =
          rules->of_subscription(what.topic, rewritten_client(client));
        made && !made->empty())
      what.topic = room = std::move(*made);
  const auto answer = concerns_devices(client, what.topic)
                        ? may_subscribe_to_device(client, what)
                        : may(client, what, if_late::hold_packet);
  if (answer == auth::decision::deny) {
    count(client.on.numbers().authorization_denied_subscribe);
    log_denial(client, what,
               is_guarded_sys(client, what)
                 ? "the client may not subscribe to the topic: $SYS needs a "
                   "local client, a superuser or an ACL rule that allows it"
                 : "the client may not subscribe to the topic",
               one.filter);
  }
  return answer;
}

auth::decision client_access::may_leave_will(const client_view& client,
                                             const auth::request& what,
                                             std::string_view whole_topic,
                                             device_publication& how) {
  const bool is_delayed = whole_topic.size() != what.topic.size();
  const bool is_for_device = concerns_devices(client, what.topic);
  if (const auto& access = client.on.access();
      access.checks_all_wills && access.authorization && !is_for_device
      && (client.account.superuser || !client.asks_rules))
    return may_leave_exempt_will(client, what, whole_topic);
  if (!will_
      && (client.asks_rules || is_for_device
          || client.account.has_unstored_rights()))
    will_ = std::make_unique<permissions::question>(what);
  auto answer =
    is_delayed ? may_delay(client, what, whole_topic) : auth::decision::allow;
  if (answer == auth::decision::allow)
    answer = is_for_device
               ? may_publish_for_device(client, what, !is_delayed, how)
               : may(client, what, if_late::hold_packet);
  if (answer != auth::decision::later)
    end_packet();
  if (how.is_request && !how.has_rule)
    forget_will(); // The device's shard checks it, and not the ACL.
  return answer;
}

auth::decision client_access::may_leave_exempt_will(
  client_view client, const auth::request& what, std::string_view whole_topic) {
  client.asks_rules = true;
  client.exempts_superuser = false;
  if (!will_)
    will_ = std::make_unique<permissions::question>(what);
  auto answer = whole_topic.size() != what.topic.size()
                  ? may_delay(client, what, whole_topic)
                  : auth::decision::allow;
  if (answer == auth::decision::allow)
    answer = may(client, what, if_late::hold_packet);
  if (answer == auth::decision::later)
    return answer;
  end_packet();
  // The client itself may publish to the topic.
  ensure_permissions(client.on).forget_decisions();
  return answer == auth::decision::deny ? auth::decision::ignore : answer;
}

auth::decision client_access::may_hold(const client_view& client,
                                       const subscription_info& one,
                                       if_late late, std::string_view denied) {
  const auto all =
    filters_to_hold(client.listener.mqtt(), client.identity(), one);
  if (all.empty() || is_checked_on_delivery(client, one.filter))
    return auth::decision::allow;
  const bool is_connecting = late == if_late::hold_packet;
  const auto last = std::find(all.begin(), all.end(), denied);
  for (auto at = last == all.end() ? all.begin() : last + 1; at != all.end();
       ++at)
    if (const auto answer = may(client,
                                {auth::action::subscribe, *at,
                                 one.options.maximum_qos, false, is_connecting},
                                late);
        answer != auth::decision::deny)
      return answer;
  return auth::decision::deny;
}

auth::decision client_access::may_resume(const client_view& client,
                                         const subscription_info& one) {
  const auto answer = may_hold(client, one, if_late::hold_packet);
  if (answer != auth::decision::later)
    end_packet();
  return answer;
}

// ---- deliveries ------------------------------------------------------------

auth::decision client_access::may_have(const client_view& client,
                                       std::string_view topic,
                                       protocol::qos qos) {
  return may_deliver(client, {auth::action::subscribe,
                              client.account.mount.remove(topic), qos, false});
}

auth::decision client_access::may_deliver(const client_view& client,
                                          const auth::request& what) {
  if (permissions_) {
    if (const auto answer = permissions_->take_delivery_answer(
          what, client.on.access().generation))
      return *answer;
    if (permissions_->awaits_delivery())
      return auth::decision::later;
  }
  const auto answer = may(client, what, if_late::go_on);
  if (answer == auth::decision::allow || answer == auth::decision::deny)
    return answer;
  permissions_->await_delivery(what, client.on.now());
  // The session is in the middle of a delivery, so it cannot be closed here.
  if (auth::is_failure(answer))
    answer_callback(client, what)({answer, {}});
  return auth::decision::later;
}

// ---- late answers ----------------------------------------------------------

client_access::consequences client_access::take(const client_view& client,
                                                const acl_answer& answer,
                                                bool has_session) {
  if (!permissions_)
    return {};
  const auto& asked = answer.asked;
  const auto now = client.on.now();
  const bool current = answer.generation == client.on.access().generation;
  consequences next;
  next.has_failed = current && auth::is_failure(answer.decided);
  if (next.has_failed && !answer.by.empty())
    note_failure(client, asked.topic, answer.by);
  if (current && answer.decided == auth::decision::deny)
    note_denial(client, asked.request(), answer.by);
  next.frees_packet = permissions_->answered(
    asked, answer.decided, answer.generation, current, now, answer.valid_for);
  if (!has_session || asked.what != auth::action::subscribe)
    return next;
  // Without an explicit rule, a subscription only misses the devices' answers.
  next.revokes = current && answer.decided == auth::decision::deny
                 && !asked.needs_rule
                 && !is_auto_subscribed(client.listener.mqtt(),
                                        client.identity(), asked.topic);
  if (next.has_failed
      && permissions_->pause_delivery(&asked, now,
                                      client.on.access().outage_wait))
    return next;
  next.frees_delivery =
    permissions_->delivery_answered(asked, answer.decided, answer.generation);
  if (next.has_failed && !next.frees_delivery)
    permissions_->recheck_later(now);
  return next;
}

client_access::time_point
client_access::deadline(client_reactor& on,
                        const client_account& account) const {
  auto due = time_point::max();
  if (account.expires_at_ms != 0) {
    // The wall clock may be set, so it is read again every minute.
    const auto left_ms = std::clamp<std::int64_t>(
      account.expires_at_ms - on.shared().options.world.wall_ms(), 1, 60'000);
    due = on.now() + std::chrono::milliseconds{left_ms};
  }
  if (!permissions_)
    return due;
  const auto timeout = answer_timeout(on);
  if (permissions_->awaits_rules())
    due = std::min(due, permissions_->held_since() + timeout);
  if (const auto since = permissions_->delivery_asked_at())
    due = std::min(due, *since + timeout);
  return std::min({due, permissions_->retry_at(), permissions_->recheck_at()});
}

client_access::overdue
client_access::check_deadlines(const client_view& client) {
  if (!permissions_)
    return overdue::nothing;
  const auto now = client.on.now();
  const auto asked_by = now - answer_timeout(client.on);
  const auto timed_out = [&client](std::string_view topic) {
    count(client.on.numbers().authorization_error);
    client.log(
      log_level::warning, "access.timeout",
      "the authorization check timed out, so the request was not decided",
      topic);
  };
  if (const auto since = permissions_->delivery_asked_at();
      since && *since <= asked_by) {
    timed_out({});
    if (!permissions_->pause_delivery(nullptr, now,
                                      client.on.access().outage_wait))
      return overdue::delivery;
  }
  if (const auto again = permissions_->take_delivery_retry(now))
    if (const auto answer = may(client, again->request(), if_late::go_on);
        answer != auth::decision::later)
      answer_callback(client,
                      again->request())({answer, {}, auth::validity::zero()});
  if (permissions_->end_pause(now))
    return overdue::packet;
  if (permissions_->awaits_rules() && permissions_->held_since() <= asked_by) {
    timed_out(permissions_->give_up());
    return overdue::packet;
  }
  return permissions_->take_due_recheck(now) ? overdue::recheck
                                             : overdue::nothing;
}

// ---- changed rights --------------------------------------------------------

bool client_access::is_will_denied(const client_view& client) {
  if (!will_
      || may(client, will_->request(), if_late::do_not_ask)
           != auth::decision::deny)
    return false;
  count(client.on.numbers().authorization_denied_publish);
  client.log(
    log_level::info, "will.denied",
    "the Will is not published: the client may not publish to its topic any "
    "more",
    will_->topic);
  return true;
}

auth::decision client_access::may_keep(const client_view& client,
                                       const subscription_info& one,
                                       std::string_view denied) {
  const auto answer = may_hold(client, one, if_late::go_on, denied);
  if (auth::is_failure(answer))
    permissions_->recheck_later(client.on.now());
  return answer;
}

auth::decision client_access::may_keep_after(
  const client_view& client, const subscription_info& one,
  const permissions::question& denied, bool was_for_packet) {
  const auto all =
    filters_for_acl(client.listener.mqtt(), client.identity(), one);
  // A SUBSCRIBE has not asked about the other filters.
  if (one.options.maximum_qos != denied.qos
      || (was_for_packet && all.size() > 1)
      || std::find(all.begin(), all.end(), denied.topic) == all.end())
    return auth::decision::allow;
  return may_keep(client, one, denied.topic);
}

bool client_access::follow_device_kind(client_reactor& on,
                                       client_account& account) {
  if (account.device_login == 0)
    return false;
  const auto kind = on.shared().devices->catalog.find_compiled_kind(
    account.attributes.value_of("kind"));
  if (!kind || kind->acl == account.login_acl)
    return false;
  account.login_acl = kind->acl;
  if (permissions_)
    permissions_->forget_decisions();
  return true;
}

std::optional<client_access::dismissal>
client_access::check_admission(const client_view& client) {
  auto& on = client.on;
  if (const auto* ban = on.checks().bans().find(
        client.identity(), on.shared().options.world.wall_ms())) {
    count(on.numbers().ended_banned);
    return dismissal{reason_code::administrative_action, // 0x8A is for CONNACK
                     ban->reason.empty() ? "banned" : "banned: " + ban->reason};
  }
  if (has_revoked_certificate(client)) {
    count(on.numbers().ended_revoked);
    return dismissal{reason_code::not_authorized, revocation_cause};
  }
  if (const auto tenant = tenant_served_by(client.listener, client.client_id);
      !tenant.empty() && !on.shared().tenants.find(tenant))
    return dismissal{reason_code::administrative_action,
                     "the caller's tenant was deleted"};
  if (const auto& member = client.account.membership;
      member && !member->tenant().is_active()) {
    count(on.numbers().ended_account);
    return dismissal{reason_code::administrative_action,
                     "the client's tenant was deleted", true};
  }
  if (!client.account.tenant.empty())
    return std::nullopt;
  if (const auto cause =
        why_not_head_office(client.account, client.identity(), client.listener,
                            on.access(), &on.shared().tenants);
      !cause.empty()) {
    count(on.numbers().ended_account);
    if (cause == missing_grant_cause)
      on.shared().admission.ungranted().add(
        account_label(client.account, client.identity()), on.now());
    return dismissal{reason_code::not_authorized, std::string{cause}};
  }
  return std::nullopt;
}

std::optional<client_access::dismissal>
client_access::check_login(const client_view& client) {
  if (!client.listener.options().authentication)
    return std::nullopt;
  const auto& account = client.account;
  const auto& access = client.on.access();
  const auto& all = access.authenticators;
  if (account.by && account.version != 0
      && (std::find(all.begin(), all.end(), account.by) == all.end()
          || account.by->version_of(account.by->name() == auth::client_id_link
                                      ? std::string{client.client_id}
                                      : account.user_name.value_or(""))
               != account.version)) {
    count(client.on.numbers().ended_account);
    return dismissal{reason_code::not_authorized, "its account was changed"};
  }
  if (account.has_unproved_name
      && is_guarded_name(access, account.user_name.value_or(""),
                         account.tenant)) {
    count(client.on.numbers().ended_account);
    return dismissal{reason_code::not_authorized,
                     std::string{unproved_name_cause}};
  }
  // Without authenticators it was taken by a name that nobody has verified.
  if (!account.by
      && (!login::takes_anonymous(access, client.is_local())
          || (account.user_name && !all.empty()))) {
    count(client.on.numbers().ended_account);
    return dismissal{reason_code::not_authorized,
                     "authentication is now required"};
  }
  return std::nullopt;
}

std::optional<client_access::dismissal>
client_access::check_expiry(client_reactor& on, client_account& account) {
  if (account.expires_at_ms == 0
      || on.shared().options.world.wall_ms() < account.expires_at_ms)
    return std::nullopt;
  account.expires_at_ms = 0;
  if (!account.disconnect_after_expire) {
    account.login_acl_expired = account.login_acl != nullptr;
    return std::nullopt;
  }
  count(on.numbers().ended_expired);
  return dismissal{reason_code::not_authorized, "the login has expired"};
}

// ---- the limits of a tenant ------------------------------------------------

void client_access::reserve_session(const client_account& account,
                                    shard::claim_command& claim) {
  if (!account.membership)
    return;
  const auto room = account.membership->reserve_session();
  claim.tenant_has_limit = room != tenant_member::room::unlimited;
  claim.tenant_is_full = room == tenant_member::room::none;
}

std::optional<client_access::time_point>
client_access::publish_delay(client_reactor& on, const client_account& account,
                             std::size_t bytes, bool may_wait) {
  if (!account.membership)
    return std::nullopt;
  const auto due = account.membership->publish_due(bytes, on.now());
  if (due <= on.now() || !may_wait)
    return std::nullopt;
  account.membership->tenant().count(on.index(), tenant_counter::rate_limited);
  return due;
}

void client_access::count_publish(client_reactor& on,
                                  const client_account& account,
                                  std::size_t payload_bytes) {
  if (!account.membership)
    return;
  account.membership->published();
  auto& tenant = account.membership->tenant();
  tenant.count(on.index(), tenant_counter::messages_received);
  tenant.count(on.index(), tenant_counter::bytes_received, payload_bytes);
}

} // namespace troupe::actors
