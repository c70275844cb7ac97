// The login of a registered device, and changes of its kind.

#include "actors/clients/connection.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "devices/topics.hpp"

namespace troupe::actors {

bool connection::carry_out(const login::registry_inquiry& x) {
  arm_timer();
  here().shared().devices->logins->authenticate(
    x.who, [asked = x, on = &here(),
            self = self_](auth::authentication_answer answer) {
      on->post([on, self, asked, said = std::move(answer)] {
        if (auto* to = on->clients().connection_of(self))
          to->guarded([&] { to->registry_answered(asked, said); });
      });
    });
  return true;
}

void connection::registry_answered(const login::registry_inquiry& asked,
                                   const auth::authentication_answer& said) {
  using outcome = auth::authentication_answer::outcome;
  if (fd_ < 0 || !login_)
    return;
  const auto& registry = here().shared().devices->logins;
  auth::chain_answer answer{said, nullptr, std::string{registry->name()}};
  if (said.what == outcome::allow)
    answer.by = registry;
  if (said.what != outcome::ignore)
    answer = unless_account_is_locked(*asked.who, std::move(answer));
  carry_out(login_->registry_answered(asked, answer, surroundings()));
  if (fd_ >= 0 && login_ && !waits()) { // The client's AUTH packet is next.
    arm_timer();
    take_what_waited();
  }
}

void connection::check_still_unregistered() {
  if (!here().shared().has_devices.load(std::memory_order_relaxed)
      || account().device_login != 0 || !scope_.options().authentication
      || !devices::is_device_name(identity().client_id))
    return;
  static constexpr kick registry_silent{
    protocol::reason_code::server_busy, false,
    "the device registry did not answer; try again later"};
  find_device(here().shared(), identity().client_id,
              [on = &here(), self = self_,
               tenant = account().tenant](const device_lookup& found) {
                if (found && (!*found || (*found)->settings.tenant != tenant))
                  return;
                on->post([on, self, has_failed = !found] {
                  auto* to = on->clients().connection_of(self);
                  if (to == nullptr || to->fd_ < 0)
                    return;
                  to->ended_by_failure_ = has_failed;
                  to->guarded([&] {
                    to->handle(has_failed ? registry_silent : device_revoked);
                  });
                });
              });
}

bool connection::follow_device_kind() {
  if (account().device_login == 0)
    return false;
  const auto kind = here().shared().devices->catalog.find_compiled_kind(
    account_->attributes.value_of("kind"));
  if (!kind || kind->acl == account_->login_acl)
    return false;
  account_->login_acl = kind->acl;
  has_login_acl_ = kind->acl != nullptr;
  if (permissions_)
    permissions_->forget_decisions();
  return true;
}

} // namespace troupe::actors
