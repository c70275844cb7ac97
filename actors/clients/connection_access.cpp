// What a client may do: the rules are asked, and asked again.

#include "actors/clients/connection.hpp"
#include "actors/clients/inside_door.hpp"
#include "actors/clients/session.hpp"
#include "actors/rules/event_reports.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::reason_code;

void connection::log(log_level level, std::string_view cause,
                     std::string_view text, std::string_view topic) const {
  log(identity(), level, cause, text, topic);
}

void connection::log(const auth::identity& who, log_level level,
                     std::string_view cause, std::string_view text,
                     std::string_view topic) const {
  here().log({.level = level,
              .cause = cause,
              .text = text,
              .client = who.client_id,
              .peer = peer(),
              .user = who.user_name.value_or(std::string_view{}),
              .listener = who.listener,
              .topic = topic});
}

// ---- doing things ----------------------------------------------------------

auth::decision connection::may(const auth::request& what, bool holds) {
  if (!asks_rules())
    return auth::decision::allow;
  if (what.topic.starts_with(reply_topics))
    // An answer is for now: what is retained needs room.
    return what.what == auth::action::publish && !what.retain
             ? auth::decision::allow
             : auth::decision::deny;
  const auto& access = here().access();
  auto& numbers = here().numbers();
  if (!permissions_)
    permissions_ = std::make_unique<permissions>(here().access_cache());
  auto& its = *permissions_;
  if (const auto known = its.cached(what, access.generation, here().now())) {
    count(numbers.authorization_cache_hit);
    note_decision(what, *known, "");
    return *known;
  }
  count(numbers.authorization_cache_miss);
  if (const auto known = its.decided_late(what)) {
    note_decision(what, *known, "");
    return *known;
  }
  auth::authorization_chain::answered then;
  if (access.authorization->may_wait())
    then = [on = &here(), self = self_, asked = permissions::question{what},
            generation = access.generation](
             const auth::authorization_chain::verdict& answer) {
      on->post([on, self, asked, answer = answer.what, generation] {
        if (auto* x = on->clients().connection_of(self))
          x->on_decided(asked, answer, generation);
      });
    };
  const bool superuser =
    account_ ? account_->superuser : login_ && login_->account().superuser;
  const auto said =
    access.authorization->authorize(identity(), superuser, what, then);
  if (said.what == auth::decision::later) {
    if (holds) {
      its.hold(what, here().now());
      arm_timer();
    }
    return said.what;
  }
  note_decision(what, said.what, said.by);
  its.store(what, said.what, access.generation, here().now());
  return said.what;
}

void connection::note_decision(const auth::request& what, auth::decision answer,
                               std::string_view by) const {
  if (here().tracing())
    trace_decision(what, answer, by);
  if (here().rules_want(rule_event::authorization))
    report_authorization(here(), *this, what, answer, by);
}

void connection::on_decided(const permissions::question& asked,
                            auth::decision answer, std::uint64_t generation) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (fd_ < 0 || !permissions_)
    return;
  const bool current = generation == here().access().generation;
  const bool waited =
    permissions_->answered(asked, answer, generation, current, here().now());
  if (current && session_ != nullptr && asked.what == auth::action::subscribe
      && answer != auth::decision::allow
      && session_->drop_subscriptions([&](std::string_view filter,
                                          protocol::qos qos) {
           return filter.substr(prefix_of(filter)) == asked.topic
                  && qos == asked.qos;
         }) != 0) {
    count(here().numbers().ended_subscription);
    close(reason_code::not_authorized, subscription_lost);
    return;
  }
  if (waited)
    go_on_after_answer();
}

void connection::go_on_after_answer() {
  if (login_)
    carry_out(login::will_question{will_->request()});
  else if (giving_way_)
    give_way();
  else if (!waits())
    take_what_waited();
}

std::chrono::steady_clock::time_point connection::answer_deadline() const {
  return permissions_->held_since() + here().access().authentication_timeout;
}

void connection::answer_overdue() {
  log(log_level::warning, "access.timeout",
      "the authorization check timed out, so access to the topic is denied",
      permissions_->give_up());
  go_on_after_answer();
}

bool connection::may_publish(const protocol::publish_packet& in,
                             verdict& answer) {
  answer = verdict::yes;
  if (permissions_
      && permissions_->allowed_just_now(in, here().access().generation,
                                        here().now())
      && !here().tracing() && !here().rules_want(rule_event::authorization)) {
    count(here().numbers().authorization_cache_hit);
    return true;
  }
  auto topic = in.topic;
  if (topic.starts_with('$'))
    if (const auto delayed = protocol::parse_delayed_topic(topic);
        delayed && delayed.value())
      topic = delayed.value()->topic;
  switch (may({auth::action::publish, topic, in.qos, in.retain})) {
  case auth::decision::allow:
    return true;
  case auth::decision::later:
    return false;
  default:
    break;
  }
  auto& numbers = here().numbers();
  count(numbers.authorization_denied_publish);
  log(log_level::info, "publish.denied",
      "the client may not publish to the topic", topic);
  answer = verdict::no;
  return true;
}

auth::decision
connection::may_subscribe(const protocol::subscription_request& one) {
  if (!asks_rules())
    return auth::decision::allow;
  const auto parsed = protocol::parse_subscription_filter(one.filter);
  if (!parsed)
    return auth::decision::allow; // another rule refuses it
  const auto answer = may({auth::action::subscribe, parsed.value().filter,
                           one.options.maximum_qos, false});
  if (answer != auth::decision::allow && answer != auth::decision::later) {
    count(here().numbers().authorization_denied_subscribe);
    log(log_level::info, "subscribe.denied",
        "the client may not subscribe to the topic", one.filter);
  }
  return answer;
}

// ---- changes of the rules --------------------------------------------------

bool connection::may_have(std::string_view topic, protocol::qos qos) {
  return may({auth::action::subscribe, topic.substr(prefix_of(topic)), qos,
              false},
             false)
         != auth::decision::deny;
}

std::size_t connection::drop_what_is_not_allowed() {
  if (!asks_rules())
    return 0;
  return session_->drop_subscriptions(
    [this](std::string_view filter, protocol::qos qos) {
      const auto answer = may(
        {auth::action::subscribe, filter.substr(prefix_of(filter)), qos, false},
        false);
      // `later`: `on_decided` takes it away.
      return answer == auth::decision::deny;
    });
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
  if (!rules)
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
    count(numbers.ended_subscription);
    close(reason_code::not_authorized, subscription_lost);
    return;
  }
  session_->check_what_waits();
}

} // namespace troupe::actors
