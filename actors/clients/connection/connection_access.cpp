// Carries out the decisions of a connection's `client_access`.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"

namespace troupe::actors {

using protocol::reason_code;

// ---- for its session -------------------------------------------------------

auth::decision
connection::may_subscribe(const protocol::subscription_request& one) {
  const auto answer = access_.may_subscribe(view(), one);
  if (answer == auth::decision::later)
    wait_for(wait_reason::subscribe_acl);
  return answer;
}

auth::decision connection::may_have(std::string_view topic, protocol::qos qos) {
  const auto answer = access_.may_have(view(), topic, qos);
  if (answer == auth::decision::later)
    arm_timer();
  return answer;
}

auth::decision connection::may_receive(const protocol::message& message,
                                       protocol::qos qos) {
  const auto answer = access_.may_receive(
    view(), message, qos, stream_.is_open() ? session_ : nullptr);
  if (answer == auth::decision::later)
    arm_timer();
  return answer;
}

bool connection::names_visible_device(std::string_view filter) const {
  return access_.names_visible_device(view(), filter);
}

// ---- late answers ----------------------------------------------------------

void connection::handle(const acl_answer_ptr& answer) {
  if (!stream_.is_open())
    return;
  const auto next = access_.take(view(), *answer, session_ != nullptr);
  const auto is_asked = [&](const subscription_info& one) {
    const auto kept =
      access_.may_keep_after(view(), one, answer->asked, next.frees_packet);
    if (auth::is_failure(kept))
      arm_timer();
    return kept == auth::decision::deny;
  };
  if (session_ != nullptr) {
    if (next.revokes && session_->drop_subscriptions(is_asked) != 0)
      return close_after_lost_subscription();
    if (next.frees_delivery && next.has_failed)
      return dismiss(packet_handler::dismissal::acl_failure(
        answer->decided == auth::decision::busy));
    if (next.frees_delivery)
      session_->go_on(send_event::acl_answered);
    else if (next.has_failed)
      arm_timer();
  }
  if (next.frees_packet && login_)
    follow(login_->access_answered());
  else if (next.frees_packet)
    resume_input(access_waits);
}

void connection::handle(const device_answer_ptr& answer) {
  if (!stream_.is_open())
    return;
  if (!answer->registration) {
    // The packet is not acknowledged, so the client sends it again.
    const std::string cause = "the shard of the device " + answer->name
                              + " did not answer; try again later";
    ended_by_failure_ = true;
    if (login_)
      follow(login_->refuse({reason_code::server_unavailable, cause, cause}));
    else
      close(reason_code::server_busy, cause);
    return;
  }
  const bool frees_packet =
    access_.device_found(view(), answer->name, *answer->registration);
  if (session_ != nullptr)
    session_->go_on(send_event::acl_answered);
  if (frees_packet && login_)
    follow(login_->access_answered());
  else if (frees_packet)
    resume_input(access_waits);
}

void connection::hook_answered(const hooked_packet& hooked) {
  if (stream_.is_open() && access_.hook_answered(hooked))
    resume_input(access_waits);
}

void connection::check_access_deadlines() {
  using overdue = client_access::overdue;
  if (account_)
    if (const auto why = client_access::check_expiry(here(), *account_))
      return close(why->reason, why->cause);
  const auto late = access_.check_deadlines(view());
  if (late == overdue::delivery)
    dismiss(packet_handler::dismissal::acl_failure(false));
  else if (late == overdue::packet)
    resume_input(access_waits);
  else if (late == overdue::recheck && drop_what_is_not_allowed() != 0)
    close_after_lost_subscription();
}

// ---- changed rights --------------------------------------------------------

std::size_t connection::drop_what_is_not_allowed() {
  return session_->drop_subscriptions([this](const subscription_info& one) {
    if (!asks_rules() && !one.filter.starts_with("$SYS"))
      return false;
    const auto answer = access_.may_keep(view(), one);
    if (auth::is_failure(answer))
      arm_timer();
    // After `later`, the `acl_answer` takes the subscription away.
    return answer == auth::decision::deny;
  });
}

void connection::handle(const rights_changed& change) {
  if (session_ == nullptr) {
    if (login_)
      login_->state().rules_changed();
    return;
  }
  if (const auto why = client_access::check_admission(view()))
    return close(why->reason, why->cause, why->discard);
  if (const auto& member = account().membership;
      member && state_.waits_for(wait_reason::pace)
      && member->waits_for_old_rate()) {
    throttle_.end_pace_at(here().now());
    arm_timer();
  }
  if (account_ && access_.follow_device_kind(here(), *account_))
    note_login_acl(*account_);
  else if (!change.rules)
    return;
  if (const auto why = client_access::check_login(view()))
    close(why->reason, why->cause);
  else if (drop_what_is_not_allowed() != 0)
    close_after_lost_subscription();
  else
    session_->go_on(send_event::acl_changed);
}

} // namespace troupe::actors
