// What a client may do: the rules are asked, and asked again.

#include "actors/clients/connection.hpp"
#include "actors/clients/inside_door.hpp"
#include "actors/clients/session.hpp"
#include "actors/rules/event_reports.hpp"
#include "net/tls_stream.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::reason_code;

void connection::log(log_level level, std::string_view cause,
                     std::string_view text, std::string_view topic) const {
  log(identity(), level, cause, text, topic);
}

void connection::log(const auth::identity& who, log_level level,
                     std::string_view cause, std::string_view text,
                     std::string_view topic,
                     std::string_view authenticator) const {
  here().log({.level = level,
              .cause = cause,
              .text = text,
              .client = who.client_id,
              .peer = peer(),
              .user = who.shown_user_name(),
              .listener = who.listener,
              .topic = topic,
              .authenticator = authenticator});
}

// ---- doing things ----------------------------------------------------------

auth::decision connection::may(const auth::request& what, if_late late) {
  if (!asks_rules())
    return auth::decision::allow;
  // A client that stays after its login has expired keeps its subscriptions.
  if (late != if_late::go_on && account_ && account_->login_acl_expired
      && !account_->superuser) {
    note_decision(what, auth::decision::deny, "login");
    return auth::decision::deny;
  }
  if (what.topic.starts_with(reply_topics)) {
    // A Will is mounted, and would then reach ordinary subscribers.
    const bool is_mounted =
      what.connecting && !current_account().mountpoint.empty();
    // An answer is for now: what is retained needs room.
    return what.what == auth::action::publish && !what.retain && !is_mounted
             ? auth::decision::allow
             : auth::decision::deny;
  }
  const auto generation = here().access().generation;
  auto& numbers = here().numbers();
  auto& its = ensure_permissions();
  if (const auto known = its.cached(what, generation, here().now())) {
    count(numbers.authorization_cache_hit);
    if (!what.needs_rule || late != if_late::go_on) // not for each delivery
      note_decision(what, *known, "");
    return *known;
  }
  count(numbers.authorization_cache_miss);
  if (const auto known =
        late == if_late::hold_packet ? its.decided_late(what) : std::nullopt) {
    if (auth::is_failure(*known))
      its.end_packet(); // An operator's request has no packet that would end.
    else
      note_decision(what, *known, "");
    return *known;
  }
  const auto said = ask_chain(what, late);
  if (auth::is_failure(said.what)) {
    note_failure(what.topic, said.by);
  } else if (said.what != auth::decision::later) {
    note_decision(what, said.what, said.by);
    its.store(what, said.what, generation, here().now(), said.valid_for);
  } else if (late == if_late::hold_packet) {
    its.hold(what, here().now());
    arm_timer();
  }
  return said.what;
}

auth::authorization_chain::verdict
connection::ask_chain(const auth::request& what, if_late late) {
  static const auth::authorization_chain without_links;
  const auto& access = here().access();
  const auto& chain =
    access.authorization ? *access.authorization : without_links;
  auth::client_rights rights;
  rights.superuser = current_account().superuser;
  rights.login_acl = current_account().login_acl.get();
  rights.no_match = access.no_match_with_login_acl;
  if (!chain.may_wait())
    return chain.authorize(identity(), rights, what, {});
  rights.kept = &permissions_->kept_rules(access.generation);
  rights.now = here().now();
  // Kept rules mostly decide, and then no callback has to be allocated.
  const auto at_once = chain.authorize(identity(), rights, what, {});
  if (at_once.what != auth::decision::later || late == if_late::do_not_ask)
    return at_once;
  load_encoded_certificate();
  return chain.authorize(identity(), rights, what, answer_callback(what));
}

auth::authorization_chain::answered
connection::answer_callback(const auth::request& what) const {
  return [on = &here(), self = self_, asked = permissions::question{what},
          generation = here().access().generation](
           const auth::authorization_chain::verdict& answer) {
    // A reload may destroy the link, and so its name, before the reactor runs.
    on->post([on, self, asked, generation, decided = answer.what,
              by = std::string{answer.by}, valid_for = answer.valid_for] {
      if (auto* x = on->clients().connection_of(self))
        x->guarded([&] {
          x->on_decided(asked, {decided, by, valid_for}, generation);
        });
    });
  };
}

void connection::load_encoded_certificate() {
  // A certificate that a load balancer has forwarded has no fingerprint.
  if (!here().access().needs_encoded_certificate || !certificate_
      || certificate_->fingerprint.empty() || !certificate_->encoded.empty())
    return;
  if (const auto* tls = transport_ ? transport_->tls() : nullptr)
    certificate_->encoded = tls->encoded_certificate();
}

void connection::note_failure(std::string_view topic,
                              std::string_view source) const {
  count(here().numbers().authorization_error);
  log(log_level::warning, "access.failed",
      "the authorization source " + std::string{source}
        + " failed or is busy, so the request was not decided",
      topic);
}

void connection::close_after_failure(bool busy) {
  ended_by_failure_ = true;
  // DISCONNECT has no Reason Code 0x88.
  close(busy ? reason_code::server_busy : reason_code::unspecified_error,
        login::authorization_failed(busy ? auth::decision::busy
                                         : auth::decision::failure)
          .cause);
}

void connection::note_decision(const auth::request& what, auth::decision answer,
                               std::string_view by) const {
  if (here().tracing())
    trace_decision(what, answer, by);
  if (here().rules_want(rule_event::authorization))
    report_authorization(here(), *this, what, answer, by);
}

void connection::on_decided(const permissions::question& asked,
                            const auth::authorization_chain::verdict& answer,
                            std::uint64_t generation) {
  if (fd_ < 0 || !permissions_)
    return;
  const bool current = generation == here().access().generation;
  const bool failed = current && auth::is_failure(answer.what);
  if (failed && !answer.by.empty())
    note_failure(asked.topic, answer.by);
  const bool packet_waited = permissions_->answered(
    asked, answer.what, generation, current, here().now(), answer.valid_for);
  if (session_ != nullptr && asked.what == auth::action::subscribe) {
    const auto is_asked = [&](std::string_view filter, protocol::qos qos) {
      return filter.substr(prefix_of(filter)) == asked.topic
             && qos == asked.qos;
    };
    // Without an explicit rule, a subscription only misses the devices'
    // answers.
    if (current && answer.what == auth::decision::deny && !asked.needs_rule
        && session_->drop_subscriptions(is_asked) != 0)
      return close_after_lost_subscription();
    if (permissions_->delivery_answered(asked, answer.what, generation)) {
      if (failed)
        return close_after_failure(answer.what == auth::decision::busy);
      session_->acl_answered();
    } else if (failed) {
      permissions_->recheck_later(here().now());
      arm_timer();
    }
  }
  if (packet_waited && fd_ >= 0)
    go_on_after_answer();
}

void connection::go_on_after_answer() {
  if (login_ && login_->resuming() != nullptr)
    check_resumed_session();
  else if (login_)
    carry_out(login::will_question{will_->request()});
  else if (giving_way_)
    give_way();
  else if (!waits())
    take_what_waited();
}

std::chrono::steady_clock::time_point connection::access_deadline() const {
  auto deadline = std::chrono::steady_clock::time_point::max();
  if (account_ && account_->expires_at_ms != 0) {
    // The wall clock may be set, so it is read again every minute.
    const auto left_ms = std::clamp<std::int64_t>(
      account_->expires_at_ms - here().shared().options.world.wall_ms(), 1,
      60'000);
    deadline = here().now() + std::chrono::milliseconds{left_ms};
  }
  if (!permissions_)
    return deadline;
  const auto timeout = here().access().authentication_timeout;
  if (holds())
    deadline = std::min(deadline, permissions_->held_since() + timeout);
  if (const auto since = permissions_->delivery_awaited_since())
    deadline = std::min(deadline, *since + timeout);
  return std::min(deadline, permissions_->recheck_at());
}

void connection::check_access_deadlines() {
  if (account_ && account_->expires_at_ms != 0
      && here().shared().options.world.wall_ms() >= account_->expires_at_ms)
    login_expired();
  if (fd_ < 0 || !permissions_)
    return;
  const auto overdue = here().now() - here().access().authentication_timeout;
  const auto timed_out = [this](std::string_view topic) {
    count(here().numbers().authorization_error);
    log(log_level::warning, "access.timeout",
        "the authorization check timed out, so the request was not decided",
        topic);
  };
  if (const auto since = permissions_->delivery_awaited_since();
      since && *since <= overdue) {
    timed_out({});
    close_after_failure(false);
  } else if (holds() && permissions_->held_since() <= overdue) {
    timed_out(permissions_->give_up());
    go_on_after_answer();
  } else if (permissions_->take_due_recheck(here().now())
             && drop_what_is_not_allowed() != 0) {
    close_after_lost_subscription();
  }
}

void connection::login_expired() {
  account_->expires_at_ms = 0;
  if (!account_->disconnect_after_expire) {
    account_->login_acl_expired = account_->login_acl != nullptr;
    return;
  }
  count(here().numbers().ended_expired);
  close(reason_code::not_authorized, "the login has expired");
}

bool connection::is_will_denied() {
  if (!will_
      || may(will_->request(), if_late::do_not_ask) != auth::decision::deny)
    return false;
  count(here().numbers().authorization_denied_publish);
  log(log_level::info, "will.denied",
      "the Will is not published: the client may not publish to its topic any "
      "more",
      will_->topic);
  return true;
}

auth::decision connection::may_publish(const protocol::publish_packet& in,
                                       device_publication& how) {
  auto topic = in.topic;
  bool is_for_device = false;
  if (topic.starts_with('$')) {
    if (const auto delayed = protocol::parse_delayed_topic(topic);
        delayed && delayed.value())
      topic = delayed.value()->topic;
    is_for_device = concerns_devices(topic);
  }
  if (!is_for_device && permissions_
      && permissions_->allowed_just_now(in, here().access().generation,
                                        here().now())
      && !here().tracing() && !here().rules_want(rule_event::authorization)) {
    count(here().numbers().authorization_cache_hit);
    return auth::decision::allow;
  }
  const auth::request what{auth::action::publish, topic, in.qos, in.retain};
  const bool is_delayed = topic.size() != in.topic.size();
  // A delayed answer is mounted, and would then reach ordinary subscribers.
  const bool is_mounted_answer =
    is_delayed && topic.starts_with(reply_topics) && mount_size_ != 0;
  const auto answer = is_mounted_answer ? auth::decision::deny
                      : is_for_device
                        ? may_publish_for_device(what, !is_delayed, how)
                        : may(what, if_late::hold_packet);
  if (answer == auth::decision::deny) {
    count(here().numbers().authorization_denied_publish);
    log(log_level::info, "publish.denied",
        "the client may not publish to the topic", topic);
  }
  return answer;
}

auth::decision
connection::may_subscribe(const protocol::subscription_request& one) {
  if (!asks_rules() && !one.filter.starts_with('$'))
    return auth::decision::allow;
  const auto parsed = protocol::parse_subscription_filter(one.filter);
  if (!parsed)
    return auth::decision::allow; // another rule refuses it
  const auth::request what{auth::action::subscribe, parsed.value().filter,
                           one.options.maximum_qos, false};
  const auto answer = concerns_devices(what.topic)
                        ? may_subscribe_to_device(what)
                        : may(what, if_late::hold_packet);
  if (answer == auth::decision::deny) {
    count(here().numbers().authorization_denied_subscribe);
    log(log_level::info, "subscribe.denied",
        "the client may not subscribe to the topic", one.filter);
  }
  return answer;
}

// ---- changes of the rules --------------------------------------------------

auth::decision connection::may_have(std::string_view topic, protocol::qos qos) {
  return may_deliver(
    {auth::action::subscribe, topic.substr(prefix_of(topic)), qos, false});
}

auth::decision connection::may_deliver(const auth::request& what) {
  if (permissions_) {
    if (const auto answer =
          permissions_->take_delivery_answer(what, here().access().generation))
      return *answer;
    if (permissions_->delivery_awaited_since())
      return auth::decision::later;
  }
  const auto answer = may(what, if_late::go_on);
  if (answer == auth::decision::allow || answer == auth::decision::deny)
    return answer;
  permissions_->await_delivery(what, here().now());
  arm_timer();
  // The session is in the middle of a delivery, so it cannot be closed here.
  if (auth::is_failure(answer))
    answer_callback(what)({answer, {}});
  return auth::decision::later;
}

std::size_t connection::drop_what_is_not_allowed() {
  if (!asks_rules())
    return 0;
  return session_->drop_subscriptions(
    [this](std::string_view filter, protocol::qos qos) {
      if (is_checked_on_delivery(filter))
        return false;
      const auto answer = may(
        {auth::action::subscribe, filter.substr(prefix_of(filter)), qos, false},
        if_late::go_on);
      if (auth::is_failure(answer)) {
        permissions_->recheck_later(here().now());
        arm_timer();
      }
      // `later`: `on_decided` takes it away.
      return answer == auth::decision::deny;
    });
}

void connection::close_after_lost_subscription() {
  count(here().numbers().ended_subscription);
  close(reason_code::not_authorized,
        "the ACL no longer allows one of its subscriptions");
}

void connection::check_again(bool rules) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (session_ == nullptr) {
    if (login_)
      login_->rules_changed();
    return;
  }
  auto& numbers = here().numbers();
  const auto& world = here().shared().options.world;
  if (const auto* ban = here().bans().find(identity(), world.wall_ms())) {
    count(numbers.ended_banned);
    close(reason_code::administrative_action, // 0x8A is for CONNACK only
          ban->reason.empty() ? "banned" : "banned: " + ban->reason);
    return;
  }
  if (!check_tenant() || (!follow_device_kind() && !rules))
    return;
  const auto& access = here().access();
  if (scope_.options().authentication && account().by
      && account().version != 0) {
    const auto& all = access.authenticators;
    const bool asked =
      std::find(all.begin(), all.end(), account().by) != all.end();
    if (!asked
        || account().by->version_of(account().user_name.value_or(""))
             != account().version) {
      count(numbers.ended_account);
      close(reason_code::not_authorized, "its account was changed");
      return;
    }
  }
  // Without authenticators it was taken by a name that nobody has verified.
  if (scope_.options().authentication && !account().by
      && (!login::takes_anonymous(access, scope_)
          || (account().user_name && !access.authenticators.empty()))) {
    count(numbers.ended_account);
    close(reason_code::not_authorized, "authentication is now required");
    return;
  }
  if (drop_what_is_not_allowed() != 0) {
    close_after_lost_subscription();
    return;
  }
  session_->check_what_waits();
}

} // namespace troupe::actors
