#include "actors/clients/connection/connection.hpp"

#include "actors/clients/access/shared_refusals.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/login/connect_queue.hpp"
#include "actors/clients/session/session.hpp"
#include "net/tls_stream.hpp"
#include "protocol/reason_codes.hpp"

#include <utility>

namespace troupe::actors {

using protocol::packet_type;
using protocol::protocol_version;
using protocol::reason_code;

namespace {

void count_flapping(const client_view& client, const std::string& client_id) {
  auto& node = client.on.shared();
  if (node.stopping.load(std::memory_order_relaxed))
    return;
  auto who = client.identity();
  who.client_id = client_id; // its session has gone by now
  auto proven = who;
  if (!client.account.by) // anybody may say any name
    proven.user_name.reset();
  if (const auto ban = node.admission.disconnected(
        proven, client.on.now(), node.options.world.wall_ms())) {
    shared_refusals{node}.share(*ban);
    count(client.on.numbers().flapping);
    log_client(
      client.on, who, log_level::warning, "client.flapping",
      "the client is temporarily banned because it reconnects too often");
  }
}

} // namespace

connection::connection(caf::actor_config& config, client_reactor& on,
                       client_stream stream, const listener_state& of,
                       const net::endpoint& peer)
  : typed_pinned_actor(config, on, of, peer),
    stream_(std::move(stream)),
    login_(std::make_unique<login_runner>(*this, stream_, access_)),
    last_heard_(on.now()) {
  stream_.expect_handshake(on, of, peer_);
  if (!stream_.is_opening())
    state_.begin_login();
}

connection::~connection() = default;

client_view connection::view() const {
  std::string_view client_id;
  if (session_ != nullptr)
    client_id = session_->client_id();
  else if (login_)
    client_id = login_->state().said().client_id;
  return {.on = here(),
          .listener = scope_,
          .account = login_ ? login_->state().account() : account(),
          .stream = stream_,
          .peer = peer_,
          .client_id = client_id,
          .self = self_,
          .asks_rules = asks_rules(),
          .connected_at = connected_at_};
}

auth::identity connection::identity() const { return view().identity(); }

void connection::begin(actor_handle self) {
  self_ = here().clients().enter(*this, std::move(self));
  here().shared().connections.fetch_add(1, std::memory_order_relaxed);
  scope_.connections().fetch_add(1, std::memory_order_relaxed);
  if (!is_inside(scope_))
    count(here().numbers().connections, std::int64_t{1});
  arm_timer();
  if (!stream_.watch(here(), *this))
    end(false, false, {"the socket cannot be watched"});
}

std::optional<client_info> connection::describe() const {
  if (session_ == nullptr)
    return std::nullopt;
  client_info x;
  x.client_id = session_->client_id();
  x.peer = peer();
  x.listener = scope_.id();
  x.user_name = account().user_name.value_or("");
  x.version = version_;
  x.clean_start = clean_start_;
  x.keep_alive = keep_alive_;
  x.expiry_interval = session_->expiry_interval();
  x.subscriptions = session_->subscription_count();
  x.in_flight = session_->rules().unacknowledged();
  x.queued = session_->queued();
  if (const auto* backlog = session_->view().backlog)
    x.unread = backlog->unread_cursors();
  x.received = packets_.publishes();
  x.sent = publishes_sent_;
  x.awaiting_release = session_->publisher().awaiting_release();
  x.bytes_received = input_.received();
  x.bytes_sent = writer_.bytes_sent();
  x.blocked_for = blocked_for();
  x.mountpoint = mount().prefix();
  x.tenant = tenant_name();
  x.superuser = account().superuser;
  x.attributes = account().attributes;
  if (account().by)
    x.authenticator = account().by->name();
  x.accepted_because =
    account().by || account().exchange ? account().accepted_because
    : scope_.options().authentication  ? "anonymous"
                                      : "the listener has enable_authn = false";
  x.login_expires_at_ms = account().expires_at_ms;
  x.paced = state_.waits_for(wait_reason::pace);
  x.deviations = deviations_.counts();
  if (const auto* certificate = stream_.certificate()) {
    x.certificate_name = certificate->common_name;
    x.certificate_subject = certificate->subject;
  }
  if (const auto* tls = stream_.tls()) {
    x.tls_version = tls->version();
    x.tls_cipher = tls->cipher();
  }
  x.connected_at_ms = connected_at_ms_;
  x.connected_for = std::chrono::duration_cast<std::chrono::seconds>(
    here().now() - connected_at_);
  return x;
}

// ---- the socket and its memory ---------------------------------------------

bool connection::release_buffers() {
  if (here().now() - last_heard_ < here().tuning().idle_buffer_release)
    return false;
  holds_buffers_ = false;
  input_.shrink();
  if (session_ != nullptr)
    session_->shrink();
  return true;
}

void connection::watch_again() {
  stream_.watch_again(here(), *this, self_, blocked());
}

void connection::handle(const limits_changed&) {
  if (session_ != nullptr)
    session_->limits_changed();
}

// ---- the end ---------------------------------------------------------------

void connection::dismiss(const packet_handler::dismissal& why) {
  using kind = packet_handler::dismissal::kind;
  if (why.what == kind::violation)
    count(here().numbers().malformed);
  if (why.what == kind::failure)
    ended_by_failure_ = true;
  if (login_)
    follow(login_->turn_away(why.cause));
  else
    close(why.reason, why.cause);
}

void connection::close(reason_code why, std::string_view cause, bool discard) {
  if (stream_.is_open() && session_ != nullptr
      && version_ == protocol_version::mqtt_5_0) {
    protocol::disconnect_packet packet;
    packet.reason = protocol::for_disconnect(why);
    if (problem_information_ || why != reason_code::success)
      packet.reason_string = cause;
    const auto reference = why == reason_code::use_another_server
                             ? here().shared().drain.server_reference()
                             : std::string{};
    if (!reference.empty())
      packet.server_reference = reference;
    if (protocol::encode_disconnect(out().bytes(), packet, version_,
                                    packet_limit_)) {
      count(here().numbers().disconnect_sent);
      count(here().numbers().packets_sent);
      client_events::packet_sent(*this, packet_type::disconnect, 0, {&why, 1});
    }
  }
  // The client of a session that moves to another broker has not failed.
  end(why == reason_code::server_moved, discard,
      {.text = cause,
       .word = word_of(why),
       .node_leaves = why == reason_code::use_another_server
                      || why == reason_code::server_shutting_down,
       .is_fenced = why == reason_code::session_taken_over});
}

void connection::end(bool discard_will, bool discard, const ending& why) {
  if (!stream_.is_open())
    return;
  writer_.write_once(stream_.target(here().numbers(), here().now()));
  if (session_ != nullptr && !discard_will)
    discard_will = access_.is_will_denied(view());
  client_events::closed(view(), why);
  if (session_ != nullptr) {
    if (session_->requests().any_automatic()) // The start is not reported yet.
      session_->ask(&subscription_handler::end_automatic);
    client_events::disconnected(*this, view(), why, claim_,
                                discard || session_->expiry_interval() == 0);
  }
  here().forget(*this);
  net::timing_wheel::disarm(*this);
  state_.close();
  throttle_.release(here().gate());
  input_.settle(false);
  writer_.close(here().numbers());
  stream_.close(here(), *this, blocked());
  here().shared().connections.fetch_sub(1, std::memory_order_relaxed);
  scope_.connections().fetch_sub(1, std::memory_order_relaxed);
  if (!is_inside(scope_))
    count(here().numbers().connections, std::int64_t{-1});
  if (login_ && login_->state().claims()
      && !here().connects().is_waiting(self_))
    return; // until the shard has answered
  if (const auto* resumed = login_ ? login_->state().resuming() : nullptr)
    return begin_session(*resumed->grant);
  if (auto* its = std::exchange(session_, nullptr)) {
    count(here().numbers().client_disconnected);
    if (!redirected_ && !ended_by_failure_)
      count_flapping(view(), its->client_id());
    here().poison().note_end(*its, why, connected_at_);
    // A load balancer may cut the connections of a node that is not ready.
    const bool is_ejected =
      why.node_leaves || ended_by_failure_
      || (here().shared().drain.unready.load() && why.word == "tcp_closed");
    its->on_connection_closed(discard_will, discard, is_ejected);
  }
  leave_reactor();
}

void connection::leave_reactor() {
  const caf::strong_actor_ptr keep{ctrl()};
  if (const auto& member = view().account.membership)
    member->leave();
  here().connects().leave(self_);
  here().clients().leave(self_);
  quit();
}

void connection::on_end() {
  // Ended from outside (an exit message, a crash): as if the socket broke.
  if (stream_.is_open())
    end(false, false, {"the connection's actor was terminated"});
}

} // namespace troupe::actors
