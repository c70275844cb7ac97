#include "auth/lockout_name.hpp"

#include "base/ascii.hpp"

#include <algorithm>

namespace troupe::auth {

namespace {

bool link_has_account(const authentication_chain::list& links,
                      std::string_view link_name, std::string_view name) {
  return std::any_of(links.begin(), links.end(), [&](const auto& link) {
    return link->name() == link_name && link->version_of(name).has_value();
  });
}

/// Whether only a back end can know a password for `user_name`.
bool is_left_to_backend(std::string_view user_name,
                        const authentication_chain::list& links) {
  const auto is_backend = [](const auto& link) {
    return is_password_backend(link->name());
  };
  return std::any_of(links.begin(), links.end(), is_backend)
         && !link_has_account(links, "file", user_name);
}

} // namespace

bool is_password_backend(std::string_view link) noexcept {
  return link.starts_with("password_based:");
}

std::string backend_lockout_name(std::string_view user_name) {
  // No User Name contains U+0000 [MQTT-1.5.4-2].
  return '\0' + base::lower_case(base::trimmed(user_name, " "));
}

std::string device_lockout_name(std::string_view device) {
  return std::string(2, '\0').append(device);
}

std::string client_id_lockout_name(std::string_view client_id) {
  return std::string(3, '\0').append(client_id);
}

lockout_identity::lockout_identity(const identity& who,
                                   const authentication_chain::list& links,
                                   std::string_view decided_by)
  : who_(who) {
  const auto name = who.user_name.value_or(std::string_view{});
  if (decided_by == client_id_link
      || (decided_by.empty()
          && link_has_account(links, client_id_link, who.client_id)
          && !link_has_account(links, "file", name))) {
    lockout_name_ = client_id_lockout_name(who.client_id);
    return;
  }
  if (name.empty())
    return;
  if (decided_by == device_registry_link)
    lockout_name_ = device_lockout_name(name);
  else if (is_password_backend(decided_by) || is_left_to_backend(name, links))
    lockout_name_ = backend_lockout_name(name);
}

identity lockout_identity::view() const noexcept {
  auto who = who_;
  if (lockout_name_)
    who.user_name = *lockout_name_;
  return who;
}

} // namespace troupe::auth
