#include "admin/operations/access/backends.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/hooks/hook_runtime.hpp"
#include "server/broker.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// Adds what only a hook server has, with EMQX's names.
void add_hooks_to_row(const server::backend_set& backends,
                      const server::backend_report& backend,
                      json::object& row) {
  auto& counters = row["metrics"].as_object();
  counters["succeed"] = backend.stats.total - backend.stats.failed;
  counters["failed"] = backend.stats.failed;
  json::array all;
  for (const auto& link : backends.hook_links()) {
    if (link->settings().name != backend.id || !link->hooks().is_known)
      continue;
    const auto now = link->report();
    if (now.version)
      row["protocol"] = auth::hooks::version_name(*now.version);
    for (std::size_t i = 0; i < auth::hooks::hook_point_count; ++i) {
      const auto point = static_cast<auth::hooks::hook_point>(i);
      if (!link->hooks().wants(point))
        continue;
      const auto& filters = link->hooks().filters[i];
      json::object hook;
      hook["name"] = auth::hooks::point_name(point);
      hook["params"].emplace_object()["topics"] =
        json::array(filters.begin(), filters.end());
      hook["metrics"] = json::object{{"succeed", now.by_point[i].succeeded},
                                     {"failed", now.by_point[i].failed}};
      all.push_back(std::move(hook));
    }
  }
  row["hooks"] = std::move(all);
}

} // namespace

operation_result list_backends::run(const control_context& context) const {
  json::array rows;
  for (const auto& backend : context.broker.accounts().backends().reports()) {
    const bool of_logins = backend.kind == server::chain_kind::authentication;
    const auto& stats = backend.stats;
    json::object metrics; // The first four have EMQX's names.
    metrics["total"] = stats.total;
    metrics[of_logins ? "success" : "allow"] = stats.allowed;
    metrics[of_logins ? "failed" : "deny"] = stats.denied;
    metrics["nomatch"] = stats.ignored;
    metrics["errors"] = stats.failed;
    metrics["cache_hits"] = stats.cache_hits;
    metrics["requests"] = stats.requests;
    metrics["queued"] = stats.queued;
    if (const auto& history = context.services.history)
      for (const auto& rate : history->access_rates(backend.kind, backend.id))
        metrics[rate.key()] = rate.value();
    rows.push_back(
      json::object{{"kind", server::chain_name(backend.kind)},
                   {"id", backend.id},
                   {"from_file", backend.from_file},
                   {"status", backend.status_name()},
                   {"reason", server::printable(backend.status.error)},
                   {"metrics", std::move(metrics)}});
    if (backend.kind == server::chain_kind::exhook)
      add_hooks_to_row(context.broker.accounts().backends(), backend,
                       rows.back().as_object());
  }
  return json::value(std::move(rows));
}

operation_result
reset_backend_cache::run(const control_context& context) const {
  json::array emptied;
  for (const auto chain :
       {server::chain_kind::authentication, server::chain_kind::authorization})
    if (kind.empty() || kind == server::chain_name(chain)) {
      context.broker.reset_backend_caches(chain);
      emptied.emplace_back(server::chain_name(chain));
    }
  if (emptied.empty())
    return invalid("there is no chain " + in_quotes(kind)
                   + ": write authentication or authorization");
  json::object reply;
  reply["emptied"] = std::move(emptied);
  return json::value(std::move(reply));
}

std::string reset_backend_cache::log_text() const {
  return kind.empty() ? std::string{"all"} : log_word(kind);
}

operation_list backend_operations() {
  return entries_of<list_backends, reset_backend_cache>;
}

} // namespace troupe::admin::ops
