#include "auth/placeholders.hpp"

#include "auth/address.hpp"

#include <algorithm>
#include <utility>

namespace troupe::auth {

const std::array<std::string_view, placeholder_count> placeholder_names{
  "clientid", "username", "cert_common_name", "cert_subject", "peerhost",
  "listener", "zone"};

namespace {

placeholder_values::value checked_value(std::string_view text) {
  return {text,
          !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
            return c != '+' && c != '#' && c != '/' && c != '\0';
          })};
}

bool is_granted_path(std::string_view name, std::string_view value,
                     std::span<const std::string> path_attributes) {
  constexpr auto prefix = client_attributes::placeholder_prefix;
  return name.starts_with(prefix)
         && std::find(path_attributes.begin(), path_attributes.end(),
                      name.substr(prefix.size()))
              != path_attributes.end()
         && value.find_first_of(std::string_view{"+#\0", 3}) == value.npos;
}

} // namespace

std::optional<placeholder> placeholder_named(std::string_view name) {
  constexpr auto prefix = client_attributes::placeholder_prefix;
  if (name.starts_with(prefix)
      && client_attributes::is_name(name.substr(prefix.size())))
    return placeholder::client_attribute;
  const auto* const found =
    std::find(placeholder_names.begin(), placeholder_names.end(), name);
  if (found == placeholder_names.end())
    return std::nullopt;
  return static_cast<placeholder>(found - placeholder_names.begin());
}

std::optional<std::string> placeholder_text(std::string_view name,
                                            const identity& who) {
  if (name == "peerport")
    return who.peer && address::of(*who.peer) ? std::to_string(who.peer->port())
                                              : std::string{};
  if (name == "proto_name") // EMQX sends this for all versions of MQTT.
    return "mqtt";
  if (name == "mountpoint")
    return std::string{who.mountpoint};
  if (name == "cert_pem")
    return who.tls ? who.tls->encoded : std::string{};
  const auto which = placeholder_named(name);
  if (!which)
    return std::nullopt;
  placeholder_values values{who};
  return std::string{values.of(*which, name).text};
}

std::string_view placeholder_values::text_of(placeholder which,
                                             std::string_view name) {
  switch (which) {
  case placeholder::client_id:
    return who_->client_id;
  case placeholder::user_name:
    return who_->user_name.value_or("");
  case placeholder::cert_common_name:
    return who_->tls ? who_->tls->common_name : std::string_view{};
  case placeholder::cert_subject:
    return who_->tls ? who_->tls->subject : std::string_view{};
  case placeholder::peerhost:
    if (who_->peer)
      if (const auto a = address::of(*who_->peer))
        peerhost_ = a->to_string();
    return peerhost_;
  case placeholder::listener:
    return who_->listener;
  case placeholder::zone:
    return who_->zone;
  case placeholder::client_attribute:
    break;
  }
  name.remove_prefix(client_attributes::placeholder_prefix.size());
  return who_->attributes ? who_->attributes->value_of(name)
                          : std::string_view{};
}

placeholder_values::value placeholder_values::of(placeholder which,
                                                 std::string_view name) {
  if (which == placeholder::client_attribute)
    return checked_value(text_of(which, name));
  const auto i = static_cast<std::size_t>(which);
  if (!std::exchange(known_[i], true))
    values_[i] = checked_value(text_of(which, name));
  return values_[i];
}

bool level_template::usable(placeholder_values& values,
                            bool first_level) const {
  for (const auto& one : parts)
    if (one.what && !values.of(*one.what, one.text).usable)
      return false;
  return !first_level || !parts[0].what
         || !values.of(*parts[0].what, parts[0].text).text.starts_with('$');
}

bool level_template::gives(std::string_view level,
                           placeholder_values& values) const {
  for (const auto& one : parts) {
    const std::string_view text = one.what ? values.of(*one.what, one.text).text
                                           : std::string_view{one.text};
    if (!level.starts_with(text))
      return false;
    level.remove_prefix(text.size());
  }
  return level.empty();
}

std::optional<std::string>
filled(std::string_view text, const identity& who,
       std::span<const std::string> path_attributes) {
  placeholder_values values{who};
  std::string made;
  bool has_path = false;
  for (;;) {
    const auto begin = text.find("${");
    const auto end = begin == text.npos ? text.npos : text.find('}', begin);
    if (end == text.npos)
      break;
    made.append(text.substr(0, begin));
    const auto name = text.substr(begin + 2, end - begin - 2);
    const auto which = placeholder_named(name);
    if (!which || has_path)
      return std::nullopt;
    const auto value = values.of(*which, name);
    has_path = is_granted_path(name, value.text, path_attributes);
    if ((!value.usable && !has_path)
        || (made.empty() && value.text.starts_with('$')))
      return std::nullopt;
    made.append(value.text);
    text.remove_prefix(end + 1);
  }
  made.append(text);
  // Behind `bank/east`, the topic `ern/x` would be that of `bank/eastern/`.
  if (has_path && !made.empty() && !made.ends_with('/'))
    return std::nullopt;
  return made;
}

} // namespace troupe::auth
