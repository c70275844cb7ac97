// The part of a login that asks the device registry.

#include "actors/clients/login.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"

namespace troupe::actors {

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
  state_ = verifying{at.now};
  return asked;
}

login::step login::registry_answered(const registry_inquiry& asked,
                                     const auth::chain_answer& answer,
                                     const login_surroundings& at) {
  using outcome = auth::authentication_answer::outcome;
  if (answer.said.what == outcome::ignore) {
    protocol::connect_packet rest;
    if (asked.who->password)
      rest.password = protocol::bytes_view{}; // Only its presence matters.
    if (asked.method)
      rest.authentication_method = *asked.method;
    if (auto found = locked_out(rest, at))
      return std::move(*found);
    if (!asked.method)
      return inquiry{asked.who, takes_anonymous(at.access, at.listener)};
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
