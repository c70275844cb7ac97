#include "admin/move/arrivals.hpp"

#include "actors/node.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "auth/placeholders.hpp"
#include "auth/tenant_name.hpp"
#include "server/access/shared_access.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::admin::move {

auth::client_facts facts_of(const boost::json::object& row) {
  const auto text_of = [&](std::string_view key) {
    auto text = server::text_in(row, key);
    return text == "undefined" ? "" : text; // EMQX shows a missing value so.
  };
  auth::client_facts who;
  who.client_id = server::text_in(row, "clientid");
  if (auto name = text_of("username"); !name.empty())
    who.user_name = std::move(name);
  const auto address = text_of("ip_address");
  if (const auto peer = net::endpoint::parse(
        address.contains(':') ? '[' + address + "]:0" : address + ":0"))
    who.peer = *peer;
  who.zone = text_of("zone");
  who.mountpoint = text_of("mountpoint");
  who.is_anonymous = !who.user_name;
  return who;
}

arrivals::arrivals(const operation_context& context)
  : node_{context.node.shared()} {
  const auto known =
    context.services.runner->on_control([this](server::broker& broker) {
      accounts_ = &broker.shared_accounts();
      return broker.node().known_listeners();
    });
  actors::run_on(node_, 0, [&](actors::reactor& on) {
    for (const auto& one : known)
      if (const auto* state = on.find_scope(one.of.id()))
        listeners_.push_back(*state);
  });
}

bool arrivals::has_account(std::string_view name) const {
  return accounts_->find_user(name)
         || accounts_->find_user(name, nullptr, server::user_kind::client_id);
}

std::string arrivals::tenant_of_account(const auth::client_facts& who) const {
  auto user = accounts_->find_user(who.user_name.value_or(""));
  if (!user)
    user = accounts_->find_user(who.client_id, nullptr,
                                server::user_kind::client_id);
  return user && user->tenant != auth::head_office ? user->tenant : "";
}

const actors::listener_state*
arrivals::mounting(const auth::client_facts& who) const {
  const auto found = std::ranges::find_if(listeners_, [&](const auto& one) {
    const auto& pattern = one.options().mountpoint;
    return !pattern.empty()
           && auth::filled(pattern, who.view(), {}) == who.mountpoint;
  });
  return found == listeners_.end() ? nullptr : &*found;
}

std::string
arrivals::tenant_of_mountpoint(const auth::client_facts& who) const {
  auto name = who.mountpoint.substr(0, who.mountpoint.find('/'));
  return name != who.mountpoint && auth::is_tenant_name(name)
             && tenant_exists(node_.records, name) && mounting(who) == nullptr
           ? name
           : "";
}

std::string arrivals::objection(const auth::client_facts& who,
                                const std::string& tenant) const {
  const auto prefix = auth::tenant_prefix(tenant);
  if (!who.mountpoint.starts_with(prefix))
    return "the tenant " + ops::in_quotes(tenant) + " would put "
           + ops::in_quotes(prefix)
           + " before its topics, which is not its mountpoint at the other "
             "broker. A branch with flat topics, or with the prefix in its "
             "firmware, moves without a tenant: give its users and listeners "
             "the namespace @head-office, and leave out --namespace";
  if (const auto* listener = tenant.empty() ? nullptr : mounting(who))
    return "the listener " + listener->id() + " would add its mountpoint "
           + ops::in_quotes(who.mountpoint) + " to the prefix of the tenant "
           + ops::in_quotes(tenant)
           + "; remove that prefix from the mountpoint, and give the listener "
             "the namespace";
  return {};
}

const actors::listener_state*
arrivals::listener_of(const auth::client_facts& who,
                      const std::string& tenant) const {
  const auto prefix = auth::tenant_prefix(tenant);
  const auto best = std::ranges::max_element(listeners_, {}, [&](auto& one) {
    const auto& options = one.options();
    const auto own = auth::filled(options.mountpoint, who.view(), {});
    const bool has_tenant =
      options.tenant == tenant
      || (tenant.empty() && options.tenant == auth::head_office);
    return std::tuple{own && prefix + *own == who.mountpoint,
                      options.zone == who.zone, has_tenant,
                      options.authorization};
  });
  return best == listeners_.end() ? nullptr : &*best;
}

} // namespace troupe::admin::move
