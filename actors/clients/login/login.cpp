#include "actors/clients/login/login.hpp"

#include "actors/clients/access/client_certificates.hpp"
#include "actors/clients/connection/end_reasons.hpp"
#include "actors/clients/login/fresh_claims.hpp"
#include "actors/clients/login/guarded_names.hpp"
#include "auth/hooks/hook_table.hpp"
#include "auth/lockout_name.hpp"
#include "auth/placeholders.hpp"
#include "auth/subject_spelling.hpp"
#include "auth/tenant_name.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::packet_type;
using protocol::protocol_version;
using protocol::reason_code;

namespace {

/// Of a login that was refused the client is told the same, whatever was wrong.
std::string_view told_of(reason_code why, std::string_view cause) {
  switch (why) {
  case reason_code::bad_user_name_or_password:
    return "wrong user name or password";
  case reason_code::not_authorized:
    return "not authorized";
  default:
    return cause;
  }
}

bool is_user_name(std::string_view text) {
  return text.size() <= 0xFFFF && protocol::is_valid_utf8(text);
}

/// @returns nullopt for `none`.
std::optional<std::string> part_of(const net::peer_certificate& from,
                                   certificate_part which) {
  switch (which) {
  case certificate_part::common_name:
    return from.common_name;
  case certificate_part::subject:
    return from.subject;
  case certificate_part::fingerprint:
    return from.fingerprint;
  case certificate_part::emqx_subject:
    return auth::emqx_subject(from.subject);
  case certificate_part::mosquitto_subject:
    return auth::mosquitto_subject(from.subject);
  case certificate_part::none:
    break;
  }
  return std::nullopt;
}

} // namespace

login::refusal login::no(reason_code why, std::string_view cause) {
  return {why, std::string{cause}, std::string{cause}};
}

login::refusal login::denied(std::string_view cause) {
  return {reason_code::not_authorized, std::string{cause}, "not authorized"};
}

auth::identity login::identity(const login_surroundings& at) const {
  auth::identity x;
  x.client_id = said_.client_id;
  if (account_->user_name)
    x.user_name = *account_->user_name;
  x.peer = &at.peer;
  x.listener = at.listener.id();
  x.listener_port = at.listener.port();
  x.zone = at.listener.options().zone;
  x.mountpoint = account_->mount.prefix();
  x.tls = at.certificate;
  x.attributes = &account_->attributes;
  return x;
}

bool login::waits() const noexcept {
  return std::holds_alternative<verifying>(state_) || claims();
}

login::step login::receive(const protocol::frame& in,
                           const login_surroundings& at) {
  if (std::holds_alternative<awaiting_connect>(state_)) {
    if (in.type() == packet_type::connect)
      return connect(in, at);
    count(at.numbers.malformed);
    return dismissal{"the first packet is not a CONNECT"}; // [MQTT-3.1.0-1]
  }
  if (in.type() != packet_type::auth) {
    if (in.type() != packet_type::disconnect)
      count(at.numbers.malformed);
    return dismissal{"no AUTH during authentication"};
  }
  count(at.numbers.auth_received);
  return go_on(account_->exchange->receive(in, false, identity(at),
                                           {at.admission, at.numbers, at.now}),
               at);
}

// ---- who it is -------------------------------------------------------------

login::objection
login::take_names_of_certificate(const login_surroundings& at) {
  const auto& options = at.listener.options();
  if (at.certificate == nullptr && options.needs_forwarded_certificate)
    return denied("the PROXY header names no verified certificate, and the "
                  "listener has fail_if_no_peer_cert");
  if (at.certificate == nullptr)
    return std::nullopt;
  const auto fits = [](const std::string& name, std::size_t longest) {
    return name.size() <= longest && protocol::is_valid_utf8(name);
  };
  if (const auto name = part_of(*at.certificate, options.username_from)) {
    if (!fits(*name, 0xFFFF))
      return no(reason_code::bad_user_name_or_password,
                "the name in the certificate is not a valid User Name");
    account_->user_name = *name;
  }
  if (const auto id = part_of(*at.certificate, options.clientid_from);
      id && !id->empty()) {
    if (!fits(*id, at.listener.mqtt().max_clientid_len))
      return no(reason_code::client_identifier_not_valid,
                "the name in the certificate is not a valid Client Identifier, "
                "or is longer than mqtt.max_clientid_len");
    said_.client_id = *id;
    said_.assigned_id = true;
  }
  return std::nullopt;
}

login::objection login::banned(const login_surroundings& at) const {
  if (at.is_revoked)
    return no(reason_code::not_authorized, revocation_cause);
  const auto* ban = at.bans.find(identity(at), at.wall_ms);
  if (ban == nullptr)
    return std::nullopt;
  count(at.numbers.connect_banned);
  return no(reason_code::banned,
            ban->reason.empty() ? "banned" : "banned: " + ban->reason);
}

login::objection login::locked_out(const protocol::connect_packet& in,
                                   const login_surroundings& at) const {
  // Without a password a client can guess nothing.
  const bool guesses = at.listener.options().authentication
                       && (in.password || in.authentication_method);
  if (!guesses)
    return std::nullopt;
  const auth::lockout_identity counted{identity(at), at.access.authenticators};
  if (!at.admission.refused_for(counted.view(), at.now))
    return std::nullopt;
  count(at.numbers.connect_locked);
  return no(reason_code::banned, "too many wrong passwords: try again later");
}

login::step login::begin_exchange(const protocol::connect_packet& in,
                                  const login_surroundings& at) {
  const auto& methods = at.access.methods;
  const auto how =
    std::find_if(methods.begin(), methods.end(), [&](const auto& x) {
      return x->name() == *in.authentication_method;
    });
  if (how == methods.end())
    return no(reason_code::bad_authentication_method,
              "unknown Authentication Method");
  account_->exchange = std::make_unique<auth_exchange>(*how);
  method_ = account_->exchange->method();
  state_ = authenticating{};
  return go_on(account_->exchange->begin(
                 in.authentication_data.value_or(protocol::bytes_view{}),
                 identity(at), {at.admission, at.numbers, at.now}),
               at);
}

login::step login::go_on(auth_exchange::answer&& answer,
                         const login_surroundings& at) {
  using outcome = auth_exchange::answer::outcome;
  if (answer.what == outcome::challenge)
    return challenge{std::move(answer.data)};
  if (answer.what == outcome::violation) {
    count(at.numbers.malformed);
    return dismissal{std::string{answer.cause}};
  }
  if (!answer.who.user_name.empty())
    account_->user_name = std::move(answer.who.user_name);
  if (answer.what == outcome::failure)
    return refusal{answer.reason, std::string{answer.cause},
                   std::string{answer.told}, answer.locked,
                   std::string{method_}};
  final_data_ = std::move(answer.data);
  if (auto found =
        take_tenant_of(answer.who, at.access.method_accounts.get(), at))
    return std::move(*found);
  if (auto found = take_account_of(answer.who, at))
    return std::move(*found);
  if (auto found = check_names(answer.who, at.access.method_accounts.get(), at))
    return std::move(*found);
  account_->accepted_because = method_;
  account_->by = at.access.method_accounts;
  return recognition{method_};
}

bool login::takes_anonymous(const access_control& access, bool is_local) {
  // Unknown hooks do not count, or any new server would end local clients.
  const auto checks_logins = [](const auth::hooks::hook_table::entry& server) {
    constexpr auto point = auth::hooks::hook_point::client_authenticate;
    return server.hooks.is_known ? server.hooks.wants(point)
                                 : server.server->has_named(point);
  };
  return access.allow_anonymous
         || (access.authenticators.empty() && is_local
             && (!access.hooks
                 || std::ranges::none_of(access.hooks->servers,
                                         checks_logins)));
}

std::shared_ptr<const auth::credentials>
login::credentials_of(const protocol::connect_packet& in,
                      const login_surroundings& at) const {
  auto what = std::make_shared<auth::credentials>();
  what->who = auth::client_facts::of(identity(at));
  if (in.password) {
    what->password.emplace(reinterpret_cast<const char*>(in.password->data()),
                           in.password->size());
    if (!at.access.authenticators.empty())
      what->known_as = at.admission.standing_of(
        auth::lockout_identity{identity(at), at.access.authenticators}.view(),
        at.now);
  }
  return what;
}

login::step login::ask_authenticators(const protocol::connect_packet& in,
                                      const login_surroundings& at) {
  if (!at.listener.options().authentication)
    return admit(at);
  state_ = verifying{at.now};
  return inquiry{credentials_of(in, at),
                 takes_anonymous(at.access, at.is_local())};
}

login::objection login::take_account_of(const auth::account& who,
                                        const login_surroundings& at) {
  if (who.expires_at_ms != 0 && who.expires_at_ms <= at.wall_ms)
    return denied("the login has expired");
  // The limits and rules of the other zone would not apply to the client.
  if (!who.zone.empty() && who.zone != at.listener.options().zone)
    return denied("zone_override differs from the zone of the listener");
  if (!is_user_name(who.user_name))
    return denied("the account's name is not a valid User Name");
  if (!account_->attributes.merge(who.attributes))
    return denied("the client has too many attributes");
  if (!who.user_name.empty())
    account_->user_name = who.user_name;
  path_attributes_ = who.path_attributes;
  account_->superuser = who.superuser;
  account_->version = who.version;
  account_->login_acl = who.login_acl;
  account_->device_login = who.device_login;
  account_->expires_at_ms = who.expires_at_ms;
  account_->disconnect_after_expire = who.disconnect_after_expire;
  return std::nullopt;
}

login::objection login::check_names(const auth::account& who,
                                    const auth::authenticator* by,
                                    const login_surroundings& at) {
  account_->has_unproved_name =
    who.has_unproved_name
    && (at.certificate == nullptr
        || at.listener.options().username_from == certificate_part::none);
  if (account_->has_unproved_name
      && is_guarded_name(at.access, who.user_name,
                         who.tenant.empty() ? at.listener.options().tenant
                                            : who.tenant))
    return denied(unproved_name_cause);
  const auto& guarded = at.access.guarded_client_ids;
  const bool has_proved_id =
    said_.assigned_id || !who.client_id.empty() || who.device_login != 0
    || (by != nullptr
        && (by->checks_client_id()
            || (!account_->has_unproved_name
                && account_->user_name == said_.client_id)));
  if (!has_proved_id && guarded && guarded->version_of(said_.client_id))
    return denied(
      "the Client Identifier has a password, and the login has not proved it; "
      "choose another one, or see auth.users.precedence");
  return std::nullopt;
}

login::objection login::take_assigned_id(const std::string& id,
                                         const login_surroundings& at) {
  if (id.empty() || id == said_.client_id)
    return std::nullopt;
  if (id.size() > at.listener.mqtt().max_clientid_len
      || !protocol::is_valid_utf8(id))
    return no(reason_code::client_identifier_not_valid,
              "clientid_override is not a valid Client Identifier, or is "
              "longer than mqtt.max_clientid_len");
  change_client_id(id);
  said_.assigned_id = true;
  return std::nullopt;
}

login::step login::verified(const auth::chain_answer& answer,
                            const login_surroundings& at) {
  const auto& said = answer.said;
  const auto counted = [&] {
    return auth::lockout_identity{identity(at), at.access.authenticators,
                                  answer.link};
  };
  if (is_refused_as_device(answer))
    return refuse_as_device(at);
  if (!answer.allowed()) {
    const bool failed =
      said.what == auth::authentication_answer::outcome::failure;
    count(failed ? at.numbers.authentication_error
                 : at.numbers.authentication_failure);
    refusal wrong{said.reason, std::string{said.cause},
                  std::string{told_of(said.reason, said.cause)}};
    wrong.link = answer.link;
    if (failed)
      wrong.cause += " (" + answer.link + ')';
    if (!said.detail.empty())
      wrong.cause += ": " + said.detail;
    if (at.has_foreign_origin && !at.access.allow_anonymous
        && takes_anonymous(at.access, at.listener.is_local()))
      wrong.cause += ": a page of a foreign Origin is not a local client; give "
                     "it a password, or list it in websocket.check_origins";
    if (said.reason == reason_code::bad_user_name_or_password) {
      // The failure counts for the account, however the client spelled it.
      if (!said.who.user_name.empty() && is_user_name(said.who.user_name))
        account_->user_name = said.who.user_name;
      wrong.is_guess = said.attempt == auth::authentication_answer::guess::fresh
                       && at.admission.is_new_guess(
                         counted().view(), password_hash_ ^ said.question);
      if (wrong.is_guess)
        wrong.locked = at.admission.failed(counted().view(), at.now);
    }
    return wrong;
  }
  if (auto found = take_tenant_of(said.who, answer.by.get(), at))
    return std::move(*found);
  auto against = take_account_of(said.who, at);
  if (!against)
    against = check_names(said.who, answer.by.get(), at);
  if (against) {
    count(at.numbers.authentication_failure);
    against->link = answer.link;
    return std::move(*against);
  }
  if (answer.by)
    at.admission.succeeded(counted().view(), at.now, said_.has_password);
  else
    count(at.numbers.authentication_anonymous);
  // Lockouts know a client by the Client Identifier in its CONNECT.
  if (auto found = take_assigned_id(said.who.client_id, at)) {
    count(at.numbers.authentication_failure);
    found->link = answer.link;
    return std::move(*found);
  }
  count(at.numbers.authentication_success);
  account_->by = answer.by;
  account_->accepted_because = said.cause;
  return recognition{answer.by ? answer.by->name()
                               : std::string_view{"anonymous"}};
}

// ---- what it may have ------------------------------------------------------

login::objection login::mount(const login_surroundings& at) {
  // This is how a configuration of EMQX mounts a tenant.
  constexpr std::string_view tenant_level = "${client_attrs.tns}/";
  std::string_view pattern = at.listener.options().mountpoint;
  auto prefix = auth::tenant_prefix(account_->tenant);
  if (account_->membership && pattern.starts_with(tenant_level))
    pattern.remove_prefix(tenant_level.size());
  const auto made = pattern.empty()
                      ? std::string{}
                      : auth::filled(pattern, identity(at), path_attributes_);
  if (!made || prefix.size() + made->size() >= mounted_topic_max)
    return no(reason_code::client_identifier_not_valid,
              pattern.find(auth::client_attributes::placeholder_prefix)
                  == std::string::npos
                ? "the Client Identifier or User Name cannot be used in the "
                  "listener's mountpoint"
                : "a name or attribute of the client is missing, or cannot be "
                  "used in the listener's mountpoint");
  if (at.listener.options().strict_topics) {
    if (protocol::has_disallowed_code_point(*made))
      return no(reason_code::client_identifier_not_valid,
                "the client's mountpoint has a control character or "
                "non-character, which the listener's strict_topics refuses");
    if (said_.will
        && protocol::has_disallowed_code_point(said_.will->message->topic()))
      return no(reason_code::topic_name_invalid,
                "the Will Topic has a control character or non-character, "
                "which the listener's strict_topics refuses");
  }
  prefix += *made;
  account_->mount = topic_mount{std::move(prefix),
                                {.has_tenant = !account_->tenant.empty(),
                                 .is_device = account_->device_login != 0}};
  return std::nullopt;
}

login::step login::admit(const login_surroundings& at) {
  // By now its name may be another: that of SCRAM, or of a certificate.
  if (auto found = banned(at))
    return std::move(*found);
  if (auto found = join_tenant(at))
    return std::move(*found);
  if (auto& ungranted = at.admission.ungranted(); !ungranted.empty())
    ungranted.remove(account_label(*account_, identity(at)));
  if (auto found = mount(at))
    return std::move(*found);
  if (said_.will) {
    const auto& will = *said_.will->message;
    // The registry or a back end may have replaced the Client Identifier.
    if (will.topic().starts_with("$SYS/")) {
      protocol::will_message state;
      state.topic = will.topic();
      if (auto found = check_will(state, at.listener.mqtt()))
        return at.listener.options().lenient ? will_decided(false, at)
                                             : step{std::move(*found)};
    }
    state_ = verifying{at.now};
    return will_question{{auth::action::publish, without_delay(will.topic()),
                          will.qos(), will.retain(), true}};
  }
  return claim_session(at);
}

login::step login::claim_session(const login_surroundings& at) {
  if (at.cut_off) // since its CONNECT, while its password was checked
    return no(reason_code::server_unavailable, why_no_lease(at.disk_faulty));
  if (at.draining || at.standby) // The drain began after its CONNECT.
    return drained(at, said_.version);
  protocol::byte_buffer room;
  if (!protocol::encode_connack(room, connack(true, at.listener.mqtt()),
                                said_.version, said_.packet_limit))
    return no(reason_code::packet_too_large,
              "the CONNACK is larger than the client's Maximum Packet Size");
  state_ = claiming{};
  return claim{};
}

login::step login::will_decided(bool allowed, const login_surroundings& at,
                                bool is_unmounted) {
  if (!allowed) {
    count(at.numbers.authorization_denied_publish);
    if (!at.listener.options().lenient)
      return no(reason_code::not_authorized, "the Will Topic is not allowed");
    said_.will = nullptr;
    said_.deviations.add(protocol::deviation::denied_will);
    return claim_session(at);
  }
  if (!account_->mount.empty() && !is_unmounted) {
    auto& message = said_.will->message;
    const auto whole = message->topic();
    const auto behind = without_delay(whole);
    const auto delay = whole.substr(0, whole.size() - behind.size());
    const auto topic = std::string{delay} + account_->mount.prepend(behind);
    if (topic.size() > mounted_topic_max)
      return no(reason_code::topic_name_invalid,
                "the Will Topic has more than 65535 bytes with the mountpoint");
    auto made = message->parts();
    made.topic = topic;
    message = protocol::message::make(made);
  }
  return claim_session(at);
}

login::step login::will_is_invalid(bool refuses, std::string_view why,
                                   const login_surroundings& at) {
  if (refuses) // Before MQTT 5, a CONNACK has no code for a wrong payload.
    return no(said_.version == protocol::protocol_version::mqtt_5_0
                ? reason_code::payload_format_invalid
                : reason_code::not_authorized,
              "the Will is invalid: " + std::string{why});
  said_.will = nullptr;
  return claim_session(at);
}

shard::claim_command login::command(shard::client_ref who) const {
  shard::claim_command made;
  made.client_id = said_.client_id;
  made.who = who;
  made.clean_start = said_.clean_start;
  made.expiry_interval = said_.expiry_interval;
  made.will = said_.will;
  made.patience = owner_patience;
  made.arrival = arrival_;
  // Most clients of an open broker share this one.
  static const auto nobody = std::make_shared<const shard::session_user>();
  const auto name = account_->user_name.value_or(std::string{});
  if (name.empty() && account_->mount.empty())
    made.user = nobody;
  else
    made.user = std::make_shared<const shard::session_user>(shard::session_user{
      name, account_->mount.prefix(), account_->tenant, account_key_});
  return made;
}

login::refusal login::not_the_owner() {
  state_ = refused{};
  auto made = no(reason_code::client_identifier_not_valid,
                 "the session of this Client Identifier belongs to another "
                 "user or mountpoint: `troupe ctl clients disconnect "
                 "--discard` ends it; see mqtt.session_owner_check");
  made.told = "another user has this Client Identifier";
  return made;
}

login::refusal login::authorization_failed(auth::decision failure) {
  return failure == auth::decision::busy
           ? no(reason_code::server_busy,
                "too many authorization checks are waiting")
           : no(reason_code::server_unavailable,
                "the authorization back end failed");
}

login::refusal login::superseded() {
  state_ = refused{};
  return no(reason_code::server_busy,
            "the same Client Identifier connected again");
}

login::refusal login::drained(const login_surroundings& at,
                              protocol_version version) {
  if (!at.standby)
    count(at.numbers.drain_refused);
  return no(
    version == protocol_version::mqtt_5_0 ? reason_code::use_another_server
                                          : reason_code::server_unavailable,
    at.standby ? "this node is in the standby site; connect to the active site"
               : "this node is drained; connect to another node");
}

login::refusal login::no_room() {
  state_ = refused{};
  return no(said_.version == protocol_version::mqtt_5_0
              ? reason_code::quota_exceeded
              : reason_code::server_unavailable,
            account_->membership && account_->membership->found_no_room()
              ? "the tenant " + account_->tenant
                  + " has reached its max_sessions"
              : "the disk is full: no new durable session can be created");
}

// ---- time ------------------------------------------------------------------

std::optional<login::time_point>
login::deadline(time_point since, const login_surroundings& at) const {
  // A lookup in a cluster fails by itself once its shard makes no progress.
  if (claims() || (at.clustered && awaits_registry()))
    return std::nullopt;
  if (const auto* asked = std::get_if<verifying>(&state_))
    return asked->since + at.access.authentication_timeout;
  return since + at.listener.mqtt().idle_timeout;
}

login::step login::overdue(const login_surroundings& at) {
  if (waits()) {
    count(at.numbers.authentication_error);
    return no(reason_code::server_unavailable, "authentication timed out");
  }
  count(at.numbers.close_idle);
  return dismissal{after_time(
    std::holds_alternative<authenticating>(state_) ? "no AUTH in time"
                                                   : "no CONNECT in time",
    at.listener.mqtt().idle_timeout, "mqtt.idle_timeout")};
}

} // namespace troupe::actors
