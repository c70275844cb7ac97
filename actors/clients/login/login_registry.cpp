// The part of a login that asks the device registry.

#include "actors/clients/login/login.hpp"
#include "auth/lockout_name.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"

namespace troupe::actors {

namespace {

/// The identity under which the failures of the device of that name count.
auth::lockout_identity lockout_of_device(auth::identity who) {
  who.user_name = who.client_id;
  return {who, {}, auth::device_registry_link};
}

} // namespace

bool login::may_be_device(const protocol::connect_packet& in,
                          const login_surroundings& at) const {
  if (!at.listener.options().authentication)
    return false;
  // The Client Identifier of a signed login ends with a bar.
  return at.certificate != nullptr || devices::is_device_name(in.client_id)
         || in.client_id.ends_with('|');
}

login::step login::ask_registry(const protocol::connect_packet& in,
                                const login_surroundings& at) {
  registry_inquiry asked{credentials_of(in, at)};
  if (in.authentication_method)
    asked.method.emplace(*in.authentication_method);
  if (in.authentication_data)
    asked.method_data.assign(in.authentication_data->begin(),
                             in.authentication_data->end());
  state_ = verifying{at.now, true};
  return asked;
}

login::step login::registry_answered(const registry_inquiry& asked,
                                     const auth::chain_answer& answer,
                                     const login_surroundings& at) {
  using outcome = auth::authentication_answer::outcome;
  state_ = verifying{at.now};
  // A disabled device gets `not_authorized` only with a right credential.
  if (answer.said.what == outcome::deny && !answer.said.reserved_by.empty()
      && answer.said.reason != protocol::reason_code::not_authorized)
    keep_device_refusal(answer.said, at);
  if (answer.said.what == outcome::ignore || device_refusal_) {
    protocol::connect_packet rest;
    if (asked.who->password)
      rest.password = protocol::bytes_view{}; // Only its presence matters.
    if (asked.method)
      rest.authentication_method = *asked.method;
    if (auto found = locked_out(rest, at))
      return std::move(*found);
    if (!asked.method)
      return inquiry{asked.who, takes_anonymous(at.access, at.is_local())};
    rest.authentication_data = protocol::bytes_view{asked.method_data};
    return begin_exchange(rest, at);
  }
  if (asked.method && answer.said.what != outcome::failure) {
    const std::string cause =
      "a registered device cannot use an Authentication Method";
    return refusal{protocol::reason_code::bad_authentication_method, cause,
                   cause, std::nullopt, answer.link};
  }
  if (answer.allowed())
    take_device_name(answer.said.who.user_name, at);
  return verified(answer, at);
}

void login::keep_device_refusal(const auth::authentication_answer& said,
                                const login_surroundings& at) {
  refusal kept{said.reason, std::string{said.cause}, std::string{said.cause}};
  kept.link = auth::device_registry_link;
  if (said.reason == protocol::reason_code::bad_user_name_or_password) {
    kept.told = "wrong user name or password";
    const auto counted = lockout_of_device(identity(at));
    kept.is_guess = at.admission.is_new_guess(counted.view(), password_hash_);
    if (kept.is_guess)
      kept.locked = at.admission.failed(counted.view(), at.now);
  }
  device_refusal_ = device_refusal{said.reserved_by, std::move(kept)};
}

bool login::is_refused_as_device(const auth::chain_answer& answer) const {
  if (!device_refusal_ || answer.allowed() || !answer.link.empty())
    return false;
  // The lockout of the device must not show which user names are unknown.
  return device_refusal_->answer.reason != protocol::reason_code::banned
         || account_->user_name.value_or(said_.client_id) == said_.client_id;
}

login::refusal login::refuse_as_device(const login_surroundings& at) {
  count(at.numbers.authentication_failure);
  account_->user_name = said_.client_id;
  return device_refusal_->answer;
}

void login::retract_device_failure(const login_surroundings& at) const {
  if (const auto& kept = device_refusal_->answer;
      kept.reason != protocol::reason_code::banned && kept.is_guess)
    at.admission.retract(lockout_of_device(identity(at)).view(), at.now);
}

void login::take_device_name(const std::string& name,
                             const login_surroundings& at) {
  change_client_id(name);
  account_->user_name = name;
  // The device has chosen the names in its CONNECT freely.
  if (at.access.initial_attributes) {
    account_->attributes = {};
    account_->attributes =
      at.access.initial_attributes(identity(at), said_.user_properties);
  }
}

void login::change_client_id(const std::string& id) {
  const bool has_other_id = said_.client_id != id;
  said_.client_id = id;
  if (!has_other_id || !said_.will)
    return;
  auto parts = said_.will->message->parts();
  parts.publisher = protocol::hash64(id);
  said_.will->message = protocol::message::make(parts);
}

} // namespace troupe::actors
