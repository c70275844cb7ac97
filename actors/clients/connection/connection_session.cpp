// Follows the login of a connection, and starts its session.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/connection_claim.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/auto_subscriptions.hpp"
#include "actors/clients/session/session.hpp"

#include <cassert>
#include <utility>

namespace troupe::actors {

using client_events::claim_result;
using protocol::protocol_version;
using protocol::reason_code;

void connection::follow(const login_runner::progress& next) {
  if (const auto* over = std::get_if<login_runner::ended>(&next))
    return end(false, false, {over->cause});
  if (const auto* won = std::get_if<login_runner::granted>(&next))
    return begin_session(*won->grant);
  assert(login_->state().waits()
         == std::holds_alternative<login_runner::awaits_answer>(next));
  if (login_->state().waits()) {
    wait_for(wait_reason::login);
  } else if (state_.waits_for(wait_reason::login)) {
    arm_timer(); // for the client's AUTH packet
    resume_input({wait_reason::login});
  }
}

void connection::begin_session(const shard::claim_granted& grant) {
  const std::shared_ptr<login_runner> over = std::move(login_);
  const auto& said = over->state().said();
  const bool is_checked = over->state().resuming() != nullptr;
  account_ = over->take_account(grant);
  mount_size_ = static_cast<std::uint16_t>(account_->mount.prefix().size());
  if (account_->empty())
    account_.reset();
  // The broker's own clients send no PINGREQ, whatever the CONNACK tells them.
  keep_alive_ = is_inside(scope_) ? std::uint16_t{0} : said.keep_alive;
  clean_start_ = said.clean_start;
  announces_ = over->announces();
  const bool is_told = version_ == protocol_version::mqtt_5_0;
  told_packet_max_ = is_told ? limits().told_maximum_packet_size() : 0;
  packets_.begin(is_told ? limits().told_topic_alias_maximum() : 0,
                 said.wants_to_stay);
  deviations_.add(said.deviations, here().numbers());
  if (said.topic_alias_maximum != 0)
    aliases_ = std::make_unique<topic_aliases>(said.topic_alias_maximum);
  auto* const made = over->make_session(grant);
  if (made == nullptr)
    return;
  if (!stream_.is_open()) { // the socket ended meanwhile
    made->on_connection_closed(is_checked, false);
    leave_reactor();
    return;
  }
  session_ = made;
  state_.begin_session();
  connected_at_ms_ = here().shared().options.world.wall_ms();
  const bool lost = is_checked
                      ? over->drop_denied_subscriptions(*session_) != 0
                      : grant.record && drop_what_is_not_allowed() != 0;
  last_heard_ = connected_at_ = here().now();
  acknowledge_connect(over, grant);
  count(here().numbers().client_connected);
  if (scope_.options().tcp_keepalive[0] != 0)
    stream_.renew_user_timeout(scope_.options(), here().now());
  arm_timer();
  if (lost) { // it would wait for what does not come
    close_after_lost_subscription();
    return;
  }
  if (over->state().outdated()) {
    handle(rights_changed{true});
    if (!stream_.is_open())
      return;
  }
  session_->resume_delivery();
  resume_input({wait_reason::login}); // what the client sent behind its CONNECT
}

void connection::acknowledge_connect(const std::shared_ptr<login_runner>& over,
                                     const shard::claim_granted& grant) {
  client_events::session_granted(*this, grant.session_present);
  const bool is_clustered = here().shared().clustered();
  const bool awaits_routes =
    grant.record && is_clustered
    && await_routes(*session_, *grant.record,
                    callback([](connection& x) { x.release_connack(); }));
  // A message that CONNACK or its events prompt has to reach the client.
  auto automatic = auto_subscriptions_of(view());
  const auto* const resumed = over->state().resuming();
  const bool moves = resumed != nullptr && !resumed->moved.empty();
  if (moves)
    for (const auto& one : resumed->moved)
      automatic.push_back(repetition_of(view(), one));
  writer_.hold(awaits_routes || !automatic.empty());
  over->accept(grant.session_present);
  if (grant.epoch == 0 && is_clustered)
    claim_ = claim_result::uncommitted;
  const auto announce = [this, over, is_present = grant.session_present] {
    const bool is_online = claim_ == claim_result::committed;
    client_events::connected(*this, over->state(), is_present, is_online);
    if (is_online)
      check_still_unregistered(view());
  };
  if (automatic.empty())
    return announce();
  // A change of the ACL cannot remove a moved subscription before it exists.
  const auto recheck = [this, moves, is_outdated = over->state().outdated(),
                        acl = here().access().generation] {
    if (moves && (is_outdated || acl != here().access().generation))
      here().clients().send(self(), rights_changed{true});
  };
  subscribe_automatically(
    *session_, std::move(automatic), [this, announce, recheck] {
      recheck();
      announce();
      if (session_->resumption().is_waiting())
        arm_timer(); // `await_routes` still holds the output.
      else
        release_connack();
    });
}

void connection::release_connack() {
  if (!writer_.is_held()
      || (session_ != nullptr && session_->requests().any_automatic()))
    return;
  writer_.hold(false);
  if (stream_.is_open())
    wants_flush();
}

// ---- the answers to its claim ----------------------------------------------

void connection::handle(const claim_granted_ptr& grant) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (login_)
    return follow(login_->handle(grant));
  if (session_ == nullptr || claim_ == claim_result::committed)
    return;
  claim_ = claim_result::committed;
  session_->confirm_claim(*grant);
  note_claim(view(), true);
  // If this node dies from now on, another one reports the client's end.
  if (!session_->requests().any_automatic()) {
    client_events::came_online(*this);
    check_still_unregistered(view());
  }
  if (state_.waits_for(wait_reason::claim))
    resume_input({wait_reason::claim});
}

void connection::handle(const claim_superseded&) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (!stream_.is_open()) {
    leave_reactor();
  } else if (login_) {
    follow(login_->refuse(login_->state().superseded()));
  } else if (claim_ != claim_result::committed) {
    claim_ = claim_result::lost;
    count(here().numbers().session_takenover);
    close(reason_code::session_taken_over, "taken over by another connection");
  }
}

void connection::handle(const claim_late& x) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (stream_.is_open() && login_) {
    if (input_.empty() && stream_.peer_has_closed())
      end(false, false, {"closed by the client", "tcp_closed", true});
    else // it may have left a message, too
      follow(login_->handle(x));
  }
  if (!stream_.is_open())
    leave_reactor();
}

void connection::handle(const claim_refused& x) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (!stream_.is_open())
    leave_reactor();
  else if (login_)
    follow(login_->handle(x));
}

} // namespace troupe::actors
