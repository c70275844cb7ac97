// Disconnects a client because of a takeover, a drain or a kick.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::reason_code;

void connection::handle(const eviction& by) {
  if (stream_.is_open() && is_resuming())
    return follow(login_->refuse(login_->state().superseded()));
  if (session_ == nullptr)
    return;
  // All that the client sent before it came back, but no more.
  state_.begin_takeover({.discards = by.discard,
                         .is_durable = session_->is_durable(),
                         .bytes_to_read = std::max(here().tuning().read_budget,
                                                   stream_.unread_bytes())},
                        here().now());
  // A PUBLISH behind an operator's subscription waits for the ACL as well.
  if (state_.waits_for(wait_reason::subscribe_acl)
      && input_.begins_with(protocol::packet_type::publish))
    state_.begin(wait_reason::publish_acl);
  arm_timer();
  resume_input(access_.end_pause() ? access_waits : wait_reasons{});
}

void connection::handle(const redirection& x) {
  if (session_ == nullptr)
    return;
  if (state_.is_leaving()) {
    if (x.force)
      finish_redirect();
    return;
  }
  // Only what has arrived is read, so that a busy publisher leaves, too.
  state_.begin_drain(stream_.unread_bytes());
  resume_input({});
}

void connection::finish_redirect() {
  // Closing a socket with unread input resets it, and a proxy may then drop the
  // last acknowledgements. The client repeats what was not acknowledged.
  stream_.discard_input();
  redirected_ = true;
  count(here().numbers().drain_disconnected);
  close(reason_code::use_another_server,
        "this node is moving its clients to other nodes");
}

std::uint16_t connection::will_hold_s() const noexcept {
  const auto& node = here().shared();
  // A node that is stopped before its drain is complete holds Wills back, too.
  return redirected_ || (node.stopping.load() && node.drain.unready.load())
           ? node.drain.will_hold_s.load()
           : std::uint16_t{0};
}

void connection::give_way() {
  // The client may have disconnected before it connected again, on a socket
  // that another reactor read first. Its DISCONNECT decides about the Will and
  // the Session Expiry Interval all the same [MQTT-3.14.4-3].
  read(true);
  if (!stream_.is_open() || state_.waits())
    return;
  // The next owner may publish at once, through a faster node or shard.
  if (!session_->publisher().shards().empty()) {
    // `publications_committed` follows.
    session_->publisher().hurry(*session_);
    return;
  }
  if (state_.phase() == connection_phase::draining) {
    finish_redirect();
    return;
  }
  count(here().numbers().session_takenover);
  const bool discards = state_.discards_session();
  client_events::taken_over(*this, discards);
  if (version_ == protocol_version::mqtt_5_0) {
    protocol::disconnect_packet packet;
    packet.reason = reason_code::session_taken_over; // [MQTT-3.1.4-3]
    protocol::encode_disconnect(out().bytes(), packet, version_, packet_limit_);
    count(here().numbers().disconnect_sent);
    count(here().numbers().packets_sent);
  }
  end(
    false, discards,
    {"taken over by another connection", discards ? "discarded" : "takenover"});
}

void connection::handle(const kick& x) {
  ended_by_failure_ = ended_by_failure_ || x.after_failure;
  const bool waits = session_ == nullptr && stream_.is_open() && login_
                     && login_->state().claims()
                     && x.reason == reason_code::use_another_server;
  if (waits && !x.only_new && here().shared().cut_off.load())
    return; // its claim may be fresh: those who wait get a kick of their own
  const auto refuse = [&](reason_code why) {
    follow(login_->refuse({why, std::string{x.cause}, std::string{x.cause}}));
  };
  if (waits)
    refuse(reason_code::server_unavailable);
  else if (x.only_new)
    return;
  else if (session_ != nullptr)
    close(x.reason, x.cause, x.discard);
  else if (x.reason == reason_code::session_taken_over && stream_.is_open()
           && login_) // A fence has overtaken its grant.
    refuse(reason_code::server_busy);
  else
    end(false, false, {x.cause});
}

} // namespace troupe::actors
