#include "admin/operations/cluster/admission_watch.hpp"

#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/hooks/hook_runtime.hpp"
#include "base/wall_time.hpp"
#include "net/crl_store.hpp"
#include "server/broker.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

namespace troupe::admin {

namespace {

constexpr auto comparing_admission =
  "it asks the other nodes whether they have the revocation lists or back ends "
  "that it lacks";

/// A server that has never answered this node counts as asking for all hooks.
bool logins_pass_hook(const server::backend_set& backends,
                      const std::string& name) {
  return std::ranges::any_of(backends.hook_links(), [&](const auto& link) {
    return link->settings().name == name
           && (link->settings().ignores_failures
               || !link->hooks().wants(
                 auth::hooks::hook_point::client_authenticate));
  });
}

ops::find_admission_need lacking_for_admission(server::broker& broker) {
  ops::find_admission_need lacking;
  for (const auto& listener : broker.listeners())
    if (listener.tls && listener.tls->crls()
        && listener.tls->crls()->lacks_download(
          listener.tls->settings().crl_downloads, base::wall_ms()))
      lacking.listeners.push_back(listener.id());
  const auto& backends = broker.accounts().backends();
  for (const auto& report : backends.reports())
    if (report.enabled && report.status_name() != "connected"
        && !report.status.has_keys
        && !(report.kind == server::chain_kind::exhook
             && logins_pass_hook(backends, report.id)))
      lacking.backends.push_back(std::string{server::chain_name(report.kind)}
                                 + ':' + report.id);
  return lacking;
}

bool lacks_nothing_for_admission(const ops::find_admission_need& lacking) {
  return lacking.listeners.empty() && lacking.backends.empty();
}

} // namespace

operation_result
ops::find_admission_need::run(const control_context& context) const {
  const auto lacking = lacking_for_admission(context.broker);
  for (const auto& listener : context.broker.listeners())
    if (std::ranges::count(listeners, listener.id()) != 0
        && std::ranges::count(lacking.listeners, listener.id()) == 0)
      return boost::json::value("a valid revocation list for the listener "
                                + listener.id());
  for (const auto& name : backends)
    if (std::ranges::count(lacking.backends, name) == 0)
      return boost::json::value("the back end " + name);
  return boost::json::value("");
}

operation_list ops::admission_operations() {
  return entries_of<find_admission_need>;
}

void admission_watch::start(server::broker& broker) {
  const auto& node = broker.node().shared();
  if (!node.clustered() || node.drain.standby.load()
      || lacks_nothing_for_admission(lacking_for_admission(broker)))
    return;
  set_reason(comparing_admission);
  const auto log_failure = [this](const std::string& what) {
    runner_.log_error("admission", what);
  };
  task_.start({.name = "admission", .on_error = log_failure},
              [this]() -> base::background_task::duration {
                set_reason(compare_with_peers());
                if (unready().empty())
                  return base::background_task::until_woken;
                return std::chrono::milliseconds{500};
              });
}

std::string admission_watch::compare_with_peers() {
  const auto lacking = runner_.on_control(lacking_for_admission);
  if (lacks_nothing_for_admission(lacking))
    return {};
  const auto standby = runner_.standby_names();
  const auto replies = runner_.gather(lacking, "the readiness check");
  std::string reason;
  for (const auto& reply : std::span{replies}.subspan(1)) {
    if (reply.status == node_reply::state::dead || standby.contains(reply.node))
      continue;
    // A node that is silent, or too old to answer, may have what is missing.
    const auto* need = reply.result ? reply.result->if_string() : nullptr;
    if (need == nullptr)
      reason = comparing_admission;
    else if (!need->empty())
      return "unlike the node " + reply.node + ", it lacks "
             + std::string{*need} + "; see troupe ctl alarms";
  }
  return reason;
}

void admission_watch::set_reason(std::string reason) {
  const std::lock_guard lock(mutex_);
  reason_ = std::move(reason);
}

std::string admission_watch::unready() const {
  const std::lock_guard lock(mutex_);
  return reason_;
}

} // namespace troupe::admin
