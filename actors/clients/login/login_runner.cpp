#include "actors/clients/login/login_runner.hpp"

#include "actors/clients/access/client_certificates.hpp"
#include "actors/clients/access/shared_refusals.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "auth/lockout_name.hpp"
#include "auth/tenant_name.hpp"
#include "devices/topics.hpp"

#include <mutex>
#include <utility>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::reason_code;

namespace {

constexpr std::string_view locked_elsewhere =
  "too many wrong passwords: try again later";

/// Whether other nodes of the cluster refuse the client.
bool is_locked_elsewhere(client_reactor& on, const auth::identity& who) {
  const bool locked = shared_refusals{on.shared()}.refuse(
    auth::lockout_identity{who, on.access().authenticators}.view());
  if (locked)
    count(on.numbers().connect_locked);
  return locked;
}

/// Only the answer of a back end or of the device registry shows which account
/// a login is for. If that account is locked, the client does not learn whether
/// its password was right.
auth::chain_answer unless_account_is_locked(client_reactor& on,
                                            const auth::credentials& asked,
                                            auth::chain_answer answer) {
  if (!asked.password
      || (!auth::is_password_backend(answer.link)
          && answer.link != auth::client_id_link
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
  auto refusal = auth::authentication_answer::denied(locked_elsewhere);
  refusal.reason = reason_code::banned;
  refusal.reserved_by = std::move(answer.said.reserved_by);
  answer.said = std::move(refusal);
  answer.by = nullptr;
  return answer;
}

/// Whether a login has a User Name that it has not proved, and that a
/// registered device may have.
bool may_bear_device_name(const client_view& client,
                          const auth::chain_answer& answer) {
  const auto& who = answer.said.who;
  return answer.allowed() && who.has_unproved_name
         && client.on.shared().has_devices.load(std::memory_order_relaxed)
         && devices::is_device_name(who.user_name)
         && (client.stream.certificate() == nullptr
             || client.listener.options().username_from
                  == certificate_part::none);
}

/// Another tenant's device does not count: its rights are behind its prefix,
/// and a tenant could otherwise lock out a fleet by registering that name.
auth::chain_answer unless_device_has_name(auth::chain_answer answer,
                                          std::string_view of_listener,
                                          const device_lookup& found) {
  using auth::authentication_answer;
  const std::string_view named = answer.said.who.tenant;
  const auto space = named.empty() ? of_listener : named;
  const auto tenant = space == auth::head_office ? std::string_view{} : space;
  if (!found)
    return {authentication_answer::failed(found.error().message), nullptr,
            std::string{auth::device_registry_link}};
  if (const auto& device = *found; device && device->settings.tenant == tenant)
    return {authentication_answer::denied(
              "the User Name belongs to a registered device, and the login has "
              "not proved it; send another name"),
            nullptr, std::move(answer.link)};
  return answer;
}

/// Continues a login from any thread, unless it is over by then.
template <class F>
void post_to_login(client_reactor& on, client_ref who, F next) {
  on.post([&on, who, next = std::move(next)] {
    if (auto* client = on.clients().connection_of(who))
      client->continue_login(next);
  });
}

} // namespace

void log_lock(client_reactor& on, auth::locked whom,
              const auth::identity& who) {
  log_client(
    on, who, log_level::warning, "login.locked",
    whom == auth::locked::user
      ? "too many wrong passwords: this user is temporarily refused at this "
        "address, except for clients that logged in from there before"
      : "too many wrong passwords: at this address, each user without an "
        "earlier login is temporarily limited to one attempt");
}

client_reactor& login_runner::here() const noexcept { return client_.here(); }

login_surroundings login_runner::surroundings() const {
  auto& shared = here().shared();
  return {.listener = client_.scope(),
          .access = here().access(),
          .bans = here().checks().bans(),
          .admission = shared.admission,
          .overload = here().overload(),
          .numbers = here().numbers(),
          .peer = client_.remote(),
          .certificate = stream_.certificate(),
          .stopping = shared.stopping.load(std::memory_order_relaxed),
          .cut_off = here().now() >= shared.claims_until.load()
                     || shared.superseded.load(),
          .draining =
            shared.drain.refuses_clients.load() && !is_inside(client_.scope()),
          .disk_faulty = shared.disk_faulty.load(std::memory_order_relaxed),
          .now = here().now(),
          .stored_now = shared.message_time(here().now()),
          .wall_ms = shared.options.world.wall_ms(),
          .tenants = &shared.tenants,
          .has_devices = shared.has_devices.load(std::memory_order_relaxed),
          .standby =
            shared.drain.standby_refuses.load() && !is_inside(client_.scope()),
          .clustered = shared.clustered(),
          .has_foreign_origin = stream_.has_foreign_origin()};
}

login::time_point login_runner::deadline() const {
  return login_.deadline(client_.connected_at(), surroundings())
    .value_or(login::time_point::max());
}

login_runner::progress login_runner::overdue() {
  return carry_out(login_.overdue(surroundings()));
}

// ---- who the client is -----------------------------------------------------

login_runner::progress login_runner::receive(const protocol::frame& in,
                                             bool has_more) {
  stream_.load_encoded_certificate(here());
  if (in.type() == protocol::packet_type::connect)
    login_.set_arrival(stream_.arrival_of_connect(here(), has_more));
  auto around = surroundings();
  // The handshake may have preceded a reload, or another node has a newer list.
  around.is_revoked = has_revoked_certificate(client_.view());
  auto next = login_.receive(in, around);
  client_.take_terms(login_.said());
  if (in.type() == protocol::packet_type::connect)
    client_events::connect_received(client_, login_, in);
  return carry_out(std::move(next));
}

login_runner::progress login_runner::carry_out(login::step&& next) {
  return std::visit([this](const auto& x) { return carry_out(x); }, next);
}

login_runner::progress login_runner::carry_out(const login::challenge& x) {
  if (is_locked_elsewhere(here(), client_.identity()))
    return refuse(login::no(reason_code::banned, locked_elsewhere));
  client_.send_auth(reason_code::continue_authentication,
                    login_.account().exchange->method(), x.data);
  return awaits_packet{};
}

login_runner::progress login_runner::carry_out(const login::inquiry& x) {
  if (x.who->password && is_locked_elsewhere(here(), client_.identity()))
    return refuse(login::no(reason_code::banned, locked_elsewhere));
  // Most are answered before this returns.
  struct exchange {
    std::optional<auth::chain_answer> early;
    bool waits = false;
    std::mutex mutex;
  };
  auto shared = std::make_shared<exchange>();
  here().access().authentication->authenticate(
    x.who, x.allow_anonymous,
    [shared, asked = x, on = &here(),
     self = client_.self()](auth::chain_answer answer) {
      {
        const std::lock_guard lock(shared->mutex);
        if (!shared->waits) {
          shared->early = std::move(answer);
          return;
        }
      }
      post_to_login(*on, self,
                    [asked, answer = std::move(answer)](login_runner& runner) {
                      return runner.verified(asked, answer);
                    });
    });
  {
    const std::lock_guard lock(shared->mutex);
    if (!shared->early) {
      shared->waits = true;
      return awaits_answer{};
    }
  }
  return verified(x, std::move(*shared->early));
}

login_runner::progress login_runner::verified(const login::inquiry& asked,
                                              auth::chain_answer answer) {
  // A hook server's first answer may have ended anonymous access meanwhile.
  // It is asked again, because it may have echoed the outdated default.
  if (asked.allow_anonymous && answer.allowed()
      && !login::takes_anonymous(here().access(), client_.view().is_local()))
    return carry_out(login::inquiry{asked.who, false});
  answer = unless_account_is_locked(here(), *asked.who, std::move(answer));
  if (!may_bear_device_name(client_.view(), answer))
    return carry_out(login_.verified(answer, surroundings()));
  find_device(
    here().shared(), answer.said.who.user_name,
    [answer, of_listener = client_.scope().options().tenant, on = &here(),
     self = client_.self()](const device_lookup& found) {
      post_to_login(*on, self,
                    [checked = unless_device_has_name(
                       answer, of_listener, found)](login_runner& runner) {
                      return runner.carry_out(
                        runner.login_.verified(checked, runner.surroundings()));
                    });
    });
  return awaits_answer{};
}

login_runner::progress
login_runner::carry_out(const login::registry_inquiry& x) {
  here().shared().devices->logins->authenticate(
    x.who, [asked = x, on = &here(),
            self = client_.self()](auth::authentication_answer answer) {
      post_to_login(*on, self,
                    [asked, said = std::move(answer)](login_runner& runner) {
                      return runner.registry_answered(asked, said);
                    });
    });
  return awaits_answer{};
}

login_runner::progress
login_runner::registry_answered(const login::registry_inquiry& asked,
                                const auth::authentication_answer& said) {
  using outcome = auth::authentication_answer::outcome;
  const auto& registry = here().shared().devices->logins;
  auth::chain_answer answer{said, nullptr, std::string{registry->name()}};
  if (said.what == outcome::allow)
    answer.by = registry;
  if (said.what != outcome::ignore)
    answer = unless_account_is_locked(here(), *asked.who, std::move(answer));
  return carry_out(login_.registry_answered(asked, answer, surroundings()));
}

login_runner::progress login_runner::carry_out(const login::recognition& x) {
  client_.note_login_acl(login_.account());
  client_events::authenticated(client_, login_, x.by);
  return carry_out(login_.admit(surroundings()));
}

login_runner::progress login_runner::access_answered() {
  return login_.resuming() != nullptr
           ? check_resumed_session()
           : carry_out(login::will_question{access_.will()});
}

// ---- words to the client ---------------------------------------------------

login_runner::progress login_runner::refuse(const login::refusal& x) {
  const auth::lockout_identity counted{client_.identity(),
                                       here().access().authenticators, x.link};
  if (x.locked) {
    shared_refusals{here().shared()}.share(*x.locked, counted.view());
    log_lock(here(), *x.locked, client_.identity());
  } else if (x.reason == reason_code::bad_user_name_or_password && x.is_guess) {
    shared_refusals{here().shared()}.failed(counted.view());
  }
  protocol::connack_packet packet;
  packet.reason = x.reason;
  if (client_.version() == protocol_version::mqtt_5_0)
    packet.reason_string = x.told;
  const auto reference = x.reason == reason_code::use_another_server
                           ? here().shared().drain.server_reference()
                           : std::string{};
  if (!reference.empty())
    packet.server_reference = reference;
  if (!reference.empty() || !is_refused_silently(x.reason, surroundings()))
    client_.send_connack(packet);
  count(here().numbers().connack_error);
  if (is_authentication_failure(x.reason))
    count(here().numbers().connack_auth_error);
  client_events::connect_refused(client_, &login_, x.reason, x.cause, x.told,
                                 x.link);
  return turn_away(x.cause,
                   {.by = x.link, .reason = std::to_underlying(x.reason)});
}

login_runner::progress login_runner::turn_away(std::string_view cause,
                                               const log_verdict& verdict) {
  log_client(here(), client_.identity(), log_level::info, "connect.refused",
             cause, {}, verdict);
  return ended{std::string{cause}};
}

void login_runner::accept(bool session_present) {
  client_.send_connack(login_.connack(session_present, client_.limits()));
}

} // namespace troupe::actors
