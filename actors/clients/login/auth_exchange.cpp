#include "actors/clients/login/auth_exchange.hpp"

namespace troupe::actors {

using protocol::reason_code;

namespace {

auth_exchange::answer violation(reason_code why, std::string_view cause) {
  return {.reason = why, .cause = cause};
}

} // namespace

auth_exchange::answer auth_exchange::begin(protocol::bytes_view data,
                                           const auth::identity& from,
                                           const surroundings& at) {
  open_ = method_->begin(from);
  return next(data, false, from, at);
}

auth_exchange::answer auth_exchange::receive(const protocol::frame& in,
                                             bool connected,
                                             const auth::identity& from,
                                             const surroundings& at) {
  const auto packet = protocol::decode_auth(in);
  if (!packet)
    return violation(packet.error(), "malformed AUTH");
  const auto& x = packet.value();
  if (!x.method || *x.method != method())
    return violation(
      reason_code::protocol_error,
      "AUTH with another Authentication Method"); // [MQTT-4.12.1-1]
  const bool again = x.reason == reason_code::re_authenticate;
  if (connected && again)
    open_ = method_->begin(from);
  else if (again || x.reason != reason_code::continue_authentication || !open_)
    return violation(reason_code::protocol_error, "AUTH out of order");
  return next(x.data.value_or(protocol::bytes_view{}), connected, from, at);
}

auth_exchange::answer auth_exchange::next(protocol::bytes_view data,
                                          bool connected,
                                          const auth::identity& from,
                                          const surroundings& at) {
  using said = auth::exchange::step::outcome;
  using outcome = answer::outcome;
  auto step = open_->next(data);
  if (step.what == said::challenge)
    return {.what = outcome::challenge, .data = std::move(step.data)};
  open_.reset();
  auto who = from;
  if (!step.who.user_name.empty())
    who.user_name = step.who.user_name;
  // Who is locked out is not told whether this one was right.
  const bool locked = at.admission.refused_for(who, at.now).has_value();
  const bool other = connected && from.user_name && who.user_name
                     && *who.user_name != *from.user_name;
  if (step.what == said::success && !locked && !other) {
    at.admission.succeeded(who, at.now);
    count(at.numbers.authentication_success);
    return {.what = outcome::success,
            .data = std::move(step.data),
            .reason = reason_code::success,
            .who = std::move(step.who)};
  }
  answer no{.what = outcome::failure, .reason = step.reason};
  if (locked) {
    no.reason = reason_code::banned;
    no.cause = no.told = "too many wrong passwords: try again later";
    count(at.numbers.connect_locked);
  } else {
    if (other)
      no.reason = reason_code::not_authorized;
    no.cause = other ? "the client authenticated as another user" : step.cause;
    no.told = "authentication failed";
    count(at.numbers.authentication_failure);
    if (no.reason == reason_code::bad_user_name_or_password
        || no.reason == reason_code::not_authorized)
      no.locked = at.admission.failed(who, at.now);
  }
  no.who = std::move(step.who);
  return no;
}

} // namespace troupe::actors
