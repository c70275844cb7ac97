// The part of a login that decides about the client's tenant.

#include "actors/clients/access/admission.hpp"
#include "actors/clients/login/login.hpp"
#include "auth/lockout_name.hpp"
#include "auth/tenant_name.hpp"
#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

bool shows_retired_certificate(const auth::identity& who,
                               const tenant_table& tenants) {
  return who.tls != nullptr
         && (tenants.is_retired(who.tls->common_name)
             || (who.user_name && tenants.is_retired(*who.user_name)));
}

} // namespace

bool has_head_office_grant(const client_account& account,
                           const listener_state& listener) {
  return account.is_head_office
         || listener.options().tenant == auth::head_office
         || (account.device_login != 0
             && !account.attributes.value_of("group").empty());
}

std::string account_label(const client_account& account,
                          const auth::identity& who) {
  if (!account.by && !account.exchange)
    return "listener " + std::string{who.listener};
  if (account.device_login != 0)
    return "device " + std::string{who.client_id};
  if (!who.user_name
      || (account.by && account.by->name() == auth::client_id_link))
    return "client " + std::string{who.client_id};
  return "user " + std::string{who.shown_user_name()};
}

std::string_view why_not_head_office(const client_account& account,
                                     const auth::identity& who,
                                     const listener_state& listener,
                                     const access_control& access,
                                     const tenant_table* tenants) {
  if (listener.options().authentication && (!account.by || account.is_unlisted)
      && tenants != nullptr && shows_retired_certificate(who, *tenants))
    return "the certificate belongs to a deleted device or user; to admit it, "
           "register the device or create a user with its name";
  if (access.explicit_head_office && !has_head_office_grant(account, listener)
      && tenants != nullptr && tenants->has_tenants())
    return missing_grant_cause;
  return {};
}

login::objection login::take_tenant_of(const auth::account& who,
                                       const auth::authenticator* by,
                                       const login_surroundings& at) {
  const auto& of_listener = at.listener.options().tenant;
  if (device_refusal_) {
    const auto& tenant = who.tenant.empty() ? of_listener : who.tenant;
    const bool has_no_tenant = tenant.empty() || tenant == auth::head_office;
    if (tenant == device_refusal_->tenant
        || (has_no_tenant && (by == nullptr || who.is_unlisted)))
      return refuse_as_device(at);
    // A password that no authenticator has checked may have been a guess.
    if (!said_.has_password
        || (by != nullptr && by->name() != "certificate" && method_.empty()))
      retract_device_failure(at);
  }
  account_->tenant = who.tenant;
  account_->is_unlisted = who.is_unlisted;
  has_blank_tenant_ = who.has_blank_tenant;
  // One user may be a client of several tenants through their listeners.
  const auto& links = at.access.unambiguous_links;
  if (by != nullptr
      && (!who.tenant.empty() || !auth::is_tenant_name(of_listener))
      && std::find(links.begin(), links.end(), by->name()) != links.end())
    account_key_ = protocol::hash64(std::string{by->name()} + '/'
                                    + account_->user_name.value_or(""));
  return std::nullopt;
}

login::objection login::join_tenant(const login_surroundings& at) {
  const auto& of_listener = at.listener.options().tenant;
  auto& name = account_->tenant;
  if (name.empty())
    name = of_listener;
  if (!name.empty() && !auth::is_namespace(name))
    return denied("the client's tenant is not valid: "
                  + std::string{auth::tenant_name_help});
  if (!of_listener.empty() && name != of_listener)
    return denied("the client belongs to the tenant " + name
                  + ", but the listener is for the tenant " + of_listener);
  if (auth::is_tenant_name(name)) {
    auto found = at.tenants == nullptr ? nullptr : at.tenants->find(name);
    if (!found)
      return denied("the client's tenant " + name
                    + " does not exist; see troupe ctl tenant create");
    account_->membership = std::make_unique<tenant_member>(std::move(found));
    return std::nullopt;
  }
  account_->is_head_office = !name.empty();
  name.clear();
  const bool is_unverified = at.listener.options().authentication
                             && said_.has_password && !account_->by
                             && !account_->exchange;
  if (!account_->is_head_office && (has_blank_tenant_ || is_unverified)
      && at.tenants != nullptr && at.tenants->has_tenants())
    return denied(
      has_blank_tenant_
        ? "the back end's tns is empty or null; it has to name a tenant or "
          "@head-office"
        : "this node has no users, so it cannot tell the tenant of a client "
          "with a password; set auth.users.file, or connect without one");
  const auto cause = why_not_head_office(*account_, identity(at), at.listener,
                                         at.access, at.tenants);
  if (cause == missing_grant_cause) {
    at.admission.ungranted().add(account_label(*account_, identity(at)),
                                 at.now);
    // The client has logged in, so it may learn the remedy.
    return no(protocol::reason_code::not_authorized, cause);
  }
  if (!cause.empty())
    return denied(cause);
  return std::nullopt;
}

} // namespace troupe::actors
