// A client that comes in, or proves again who it is: what `login` wants done.

#include "actors/clients/connection.hpp"
#include "actors/clients/fresh_claims.hpp"
#include "actors/clients/inside_door.hpp"
#include "actors/clients/session.hpp"
#include "actors/clients/shared_refusals.hpp"
#include "actors/rules/event_reports.hpp"
#include "actors/rules/origins.hpp"
#include "auth/lockout_name.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <mutex>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <utility>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::reason_code;

namespace {

constexpr std::string_view locked_elsewhere =
  "too many wrong passwords: try again later";

/// Whether other nodes of the cluster refuse the client.
bool is_locked_elsewhere(reactor& on, const auth::identity& who) {
  const bool locked = shared_refusals{on.shared()}.refuse(
    auth::lockout_identity{who, on.access().authenticators}.view());
  if (locked)
    count(on.numbers().connect_locked);
  return locked;
}

} // namespace

/// Only the answer of a back end or of the device registry shows which account
/// a login is for. If that account is locked, the client does not learn whether
/// its password was right.
auth::chain_answer
connection::unless_account_is_locked(const auth::credentials& asked,
                                     auth::chain_answer answer) const {
  auto& on = here();
  if (!asked.password
      || (!auth::is_password_backend(answer.link)
          && answer.link != auth::device_registry_link)
      || answer.said.what == auth::authentication_answer::outcome::failure)
    return answer;
  auto who = asked.who.view();
  if (!answer.said.who.user_name.empty())
    who.user_name = answer.said.who.user_name;
  const auth::lockout_identity counted{who, on.access().authenticators,
                                       answer.link};
  if (!on.shared().admission.refused_for(counted.view(), on.now())
      && !shared_refusals{on.shared()}.refuse(counted.view()))
    return answer;
  count(on.numbers().connect_locked);
  answer.said = auth::authentication_answer::denied(locked_elsewhere);
  answer.said.reason = reason_code::banned;
  answer.by = nullptr;
  return answer;
}

login_surroundings connection::surroundings() const {
  auto& shared = here().shared();
  return {.listener = scope_,
          .access = here().access(),
          .bans = here().bans(),
          .admission = shared.admission,
          .overload = here().overload(),
          .numbers = here().numbers(),
          .peer = peer_,
          .certificate = certificate_.get(),
          .stopping = shared.stopping.load(std::memory_order_relaxed),
          .cut_off = here().now() >= shared.claims_until.load(),
          .draining = shared.drain.refuses_clients.load() && !is_inside(scope_),
          .disk_faulty = shared.disk_faulty.load(std::memory_order_relaxed),
          .now = here().now(),
          .stored_now = shared.as_stored(here().now()),
          .wall_ms = shared.options.world.wall_ms(),
          .tenants = &shared.tenants,
          .has_devices = shared.has_devices.load(std::memory_order_relaxed)};
}

auth::identity connection::identity() const {
  auth::identity x;
  if (session_ != nullptr)
    x.client_id = session_->client_id();
  else if (login_)
    x.client_id = login_->said().client_id;
  const auto& as = current_account();
  if (as.user_name)
    x.user_name = *as.user_name;
  x.attributes = &as.attributes;
  x.peer = &peer_;
  x.listener = scope_.id();
  x.tls = certificate_.get();
  return x;
}

// ---- what a login wants done -----------------------------------------------

bool connection::on_login(const protocol::frame& in) {
  load_encoded_certificate();
  auto next = login_->receive(in, surroundings());
  const auto& said = login_->said();
  version_ = said.version;
  packet_limit_ = said.packet_limit;
  problem_information_ = said.problem_information;
  if (here().tracing() && in.type() == protocol::packet_type::connect)
    trace_connect();
  return carry_out(std::move(next));
}

bool connection::carry_out(login::step&& next) {
  return std::visit([this](const auto& x) { return carry_out(x); }, next);
}

bool connection::carry_out(const login::refusal& x) {
  const auth::lockout_identity counted{identity(),
                                       here().access().authenticators, x.link};
  if (x.locked) {
    shared_refusals{here().shared()}.share(*x.locked, counted.view());
    log_lock(*x.locked, identity());
  } else if (x.reason == reason_code::bad_user_name_or_password) {
    shared_refusals{here().shared()}.failed(counted.view());
  }
  refuse(x.reason, x.cause, x.told, x.link);
  return false;
}

bool connection::carry_out(const login::dismissal& x) {
  turn_away(x.cause);
  return false;
}

bool connection::carry_out(const login::challenge& x) {
  if (is_locked_elsewhere(here(), identity())) {
    refuse(reason_code::banned, locked_elsewhere, locked_elsewhere);
    return false;
  }
  send_auth(reason_code::continue_authentication,
            login_->account().exchange->method(), x.data);
  return true;
}

bool connection::carry_out(const login::inquiry& x) {
  if (x.who->password && is_locked_elsewhere(here(), identity())) {
    refuse(reason_code::banned, locked_elsewhere, locked_elsewhere);
    return false;
  }
  arm_timer();
  // Most are answered before this returns.
  struct exchange {
    std::optional<auth::chain_answer> early;
    bool waits = false;
    std::mutex mutex;
  };
  auto shared = std::make_shared<exchange>();
  here().access().authentication->authenticate(
    x.who, x.allow_anonymous,
    [shared, asked = x.who, on = &here(),
     self = self_](auth::chain_answer answer) {
      {
        const std::lock_guard lock(shared->mutex);
        if (!shared->waits) {
          shared->early = std::move(answer);
          return;
        }
      }
      on->post([on, self, asked, answer = std::move(answer)] {
        if (auto* to = on->clients().connection_of(self))
          to->verified(to->unless_account_is_locked(*asked, answer));
      });
    });
  {
    const std::lock_guard lock(shared->mutex);
    if (!shared->early) {
      shared->waits = true;
      return true;
    }
  }
  return carry_out(login_->verified(
    unless_account_is_locked(*x.who, std::move(*shared->early)),
    surroundings()));
}

void connection::verified(const auth::chain_answer& answer) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (fd_ >= 0 && login_)
    carry_out(login_->verified(answer, surroundings()));
}

bool connection::carry_out(const login::recognition& x) {
  has_login_acl_ = login_->account().login_acl != nullptr;
  if (here().tracing())
    trace_cause("authenticated", x.by);
  if (here().rules_want(rule_event::authentication))
    report_authentication(here(), *this, *login_, reason_code::success);
  return carry_out(login_->admit(surroundings()));
}

bool connection::carry_out(const login::will_question& x) {
  const bool is_for_device = concerns_devices(x.what.topic);
  if (!will_
      && (asks_rules() || is_for_device
          || login_->account().has_unstored_rights()))
    will_ = std::make_unique<permissions::question>(x.what);
  device_publication device;
  const auto answer = is_for_device
                        ? may_publish_for_device(x.what, false, device)
                        : may(x.what, if_late::hold_packet);
  if (answer == auth::decision::later)
    return true; // `go_on_after_answer` comes back here
  if (permissions_)
    permissions_->end_packet();
  if (auth::is_failure(answer))
    return carry_out(login::authorization_failed(answer));
  return carry_out(login_->will_decided(answer == auth::decision::allow,
                                        surroundings(), device.is_unmounted));
}

bool connection::carry_out(const login::claim&) {
  // A node that was stopped finds the CONNECTs of clients that have gone since,
  // and are connected elsewhere by now: nobody is to make room for these.
  claim_session(!here().shared().clustered() ? shard::never
                : peer_has_closed() ? here().now() - std::chrono::seconds{1}
                                    : here().now() + claim_is_fresh);
  return true;
}

bool connection::peer_has_closed() const noexcept {
  char next = 0;
  return ::recv(fd_, &next, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

void connection::claim_session(shard::time_point fresh_until) {
  auto command = login_->command(self_);
  command.fresh_until = fresh_until;
  // A device keeps the session that it had under an earlier user name.
  command.any_user =
    !limits().session_owner_check || login_->account().device_login != 0;
  reserve_tenant_session(command);
  if (command.will && command.will->message->origin().empty())
    command.will->message = with_origin(here(), *command.will->message, *this);
  if (command.will && scope_.options().authorization
      && !login_->account().superuser
      && !login_->account().has_unstored_rights()) {
    shard::will_author author{peer_.address(), std::string{scope_.id()}};
    if (certificate_) {
      author.certificate_name = certificate_->common_name;
      author.certificate_subject = certificate_->subject;
    }
    command.will->author =
      std::make_shared<shard::will_author>(std::move(author));
  }
  const auto shard = here().shard_of(command.client_id);
  here().outboxes().to_shard(shard, std::move(command));
}

// ---- what its claim is answered --------------------------------------------

void connection::handle(const claim_granted_ptr& grant) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (!login_) {
    if (session_ != nullptr && claim_ != claim_state::committed)
      claim_committed(*grant);
    return;
  }
  if (login_->resuming() != nullptr)
    return;
  if (fd_ < 0 || !grant->record || !asks_rules() || !rules_may_wait())
    return begin_session(*grant);
  login_->resume(grant);
  check_resumed_session();
}

void connection::check_resumed_session() {
  auto* resumed = login_->resuming();
  if (resumed == nullptr)
    return;
  const std::string_view mountpoint = login_->account().mountpoint;
  const auto& all = resumed->grant->record->subscriptions;
  for (; resumed->checked < all.size(); ++resumed->checked) {
    const auto& one = all[resumed->checked];
    if (is_checked_on_delivery(one.filter))
      continue;
    std::string_view filter = one.filter;
    if (filter.starts_with(mountpoint))
      filter.remove_prefix(mountpoint.size());
    login_->await_answer(here().now());
    const auto answer = may(
      {auth::action::subscribe, filter, one.options.maximum_qos, false, true},
      if_late::hold_packet);
    if (answer == auth::decision::later)
      return; // `go_on_after_answer` comes back here
    if (permissions_)
      permissions_->end_packet();
    if (auth::is_failure(answer)) {
      carry_out(login::authorization_failed(answer));
      return;
    }
    if (answer == auth::decision::deny)
      resumed->denied.emplace_back(one.filter, one.options.maximum_qos);
  }
  begin_session(*resumed->grant);
}

void connection::begin_session(const shard::claim_granted& grant) {
  auto& numbers = here().numbers();
  const auto over = std::move(login_);
  const auto* const resumed = over->resuming();
  // The client gets no CONNACK, so its session has to stay as it is.
  const bool is_refused = fd_ < 0 && resumed != nullptr;
  if (!over->account().has_unstored_rights() && !rules_may_wait())
    will_.reset();
  const auto& said = over->said();
  account_ = over->take_account();
  mount_size_ = static_cast<std::uint16_t>(account_->mountpoint.size());
  if (account_->membership) // Only a single node has sessions without a row.
    account_->membership->connect(grant.epoch != 0
                                  || here().shared().clustered());
  if (account_->empty())
    account_.reset();
  keep_alive_ = said.keep_alive;
  clean_start_ = said.clean_start;
  outlives_connection_ = said.wants_to_stay;
  if (version_ == protocol_version::mqtt_5_0)
    told_ = {limits().told_topic_alias_maximum(),
             limits().told_maximum_packet_size()};
  if (said.topic_alias_maximum != 0)
    aliases_ = std::make_unique<topic_aliases>(said.topic_alias_maximum);
  session::setup setup;
  setup.self = self_;
  setup.link = this;
  setup.client_id = said.client_id;
  setup.epoch = grant.epoch;
  setup.incarnation = grant.incarnation;
  setup.expiry_interval = is_refused && said.expiry_interval == 0
                            ? std::min(limits().session_expiry_interval,
                                       limits().max_session_expiry_interval)
                            : said.expiry_interval;
  setup.resumed = grant.record != nullptr;
  setup.former = grant.former;
  setup.receive_maximum = said.receive_maximum;
  setup.version = version_;
  setup.bridge = said.bridge;
  setup.has_will = said.will != nullptr;
  setup.has_user =
    !tenant_name().empty()
    || (limits().session_owner_check
        && (account().user_name || !account().mountpoint.empty()));
  auto made =
    spawn_pinned<session>(here().shared().system, here(), std::move(setup));
  here().clients().set_session(self_, made.self, std::move(made.handle));
  if (grant.record)
    try {
      made.self->restore(*grant.record);
    } catch (const std::exception& e) {
      // Half of it is in the index, and the shard waits for its release.
      here().shared().fail("the session of " + said.client_id
                           + " cannot be resumed: " + e.what());
      return;
    }
  count(grant.session_present ? numbers.session_resumed
                              : numbers.session_created);
  if (fd_ < 0) { // the socket ended meanwhile
    made.self->on_connection_closed(is_refused, false);
    leave_reactor();
    return;
  }
  session_ = made.self;
  const auto was_denied = [resumed](std::string_view filter,
                                    protocol::qos qos) {
    return std::any_of(resumed->denied.begin(), resumed->denied.end(),
                       [&](const auto& one) {
                         return one.first == filter && one.second == qos;
                       });
  };
  const bool lost = resumed != nullptr
                      ? session_->drop_subscriptions(was_denied) != 0
                      : grant.record && drop_what_is_not_allowed() != 0;
  last_heard_ = connected_at_ = here().now();
  if (here().tracing())
    trace_connected(grant.session_present);
  if (grant.record && here().shared().clustered())
    await_routes(*grant.record);
  count(numbers.connack_sent);
  count(numbers.packets_sent);
  protocol::encode_connack(out().bytes(),
                           over->connack(grant.session_present, limits()),
                           version_, packet_limit_);
  wants_flush();
  if (grant.epoch == 0 && here().shared().clustered())
    claim_ = claim_state::early;
  else
    report_start(grant.session_present);
  if (here().rules_want(rule_event::client_connack))
    report_connack(here(), *this, *over, reason_code::success);
  if (here().rules_want(rule_event::client_connected))
    report_connected(here(), *this, *over);
  count(numbers.client_connected);
  arm_timer();
  if (lost) { // it would wait for what does not come
    close_after_lost_subscription();
    return;
  }
  if (over->outdated()) {
    check_again(true);
    if (fd_ < 0)
      return;
  }
  session_->resume_delivery();
  take_what_waited(); // what the client sent behind its CONNECT
}

void connection::handle(const claim_superseded&) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (fd_ < 0)
    leave_reactor();
  else if (login_)
    carry_out(login_->superseded());
  else if (claim_ != claim_state::committed)
    claim_lost();
}

void connection::handle(const claim_late&) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (fd_ < 0) {
    leave_reactor();
  } else if (login_ && input_.empty() && peer_has_closed()) {
    end(false, false, {"closed by the client", "tcp_closed", true});
    leave_reactor();
  } else if (login_) { // it may have left a message, too
    claim_again();
  }
}

void connection::claim_again() {
  const auto until = here().shared().claims_until.load();
  if (here().now() < until) {
    claim_session(repeated_claim_is_fresh(until));
    return;
  }
  const auto why = why_no_lease(here().shared().disk_faulty.load());
  refuse(reason_code::server_unavailable, why, why);
  leave_reactor();
}

void connection::handle(const claim_refused& x) {
  const caf::strong_actor_ptr keep{ctrl()};
  if (fd_ < 0)
    leave_reactor();
  else if (login_ && x.other_user) {
    count(here().numbers().connect_other_user);
    carry_out(login_->not_the_owner());
  } else if (login_) {
    if (const auto& member = login_->account().membership;
        member && member->found_no_room())
      member->tenant().count(here().index(),
                             tenant_counter::connections_refused);
    carry_out(login_->no_room());
  }
}

// ---- words to the client ---------------------------------------------------

void connection::send_auth(reason_code reason, std::string_view method,
                           protocol::bytes_view data) {
  protocol::auth_packet packet;
  packet.reason = reason;
  packet.method = method; // [MQTT-4.12.0-5]
  if (!data.empty())
    packet.data = data;
  protocol::encode_auth(out().bytes(), packet, packet_limit_);
  count(here().numbers().auth_sent);
  count(here().numbers().packets_sent);
  wants_flush();
}

void connection::refuse(reason_code why, std::string_view cause,
                        std::string_view told, std::string_view authenticator) {
  auto& numbers = here().numbers();
  if (here().tracing())
    trace_refused(why, cause);
  protocol::connack_packet packet;
  packet.reason = why;
  if (version_ == protocol_version::mqtt_5_0)
    packet.reason_string = told;
  const auto reference = why == reason_code::use_another_server
                           ? here().shared().drain.server_reference()
                           : std::string{};
  if (!reference.empty())
    packet.server_reference = reference;
  if (protocol::encode_connack(out().bytes(), packet, version_,
                               packet_limit_)) {
    count(numbers.connack_sent);
    count(numbers.packets_sent);
  }
  count(numbers.connack_error);
  if (why == reason_code::not_authorized
      || why == reason_code::bad_user_name_or_password
      || why == reason_code::bad_authentication_method) {
    count(numbers.connack_auth_error);
    if (login_ && here().rules_want(rule_event::authentication))
      report_authentication(here(), *this, *login_, why);
  }
  if (login_ && here().rules_want(rule_event::client_connack))
    report_connack(here(), *this, *login_, why);
  turn_away(cause, authenticator);
}

void connection::turn_away(std::string_view cause,
                           std::string_view authenticator) {
  log(identity(), log_level::info, "connect.refused", cause, {}, authenticator);
  end(false, false, {cause});
}

void connection::log_lock(auth::locked whom, const auth::identity& who) const {
  log(who, log_level::warning, "login.locked",
      whom == auth::locked::user
        ? "too many wrong passwords: this user is temporarily refused at this "
          "address, except for clients that logged in from there recently"
        : "too many wrong passwords: at this address, each user without a "
          "recent login is temporarily limited to one attempt");
}

// ---- a client that is connected --------------------------------------------

bool connection::on_auth(const protocol::frame& in) {
  using outcome = auth_exchange::answer::outcome;
  count(here().numbers().auth_received);
  if (version_ != protocol_version::mqtt_5_0 || !account().exchange)
    return fail(reason_code::protocol_error,
                "AUTH without an Authentication Method"); // [MQTT-4.12.0-7]
  auto& exchange = *account_->exchange;
  const auto answer = exchange.receive(
    in, true, identity(),
    {here().shared().admission, here().numbers(), here().now()});
  switch (answer.what) {
  case outcome::challenge:
    send_auth(reason_code::continue_authentication, exchange.method(),
              answer.data);
    return true;
  case outcome::success:
    send_auth(reason_code::success, exchange.method(), answer.data);
    return true;
  case outcome::violation:
    return fail(answer.reason, answer.cause);
  case outcome::failure:
    break;
  }
  if (answer.locked) {
    auto who = identity();
    if (!answer.who.user_name.empty())
      who.user_name = answer.who.user_name;
    shared_refusals{here().shared()}.share(*answer.locked, who);
    log_lock(*answer.locked, who);
  }
  log(log_level::info, "reauthentication.refused", answer.cause);
  close(answer.reason, "re-authentication failed"); // [MQTT-4.12.1-2]
  return false;
}

void connection::handle(const eviction& by) {
  if (fd_ >= 0 && login_ && login_->resuming() != nullptr) {
    const caf::strong_actor_ptr keep{ctrl()};
    carry_out(login_->superseded());
    return;
  }
  if (session_ == nullptr)
    return;
  // All that the client sent before it came back, but no more.
  int waiting = 0;
  ::ioctl(fd_, FIONREAD, &waiting);
  last_words_ =
    std::max(here().dials().read_budget, static_cast<std::size_t>(waiting));
  giving_way_ = by;
  redirecting_ = false;
  give_way();
}

bool connection::redirect(bool force) {
  if (giving_way_) {
    if (force)
      finish_redirect();
    return false;
  }
  // Only what has arrived is read, so that a busy publisher leaves, too.
  int waiting = 0;
  ::ioctl(fd_, FIONREAD, &waiting);
  last_words_ = static_cast<std::size_t>(waiting);
  giving_way_.emplace();
  redirecting_ = true;
  give_way();
  return true;
}

void connection::finish_redirect() {
  // Closing a socket with unread input resets it, and a proxy may then drop the
  // last acknowledgements. The client repeats what was not acknowledged.
  std::array<char, 65'536> unread;
  ::recv(fd_, unread.data(), unread.size(), MSG_DONTWAIT);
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
  const caf::strong_actor_ptr keep{ctrl()};
  // The client may have disconnected before it connected again, on a socket
  // that another reactor read first. Its DISCONNECT decides about the Will and
  // the Session Expiry Interval all the same [MQTT-3.14.4-3].
  if (!holds() && !behind_others_) {
    if (pace_)
      pace_->go_on();
    reading_paused_ = behind_publications_ = false;
    catch_up_.reset();
    take_what_waited();
    if (fd_ >= 0 && !holds() && !behind_others_)
      read(true);
  }
  // `go_on_after_answer`, `read_on`, `claim_committed` and
  // `publications_committed` come back here.
  if (session_ == nullptr || holds() || behind_others_
      || claim_ == claim_state::awaited)
    return;
  // The next owner may publish at once, on a node that is faster.
  if (here().shared().clustered() && session_->has_uncommitted()) {
    session_->hurry_publications();
    return;
  }
  if (redirecting_) {
    finish_redirect();
    return;
  }
  count(here().numbers().session_takenover);
  if (here().tracing())
    trace_cause("session taken over", giving_way_->discard
                                        ? "by a connection with Clean Start"
                                        : "by a connection that resumes it");
  if (version_ == protocol_version::mqtt_5_0) {
    protocol::disconnect_packet packet;
    packet.reason = reason_code::session_taken_over; // [MQTT-3.1.4-3]
    protocol::encode_disconnect(out().bytes(), packet, version_, packet_limit_);
    count(here().numbers().disconnect_sent);
    count(here().numbers().packets_sent);
  }
  end(false, giving_way_->discard,
      {"taken over by another connection",
       giving_way_->discard ? "discarded" : "takenover"});
}

void connection::handle(const kick& x) {
  const caf::strong_actor_ptr keep{ctrl()};
  const bool waits = session_ == nullptr && fd_ >= 0 && login_
                     && login_->claims()
                     && x.reason == reason_code::use_another_server;
  if (waits && !x.only_new && here().shared().cut_off.load())
    return; // its claim may be fresh: those who wait get a kick of their own
  if (waits)
    refuse(reason_code::server_unavailable, x.cause, x.cause);
  else if (x.only_new)
    return;
  else if (session_ != nullptr)
    close(x.reason, x.cause, x.discard);
  else
    end(false, false, {x.cause});
}

void connection::count_flapping(const std::string& client_id) {
  const auto& world = here().shared().options.world;
  if (redirected_ || ended_by_failure_
      || here().shared().stopping.load(std::memory_order_relaxed))
    return;
  auto who = identity();
  who.client_id = client_id; // its session has gone by now
  auto proven = who;
  if (!account_ || !account_->by) // anybody may say any name
    proven.user_name.reset();
  if (const auto ban = here().shared().admission.disconnected(
        proven, here().now(), world.wall_ms())) {
    shared_refusals{here().shared()}.share(*ban);
    count(here().numbers().flapping);
    log(who, log_level::warning, "client.flapping",
        "the client is temporarily banned because it reconnects too often");
  }
}

} // namespace troupe::actors
